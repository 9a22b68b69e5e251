/* privileges - the user that a hub which root has started runs as. Any other user stays who it is.
 *
 * What was opened or bound before the drop stays usable, and stays root's: the listeners, the
 * control socket, the audit log. */
#ifndef MOAT_SSH_PRIVSEP_PRIVILEGES_H
#define MOAT_SSH_PRIVSEP_PRIVILEGES_H

#include "core/base/err.h"

#include <sys/types.h>

#define PRIVILEGES_USER "moat-hub" /* if there is none: nobody */

struct privileges {
    uid_t uid;
    gid_t gid;
};

struct privileges privileges_choose(void);

/* Open a directory in which files can be made and renamed after the drop (openat, renameat), even
 * if only root can reach it: STATE/own. Both are created if need be; only `own` changes hands. */
MUST_USE enum rc privileges_open_state(const struct privileges *p, const char *state, int *fd,
                                       struct err *err);

/* For good, while there is only one thread. Nobody but root can look into the process afterwards.
 */
MUST_USE enum rc privileges_drop(const struct privileges *p, struct err *err);

struct permit_account;

/* For the keeper: the calling thread has an account's rights, until privileges_return. Its real and
 * saved IDs stay root's, so that user can neither signal nor trace it. After a failure it is root
 * again. */
MUST_USE enum rc privileges_borrow(const struct permit_account *a, struct err *err);
void privileges_return(void);

#endif
