/* lock - advisory locks on files and directories.
 *
 * A lock ends when its descriptor is closed. etcd and earlier releases of moat take the same locks,
 * so the path and the kind of a lock must never change.
 *
 * A lock that fails for another reason than a holder is an error, because nothing would keep a
 * second process out. If the operator has set LOCK_OVERRIDE_VARIABLE to 1, lock_take and lock_check
 * succeed without the lock instead. */
#ifndef MOAT_CORE_OS_LOCK_H
#define MOAT_CORE_OS_LOCK_H

#include "core/base/err.h"

#include <sys/types.h>

#define LOCK_OVERRIDE_VARIABLE "MOAT_ALLOW_UNLOCKED"
#define LOCK_NO_WAIT           0u
/* The wait for commands that take turns. The longest turn is that of a `moat join` that waits a
 * minute for the cluster, and several commands may be in the queue. */
#define LOCK_TURN_MS   600000u
#define LOCK_NOTICE_MS 5000u /* a longer wait is announced on standard error */

enum lock_kind {
    LOCK_SHARED,    /* flock(2) */
    LOCK_EXCLUSIVE, /* flock(2) */
    LOCK_POSIX,     /* fcntl(2), exclusive; it belongs to the process, which lock_holder names */
    LOCK_OFD,       /* fcntl(2), exclusive; it belongs to the descriptor, as etcd's WAL lock does */
};

/* Lock fd, waiting up to wait_ms while another process holds the lock. `path` is for messages.
 * Returns RC_LOCKED if the lock stays held. With LOCK_NO_WAIT, that result sets no message, so that
 * the caller can say what the other process is. */
MUST_USE enum rc lock_take(int fd, const char *path, enum lock_kind kind, unsigned wait_ms,
                           struct err *err);
/* Open a directory, and take LOCK_EXCLUSIVE. The caller closes *fd, which is -1 on failure. */
MUST_USE enum rc lock_take_dir(const char *path, unsigned wait_ms, int *fd, struct err *err);
void lock_release(int fd); /* for LOCK_SHARED and LOCK_EXCLUSIVE */

/* Try once. Returns RC_OK, RC_LOCKED, or RC_IO with the cause in errno. */
MUST_USE enum rc lock_try(int fd, enum lock_kind kind);
/* Find the process that holds LOCK_POSIX. The results are those of lock_try. With RC_LOCKED, *pid
 * is not positive if the process is in another PID namespace or on another machine. */
MUST_USE enum rc lock_holder(int fd, pid_t *pid);
/* Turn a result of lock_try, lock_holder or file_lock into that of lock_take with LOCK_NO_WAIT. */
MUST_USE enum rc lock_check(enum rc rc, const char *path, struct err *err);

#endif
