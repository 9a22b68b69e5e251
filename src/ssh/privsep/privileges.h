/* privileges - switches a hub that was started by root to an unprivileged user. A hub that another
 * user started keeps running as that user.
 *
 * Whatever was opened or bound before the switch stays usable and stays owned by root: the
 * listeners, the control socket and the audit log. */
#ifndef MOAT_SSH_PRIVSEP_PRIVILEGES_H
#define MOAT_SSH_PRIVSEP_PRIVILEGES_H

#include "core/base/err.h"

#include <sys/types.h>

#define PRIVILEGES_USER "moat-hub" /* "nobody" is used if this user does not exist */

struct privileges {
    uid_t uid;
    gid_t gid;
};

struct privileges privileges_choose(void);

/* Open STATE/own, a directory in which the hub can create and rename files (openat, renameat) after
 * dropping privileges, even if only root can reach its path. Both directories are created if
 * necessary; only `own` is given to the unprivileged user. */
MUST_USE enum rc privileges_open_state(const struct privileges *p, const char *state, int *fd,
                                       struct err *err);

/* Drop privileges permanently. Call this while the process has only one thread. Afterwards only
 * root can trace the process or read its memory. */
MUST_USE enum rc privileges_drop(const struct privileges *p, struct err *err);

struct permit_account;

/* In the privileged helper, give the calling thread an account's permissions until
 * privileges_return. The real and saved IDs stay root's, so that user cannot signal or trace the
 * thread. On failure the thread is root again. */
MUST_USE enum rc privileges_borrow(const struct permit_account *a, struct err *err);
void privileges_return(void);

#endif
