/* shared_uid - accounts that differ only in their names: they have the same lines of keys and the
 * same endpoints, reach the same places, and are reached by the same keys. A shared
 * AuthorizedKeysFile makes one for each account of the system. The first of them stands for the
 * others. */
#ifndef MOAT_SSH_POLICY_SHARED_UID_H
#define MOAT_SSH_POLICY_SHARED_UID_H

#include "ssh/policy/survey.h"

struct permit_twins;

struct permit_twins *permit_twins_find(const struct permit_survey *s); /* borrows from s */
void permit_twins_free(struct permit_twins *t);

/* False: an earlier account stands for this one. account may be NULL. */
bool permit_twins_leads(const struct permit_twins *t, const char *account);
/* Append the names of the account's twins, comma-separated. Returns their number. */
size_t permit_twins_list(const struct permit_twins *t, const char *account, struct buf *out);

#endif
