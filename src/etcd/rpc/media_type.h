/* media_type - the value of Content-Type or Content-Disposition (RFC 2045 5.1, RFC 2183).
 *
 * As Go's mime.ParseMediaType judges it, in its words. Parameters in the notation of RFC 2231 are
 * taken as they stand. */
#ifndef MOAT_ETCD_RPC_MEDIA_TYPE_H
#define MOAT_ETCD_RPC_MEDIA_TYPE_H

#include "core/base/slice.h"

#define MEDIA_TYPE_PARAMETERS_MAX 16u

struct media_type {
    struct slice type; /* "multipart/form-data", in the case in which it was written */
    struct {
        struct slice name;
        struct slice value; /* without its quotation marks; backslashes stay */
    } parameters[MEDIA_TYPE_PARAMETERS_MAX];
    size_t n;
};

/* NULL, or what is wrong with it. out borrows from text. */
const char *media_type_parse(struct slice text, struct media_type *out);
/* p NULL: it has none of that name. */
struct slice media_type_parameter(const struct media_type *t, const char *name);

#endif
