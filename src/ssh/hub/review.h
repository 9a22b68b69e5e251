/* review - the steps of a hub's review that `moat hub check` and `moat doctor` share. */
#ifndef MOAT_SSH_HUB_REVIEW_H
#define MOAT_SSH_HUB_REVIEW_H

#include "ssh/policy/survey.h"

/* Add the keys of one account to the survey. If `only` is NULL, add those of all accounts that a
 * hub would serve if the caller started it. The attempt's port and time are filled in. */
void hub_review_add_accounts(struct permit_survey *survey, const struct sshconf_server *server,
                             const char *only, struct permit_attempt attempt);
/* Add all remaining notes to server->notes and survey->notes. */
void hub_review_finish(struct permit_survey *survey, struct sshconf_server *server);

#endif
