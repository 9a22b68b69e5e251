/* equivalents - finds accounts that differ only in their names: they have the same key lines and
 * tunnel endpoints, reach the same addresses, and are reached by the same keys. With a shared
 * AuthorizedKeysFile this applies to every system account. Reports show only the first account of
 * each such group. */
#ifndef MOAT_SSH_POLICY_EQUIVALENTS_H
#define MOAT_SSH_POLICY_EQUIVALENTS_H

#include "ssh/policy/survey.h"

struct permit_equivalents;

struct permit_equivalents *
permit_equivalents_find(const struct permit_survey *s); /* The result borrows from s. */
void permit_equivalents_free(struct permit_equivalents *t);

/* Return false if reports omit this account because an earlier account is equivalent to it.
 * `account` may be NULL. */
bool permit_equivalents_is_first(const struct permit_equivalents *t, const char *account);
/* Append the names of the accounts that are equivalent to this one, comma-separated. Returns their
 * number. */
size_t permit_equivalents_list(const struct permit_equivalents *t, const char *account,
                               struct buf *out);

#endif
