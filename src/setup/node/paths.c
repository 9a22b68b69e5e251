#include "setup/node/paths.h"

#include "core/base/fd.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

#define WALK_FDS 8

const char *path_first_missing_dir(struct node *n, const char *path)
{
    const char *missing = NULL;
    while (lstat(path, &(struct stat){0}) != 0 && errno == ENOENT && strchr(path, '/')) {
        missing = path;
        path = setup_text(n->s, "%.*s", (int)(strrchr(path, '/') - path), path);
    }
    return missing;
}

void path_remove_empty_dirs(struct node *n, const char *path, const char *outermost)
{
    while (outermost && strlen(path) >= strlen(outermost) && (rmdir(path) == 0 || errno == ENOENT))
        path = setup_text(n->s, "%.*s", (int)(strrchr(path, '/') - path), path);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    (void)remove(path);
    return 0;
}

void path_remove_tree(const char *path)
{
    struct stat st;
    if (lstat(path, &st) != 0) /* root must not enter a tree that another account creates now */
        return;
    const struct account owner = account_of(&st);
    account_enter(&owner);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): safe without FTW_CHDIR */
    (void)nftw(path, remove_entry, WALK_FDS, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    account_leave(&owner);
    (void)rmdir(path);
}

enum rc path_delete(struct node *n, const char *path)
{
    const char *trash = setup_text(n->s, "%s/deleted-by-setup", n->places.data);
    path_remove_tree(trash);
    if (access(path, F_OK) != 0)
        return RC_OK;
    enum rc rc = path_rename(n, path, trash);
    path_remove_tree(trash);
    return rc;
}

enum rc path_rename(struct node *n, const char *from, const char *to)
{
    if (atomic_file_commit(AT_FDCWD, from, to))
        return RC_OK;
    enum rc rc = rc_of_errno(errno);
    return err_set(
        &n->s->err, rc, "cannot rename %s to %s: %s", from, to,
        errno == EBUSY
            ? "it is a mount point; move its contents to another directory, and repeat this command"
            : strerrordesc_np(errno));
}

enum rc path_set_aside(struct node *n, const char *path)
{
    if (lstat(path, &(struct stat){0}) != 0 && errno == ENOENT)
        return RC_OK;
    const char *kept = setup_free_path(n->s, path);
    enum rc rc = path_rename(n, path, kept);
    if (rc == RC_OK)
        setup_say("%s is kept as %s.", path, kept);
    return rc;
}

enum rc path_check_lock(const char *path, struct err *err)
{
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    return fd < 0 ? RC_OK : lock_take(fd, path, LOCK_SHARED, LOCK_NO_WAIT, err);
}

bool path_is_within(const char *path, const char *dir)
{
    size_t n = strlen(dir);
    return strncmp(path, dir, n) == 0 && (path[n] == '/' || path[n] == '\0');
}
