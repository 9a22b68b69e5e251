/* paths - names and finds the files of a switch. */
#include "switch/datadir/inner.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/bbolt/format.h"
#include "db/lmdb/dbfile.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file cannot be renamed into another mount. */
static bool is_other_mount(const char *path, const char *other)
{
    struct statx a = {0};
    struct statx b = {0};
    return statx(AT_FDCWD, path, 0, STATX_MNT_ID, &a) == 0 &&
           statx(AT_FDCWD, other, 0, STATX_MNT_ID, &b) == 0 &&
           (a.stx_mnt_id != b.stx_mnt_id || a.stx_dev_major != b.stx_dev_major ||
            a.stx_dev_minor != b.stx_dev_minor);
}

struct switch_paths switch_paths(const char *data_dir, const char *wal_dir, struct arena *arena)
{
    struct switch_paths p = {.member = arena_printf(arena, "%s/member", data_dir)};
    p.snap = arena_printf(arena, "%s/snap", p.member);
    p.db = arena_printf(arena, "%s/db", p.snap);
    p.wal = *wal_dir ? arena_printf(arena, "%s", wal_dir) : arena_printf(arena, "%s/wal", p.member);
    p.work = arena_printf(arena, "%s/moat-switch", p.member);
    p.cache = arena_printf(arena, "%s/db", p.work);
    p.kept_db = arena_printf(arena, "%s/etcd.db", p.work);
    p.finished = arena_printf(arena, "%s/finished", p.work);
    const char *home = is_other_mount(p.member, data_dir) ? p.member : data_dir;
    p.backup = arena_printf(arena, "%s/etcd-backup", home);
    p.backup_snap = arena_printf(arena, "%s/member/snap", p.backup);
    p.backup_wal = *wal_dir || is_other_mount(p.wal, home)
                       ? arena_printf(arena, "%s/etcd-backup", p.wal)
                       : arena_printf(arena, "%s/member/wal", p.backup);
    return p;
}

char *switch_dir_backup(const char *data_dir)
{
    AUTO(arena_fini) struct arena arena = {0};
    return mem_strdup(switch_paths(data_dir, "", &arena).backup);
}

bool switch_path_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

struct listing {
    struct slice suffix;
    struct buf *names;
};

static void note_name(void *arg, const char *name)
{
    const struct listing *l = arg;
    if (slice_has_suffix(slice_str(name), l->suffix))
        buf_append(l->names, name, strlen(name) + 1);
}

enum rc switch_list(struct disk *disk, const char *dir, const char *suffix, struct buf *names,
                    struct err *err)
{
    return disk_list(disk, dir, note_name, &(struct listing){slice_str(suffix), names}, err);
}

bool switch_has_file(const char *dir, const char *suffix)
{
    AUTO(buf_fini) struct buf names = {0};
    struct disk disk;
    os_disk_init(&disk);
    return switch_list(&disk, dir, suffix, &names, NULL) == RC_OK && names.n > 0;
}

static bool is_other_file(const char *path, const char *other)
{
    return switch_path_exists(path) && !os_disk_is_same_file(path, other);
}

enum switch_dir_kind switch_dir_kind(const char *data_dir, const char *wal_dir)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct switch_paths p = switch_paths(data_dir, wal_dir, &arena);
    AUTO(fd_close_at) int fd = open(p.db, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint32_t magic = 0;
    bool is_bbolt = pread(fd, &magic, sizeof(magic), BBOLT_PAGE_HEADER) > 0 && magic == BBOLT_MAGIC;
    if ((fd >= 0 && !is_bbolt && dbfile_is_ours(fd)) || switch_has_file(p.wal, ".seg")) {
        /* Beside moat's data, a cache is left from an abandoned switch. */
        bool locked = !is_bbolt && switch_path_exists(p.work) && !is_other_file(p.cache, p.db);
        return locked ? SWITCH_DIR_LOCKED : SWITCH_DIR_NONE;
    }
    if (is_other_file(arena_printf(&arena, "%s/moat/db", data_dir), p.db) ||
        switch_has_file(arena_printf(&arena, "%s/moat/wal", data_dir), ".seg"))
        return SWITCH_DIR_NONE;
    bool has_wal = switch_path_exists(p.member) && switch_has_file(p.wal, ".wal");
    return is_bbolt || has_wal ? SWITCH_DIR_ETCD : SWITCH_DIR_NONE;
}

char *switch_dir_find_nearby(struct disk *disk, const char *data_dir)
{
    AUTO(buf_fini) struct buf names = {0};
    AUTO(mem_free_at) char *db = mem_printf("%s/snap/db", data_dir);
    if (switch_path_exists(db))
        return os_disk_parent(data_dir);
    if (switch_list(disk, data_dir, "", &names, NULL) != RC_OK)
        return NULL;
    for (size_t at = 0; at < names.n; at += strlen((char *)names.p + at) + 1) {
        const char *name = (char *)names.p + at;
        AUTO(mem_free_at) char *child = mem_printf("%s/%s", data_dir, name);
        if (strcmp(name, "etcd-backup") != 0 && switch_dir_kind(child, "") != SWITCH_DIR_NONE)
            return mem_strdup(child);
    }
    return NULL;
}
