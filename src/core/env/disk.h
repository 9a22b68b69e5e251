/* disk - the interface to files and directories. Calls block, so use them only at startup or on a
 * worker thread.
 *
 * The caller is responsible for durability, under the rules of POSIX. File contents are durable
 * after file_sync, and names after disk_sync_dir on their directory. After a failed file_sync it is
 * unknown which data is durable, so the caller must stop and never retry, as PostgreSQL does
 * (docs/internals/architecture.md, Storage). Paths are used as given. When a call that takes a path
 * fails, it sets err, unless NULL, to a message that names the path. */
#ifndef MOAT_CORE_ENV_DISK_H
#define MOAT_CORE_ENV_DISK_H

#include "core/base/cc.h"
#include "core/base/err.h"
#include "core/base/slice.h"

#define DISK_NAME_MAX     255 /* maximum length of a file name, in bytes */
#define DISK_DIRECT_ALIGN 4096u

struct disk;
struct file;

enum disk_open {
    DISK_READ = 1,      /* read-only; the default is read and write */
    DISK_CREATE = 2,    /* create if absent, mode 0600 */
    DISK_EXCLUSIVE = 4, /* with DISK_CREATE: fail with RC_EXISTS if the file exists */
    DISK_UNCACHED = 8,  /* read from the device if possible, and leave nothing in the page cache */
    /* Only for writing: bypass the page cache as long as addresses, offsets and sizes are multiples
     * of DISK_DIRECT_ALIGN. Writes still need a sync. */
    DISK_DIRECT = 16,
};

struct disk_ops {
    enum rc (*open)(struct disk *d, const char *path, unsigned flags, struct file **out,
                    struct err *err);
    /* Create a directory with mode 0700. Returns RC_EXISTS if it exists. */
    enum rc (*mkdir)(struct disk *d, const char *path, struct err *err);
    enum rc (*rename)(struct disk *d, const char *from, const char *to, struct err *err);
    /* Give a file a second name. Returns RC_EXISTS if `to` exists. */
    enum rc (*link)(struct disk *d, const char *from, const char *to, struct err *err);
    enum rc (*unlink)(struct disk *d, const char *path, struct err *err);
    enum rc (*sync_dir)(struct disk *d, const char *path, struct err *err);
    /* Call fn for each name except . and .., in no particular order; fn must not change the
     * directory. */
    enum rc (*list)(struct disk *d, const char *path, void (*fn)(void *arg, const char *name),
                    void *arg, struct err *err);
};

struct disk {
    const struct disk_ops *ops;
};

struct file_ops {
    /* Read up to n bytes; *got < n only at the end of the file. */
    enum rc (*pread)(struct file *f, void *p, size_t n, uint64_t at, size_t *got);
    enum rc (*pwrite)(struct file *f, const void *p, size_t n, uint64_t at); /* never partial */
    /* Allocate disk blocks for the first size bytes; new bytes are zero. The file remains usable
     * after RC_NO_SPACE. */
    enum rc (*allocate)(struct file *f, uint64_t size);
    enum rc (*sync)(struct file *f); /* fdatasync */
    enum rc (*size)(struct file *f, uint64_t *out);
    enum rc (*truncate)(struct file *f, uint64_t size);
    enum rc (*lock)(struct file *f); /* exclusive until close; RC_LOCKED if already held */
    void (*close)(struct file *f);
};

struct file {
    const struct file_ops *ops;
};

static inline enum rc disk_open(struct disk *d, const char *path, unsigned flags, struct file **out,
                                struct err *err)
{
    return d->ops->open(d, path, flags, out, err);
}

static inline enum rc disk_mkdir(struct disk *d, const char *path, struct err *err)
{
    return d->ops->mkdir(d, path, err);
}

static inline enum rc disk_rename(struct disk *d, const char *from, const char *to, struct err *err)
{
    return d->ops->rename(d, from, to, err);
}

static inline enum rc disk_link(struct disk *d, const char *from, const char *to, struct err *err)
{
    return d->ops->link(d, from, to, err);
}

static inline enum rc disk_unlink(struct disk *d, const char *path, struct err *err)
{
    return d->ops->unlink(d, path, err);
}

static inline enum rc disk_sync_dir(struct disk *d, const char *path, struct err *err)
{
    return d->ops->sync_dir(d, path, err);
}

static inline enum rc disk_list(struct disk *d, const char *path,
                                void (*fn)(void *arg, const char *name), void *arg, struct err *err)
{
    return d->ops->list(d, path, fn, arg, err);
}

static inline enum rc file_pread(struct file *f, void *p, size_t n, uint64_t at, size_t *got)
{
    return f->ops->pread(f, p, n, at, got);
}

static inline enum rc file_pwrite(struct file *f, const void *p, size_t n, uint64_t at)
{
    return f->ops->pwrite(f, p, n, at);
}

static inline enum rc file_allocate(struct file *f, uint64_t size)
{
    return f->ops->allocate(f, size);
}

static inline enum rc file_sync(struct file *f)
{
    return f->ops->sync(f);
}

static inline enum rc file_size(struct file *f, uint64_t *out)
{
    return f->ops->size(f, out);
}

static inline enum rc file_truncate(struct file *f, uint64_t size)
{
    return f->ops->truncate(f, size);
}

static inline enum rc file_lock(struct file *f)
{
    return f->ops->lock(f);
}

static inline void file_close(struct file *f)
{
    if (f)
        f->ops->close(f);
}

#endif
