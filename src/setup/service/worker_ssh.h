/* worker_ssh - finds the SSH files of root that a worker needs to reach a cluster.
 *
 * These are root's ~/.ssh/config, and the keys and known hosts of each login on the way. The
 * cluster's own route needs neither, because its files are in the client directory. */
#ifndef MOAT_SETUP_SERVICE_WORKER_SSH_H
#define MOAT_SETUP_SERVICE_WORKER_SSH_H

#include "core/text/fields.h"
#include "setup/command/account.h"
#include "setup/profile/profile.h"

struct worker_ssh { /* {0} is empty */
    bool is_used;
    struct texts keys;
    struct texts known_hosts;
    struct texts host_lists;
};

/* Add the paths that a client directory with these settings needs. */
void worker_ssh_find(struct worker_ssh *ssh, const struct profile_settings *s, struct arena *arena);

/* Copy the files to their paths below `prefix`, as the account, if they differ. `home` is root's
 * home directory. */
MUST_USE enum rc worker_ssh_copy(const struct worker_ssh *ssh, const struct account *a,
                                 const char *prefix, const char *home, struct err *err);

#endif
