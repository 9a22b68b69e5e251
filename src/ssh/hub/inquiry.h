/* inquiry - surveys a hub's keys, from its files and from the running hub's settings. */
#ifndef MOAT_SSH_HUB_INQUIRY_H
#define MOAT_SSH_HUB_INQUIRY_H

#include "ssh/hub/admin.h"
#include "ssh/hub/hub.h"
#include "ssh/hub/review.h"

struct hub_inquiry {
    struct hub_options opt;
    bool checks;         /* the files as they are on disk, not what a running hub has in force */
    bool omits_enrolled; /* survey only the hand-written keys */
    const char *account; /* the only account that the hub serves; NULL if the caller started it */
    bool hub_runs;
    bool config_is_bad;
    struct hub_settings running;
    struct sshconf_server *server;
    struct permit_policy policy;
    struct permit_survey survey;
    struct err err;
};

/* Set q->opt and q->checks first. Logins are tried with the certificate (may be empty) from the
 * address (may be NULL). Warnings go to standard error. Call hub_inquiry_fini in either case. */
MUST_USE enum rc hub_inquiry_load(struct hub_inquiry *q, bool hub_is_expected,
                                  struct slice certificate, const char *from);
void hub_inquiry_fini(struct hub_inquiry *q);

#endif
