/* form - parses name=value pairs from a query string or from a form in a request body.
 *
 * Parsing follows Go's url.ParseQuery, as in etcd: '+' is a space and %41 is 'A'. A pair with a
 * malformed escape or a ';' is skipped, and the error is recorded. */
#ifndef MOAT_ETCD_RPC_FORM_H
#define MOAT_ETCD_RPC_FORM_H

#include "core/base/arena.h"

#define FORM_PAIRS_MAX 1000u /* maximum number of pairs in one query or one body */

struct form_pair {
    struct slice name;
    struct slice value;
};

struct form {
    struct form_pair *v;
    size_t n;
    const char *error;   /* Go's error text if a pair was skipped; otherwise NULL */
    const char *explain; /* advice on how to fix that error */
};

/* Parse text and append its pairs to f. The pairs point into the text or into the arena. */
void form_parse(struct form *f, struct slice text, struct arena *arena);
/* Parse a request body and append its pairs to f. The content type may be
 * application/x-www-form-urlencoded or multipart/form-data (RFC 7578), where an uploaded file also
 * counts as a value. A body of any other type has no pairs. */
void form_parse_body(struct form *f, struct slice type, struct slice body, struct arena *arena);
/* Return the first value with that name. The result's p is NULL if there is none. */
struct slice form_value(const struct form *f, const char *name);
/* Return true if the form has a pair with this name and this value. */
bool form_has(const struct form *f, const char *name, struct slice value);

#endif
