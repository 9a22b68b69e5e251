#include "server/datadir/restore.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"
#include "core/os/disk.h"
#include "db/lmdb/dbfile.h"
#include "db/lmdb/store.h"
#include "db/snapshot/stream.h"
#include "db/state/meta.h"
#include "etcd/conf/cluster.h"
#include "net/io/loop.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/datadir.h"
#include "server/datadir/etcd_source.h"
#include "server/datadir/identity.h"
#include "server/datadir/salvage.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* A snapshot file ends with a SHA-256 hash if its size is n * HASH_ALIGNMENT + 32 bytes. */
#define HASH_ALIGNMENT 512

static enum rc map_file(const char *path, struct slice *out, struct err *err)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) {
        int code = errno;
        if (fd >= 0)
            close(fd);
        return err_set(err, rc_of_errno(code), "cannot open %s: %s", path,
                       rc_text(rc_of_errno(code)));
    }
    void *p = st.st_size > 0 ? mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
    close(fd);
    if (p == MAP_FAILED)
        return err_set(err, RC_IO, "cannot read %s: %s", path, rc_text(rc_of_errno(errno)));
    *out = slice_of(p, (size_t)st.st_size);
    return RC_OK;
}

/* Verify the SHA-256 hash at the end of the snapshot. The error begins with etcdutl's text
 * "expected sha256", because scripts search for it. */
static enum rc verify_hash(const char *path, struct slice map, struct err *err)
{
    uint8_t sum[DIGEST_SHA256_LEN];
    char stored[2 * DIGEST_SHA256_LEN + 1];
    char found[2 * DIGEST_SHA256_LEN + 1];
    size_t n = map.n - DIGEST_SHA256_LEN;
    digest_sha256(slice_of(map.p, n), sum);
    if (memcmp(sum, map.p + n, sizeof(sum)) == 0)
        return RC_OK;
    value_hex_write(slice_of(map.p + n, sizeof(sum)), stored);
    value_hex_write(slice_of(sum, sizeof(sum)), found);
    return err_set(err, RC_CORRUPT,
                   "expected sha256 %s, got %s: %s is damaged; use another copy of the snapshot",
                   stored, found, path);
}

/* Return true if the file is a moat database. */
static bool is_store(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is = fd >= 0 && dbfile_is_ours(fd);
    if (fd >= 0)
        close(fd);
    return is;
}

enum rc restore_open(const char *path, bool check_hash, struct restore_file *out, struct err *err)
{
    struct restore_file f = {0};
    enum rc rc = map_file(path, &f.map, err);
    if (rc != RC_OK)
        return rc;
    f.has_hash = f.map.p && f.map.n % HASH_ALIGNMENT == DIGEST_SHA256_LEN;
    struct slice body = slice_of(f.map.p, f.map.n - (f.has_hash ? DIGEST_SHA256_LEN : 0));
    if (f.has_hash && check_hash)
        rc = verify_hash(path, f.map, err);
    if (rc == RC_OK)
        rc = bbolt_open(body, &f.bbolt);
    if (rc == RC_OK) {
        *out = f;
        return RC_OK;
    }
    restore_close(&f);
    if (is_store(path))
        return err_set(err, RC_FOREIGN,
                       "%s is a moat database, not a snapshot: use `moat etcdutl hashkv` to show "
                       "its revision, or `snapshot restore --skip-hash-check` to restore from it",
                       path);
    return err_set(err, rc == RC_MALFORMED ? RC_FOREIGN : rc, "%s is not an etcd snapshot (%s)",
                   path, rc_text(rc));
}

void restore_close(struct restore_file *f)
{
    union {
        const void *ours;
        void *theirs;
    } p = {.ours = f->map.p};
    if (p.theirs)
        munmap(p.theirs, f->map.n);
    *f = (struct restore_file){0};
}

/* Open the database. If the flags specify an identity, use its cluster ID and member ID. */
static enum rc open_store(const struct conf *conf, const char *path, bool bulk_load,
                          struct env *env, struct storage **out, struct err *err)
{
    struct store_options options = {.path = path, .bulk_load = bulk_load, .log = env->log};
    struct identity id = {0};
    options.quota_bytes = conf->quota_backend_bytes > 0 ? (uint64_t)conf->quota_backend_bytes : 0;
    if (identity_is_chosen(conf)) {
        identity_of_flags(conf, &id);
        options.cluster_id = id.cluster_id;
        options.member_id = id.member_id;
        identity_fini(&id);
    }
    return store_open(&options, out, err);
}

enum rc restore_storage(const struct conf *conf, struct env *env, struct storage **out,
                        struct err *err)
{
    struct datadir dir = {0};
    enum rc rc = datadir_find(conf->data_dir, conf->wal_dir, &dir, err);
    if (rc == RC_OK)
        rc = open_store(conf, dir.db, false, env, out, err);
    datadir_fini(&dir);
    return rc;
}

struct filling {
    const struct conf *conf;
    const struct restore_options *opt;
    struct restore_file file;
    struct datadir dir;
    struct env *env;
};

/* ---- Restoring from a moat database ---- */

static enum rc write_snapshot(struct storage *from, int fd, struct err *err)
{
    struct buf piece = {0};
    const struct snapshot_source source = {.member.name = "", .storage_version = ""};
    struct snapshot_stream *stream = snapshot_stream_new(from, &source, &piece);
    enum rc rc = RC_OK;
    while (rc == RC_OK) {
        rc = snapshot_stream_step(stream, err);
        enum rc written = fd_write_all(fd, buf_slice(&piece));
        if (written != RC_OK)
            rc = err_set(err, written, "cannot copy the database: %s", rc_text(written));
        buf_clear(&piece);
    }
    snapshot_stream_free(stream);
    buf_fini(&piece);
    return rc == RC_END ? RC_OK : rc;
}

/* Return true if the restore should look for a WAL with entries newer than the source file. That is
 * the case with --from-wal-dir, or if the file is named "db". A file with another name is assumed
 * to be an earlier copy of the database, so a WAL next to it is ignored. */
static bool may_have_wal(const struct restore_options *opt)
{
    const char *slash = strrchr(opt->path, '/');
    return opt->from_wal_dir || strcmp(slash ? slash + 1 : opt->path, "db") == 0;
}

/* Open the database to restore from. With --salvage, or if the WAL has newer entries, build and
 * open a temporary database instead. */
static enum rc open_source(const struct filling *f, struct buf *report, struct storage **out,
                           struct err *err)
{
    const struct restore_options *opt = f->opt;
    const struct store_options options = {
        .path = opt->path, .read_only = true, .verifies_all = true};
    const struct salvage_source source = {f->env, opt->path, opt->from_wal_dir, f->dir.part,
                                          report};
    bool ahead = false;
    if (os_disk_is_same_file(f->dir.part, opt->path)) {
        err_set(err, RC_EXISTS, "the restore would overwrite %s: use another --data-dir",
                opt->path);
        return RC_EXISTS;
    }
    if (opt->salvage)
        return salvage_open(&source, out, err);
    enum rc rc = store_open(&options, out, err);
    if (rc != RC_OK || !may_have_wal(opt))
        return rc;
    rc = salvage_check_wal(&source, *out, &ahead, err);
    if (rc == RC_OK && !ahead)
        return RC_OK;
    storage_close(*out);
    return rc == RC_OK ? salvage_open(&source, out, err) : rc;
}

/* Convert the moat database to a temporary snapshot file, and open that file as the source of the
 * restore. */
static enum rc open_store_as_snapshot(struct filling *f, struct buf *report, struct err *err)
{
    struct storage *from = NULL;
    struct slice mark;
    const char *path = f->dir.part;
    enum rc rc = open_source(f, report, &from, err);
    if (rc != RC_OK)
        return rc;
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (storage_get(from, TABLE_META, SLICE_LIT(META_FOLLOWING), &mark) == RC_OK)
        rc = err_set(err, RC_INVALID,
                     "%s was left by an interrupted `moat import --from`: run the import again",
                     f->opt->path);
    else if (fd < 0)
        rc = err_set(err, rc_of_errno(errno), "cannot write %s: %s", path,
                     rc_text(rc_of_errno(errno)));
    else
        rc = write_snapshot(from, fd, err);
    if (fd >= 0)
        close(fd);
    storage_close(from);
    if (rc == RC_OK)
        rc = restore_open(path, false, &f->file, err);
    unlink(path);
    return rc;
}

static void report_revision(const struct restore_options *opt, struct buf *report)
{
    if (opt->import.bump_revision > 0)
        buf_printf(report,
                   "The revision was raised by %" PRIu64 " and the history was compacted, so that "
                   "no client sees a revision twice.\n",
                   opt->import.bump_revision);
    else
        buf_printf(report,
                   "If clients have seen later revisions, they will see these again with other "
                   "data. To prevent that, restore with `moat etcdutl snapshot restore "
                   "--bump-revision %" PRIu64 " --mark-compacted`.\n",
                   RESTORE_BUMP);
}

static enum rc read_store(struct filling *f, struct err *err)
{
    AUTO(buf_fini) struct buf unused = {0};
    struct buf *report = f->opt->warnings ? f->opt->warnings : &unused;
    struct err why = {0};
    enum rc rc = open_store_as_snapshot(f, report, &why);
    report_revision(f->opt, report);
    if (rc == RC_CORRUPT && !f->opt->salvage)
        return err_set(err, rc, "%s; restore a backup, or add --salvage to keep the intact data",
                       why.text);
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text[0] ? why.text : rc_text(rc));
}

/* ---- Writing the new data directory ---- */

/* Create a database at `path`, import the snapshot, and store the member list. The import and the
 * member list are each synced to disk. */
static enum rc fill(const struct filling *f, const char *path, struct import_result *out,
                    struct err *err)
{
    struct storage *storage = NULL;
    enum rc rc = open_store(f->conf, path, true, f->env, &storage, err);
    if (rc == RC_OK)
        rc = snapshot_import(&f->file.bbolt, &f->opt->import, f->env, storage, out, err);
    /* Store the members from the flags, so that the membership does not depend on the flags that
     * the servers get later. */
    if (rc == RC_OK && identity_is_chosen(f->conf))
        rc = bootstrap_store_members(f->conf, storage, err);
    storage_close(storage);
    return rc;
}

/* Restore under a temporary name, then rename. */
static enum rc fill_whole(const struct filling *f, struct import_result *out, struct err *err)
{
    struct disk *disk = f->env->disk;
    const char *part = f->dir.part;
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", part);
    (void)disk_unlink(disk, part, NULL); /* left over from an interrupted restore */
    enum rc rc = fill(f, part, out, err);
    (void)disk_unlink(disk, lock, NULL);
    if (rc == RC_OK)
        rc = disk_rename(disk, part, f->dir.db, err);
    else
        (void)disk_unlink(disk, part, NULL);
    return rc == RC_OK ? disk_sync_dir(disk, f->dir.root, err) : rc;
}

static void note_entry(void *arg, const char *name)
{
    /* A directory with only lost+found is a mount point, and counts as empty. */
    *(bool *)arg |= strcmp(name, "lost+found") != 0;
}

/* Report that the data directory is not empty. The message begins with etcdutl's wording and adds
 * an explanation. */
static enum rc refuse_data(const struct conf *conf, const struct datadir *dir, struct disk *disk,
                           struct err *err)
{
    static const char refusal[] = "not empty or could not be read";
    struct file *db = NULL;
    struct err why = {0};
    if (disk_open(disk, dir->db, DISK_READ, &db, &why) != RC_OK)
        return err_set(err, RC_EXISTS, "data-dir \"%s\" %s: %s", conf->data_dir, refusal, why.text);
    bool used = file_lock(db) == RC_LOCKED;
    file_close(db);
    return err_set(err, RC_EXISTS, "data-dir \"%s\" %s: %s move %s away, or use another directory",
                   conf->data_dir, refusal,
                   used ? "a server is using it; stop the server, then" : "it contains data;",
                   dir->home);
}

static enum rc check_empty(const struct conf *conf, const struct datadir *dir, struct disk *disk,
                           struct err *err)
{
    bool any = false;
    if (!dir->fresh)
        return refuse_data(conf, dir, disk, err);
    if (disk_list(disk, dir->wal, note_entry, &any, NULL) == RC_OK && any)
        return err_set(err, RC_EXISTS,
                       "wal-dir \"%s\" exists and may contain the WAL of another database; move it "
                       "away, or use another directory",
                       dir->wal);
    return RC_OK;
}

/* Reject the discovery flags. A restore does not run discovery, so the member list would contain
 * only this member. */
static enum rc check_members(const struct conf *conf, struct err *err)
{
    if (conf_discovers(conf))
        return err_set(
            err, RC_INVALID,
            "cannot restore with --discovery, --discovery-token or --discovery-srv: each member "
            "would form a separate cluster; list the members in --initial-cluster");
    return conf_check_bootstrap(conf, err);
}

enum rc restore_check(const struct conf *conf, struct err *err)
{
    AUTO(datadir_fini) struct datadir dir = {0};
    struct disk disk;
    os_disk_init(&disk);
    enum rc rc = check_members(conf, err);
    if (rc == RC_OK)
        rc = datadir_find(conf->data_dir, conf->wal_dir, &dir, err);
    return rc == RC_OK ? check_empty(conf, &dir, &disk, err) : rc;
}

enum rc restore_snapshot(const struct conf *conf, const struct restore_options *opt,
                         struct import_result *out, struct err *err)
{
    struct log quiet = {.level = LOG_FATAL};
    struct filling f = {.conf = conf, .opt = opt};
    struct io_loop *loop = NULL;
    AUTO(fd_close_at) int lock = -1;
    enum rc rc = check_members(conf, err);
    bool own = opt->salvage || (!opt->snapshot && is_store(opt->path));
    if (rc == RC_OK && opt->from_wal_dir && !own)
        rc = err_set(err, RC_INVALID, "--from-wal-dir needs a moat database, but %s is none",
                     opt->path);
    if (opt->snapshot)
        f.file = (struct restore_file){.bbolt = *opt->snapshot, .has_hash = true};
    else if (rc == RC_OK && !own)
        rc = restore_open(opt->path, !opt->skip_hash_check, &f.file, err);
    if (rc == RC_OK && !f.file.has_hash && !opt->skip_hash_check && !opt->salvage)
        rc = err_set(err, RC_INVALID, "snapshot missing hash but --skip-hash-check=false");
    if (rc == RC_OK)
        rc = io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, err);
    if (rc == RC_OK) {
        f.env = io_loop_env(loop);
        rc = datadir_find_as(conf->data_dir, conf->wal_dir, opt->as_etcd, &f.dir, err);
        if (rc == RC_OK)
            rc = check_empty(conf, &f.dir, f.env->disk, err);
        if (rc == RC_OK && !own)
            rc = etcd_source_check(f.env, opt, &f.file, &lock, err);
        if (rc == RC_OK)
            rc = datadir_make(&f.dir, f.env->disk, err);
        if (rc == RC_OK && own)
            rc = read_store(&f, err);
        if (rc == RC_OK)
            rc = fill_whole(&f, out, err);
        if (rc == RC_OK)
            layout_mark_restored(conf->data_dir);
    }
    io_loop_free(loop);
    datadir_fini(&f.dir);
    restore_close(&f.file);
    return rc;
}

/* ---- HashKV ---- */

struct hashing {
    struct kv_hash hash;
    bool done;
    enum rc rc;
};

static void note_hash(struct kv_hash *hash, enum rc rc)
{
    struct hashing *h = CONTAINER_OF(hash, struct hashing, hash);
    h->done = true;
    h->rc = rc;
}

static enum etcd_error hash_storage(struct env *env, struct storage *storage, int64_t revision,
                                    struct kv_hash_value *out, struct err *err)
{
    struct hashing h = {.hash.done = note_hash};
    struct meta meta;
    bool known = false;
    if (meta_load(storage, &meta, err) != RC_OK)
        return ETCD_CORRUPT;
    struct kv *kv = kv_new(env, storage);
    enum etcd_error e = kv_restore(kv, &meta.marks, err) == RC_OK
                            ? kv_hash_begin(kv, revision, &h.hash, &known)
                            : ETCD_CORRUPT;
    while (e == ETCD_OK && !h.done)
        (void)kv_hash_turn(kv);
    kv_free(kv);
    if (e == ETCD_OK && h.rc != RC_OK) {
        err_set(err, h.rc, "the stored data is damaged (%s)", rc_text(h.rc));
        e = ETCD_CORRUPT;
    }
    if (e == ETCD_OK)
        *out = h.hash.value;
    return e;
}

static enum etcd_error hash_store(const char *path, int64_t revision, struct kv_hash_value *out,
                                  struct err *err)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct storage *storage = NULL;
    enum etcd_error e = ETCD_CORRUPT;
    enum rc rc = io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, err);
    if (rc == RC_OK)
        rc = store_open(&(struct store_options){.path = path, .read_only = true}, &storage, err);
    if (rc == RC_OK)
        e = hash_storage(io_loop_env(loop), storage, revision, out, err);
    storage_close(storage);
    io_loop_free(loop);
    return e;
}

enum etcd_error restore_hash_kv(const char *path, int64_t revision, struct kv_hash_value *out,
                                struct err *err)
{
    struct restore_file file = {0};
    struct err why = {0};
    struct stat st;
    enum rc rc = restore_open(path, false, &file, &why);
    if (rc == RC_OK) {
        enum etcd_error e = snapshot_hash_kv(&file.bbolt, revision, out, err);
        restore_close(&file);
        return e;
    }
    if (rc == RC_FOREIGN && stat(path, &st) == 0 && st.st_size > 0)
        return hash_store(path, revision, out, err);
    err_set(err, rc, "%s", why.text);
    return ETCD_CORRUPT;
}
