/* equivalents - accounts that differ only in their names: they have the same lines of keys and the
 * same endpoints, reach the same places, and are reached by the same keys. A shared
 * AuthorizedKeysFile makes one for each account of the system. The first of them stands for the
 * others. */
#ifndef MOAT_SSH_POLICY_EQUIVALENTS_H
#define MOAT_SSH_POLICY_EQUIVALENTS_H

#include "ssh/policy/survey.h"

struct permit_equivalents;

struct permit_equivalents *
permit_equivalents_find(const struct permit_survey *s); /* borrows from s */
void permit_equivalents_free(struct permit_equivalents *t);

/* False: an earlier account stands for this one. account may be NULL. */
bool permit_equivalents_is_first(const struct permit_equivalents *t, const char *account);
/* Append the names of the account's twins, comma-separated. Returns their number. */
size_t permit_equivalents_list(const struct permit_equivalents *t, const char *account,
                               struct buf *out);

#endif
