#include "server/datadir/layout.h"

#include "core/base/mem.h"
#include "core/os/dir_names.h"
#include "db/lmdb/dbfile.h"
#include "switch/datadir/datadir.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_DIR "member/snap"
#define LOG_DIR   "member/wal"
#define MARK      "member/moat" /* a symbolic link to snap; marks the directory as moat's */
/* moat's database during a switch from etcd */
#define SWITCH_CACHE "member/moat-switch/db"
/* An operator may move only DATA/moat out of a restored directory, not noticing that it is just a
 * link. The server would then start without the restored data. To detect this mistake, a restore
 * adds this prefix to the targets of both links, DATA/moat and MARK (see layout_check_link). The
 * first start removes the prefix. */
#define RESTORED "./"

#define BBOLT_MAGIC    0xED0CDAEDu
#define BBOLT_MAGIC_AT 16

/* ---- Detecting the layout ---- */

static bool has(const char *data_dir, const char *below)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    struct stat st;
    return lstat(path, &st) == 0;
}

static bool has_suffix_in(const char *data_dir, const char *below, const char *suffix)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(path);
    for (size_t i = 0; i < names.n; i++)
        if (slice_has_suffix(slice_str(names.v[i]), slice_str(suffix)))
            return true;
    return false;
}

static bool is_bbolt(int fd)
{
    uint32_t magic = 0;
    return pread(fd, &magic, sizeof(magic), BBOLT_MAGIC_AT) == sizeof(magic) &&
           magic == BBOLT_MAGIC;
}

static bool member_db_is(const char *data_dir, bool (*has_format)(int fd))
{
    AUTO(mem_free_at) char *path = mem_printf("%s/" STORE_DIR "/db", data_dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return false;
    bool is = has_format(fd);
    close(fd);
    return is;
}

/* Return true if DATA/member belongs to etcd. The directories snap and wal count as etcd's unless
 * there is evidence that moat created them. */
static bool member_is_etcds(const char *data_dir)
{
    if (member_db_is(data_dir, is_bbolt) || has_suffix_in(data_dir, LOG_DIR, ".wal") ||
        has_suffix_in(data_dir, STORE_DIR, ".snap"))
        return true;
    if (has(data_dir, MARK) || member_db_is(data_dir, dbfile_is_ours) ||
        has_suffix_in(data_dir, LOG_DIR, ".seg"))
        return false;
    return has(data_dir, STORE_DIR) || has(data_dir, LOG_DIR);
}

static bool links_to(const char *data_dir, const char *below, const char *target)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    char found[sizeof(RESTORED STORE_DIR) + 1] = "";
    return readlink(path, found, sizeof(found) - 1) > 0 && strcmp(found, target) == 0;
}

/* Return true if DATA/moat exists and is not just a link to DATA/member/snap. */
static bool moat_is_separate(const char *data_dir)
{
    AUTO(mem_free_at) char *moat = mem_printf("%s/moat", data_dir);
    AUTO(mem_free_at) char *store = mem_printf("%s/" STORE_DIR, data_dir);
    struct stat one;
    struct stat other;
    if (links_to(data_dir, "moat", STORE_DIR) || links_to(data_dir, "moat", RESTORED STORE_DIR))
        return false;
    if (stat(moat, &one) == 0 && stat(store, &other) == 0)
        return one.st_dev != other.st_dev || one.st_ino != other.st_ino;
    return has(data_dir, "moat");
}

/* Return true if DATA/moat may hold data. This includes an unreadable directory and a link to a
 * volume that is not mounted. */
static bool moat_has_data(const char *data_dir)
{
    AUTO(mem_free_at) char *moat = mem_printf("%s/moat", data_dir);
    return moat_is_separate(data_dir) &&
           (access(moat, R_OK | X_OK) != 0 || has(data_dir, "moat/db") ||
            has_suffix_in(data_dir, "moat/wal", ".seg"));
}

static enum rc refuse_etcd(const char *data_dir, enum switch_dir_kind kind, struct err *err)
{
    if (moat_has_data(data_dir))
        return err_set(err, RC_FOREIGN,
                       "%s contains both moat's data (moat/) and etcd's data (member/). Move away "
                       "the one that you do not want, or use another --data-dir",
                       data_dir);
    if (kind == SWITCH_DIR_ETCD && layout_was_swapped(data_dir))
        return err_set(err, RC_FOREIGN,
                       "%s belongs to a member that was swapped from etcd, and this command cannot "
                       "use it before the takeover. Run `etcdctl snapshot save` or `etcdctl "
                       "defrag` against the running member, or put etcd and its tools back",
                       data_dir);
    if (kind == SWITCH_DIR_ETCD)
        return err_set(
            err, RC_FOREIGN,
            "%s is an etcd data directory (it has member/): to switch it to moat, run "
            "`moat server --switch-from-etcd` with etcd's flags, or use another "
            "--data-dir. To be able to put etcd back afterwards, also set MOAT_HOLD_TAKEOVER=true",
            data_dir);
    return err_set(err, RC_FOREIGN,
                   "%s is an etcd data directory, but member/ is incomplete or also has moat's "
                   "files: move member/ away, or use another --data-dir",
                   data_dir);
}

enum rc layout_find(const char *data_dir, const char *wal_dir, enum layout *out, struct err *err)
{
    /* With --wal-dir, WAL files in member/wal do not count as data of member/, because they may
     * belong to the database in DATA/moat. */
    bool member_has_data =
        has(data_dir, STORE_DIR "/db") || (!*wal_dir && has_suffix_in(data_dir, LOG_DIR, ".seg"));
    if (moat_is_separate(data_dir) && !member_has_data)
        *out = LAYOUT_MOAT;
    else
        *out = has(data_dir, "member") || has(data_dir, "moat") ? LAYOUT_ETCD : LAYOUT_NONE;
    enum switch_dir_kind kind = switch_dir_kind(data_dir, wal_dir);
    if (kind == SWITCH_DIR_LOCKED)
        return err_set(err, RC_FOREIGN,
                       "the switch from etcd is not finished in %s: run moat on all members until "
                       "this one logs switch.finished",
                       data_dir);
    if (member_is_etcds(data_dir))
        return refuse_etcd(data_dir, kind, err);
    if (member_has_data && moat_has_data(data_dir))
        return err_set(err, RC_FOREIGN,
                       "%s has two sets of data, one in moat/ and one in member/. Move away the "
                       "one that you do not want",
                       data_dir);
    return RC_OK;
}

bool layout_is_convertible(const char *data_dir)
{
    return member_db_is(data_dir, is_bbolt) && !moat_has_data(data_dir) &&
           !has_suffix_in(data_dir, LOG_DIR, ".seg");
}

bool layout_was_swapped(const char *data_dir)
{
    return member_db_is(data_dir, is_bbolt) && has(data_dir, SWITCH_CACHE);
}

enum rc layout_check_link(const char *data_dir, struct log *log, struct err *err)
{
    if (links_to(data_dir, "moat", RESTORED STORE_DIR) &&
        !links_to(data_dir, MARK, RESTORED "snap"))
        return err_set(err, RC_FOREIGN,
                       "%s/moat is only a symbolic link from a restored data directory; the "
                       "restored data is in that directory's member/. Move member/ here, or remove "
                       "the link to start without that data",
                       data_dir);
    if (links_to(data_dir, "moat", STORE_DIR) && !has(data_dir, "member"))
        log_warn(log, "server.member_dir_missing", "data-dir", STR(data_dir), "what",
                 STR("the member starts without data, because member/ is missing; if this "
                     "directory is a copy, copy member/ too: the entry named moat is only a "
                     "symbolic link into member/"));
    return RC_OK;
}

/* ---- Creating directories and links ---- */

/* Create a symbolic link. A failure is not fatal, because some file systems do not support
 * links. */
static bool make_link(const char *data_dir, const char *below, const char *target)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    return symlink(target, path) == 0;
}

static void change_link(const char *data_dir, const char *below, const char *from, const char *to)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    if (links_to(data_dir, below, from) && unlink(path) == 0)
        make_link(data_dir, below, to);
}

/* Add the RESTORED prefix to the targets of both links, MARK first. If a crash left the prefix only
 * on DATA/moat, layout_check_link would reject the directory. layout_complete removes the prefixes
 * in the reverse order. */
void layout_mark_restored(const char *data_dir)
{
    change_link(data_dir, MARK, "snap", RESTORED "snap");
    if (links_to(data_dir, MARK, RESTORED "snap"))
        change_link(data_dir, "moat", STORE_DIR, RESTORED STORE_DIR);
}

static enum rc make_dir(struct disk *disk, const char *data_dir, const char *below, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", data_dir, below);
    return has(data_dir, below) ? RC_OK : disk_mkdir(disk, path, err);
}

enum rc layout_complete(struct disk *disk, const char *data_dir, bool has_wal, struct err *err)
{
    AUTO(mem_free_at) char *member = mem_printf("%s/member", data_dir);
    AUTO(mem_free_at) char *moat = mem_printf("%s/moat", data_dir);
    change_link(data_dir, "moat", RESTORED STORE_DIR, STORE_DIR);
    change_link(data_dir, MARK, RESTORED "snap", "snap");
    /* The MARK link identifies the directory as moat's. Make it durable before creating snap and
     * wal, so that those empty directories are not mistaken for etcd's after a crash. */
    enum rc rc = make_link(data_dir, MARK, "snap") ? disk_sync_dir(disk, member, err) : RC_OK;
    if (rc == RC_OK)
        rc = make_dir(disk, data_dir, STORE_DIR, err);
    if (rc == RC_OK && has_wal)
        rc = make_dir(disk, data_dir, LOG_DIR, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, member, err);
    if (rc != RC_OK)
        return rc;
    if (has_wal)
        make_link(data_dir, STORE_DIR "/wal", "../wal");
    (void)rmdir(moat); /* succeeds only for an empty directory */
    make_link(data_dir, "moat", STORE_DIR);
    return RC_OK;
}
