#include "core/os/lock.h"

#include "core/base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#define POLL_MS 10u

_Static_assert(LOCK_NOTICE_MS % POLL_MS == 0, "a poll falls on the time of the notice");

enum rc lock_take(int fd, const char *path, enum lock_kind kind, unsigned wait_ms, struct err *err)
{
    enum rc rc = lock_try(fd, kind);
    for (unsigned waited_ms = 0; rc == RC_LOCKED && wait_ms != LOCK_NO_WAIT; waited_ms += POLL_MS) {
        if (waited_ms >= wait_ms)
            return err_set(err, rc,
                           "%s: another process has held the lock for %u seconds: stop that "
                           "process, or try again later",
                           path, wait_ms / 1000);
        if (waited_ms == LOCK_NOTICE_MS)
            fprintf(stderr, "Waiting up to %u s for another process to unlock %s.\n",
                    wait_ms / 1000, path);
        (void)poll(NULL, 0, POLL_MS);
        rc = lock_try(fd, kind);
    }
    return lock_check(rc, path, err);
}

enum rc lock_take_dir(const char *path, unsigned wait_ms, int *fd, struct err *err)
{
    *fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*fd < 0)
        return err_set(err, rc_of_errno(errno),
                       "cannot lock %s: %s; check that this account can read that directory", path,
                       strerrordesc_np(errno));
    enum rc rc = lock_take(*fd, path, LOCK_EXCLUSIVE, wait_ms, err);
    if (rc != RC_OK) {
        fd_close_at(fd);
        *fd = -1;
    }
    return rc;
}

void lock_release(int fd)
{
    (void)flock(fd, LOCK_UN);
}

enum rc lock_try(int fd, enum lock_kind kind)
{
    bool is_fcntl = kind == LOCK_POSIX || kind == LOCK_OFD;
    const struct flock whole = {.l_type = F_WRLCK};
    int result;
    do
        result = is_fcntl ? fcntl(fd, kind == LOCK_OFD ? F_OFD_SETLK : F_SETLK, &whole)
                          : flock(fd, (kind == LOCK_SHARED ? LOCK_SH : LOCK_EX) | LOCK_NB);
    while (result != 0 && errno == EINTR);
    if (result == 0)
        return RC_OK;
    return errno == EWOULDBLOCK || (is_fcntl && errno == EACCES) ? RC_LOCKED : RC_IO;
}

enum rc lock_holder(int fd, pid_t *pid)
{
    struct flock whole = {.l_type = F_WRLCK};
    if (fcntl(fd, F_GETLK, &whole) != 0)
        return RC_IO;
    *pid = whole.l_pid;
    return whole.l_type == F_UNLCK ? RC_OK : RC_LOCKED;
}

enum rc lock_check(enum rc rc, const char *path, struct err *err)
{
    if (rc == RC_OK || rc == RC_LOCKED)
        return rc;
    const char *override = secure_getenv(LOCK_OVERRIDE_VARIABLE);
    if (override && strcmp(override, "1") == 0)
        return RC_OK;
    return err_set(
        err, rc,
        "cannot lock %s: %s; use a file system that supports locks, or set " LOCK_OVERRIDE_VARIABLE
        "=1 if no other process uses that path",
        path, strerrordesc_np(errno));
}
