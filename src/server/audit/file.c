#include "server/audit/file.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/crypto/digest.h"
#include "core/os/lock.h"
#include "core/text/shell_quote.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char *directory_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return mem_strdup(".");
    return mem_printf("%.*s", slash == path ? 1 : (int)(slash - path), path);
}

static enum rc cannot_open(const char *path, int error, struct err *err)
{
    AUTO(mem_free_at) char *dir = directory_of(path);
    AUTO(mem_free_at) char *word = shell_word(dir);
    AUTO(mem_free_at) char *create = mem_printf("create its directory: mkdir -p %s", word);
    const char *fix = error == ENOENT ? create
                      : error == EROFS || error == EACCES
                          ? "give --audit-log a file that the server's account can write; under "
                            "the packaged systemd unit, use /var/log/moat/audit.log"
                          : "give --audit-log the path of a regular file";
    return err_set(err, rc_of_errno(error), "cannot open the audit log %s: %s; %s", path,
                   strerrordesc_np(error), fix);
}

static enum rc open_locked(const char *path, int *out, struct err *err)
{
    struct stat st;
    enum rc rc = RC_OK;
    int fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_NOCTTY | O_CLOEXEC, 0600);
    if (fd < 0)
        return cannot_open(path, errno, err);
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode))
        rc = err_set(err, RC_INVALID,
                     "the audit log %s is not a regular file, so it cannot be synced or read after "
                     "a crash; give --audit-log a file, and forward that with `moat audit show "
                     "--follow`",
                     path);
    else if ((rc = lock_take(fd, path, LOCK_EXCLUSIVE, LOCK_NO_WAIT, err)) == RC_LOCKED)
        rc = err_set(err, RC_LOCKED,
                     "another server is writing to the audit log %s; give each member its own "
                     "--audit-log",
                     path);
    if (rc == RC_OK)
        *out = fd;
    else
        close(fd);
    return rc;
}

enum rc audit_file_open(struct audit_file *f, struct env *env, const char *path, struct err *err)
{
    *f = (struct audit_file){
        .path = mem_strdup(path), .fd = -1, .env = env, .digest = digest_begin()};
    return open_locked(path, &f->fd, err);
}

void audit_file_close(struct audit_file *f)
{
    if (f->path && f->fd >= 0)
        close(f->fd);
    digest_abandon(f->digest);
    buf_fini(&f->lines);
    free(f->path);
    *f = (struct audit_file){0};
}

static enum rc failed(const struct audit_file *f, const char *what, struct err *err)
{
    int error = errno;
    bool full = error == ENOSPC || error == EDQUOT || error == EFBIG;
    return err_set(err, RC_IO,
                   "cannot %s the audit log %s: %s; %s, and start the member again: it then writes "
                   "the missing lines from the WAL",
                   what, f->path, strerrordesc_np(error),
                   full ? "free some space or move the audit log to another disk" : "fix the disk");
}

static enum rc give_up_unsynced(const struct audit_file *f, const char *what, struct err *err)
{
    enum rc rc = failed(f, what, err);
    if (lseek(f->fd, 0, SEEK_END) > (off_t)f->synced)
        (void)!ftruncate(f->fd, (off_t)f->synced); /* otherwise the next start repairs the end */
    return rc;
}

static bool sync_name(const char *path)
{
    AUTO(mem_free_at) char *target = realpath(path, NULL);
    AUTO(mem_free_at) char *dir = directory_of(target ? target : path);
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno == EACCES; /* the file was made for the server in a directory closed to it */
    bool synced = fsync(fd) == 0;
    close(fd);
    return synced;
}

enum rc audit_file_resume(struct audit_file *f, const struct audit_checkpoint *known,
                          struct audit_tail *out, struct err *err)
{
    enum rc rc = audit_tail_read(f->fd, known, out);
    if (rc == RC_FOREIGN)
        return err_set(err, rc,
                       "%s is not the audit log of a moat server, or its first line is damaged; "
                       "move the file away, or give --audit-log another file",
                       f->path);
    if (rc != RC_OK)
        return failed(f, "read", err);
    /* Without the sync, a power loss could mix the removed bytes with the lines that replace them.
     */
    if (out->torn_bytes > 0 &&
        (ftruncate(f->fd, (off_t)out->end.size) != 0 || fdatasync(f->fd) != 0))
        return failed(f, "repair", err);
    if (lseek(f->fd, 0, SEEK_END) < 0 || !sync_name(f->path))
        return failed(f, "sync", err);
    f->is_dirty = true; /* a killed process may have left lines that are only in the page cache */
    f->end = out->end;
    f->synced = f->end.size;
    return RC_OK;
}

enum rc audit_file_mark(struct audit_file *f, struct audit_record marker, struct err *err)
{
    char follows[sizeof(f->end.hash)];
    if (f->end.size == 0) {
        memcpy(follows, f->end.hash, sizeof(follows));
        marker.follows = slice_str(follows);
        f->end.hash[0] = '\0';
    }
    marker.time = audit_time_text(&f->clock, f->env->clock->wall_ns(f->env->clock) / NS_PER_MS);
    marker.cluster = f->cluster;
    marker.change.member = f->member;
    enum rc rc = audit_file_add(f, &marker, err);
    if (rc == RC_OK)
        rc = audit_file_write(f, err);
    return rc == RC_OK ? audit_file_sync(f, err) : rc;
}

/* The open file is not what this server has written: it is new or emptied, or another program has
 * changed it. */
static enum rc begin_again(struct audit_file *f, struct err *err)
{
    const struct audit_end was = f->end;
    struct audit_record marker = {.at = was.at, .change.op = SLICE_LIT(AUDIT_START)};
    struct audit_tail tail;
    enum rc rc = audit_file_resume(f, NULL, &tail, err);
    if (rc != RC_OK)
        return rc;
    if (tail.end.size == 0) {
        memcpy(f->end.hash, was.hash, sizeof(was.hash));
        return audit_file_mark(f, marker, err);
    }
    if (strcmp(tail.end.hash, was.hash) == 0)
        return RC_OK; /* no line is missing at the end, and verification checks the others */
    uint64_t next = audit_position_next_index(tail.end.at);
    marker.change =
        (struct state_change){SLICE_LIT(AUDIT_GAP), .detail = SLICE_LIT("file-changed")};
    marker.from = next <= was.at.index + 1 ? next : 0;
    err_set(&f->warning, RC_CORRUPT, "another program has changed the audit log");
    return audit_file_mark(f, marker, err);
}

/* While the renamed file exists, nothing is lost by continuing in it. */
static enum rc reopen(struct audit_file *f, bool was_removed, struct err *err)
{
    struct err why = {0};
    int fd = -1;
    if (open_locked(f->path, &fd, &why) != RC_OK) {
        if (!f->is_stuck && !was_removed)
            err_set(&f->warning, why.rc, "still writing to the renamed file: %s", why.text);
        f->is_stuck = true;
        return was_removed ? err_set(err, RC_IO, "%s", why.text) : RC_OK;
    }
    enum rc rc = audit_file_sync(f, err);
    close(f->fd);
    f->fd = fd;
    f->is_stuck = false;
    return rc == RC_OK ? begin_again(f, err) : rc;
}

enum rc audit_file_follow(struct audit_file *f, struct err *err)
{
    struct stat ours;
    struct stat named;
    if (fstat(f->fd, &ours) != 0)
        return failed(f, "read", err);
    if (stat(f->path, &named) != 0 || ours.st_dev != named.st_dev || ours.st_ino != named.st_ino)
        return reopen(f, ours.st_nlink == 0, err);
    return (uint64_t)ours.st_size == f->end.size ? RC_OK : begin_again(f, err);
}

enum rc audit_file_add(struct audit_file *f, const struct audit_record *r, struct err *err)
{
    size_t start = chain_log_begin_line(&f->lines);
    audit_record_encode(r, &f->lines);
    chain_log_end_line(f->digest, f->end.hash, start, &f->lines);
    f->end.at = r->at;
    return f->lines.n < AUDIT_WRITE_BYTES ? RC_OK : audit_file_write(f, err);
}

enum rc audit_file_write(struct audit_file *f, struct err *err)
{
    if (fd_write_all(f->fd, buf_slice(&f->lines)) != RC_OK)
        return give_up_unsynced(f, "write to", err);
    f->end.size += f->lines.n;
    f->is_dirty |= f->lines.n > 0;
    if (f->lines.cap / 4 > AUDIT_WRITE_BYTES)
        buf_fini(&f->lines);
    buf_clear(&f->lines);
    return RC_OK;
}

enum rc audit_file_sync(struct audit_file *f, struct err *err)
{
    if (f->is_dirty && fdatasync(f->fd) != 0)
        return give_up_unsynced(f, "sync", err);
    f->synced = f->end.size;
    f->is_dirty = false;
    return RC_OK;
}
