/* whitelist - a profile's "name_whitelist": a regular expression that each name must have a match
 * of.
 *
 * It is Go's syntax (RE2), of which that part is taken that means the same to the C library. */
#ifndef MOAT_PKI_CFSSL_WHITELIST_H
#define MOAT_PKI_CFSSL_WHITELIST_H

#include "core/base/err.h"

#include <stdbool.h>

struct whitelist;

/* RC_UNSUPPORTED: err names what cannot be taken; RC_INVALID: it is no regular expression. */
MUST_USE enum rc whitelist_new(const char *expression, struct whitelist **out, struct err *err);
void whitelist_free(struct whitelist *w); /* NULL is fine */

bool whitelist_has(const struct whitelist *w, const char *name);

#endif
