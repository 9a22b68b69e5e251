/* Reads configuration files and records each read, so that another process can repeat the reads
 * without disk access. Each recorded entry has a kind, a name, a result code, and either the
 * contents or the error message. */
#include "ssh/config/files.h"

#include "core/base/arena.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/os/account.h"
#include "ssh/config/budget.h"
#include "ssh/proto/wire.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIECE (16u << 10)

enum kind { ANY_FILE, OWNED_FILE, GLOB, HOME };

static void remember(struct sshconf_files *f, enum kind kind, const char *name, enum rc rc,
                     struct slice bytes)
{
    buf_append_u8(&f->record, (uint8_t)kind);
    ssh_wr_string(&f->record, slice_str(name));
    buf_append_u8(&f->record, (uint8_t)rc);
    ssh_wr_string(&f->record, bytes);
}

/* ---- Finding an entry of the record ---- */

struct sshconf_index {
    struct map entries; /* of struct indexed, by name */
    size_t end;         /* the offset of the first entry that is not indexed yet */
    struct arena arena;
};

struct indexed {
    struct map_node node;
    size_t offset;
};

struct entry {
    enum kind kind;
    struct slice name;
    enum rc rc;
    struct slice bytes;
};

static struct entry read_entry(struct rd *r)
{
    struct entry e = {rd_u8(r)};
    e.name = ssh_rd_string(r);
    e.rc = rd_u8(r);
    e.bytes = ssh_rd_string(r);
    return e;
}

static bool find_indexed(const struct sshconf_files *f, enum kind kind, struct slice name,
                         struct entry *out)
{
    const struct map *entries = &f->index->entries;
    for (struct map_node *n = map_find(entries, map_hash(entries, name)); n; n = map_find_next(n)) {
        size_t offset = CONTAINER_OF(n, struct indexed, node)->offset;
        *out = read_entry(&(struct rd){.in = slice_skip(buf_slice(&f->record), offset)});
        if (out->kind == kind && slice_eq(out->name, name))
            return true;
    }
    return false;
}

/* Of two entries for one file, only the first counts. */
static void extend_index(struct sshconf_files *f)
{
    struct sshconf_index *x = f->index = f->index ? f->index : mem_zalloc(sizeof(*x));
    while (x->end < f->record.n) {
        struct rd r = {.in = slice_skip(buf_slice(&f->record), x->end)};
        struct entry e = read_entry(&r);
        if (r.failed)
            return;
        if (e.rc < RC_COUNT && !find_indexed(f, e.kind, e.name, &(struct entry){0})) {
            struct indexed *added = arena_alloc(&x->arena, sizeof(*added));
            added->offset = x->end;
            map_add(&x->entries, &added->node, map_hash(&x->entries, e.name));
        }
        x->end = f->record.n - r.in.n;
    }
}

static bool recall(struct sshconf_files *f, enum kind kind, const char *name, enum rc *rc,
                   struct slice *bytes)
{
    struct entry e = {0};
    extend_index(f);
    bool found = find_indexed(f, kind, slice_str(name), &e);
    *rc = e.rc;
    *bytes = e.bytes;
    return found;
}

/* ---- Reading from disk ---- */

static enum rc unreadable(const char *path, struct err *err)
{
    int errnum = errno;
    return err_set(err, rc_of_errno(errnum), "cannot read %s: %s", path, strerrordesc_np(errnum));
}

static bool others_can_write(struct sshconf_files *f, const struct stat *st, uid_t uid)
{
    if (st->st_mode & S_IWOTH || !(st->st_mode & S_IWGRP))
        return st->st_mode & S_IWOTH;
    if (!f->group.known || f->group.uid != uid || f->group.owner != st->st_uid ||
        f->group.gid != st->st_gid) {
        f->group.known = true;
        f->group.is_private = os_group_is_private(st->st_gid, st->st_uid, uid);
        f->group.uid = uid;
        f->group.owner = st->st_uid;
        f->group.gid = st->st_gid;
    }
    return !f->group.is_private;
}

static enum rc check_modes(struct sshconf_files *f, const struct stat *st, const char *path,
                           uid_t uid, struct err *err)
{
    bool foreign = st->st_uid != uid && st->st_uid != 0;
    if (!foreign && !others_can_write(f, st, uid))
        return RC_OK;
    return err_set(err, RC_PERMISSION, "bad ownership or modes for %s %s: %s",
                   S_ISDIR(st->st_mode) ? "directory" : "file", path,
                   foreign ? "it belongs to another user; change its owner with chown"
                           : "other users can write to it; run chmod go-w on it");
}

/* Return the canonical path of an open file (the caller frees it), or NULL with errno set. Use
 * /proc/self/fd if possible. realpath(3) is only the fallback, because it makes a system call for
 * each component of each symlink, which can take seconds. */
static char *real_path_of(int fd, const char *path)
{
    char real[PATH_MAX];
    AUTO(mem_free_at) char *link = mem_printf("/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, real, sizeof(real));
    if (n > 0 && n < PATH_MAX && real[0] == '/')
        return mem_printf("%.*s", (int)n, real);
    return n < 0 && errno == ENAMETOOLONG ? NULL : realpath(path, NULL);
}

static enum rc check_owner(struct sshconf_files *f, int fd, const struct stat *of_file,
                           const char *path, const struct sshconf_owner *owner, struct err *err)
{
    AUTO(mem_free_at) char *home = realpath(owner->home, NULL);
    AUTO(mem_free_at) char *real = real_path_of(fd, path);
    if (!real)
        return unreadable(path, err);
    enum rc rc = check_modes(f, of_file, real, owner->uid, err);
    while (rc == RC_OK && real[1] && (!home || strcmp(real, home) != 0)) {
        struct stat st;
        char *slash = strrchr(real, '/');
        slash[slash == real] = '\0';
        rc = stat(real, &st) == 0 ? check_modes(f, &st, real, owner->uid, err)
                                  : unreadable(real, err);
    }
    return rc;
}

static enum rc read_open(struct sshconf_files *f, int fd, const char *path,
                         const struct sshconf_owner *owner, struct buf *out, struct err *err)
{
    struct stat st;
    if (fd < 0 || fstat(fd, &st) != 0)
        return unreadable(path, err);
    if (!S_ISREG(st.st_mode))
        return err_set(err, RC_INVALID, "cannot read %s: it is not a regular file", path);
    enum rc rc = owner ? check_owner(f, fd, &st, path, owner, err) : RC_OK;
    (void)sshconf_budget_charge(f->budget);
    while (rc == RC_OK) {
        buf_reserve(out, PIECE);
        ssize_t n = read(fd, out->p + out->n, PIECE);
        if (n <= 0)
            return n == 0 ? RC_OK : unreadable(path, err);
        out->n += (size_t)n;
        if (out->n > SSHCONF_FILE_MAX)
            rc = err_set(err, RC_LIMIT, "%s is larger than %u MiB", path, SSHCONF_FILE_MAX >> 20);
    }
    return rc;
}

static void read_disk(struct sshconf_files *f, const char *path, const struct sshconf_owner *owner)
{
    AUTO(buf_fini) struct buf text = {0};
    struct err err = {0};
    sshconf_budget_resume(f->budget);
    if (!sshconf_budget_charge(f->budget)) {
        err_set(&err, RC_LIMIT,
                "cannot read %s: resolving the paths of the account's key files took too long; use "
                "fewer files and symbolic links",
                path);
        remember(f, owner ? OWNED_FILE : ANY_FILE, path, err.rc, slice_str(err.text));
        return;
    }
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC); /* never block on a FIFO */
    int errnum = errno;
    (void)sshconf_budget_charge(f->budget);
    errno = errnum;
    enum rc rc = fd < 0 || f->record.n < SSHCONF_RECORD_MAX
                     ? read_open(f, fd, path, owner, &text, &err)
                     : err_set(&err, RC_LIMIT,
                               "cannot read %s: the configuration and key files read before it "
                               "already total %u MiB, which is the limit",
                               path, SSHCONF_RECORD_MAX >> 20);
    remember(f, owner ? OWNED_FILE : ANY_FILE, path, rc,
             rc == RC_OK ? buf_slice(&text) : slice_str(err.text));
    if (fd >= 0)
        close(fd);
}

enum rc sshconf_files_read(struct sshconf_files *f, const char *path,
                           const struct sshconf_owner *owner, struct buf *out, struct err *err)
{
    struct slice bytes;
    enum rc rc;
    if (strcmp(path, "/dev/null") == 0) /* the usual way to configure "no file" */
        return RC_OK;
    while (!recall(f, owner ? OWNED_FILE : ANY_FILE, path, &rc, &bytes)) {
        if (f->replays)
            return err_set(
                err, RC_INVALID,
                "%s is not among the configuration and key files that the hub has loaded", path);
        read_disk(f, path, owner);
    }
    if (rc != RC_OK)
        return err_set(err, rc, "%.*s", (int)bytes.n, (const char *)bytes.p);
    buf_append_slice(out, bytes);
    return RC_OK;
}

void sshconf_files_put(struct sshconf_files *f, const char *path, struct slice text)
{
    remember(f, ANY_FILE, path, RC_OK, text);
}

enum rc sshconf_files_home(struct sshconf_files *f, const char *user, struct buf *out)
{
    struct slice home;
    enum rc rc;
    while (!recall(f, HOME, user, &rc, &home)) {
        if (f->replays)
            return RC_NOT_FOUND;
        AUTO(os_account_fini) struct os_account a = {0};
        rc = *user ? os_account_find(user, &a, NULL) : os_account_find_uid(getuid(), &a, NULL);
        remember(f, HOME, user, rc == RC_OK ? rc : RC_NOT_FOUND,
                 slice_str(rc == RC_OK ? a.home : ""));
    }
    buf_append_slice(out, home);
    return rc;
}

void sshconf_files_glob(struct sshconf_files *f, const char *pattern, struct buf *out)
{
    struct slice known;
    enum rc rc;
    size_t before = out->n;
    if (recall(f, GLOB, pattern, &rc, &known)) {
        buf_append_slice(out, known);
        return;
    }
    if (f->replays)
        return;
    sshconf_budget_glob(f->budget, pattern, out);
    remember(f, GLOB, pattern, RC_OK, slice_skip(buf_slice(out), before));
}

void sshconf_files_paths(struct slice record, struct sshconf_budget *budget, struct buf *out)
{
    for (struct rd r = {.in = record}; r.in.n > 0 && !r.failed;) {
        AUTO(buf_fini) struct buf name = {0};
        struct entry e = read_entry(&r);
        buf_append_slice(&name, e.name);
        buf_append_u8(&name, 0);
        if (e.kind == GLOB)
            sshconf_budget_glob(budget, (const char *)name.p, out);
        else if (e.kind != HOME)
            buf_append_slice(out, buf_slice(&name));
    }
}

bool sshconf_files_have_pattern(struct slice record)
{
    for (struct rd r = {.in = record}; r.in.n > 0 && !r.failed;)
        if (read_entry(&r).kind == GLOB)
            return true;
    return false;
}

void sshconf_files_fini(struct sshconf_files *f)
{
    buf_fini(&f->record);
    if (!f->index)
        return;
    map_fini(&f->index->entries);
    arena_fini(&f->index->arena);
    free(f->index);
    f->index = NULL;
}
