/* media_type - parses a Content-Type or Content-Disposition value (RFC 2045 5.1, RFC 2183).
 *
 * It accepts the same input as Go's mime.ParseMediaType and uses the same error texts. Parameters
 * in RFC 2231 notation are not decoded. */
#ifndef MOAT_ETCD_RPC_MEDIA_TYPE_H
#define MOAT_ETCD_RPC_MEDIA_TYPE_H

#include "core/base/slice.h"

#define MEDIA_TYPE_PARAMETERS_MAX 16u

struct media_type {
    struct slice type; /* such as "multipart/form-data"; the case is preserved */
    struct {
        struct slice name;
        struct slice value; /* quotation marks are removed, backslashes are kept */
    } parameters[MEDIA_TYPE_PARAMETERS_MAX];
    size_t n;
};

/* Parse text into out, which points into text. Returns NULL on success, or an error text. */
const char *media_type_parse(struct slice text, struct media_type *out);
/* Return the value of the named parameter. The result's p is NULL if there is no such parameter. */
struct slice media_type_parameter(const struct media_type *t, const char *name);

#endif
