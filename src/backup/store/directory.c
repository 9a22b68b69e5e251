/* The directory target: each object is a file, and each slash in its name is a subdirectory.
 *
 * A file gets its name only after its data has been synced. New files and subdirectories take their
 * owner and mode from the top directory, so that a command run by root leaves nothing behind that
 * the writer's account cannot use. */
#include "backup/store/inner.h"
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "core/os/random.h"
#include "core/text/shell_quote.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define UPLOAD_PREFIX   ".upload-"
#define UPLOAD_STALE_S  86400 /* an older temporary file belongs to a process that was killed */
#define PUT_ATTEMPTS    16    /* a concurrent delete may remove an empty subdirectory */

static enum rc failed(const struct backup_store *s, const char *verb, const char *name, int error,
                      struct err *err)
{
    AUTO(mem_free_at) char *word = shell_word(s->directory);
    AUTO(mem_free_at)
    char *what = mem_printf("cannot %s %s%s%s: %s", verb, s->directory, *name ? "/" : "", name,
                            strerrordesc_np(error));
    switch (error) {
    case ENOENT:
        return err_set(err, RC_NOT_FOUND, "%s", what);
    case EACCES:
    case EPERM:
        return err_set(err, RC_PERMISSION,
                       "%s; run the command as the directory's owner, or give user ID %u access. "
                       "To see the owners, run: ls -la %s",
                       what, (unsigned)geteuid(), word);
    case EROFS:
        return err_set(err, RC_PERMISSION,
                       "%s; mount it for writing, or, in a systemd unit, add the directory to "
                       "ReadWritePaths=",
                       what);
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return err_set(
            err, RC_NO_SPACE,
            "%s; make room on the disk, or run `moat backup prune` with a shorter --keep", what);
    default:
        return err_set(err, RC_CLOSED, "%s; check the directory and its file system", what);
    }
}

static bool is_mount_point(int dir)
{
    struct statx st;
    if (statx(dir, "", AT_EMPTY_PATH, 0, &st) == 0 &&
        st.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT)
        return st.stx_attributes & STATX_ATTR_MOUNT_ROOT;
    /* Before Linux 5.8, only the mount of another file system can be recognized. */
    struct stat own;
    struct stat parent;
    return fstat(dir, &own) == 0 && fstatat(dir, "..", &parent, 0) == 0 &&
           own.st_dev != parent.st_dev;
}

bool store_is_mount_point(const char *directory)
{
    AUTO(fd_close_at) int dir = open(directory, DIRECTORY_FLAGS);
    return dir >= 0 && is_mount_point(dir);
}

bool backup_store_contains(const struct backup_store *s, const char *directory)
{
    AUTO(mem_free_at) char *top = s->directory ? realpath(s->directory, NULL) : NULL;
    AUTO(mem_free_at) char *path = realpath(directory, NULL);
    return top && path && slice_has_prefix(slice_str(path), slice_str(top)) &&
           (path[strlen(top)] == '\0' || path[strlen(top)] == '/');
}

/* The top directory is opened for each call, because a disk can be mounted there at any time. */
static enum rc open_top(const struct backup_store *s, int *out, struct err *err)
{
    *out = open(s->directory, DIRECTORY_FLAGS);
    if (*out >= 0 && s->mounted && !is_mount_point(*out))
        return err_set(err, RC_CLOSED,
                       "the disk of the backup directory %s was unmounted; mount it again",
                       s->directory);
    if (*out >= 0)
        return RC_OK;
    if (errno == ENOENT)
        return err_set(err, RC_INVALID,
                       "the backup directory %s does not exist; check the path, and that its disk "
                       "is mounted",
                       s->directory);
    if (errno == ENOTDIR)
        return err_set(err, RC_INVALID, "%s is not a directory; check the backup's URL",
                       s->directory);
    return failed(s, "open", "", errno, err);
}

/* ---- Reading ---- */

static int read_up_to(int fd, size_t size, struct buf *out)
{
    size_t before = out->n;
    buf_reserve(out, size);
    while (out->n - before < size) {
        ssize_t n = read(fd, out->p + out->n, size - (out->n - before));
        if (n == 0)
            break;
        if (n < 0 && errno != EINTR) {
            out->n = before;
            return errno;
        }
        out->n += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static enum rc directory_get(struct backup_store *s, const struct store_read *r, struct buf *out,
                             struct err *err)
{
    AUTO(fd_close_at) int top = -1;
    enum rc rc = open_top(s, &top, err);
    if (rc != RC_OK)
        return rc;
    struct stat st;
    AUTO(fd_close_at) int fd = openat(top, r->name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0)
        return failed(s, "read", r->name, errno == ENOTDIR ? ENOENT : errno, err);
    if (!S_ISREG(st.st_mode))
        return err_set(err, RC_NOT_FOUND, "cannot read %s/%s: it is not a regular file",
                       s->directory, r->name);
    bool larger = (uint64_t)st.st_size > r->size_max;
    if (larger && !r->start_only)
        return err_set(err, RC_LIMIT, "cannot read %s/%s: it is larger than the expected %zu bytes",
                       s->directory, r->name, r->size_max);
    int error = read_up_to(fd, larger ? r->size_max : (size_t)st.st_size, out);
    return error ? failed(s, "read", r->name, error, err) : RC_OK;
}

/* ---- Writing ---- */

struct upload {
    int top;
    struct stat top_stat;
    int fd;
    char temporary[32]; /* the file's name in the top directory, or "" if it has none */
};

static void upload_fini(struct upload *u)
{
    if (u->temporary[0])
        (void)unlinkat(u->top, u->temporary, 0);
    fd_close_at(&u->fd);
    fd_close_at(&u->top);
}

/* Failures are ignored, because some file systems have no owners or modes. */
static void inherit_access(int fd, const struct stat *top, mode_t bits)
{
    /* Only a directory that is closed to others shows that its group has access on purpose. */
    mode_t group = top->st_mode & S_IRWXO ? 0 : top->st_mode & (S_IRWXG | S_ISGID);
    struct stat st;
    /* The systemd units forbid fchown and the set-group-ID bit, even if they change nothing. */
    if (fchown(fd, top->st_uid, top->st_gid) != 0 && fchown(fd, (uid_t)-1, top->st_gid) != 0 &&
        (fstat(fd, &st) != 0 || st.st_gid != top->st_gid))
        group = 0;
    if (fchmod(fd, (S_IRWXU | group) & bits) != 0)
        (void)fchmod(fd, (S_IRWXU | group) & bits & 0777);
}

/* The file system's own clock is used, by way of the file that was just created. */
static void remove_stale_uploads(const struct upload *u)
{
    struct stat now;
    struct stat st;
    if (fstat(u->fd, &now) != 0)
        return;
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(u->top, ".");
    for (size_t i = 0; i < names.n; i++)
        if (slice_has_prefix(slice_str(names.v[i]), SLICE_LIT(UPLOAD_PREFIX)) &&
            fstatat(u->top, names.v[i], &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            st.st_mtime < now.st_mtime - UPLOAD_STALE_S)
            (void)unlinkat(u->top, names.v[i], 0);
}

/* A nameless file leaves nothing behind if the process is killed. It needs /proc to get a name, and
 * network file systems do not support it. */
static int upload_create(struct upload *u)
{
    if (access("/proc/self/fd", X_OK) == 0)
        u->fd = openat(u->top, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (u->fd >= 0)
        return 0;
    uint64_t id = 0;
    os_random(&id, sizeof(id));
    snprintf(u->temporary, sizeof(u->temporary), UPLOAD_PREFIX "%016" PRIx64, id);
    u->fd = openat(u->top, u->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (u->fd < 0)
        return errno;
    remove_stale_uploads(u);
    return 0;
}

/* Some network file systems cannot sync a directory, and need not. */
static int sync_directory(int fd)
{
    return fsync(fd) == 0 || errno == EINVAL ? 0 : errno;
}

/* Replace *dir by its subdirectory, which is created if necessary. Symbolic links are not followed,
 * so the directory's owner cannot make root write elsewhere. */
static int descend(const struct upload *u, int *dir, const char *segment)
{
    AUTO(fd_close_at) int parent = *dir;
    bool created = mkdirat(parent, segment, 0700) == 0;
    *dir = created || errno == EEXIST ? openat(parent, segment, DIRECTORY_FLAGS | O_NOFOLLOW) : -1;
    if (*dir < 0)
        return errno;
    if (created)
        inherit_access(*dir, &u->top_stat, S_ISGID | 0770);
    /* Another process may have created the subdirectory without syncing it yet. */
    return sync_directory(parent);
}

/* Give the file its name without replacing another file, by the first method that is supported. */
static int upload_link(const struct upload *u, int dir, const char *leaf)
{
    if (!u->temporary[0]) {
        char path[40];
        snprintf(path, sizeof(path), "/proc/self/fd/%d", u->fd);
        return linkat(AT_FDCWD, path, dir, leaf, AT_SYMLINK_FOLLOW) == 0 ? 0 : errno;
    }
    if (linkat(u->top, u->temporary, dir, leaf, 0) == 0)
        return 0;
    if (errno == EEXIST || faccessat(dir, leaf, F_OK, 0) == 0)
        return EEXIST;
    return renameat(u->top, u->temporary, dir, leaf) == 0 ? 0 : errno;
}

static int upload_publish(const struct upload *u, const char *name)
{
    AUTO(mem_free_at) char *path = mem_strdup(name);
    AUTO(fd_close_at) int dir = openat(u->top, ".", DIRECTORY_FLAGS);
    int error = dir < 0 ? errno : 0;
    char *leaf = path;
    for (char *slash; !error && (slash = strchr(leaf, '/')); leaf = slash + 1) {
        *slash = '\0';
        error = descend(u, &dir, leaf);
    }
    if (!error)
        error = upload_link(u, dir, leaf);
    /* An existing file may come from a put that failed before this sync. */
    int unsynced = !error || error == EEXIST ? sync_directory(dir) : 0;
    return unsynced ? unsynced : error;
}

static enum rc directory_put(struct backup_store *s, const char *name, struct slice bytes,
                             struct err *err)
{
    AUTO(upload_fini) struct upload u = {.top = -1, .fd = -1};
    enum rc rc = open_top(s, &u.top, err);
    if (rc != RC_OK)
        return rc;
    int error = fstat(u.top, &u.top_stat) != 0 ? errno : upload_create(&u);
    if (error)
        return failed(s, "write", name, error, err);
    if (fd_write_all(u.fd, bytes) != RC_OK)
        return failed(s, "write", name, errno, err);
    inherit_access(u.fd, &u.top_stat, 0660);
    if (fsync(u.fd) != 0)
        return failed(s, "write", name, errno, err);
    error = ENOENT;
    for (int i = 0; i < PUT_ATTEMPTS && error == ENOENT; i++)
        error = upload_publish(&u, name);
    if (error == EEXIST)
        return RC_EXISTS;
    return error ? failed(s, "write", name, error, err) : RC_OK;
}

/* ---- Listing ---- */

struct names {
    char **v; /* full names; that of a subdirectory ends with a slash, so that it sorts correctly */
    size_t n;
    size_t cap;
};

static void names_fini(struct names *names)
{
    for (size_t i = 0; i < names->n; i++)
        free(names->v[i]);
    free(names->v);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool is_selected(const struct store_listing *l, const char *name, bool subdirectory)
{
    struct slice text = slice_str(name);
    bool in_prefix = slice_has_prefix(text, slice_str(l->prefix)) ||
                     (subdirectory && slice_has_prefix(slice_str(l->prefix), text));
    bool after = strcmp(name, l->start_after) > 0 ||
                 (subdirectory && slice_has_prefix(slice_str(l->start_after), text));
    return in_prefix && after;
}

static bool is_subdirectory(DIR *dir, const struct dirent *e)
{
    struct stat st;
    if (e->d_type != DT_UNKNOWN)
        return e->d_type == DT_DIR;
    return fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode);
}

static int read_names(DIR *dir, const char *above, const struct store_listing *l, struct names *out)
{
    for (;;) {
        errno = 0;
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread uses this stream */
        const struct dirent *e = readdir(dir);
        if (!e)
            return errno;
        /* The root of a file system has lost+found, which only root may read. */
        if (e->d_name[0] == '.' || strcmp(e->d_name, "lost+found") == 0)
            continue;
        char name[BACKUP_STORE_NAME_MAX];
        bool subdirectory = is_subdirectory(dir, e);
        int n = snprintf(name, sizeof(name), "%s%s%s", above, e->d_name, subdirectory ? "/" : "");
        if ((size_t)n >= sizeof(name) || !is_selected(l, name, subdirectory))
            continue;
        if (out->n == out->cap) {
            out->cap = 2 * out->cap + 16;
            out->v = mem_realloc(out->v, out->cap * sizeof(*out->v));
        }
        out->v[out->n++] = mem_strdup(name);
    }
}

static enum rc list_file(struct backup_store *s, int top, const char *name,
                         const struct store_listing *l, struct err *err)
{
    struct stat st;
    if (fstatat(top, name, &st, 0) != 0)
        return errno == ENOENT || errno == ELOOP ? RC_OK : failed(s, "list", name, errno, err);
    const struct backup_store_entry entry = {name, (uint64_t)st.st_size, st.st_mtime};
    return S_ISREG(st.st_mode) ? l->fn(l->arg, &entry) : RC_OK;
}

/* BACKUP_STORE_NAME_MAX bounds the depth. Whatever is deleted meanwhile is left out. */
static enum rc list_below(struct backup_store *s, int top, const char *above,
                          const struct store_listing *l, struct err *err)
{
    AUTO(names_fini) struct names names = {0};
    int fd = openat(top, *above ? above : ".", DIRECTORY_FLAGS);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    int error = dir ? read_names(dir, above, l, &names) : errno;
    if (dir)
        closedir(dir);
    else
        fd_close_at(&fd);
    if (error && error != ENOENT)
        return failed(s, "list", above, error, err);
    if (names.n > 1)
        qsort(names.v, names.n, sizeof(*names.v), compare_names);
    enum rc rc = RC_OK;
    for (size_t i = 0; i < names.n && rc == RC_OK; i++) {
        if (s->canceled)
            rc = RC_CANCELED;
        else if (slice_has_suffix(slice_str(names.v[i]), SLICE_LIT("/")))
            rc = list_below(s, top, names.v[i], l, err);
        else
            rc = list_file(s, top, names.v[i], l, err);
    }
    return rc;
}

static enum rc directory_list(struct backup_store *s, const struct store_listing *l,
                              struct err *err)
{
    AUTO(fd_close_at) int top = -1;
    enum rc rc = open_top(s, &top, err);
    return rc == RC_OK ? list_below(s, top, "", l, err) : rc;
}

/* ---- Deleting ---- */

/* Deletions are not synced: after a power failure, the next prune repeats them. */
static enum rc directory_remove(struct backup_store *s, const char *name, struct err *err)
{
    AUTO(fd_close_at) int top = -1;
    enum rc rc = open_top(s, &top, err);
    if (rc != RC_OK)
        return rc;
    if (unlinkat(top, name, 0) != 0 && errno != ENOENT && errno != ENOTDIR)
        return failed(s, "delete", name, errno, err);
    AUTO(mem_free_at) char *path = mem_strdup(name);
    for (char *slash; (slash = strrchr(path, '/'));) {
        *slash = '\0';
        if (unlinkat(top, path, AT_REMOVEDIR) != 0)
            break;
    }
    return RC_OK;
}

const struct store_ops store_directory_ops = {
    .put = directory_put, .get = directory_get, .list = directory_list, .remove = directory_remove};
