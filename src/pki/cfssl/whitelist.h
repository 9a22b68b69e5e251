/* whitelist - a profile's "name_whitelist", a regular expression that every name in a request must
 * match.
 *
 * The syntax is Go's (RE2). Only the subset that has the same meaning in the C library is
 * accepted. */
#ifndef MOAT_PKI_CFSSL_WHITELIST_H
#define MOAT_PKI_CFSSL_WHITELIST_H

#include "core/base/err.h"

#include <stdbool.h>

struct whitelist;

/* Compile an expression. Returns RC_INVALID if it is malformed, and RC_UNSUPPORTED, with the
 * construct in err, if it is outside the supported subset. */
MUST_USE enum rc whitelist_new(const char *expression, struct whitelist **out, struct err *err);
void whitelist_free(struct whitelist *w); /* accepts NULL */

bool whitelist_has(const struct whitelist *w, const char *name);

#endif
