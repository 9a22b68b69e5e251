/* form - names and values: of a query, or of a body that a form was sent in.
 *
 * As Go's url.ParseQuery reads them, and so etcd: '+' is a space, %41 an A; a pair with a malformed
 * escape or a ';' is left out, and noted. */
#ifndef MOAT_ETCD_RPC_FORM_H
#define MOAT_ETCD_RPC_FORM_H

#include "core/base/arena.h"

#define FORM_PAIRS_MAX 1000u /* of one query, or one body */

struct form_pair {
    struct slice name;
    struct slice value;
};

struct form {
    struct form_pair *v;
    size_t n;
    const char *error;   /* why something was left out, in Go's words; NULL: nothing was */
    const char *explain; /* … and what to do about it */
};

/* Append the pairs; they borrow from the text, or live in the arena. */
void form_parse(struct form *f, struct slice text, struct arena *arena);
/* The same for a body of that content type: application/x-www-form-urlencoded, or
 * multipart/form-data (RFC 7578), in which a file is a value, too. Others have no pairs. */
void form_parse_body(struct form *f, struct slice type, struct slice body, struct arena *arena);
/* The first value of that name; p NULL: there is none. */
struct slice form_value(const struct form *f, const char *name);
/* Is that one of its values? */
bool form_has(const struct form *f, const char *name, struct slice value);

#endif
