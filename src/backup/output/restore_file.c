#include "backup/output/restore_file.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static enum rc failed(const char *path, struct err *err)
{
    char why[128];
    return err_set(err, rc_of_errno(errno), "cannot write %s: %s", path,
                   strerror_r(errno, why, sizeof(why)));
}

bool restore_file_is_stream(const char *path)
{
    struct stat st;
    return restore_file_is_stdout(path) ||
           (stat(path, &st) == 0 && (S_ISFIFO(st.st_mode) || S_ISCHR(st.st_mode)));
}

bool restore_file_is_stdout(const char *path)
{
    struct stat file;
    struct stat out;
    return strcmp(path, "-") == 0 || (stat(path, &file) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
                                      file.st_dev == out.st_dev && file.st_ino == out.st_ino);
}

enum rc restore_file_check(const char *path, struct err *err)
{
    AUTO(mem_free_at) char *dir = os_disk_parent(path);
    struct stat st;
    if (restore_file_is_stdout(path) && isatty(STDOUT_FILENO))
        return err_set(err, RC_INVALID,
                       "cannot write a snapshot to a terminal; give a file's name with --out");
    if (restore_file_is_stream(path))
        return RC_OK;
    bool exists = lstat(path, &st) == 0;
    if ((exists && S_ISDIR(st.st_mode)) || slice_has_suffix(slice_str(path), SLICE_LIT("/")))
        return err_set(err, RC_INVALID,
                       "%s is a directory; give a file's name with --out, or use --data-dir", path);
    if (exists && (!S_ISREG(st.st_mode) || st.st_size > 0))
        return err_set(err, RC_EXISTS,
                       "%s already exists; move it away, or give another name with --out", path);
    if ((!exists && errno != ENOENT) || access(dir, W_OK | X_OK) != 0)
        return failed(path, err);
    return RC_OK;
}

static enum rc write_stream(const char *path, const struct backup_image *image, struct err *err)
{
    if (restore_file_is_stdout(path))
        return backup_image_write(image, STDOUT_FILENO, "standard output", err);
    int fd = open(path, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    if (fd < 0)
        return failed(path, err);
    enum rc rc = backup_image_write(image, fd, path, err);
    close(fd);
    return rc;
}

static bool link_nameless(int fd, const char *name)
{
    AUTO(mem_free_at) char *self = mem_printf("/proc/self/fd/%d", fd);
    return linkat(AT_FDCWD, self, AT_FDCWD, name, AT_SYMLINK_FOLLOW) == 0;
}

/* Where the system allows it, the file has no name while it is written, so that not even a killed
 * process leaves a part of it. */
enum rc restore_file_write(const char *path, const struct backup_image *image, struct err *err)
{
    if (restore_file_is_stream(path))
        return write_stream(path, image, err);
    AUTO(mem_free_at) char *dir = os_disk_parent(path);
    AUTO(mem_free_at) char *part = mem_printf("%s/.moat-restore.%d.part", dir, (int)getpid());
    int fd =
        access("/proc/self/fd", X_OK) == 0 ? open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
    bool nameless = fd >= 0;
    if (!nameless)
        fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return failed(path, err);
    enum rc rc = backup_image_write(image, fd, path, err);
    if (rc == RC_OK && (fsync(fd) != 0 || (nameless && !link_nameless(fd, part))))
        rc = failed(path, err);
    close(fd);
    if (rc == RC_OK) /* again, because the restore may have taken long */
        rc = restore_file_check(path, err);
    if (rc == RC_OK && !atomic_file_commit(AT_FDCWD, part, path))
        rc = failed(path, err);
    if (rc != RC_OK)
        unlink(part);
    return rc;
}
