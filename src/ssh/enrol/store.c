#include "ssh/enrol/store.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "core/os/lock.h"
#include "ssh/config/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PART ".part"

static enum rc failed(const struct enrol_store *s, const char *verb, struct err *err)
{
    int errnum = errno;
    return err_set(err, RC_IO, "cannot %s %s: %s", verb, s->dir_path, strerrordesc_np(errnum));
}

/* A backup copy such as ACCOUNT~ comes after the file. Any other file could be the one that the hub
 * reads, and a revocation in the wrong file would have no effect. */
static enum rc find_account(const struct enrol_store *s, char **out, struct err *err)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(s->dir, ".");
    const char *first = NULL;
    const char *last = NULL;
    if (names.rc != RC_OK)
        return failed(s, "read", err);
    for (size_t i = 0; i < names.n; i++)
        if (*names.v[i] != '.') {
            first = first ? first : names.v[i];
            last = names.v[i];
        }
    if (first && !slice_has_prefix(slice_str(last), slice_str(first)))
        return err_set(err, RC_CORRUPT,
                       "%s contains both %s and %s; keep only the account's file there",
                       s->dir_path, first, last);
    *out = first ? mem_strdup(first) : NULL;
    return RC_OK;
}

enum rc enrol_store_open(struct enrol_store *s, const char *dir_path, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    *s = (struct enrol_store){open(dir_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), dir_path};
    if (s->dir < 0)
        return errno == ENOENT ? RC_OK : failed(s, "open", err);
    if (lock_take(s->dir, dir_path, LOCK_EXCLUSIVE, LOCK_TURN_MS, err) != RC_OK)
        return RC_IO;
    AUTO(mem_free_at) char *account = NULL;
    enum rc rc = find_account(s, &account, err);
    if (!account)
        return rc;
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", dir_path, account);
    rc = atomic_file_read_large(path, SSHCONF_FILE_MAX, &text, err);
    enrol_records_parse(buf_slice(&text), &s->records);
    s->account = arena_string(&s->records.arena, slice_str(account));
    return rc;
}

void enrol_store_close(struct enrol_store *s)
{
    fd_close_at(&s->dir);
    enrol_records_fini(&s->records);
    s->dir = -1;
}

enum rc enrol_store_save(struct enrol_store *s, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    struct stat st;
    if (s->records.damaged)
        return err_set(err, RC_CORRUPT,
                       "%s/%s:%u is damaged; correct the line, or restore the file", s->dir_path,
                       s->account, s->records.damaged);
    if (fstat(s->dir, &st) == 0 && st.st_uid != geteuid()) /* the hub could not read the file */
        return err_set(err, RC_PERMISSION,
                       "%s belongs to another user; run the command as the user who starts the hub",
                       s->dir_path);
    enrol_records_write(&s->records, &text);
    if (text.n > SSHCONF_FILE_MAX)
        return err_set(err, RC_LIMIT,
                       "the hub cannot store more than %zu devices; revoke unused ones",
                       s->records.n - 1);
    AUTO(fd_close_at) int fd = atomic_file_begin(s->dir, PART);
    if (fd >= 0 && fd_write_all(fd, buf_slice(&text)) == RC_OK && fsync(fd) == 0 &&
        atomic_file_commit(s->dir, PART, s->account))
        return RC_OK;
    enum rc rc = failed(s, "write to", err);
    (void)unlinkat(s->dir, PART, 0);
    return rc;
}

enum rc enrol_store_delete(struct enrol_store *s, const struct enrol_record *r, struct err *err)
{
    AUTO(fd_close_at) int fd = openat(s->dir, s->account, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    bool done = fd >= 0 && pwrite(fd, "#", 1, (off_t)r->offset) == 1 && fsync(fd) == 0;
    return done ? RC_OK : failed(s, "write to", err);
}
