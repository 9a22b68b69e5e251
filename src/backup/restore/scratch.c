#include "backup/restore/scratch.h"

#include "core/base/fd.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum rc backup_scratch_failed(const char *dir, const char *action, int error, struct err *err)
{
    char why[128];
    enum rc rc = rc_of_errno(error);
    /* In this folder, RC_NOT_FOUND means that the backup lacks a revision. */
    return err_set(err, rc == RC_NO_SPACE || rc == RC_PERMISSION ? rc : RC_IO,
                   "cannot %s a scratch file in %s: %s; %sselect another directory with "
                   "--scratch-dir",
                   action, dir,
                   rc == RC_NO_SPACE ? rc_text(rc) : strerror_r(error, why, sizeof(why)),
                   rc == RC_NO_SPACE ? "free some space, or " : "");
}

static int open_nameless(const char *dir)
{
    int fd = open(dir, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 || (errno != EOPNOTSUPP && errno != EISDIR))
        return fd;
    /* Some file systems, such as NFS, lack O_TMPFILE. */
    AUTO(mem_free_at) char *path = mem_printf("%s/.moat-scratch-XXXXXX", dir);
    fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        unlink(path);
    return fd;
}

enum rc backup_scratch_open(struct backup_scratch *s, const char *dir, struct err *err)
{
    if (!dir)
        dir = getenv("TMPDIR"); /* NOLINT(concurrency-mt-unsafe): no variable is ever set */
    if (!dir || !*dir)
        dir = "/var/tmp"; /* /tmp is often kept in memory */
    int fd = open_nameless(dir);
    if (fd < 0)
        return backup_scratch_failed(dir, "create", errno, err);
    *s = (struct backup_scratch){.dir = dir, .fd = fd};
    return RC_OK;
}

void backup_scratch_close(struct backup_scratch *s)
{
    union {
        const void *constant;
        void *plain;
    } map = {.constant = s->map.p};
    if (map.plain)
        munmap(map.plain, s->map.n);
    if (s->dir)
        close(s->fd);
    buf_fini(&s->pending);
    *s = (struct backup_scratch){0};
}

static enum rc flush(struct backup_scratch *s, struct err *err)
{
    if (fd_write_all(s->fd, buf_slice(&s->pending)) != RC_OK)
        return backup_scratch_failed(s->dir, "write", errno, err);
    s->written += s->pending.n;
    buf_clear(&s->pending);
    return RC_OK;
}

enum rc backup_scratch_drain(struct backup_scratch *s, struct err *err)
{
    return s->pending.n < BACKUP_SCRATCH_BUFFER_BYTES ? RC_OK : flush(s, err);
}

enum rc backup_scratch_map(struct backup_scratch *s, struct err *err)
{
    enum rc rc = flush(s, err);
    buf_fini(&s->pending);
    if (rc != RC_OK || s->written == 0)
        return rc;
    void *p = mmap(NULL, s->written, PROT_READ, MAP_SHARED, s->fd, 0);
    if (p == MAP_FAILED)
        return backup_scratch_failed(s->dir, "map", errno, err);
    s->map = slice_of(p, s->written);
    return RC_OK;
}
