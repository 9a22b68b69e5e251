#include "core/os/disk.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/dir_names.h"
#include "core/os/lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#define FILE_MODE  0600
#define DIR_MODE   0700
#define ZERO_CHUNK (1u << 20) /* bytes of zeros written at once */

struct posix_file {
    struct file file;
    int fd;
    bool uncached;
};

static int fd_of(struct file *f)
{
    return CONTAINER_OF(f, struct posix_file, file)->fd;
}

/* Convert an errno to a result code. EINTR and EAGAIN are not expected here, so they become
 * RC_IO. */
static enum rc disk_rc(int errnum)
{
    enum rc rc = rc_of_errno(errnum);
    return rc == RC_AGAIN ? RC_IO : rc;
}

static const char *advice(enum rc rc)
{
    static const char *const texts[RC_COUNT] = {
        [RC_NOT_FOUND] = "check the path, and that its directory exists",
        [RC_EXISTS] = "choose another name, or move the existing file away",
        [RC_PERMISSION] = "run as the owner of the path, or change its owner or mode",
        [RC_READ_ONLY] = "remount the file system read-write, or choose another path",
        [RC_NO_SPACE] = "free some space, or raise the user's disk quota",
        [RC_NO_FDS] = "raise the open file limit (ulimit -n, LimitNOFILE=)",
        [RC_INVALID] = "check the path",
        [RC_IO] = "check the device and the kernel log",
    };
    return texts[rc] ? texts[rc] : "check the path";
}

/* Set err to "cannot <verb> <path>: <reason>; <advice>". The reason is normally the text of the
 * result code. For a vague code such as RC_IO, it is the strerror text instead. */
static enum rc fail(struct err *err, int errnum, const char *verb, const char *path)
{
    enum rc rc = disk_rc(errnum);
    char space[128];
    const char *reason = rc_text(rc);
    if (rc == RC_IO || rc == RC_INVALID || errnum == ENOTDIR || errnum == ENOTEMPTY)
        reason = strerror_r(errnum, space, sizeof(space));
    return err_set(err, rc, "cannot %s %s: %s; %s", verb, path, reason, advice(rc));
}

/* For a DISK_UNCACHED file, evict the range [0, end) from the page cache. The range always starts
 * at 0, because the kernel evicts a folio (a group of pages) only if the whole folio is inside the
 * range. Pages after `end` stay cached, because a writer may be appending to them. */
static void drop_if_uncached(struct file *f, uint64_t end)
{
    if (CONTAINER_OF(f, struct posix_file, file)->uncached)
        (void)posix_fadvise(fd_of(f), 0, (off_t)end, POSIX_FADV_DONTNEED);
}

static enum rc posix_pread(struct file *f, void *p, size_t n, uint64_t at, size_t *got)
{
    uint8_t *to = p;
    size_t done = 0;
    drop_if_uncached(f, at + n);
    while (done < n) {
        ssize_t r = pread(fd_of(f), to + done, n - done, (off_t)(at + done));
        if (r < 0 && errno == EINTR)
            continue;
        if (r < 0)
            return disk_rc(errno);
        if (r == 0)
            break;
        done += (size_t)r;
    }
    drop_if_uncached(f, at + n);
    *got = done;
    return RC_OK;
}

/* Turn off O_DIRECT after the kernel has rejected a write's alignment. Returns false if O_DIRECT
 * was not on. */
static bool leave_direct(int fd)
{
    int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && (flags & O_DIRECT) && fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0;
}

static enum rc posix_pwrite(struct file *f, const void *p, size_t n, uint64_t at)
{
    const uint8_t *from = p;
    while (n > 0) {
        ssize_t r = pwrite(fd_of(f), from, n, (off_t)at);
        if (r < 0 && (errno == EINTR || (errno == EINVAL && leave_direct(fd_of(f)))))
            continue;
        if (r < 0)
            return disk_rc(errno);
        from += r;
        at += (uint64_t)r;
        n -= (size_t)r;
    }
    return RC_OK;
}

static enum rc posix_size(struct file *f, uint64_t *out)
{
    struct stat st;
    if (fstat(fd_of(f), &st) < 0)
        return disk_rc(errno);
    *out = (uint64_t)st.st_size;
    return RC_OK;
}

static enum rc posix_truncate(struct file *f, uint64_t size)
{
    return ftruncate(fd_of(f), (off_t)size) < 0 ? disk_rc(errno) : RC_OK;
}

/* Fallback for file systems without fallocate: allocate blocks by writing zeros after the existing
 * data. */
static enum rc write_zeros(struct file *f, uint64_t from, uint64_t to)
{
    uint8_t *zeros = mem_zalloc(ZERO_CHUNK);
    enum rc rc = RC_OK;
    while (rc == RC_OK && from < to) {
        size_t n = to - from < ZERO_CHUNK ? (size_t)(to - from) : ZERO_CHUNK;
        rc = posix_pwrite(f, zeros, n, from);
        from += n;
    }
    free(zeros);
    return rc;
}

static enum rc posix_allocate(struct file *f, uint64_t size)
{
    uint64_t before = 0;
    enum rc rc = posix_size(f, &before);
    if (rc != RC_OK || size == 0)
        return rc;
    int r;
    do {
        r = fallocate(fd_of(f), 0, 0, (off_t)size);
    } while (r < 0 && errno == EINTR);
    if (r == 0)
        return RC_OK;
    rc = errno == EOPNOTSUPP || errno == ENOSYS ? write_zeros(f, before, size) : disk_rc(errno);
    /* A partial failure may have extended the file, so restore the old size, which callers rely
     * on. */
    if (rc != RC_OK && posix_truncate(f, before) != RC_OK)
        return RC_IO;
    return rc;
}

static enum rc posix_sync(struct file *f)
{
    return fdatasync(fd_of(f)) < 0 ? disk_rc(errno) : RC_OK;
}

static enum rc posix_lock(struct file *f)
{
    return lock_try(fd_of(f), LOCK_EXCLUSIVE);
}

static void posix_close(struct file *f)
{
    struct posix_file *pf = CONTAINER_OF(f, struct posix_file, file);
    close(pf->fd); /* ignore errors: important data has already been synced */
    free(pf);
}

static const struct file_ops posix_file_ops = {
    .pread = posix_pread,
    .pwrite = posix_pwrite,
    .allocate = posix_allocate,
    .sync = posix_sync,
    .size = posix_size,
    .truncate = posix_truncate,
    .lock = posix_lock,
    .close = posix_close,
};

/* Disable copy-on-write on btrfs, where it makes overwrites fail on a full disk. The flag must be
 * set while the file is empty. It also disables btrfs' checksums, but moat's files have their own.
 * Other file systems reject the flag. */
static void write_in_place(int fd)
{
    int flags = 0;
    if (ioctl(fd, FS_IOC_GETFLAGS, &flags) || (flags & FS_NOCOW_FL))
        return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

static enum rc posix_open(struct disk *d, const char *path, unsigned flags, struct file **out,
                          struct err *err)
{
    (void)d;
    must(!(flags & DISK_EXCLUSIVE) || (flags & DISK_CREATE));
    /* O_NONBLOCK keeps open() from blocking forever if the path is a named pipe. */
    int how = O_CLOEXEC | (flags & DISK_READ ? O_RDONLY | O_NONBLOCK : O_RDWR);
    how |= flags & DISK_CREATE ? O_CREAT : 0;
    how |= flags & DISK_EXCLUSIVE ? O_EXCL : 0;
    how |= flags & DISK_DIRECT ? O_DIRECT : 0;
    int fd;
    do {
        fd = open(path, how, FILE_MODE);
    } while (fd < 0 && errno == EINTR);
    if (fd < 0)
        return fail(err, errno, flags & DISK_EXCLUSIVE ? "create" : "open", path);
    if (flags & DISK_CREATE)
        write_in_place(fd);
    if (flags & DISK_UNCACHED)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* no read-ahead */
    struct posix_file *pf = mem_alloc(sizeof(*pf));
    *pf = (struct posix_file){
        .file = {.ops = &posix_file_ops}, .fd = fd, .uncached = flags & DISK_UNCACHED};
    *out = &pf->file;
    return RC_OK;
}

static enum rc posix_mkdir(struct disk *d, const char *path, struct err *err)
{
    (void)d;
    return mkdir(path, DIR_MODE) < 0 ? fail(err, errno, "create directory", path) : RC_OK;
}

static enum rc posix_rename(struct disk *d, const char *from, const char *to, struct err *err)
{
    (void)d;
    if (rename(from, to) == 0)
        return RC_OK;
    int errnum = errno;
    char *paths = mem_printf("%s to %s", from, to);
    enum rc rc = fail(err, errnum, "rename", paths);
    free(paths);
    return rc;
}

static enum rc posix_link(struct disk *d, const char *from, const char *to, struct err *err)
{
    (void)d;
    return link(from, to) < 0 ? fail(err, errno, "create the hard link", to) : RC_OK;
}

static enum rc posix_unlink(struct disk *d, const char *path, struct err *err)
{
    (void)d;
    return unlink(path) < 0 ? fail(err, errno, "remove", path) : RC_OK;
}

static enum rc posix_sync_dir(struct disk *d, const char *path, struct err *err)
{
    (void)d;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return fail(err, errno, "open directory", path);
    /* EINVAL: this file system cannot sync directories. */
    int errnum = fsync(fd) < 0 && errno != EINVAL ? errno : 0;
    close(fd);
    return errnum ? fail(err, errnum, "sync directory", path) : RC_OK;
}

static enum rc posix_list(struct disk *d, const char *path, void (*fn)(void *arg, const char *name),
                          void *arg, struct err *err)
{
    (void)d;
    DIR *dir = opendir(path);
    if (!dir)
        return fail(err, errno, "read directory", path);
    for (;;) {
        errno = 0;
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread uses this stream */
        const struct dirent *e = readdir(dir);
        if (!e)
            break;
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            fn(arg, e->d_name);
    }
    int errnum = errno;
    closedir(dir);
    return errnum ? fail(err, errnum, "read directory", path) : RC_OK;
}

void os_disk_init(struct disk *d)
{
    static const struct disk_ops ops = {
        .open = posix_open,
        .mkdir = posix_mkdir,
        .rename = posix_rename,
        .link = posix_link,
        .unlink = posix_unlink,
        .sync_dir = posix_sync_dir,
        .list = posix_list,
    };
    *d = (struct disk){.ops = &ops};
}

char *os_disk_parent(const char *path)
{
    char *copy = mem_strdup(path);
    size_t n = strlen(copy);
    while (n > 1 && copy[n - 1] == '/')
        copy[--n] = '\0';
    char *slash = strrchr(copy, '/');
    if (!slash) {
        free(copy);
        return mem_strdup(".");
    }
    slash[slash == copy ? 1 : 0] = '\0';
    return copy;
}

enum rc os_disk_make_path(struct disk *disk, const char *path, struct err *err)
{
    struct stat st;
    if (stat(path, &st) == 0)
        return RC_OK;
    char *parent = os_disk_parent(path);
    enum rc rc = strcmp(parent, path) == 0 ? RC_OK : os_disk_make_path(disk, parent, err);
    if (rc == RC_OK) {
        rc = disk_mkdir(disk, path, err);
        if (rc == RC_EXISTS)
            rc = RC_OK;
    }
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, parent, err);
    free(parent);
    return rc;
}

bool os_disk_is_same_file(const char *path, const char *other)
{
    struct stat a;
    struct stat b;
    return path && other && stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

bool os_disk_is_secret_mount(const char *path)
{
    struct statfs fs;
    return statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC && (fs.f_flags & ST_RDONLY);
}

int os_disk_count_entries(int dir, const char *path)
{
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(dir, path);
    return names.rc == RC_OK ? (int)names.n : -1;
}
