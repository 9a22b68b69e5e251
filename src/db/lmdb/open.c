/* Opens a store: validates the file, reserves address space for it, opens or creates the tables,
 * and checks which member owns the data. */
#include "core/base/compare.h"
#include "core/base/log.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/readers.h"
#include "db/lmdb/store.h"
#include "db/lmdb/verify.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MODE 0600
/* size of one read-ahead request; the kernel truncates larger ones */
#define AHEAD_BYTES (512u << 10)
#define AHEAD_PAGES 16u /* one random read costs as much as this many sequential pages */

static enum rc fail(struct store *s, int code, struct err *err, const char *doing)
{
    return err_set(err, store_rc(code), "%s: cannot %s: %s", s->path, doing, mdb_strerror(code));
}

/* ---- Opening the file ---- */

/* Open the file and lock it. LMDB's own lock allows several processes, but only one server may use
 * the database. Read-only users take a shared lock, and continue without one if the file system
 * does not support locks. */
static enum rc open_locked(struct store *s, const char *path, int flags, struct err *err)
{
    s->fd = open(path, (s->read_only ? O_RDONLY : O_RDWR) | O_CLOEXEC | flags, FILE_MODE);
    if (s->fd < 0)
        return fail(s, errno, err, "open the database");
    int lock = s->read_only ? LOCK_SH : LOCK_EX;
    int code = fault_hit(s->faults, "store.lock") ? ENOLCK
               : flock(s->fd, lock | LOCK_NB)     ? errno
                                                  : 0;
    if (code == EWOULDBLOCK)
        return err_set(
            err, RC_LOCKED,
            "%s is in use by another process: stop that process, or use another data directory",
            s->path);
    if (code && !s->read_only)
        return err_set(err, RC_UNSUPPORTED,
                       "%s: cannot lock the database: %s. Without a lock, two servers could write "
                       "to the same database: mount the file system with locking enabled, or use a "
                       "data directory on another file system.",
                       s->path, mdb_strerror(code));
    return RC_OK;
}

/* Open and verify the file. Then release the disk space that an earlier process preallocated beyond
 * the end of the file; open_room allocates it again later. There are two reasons to release it:
 *
 * - On a full disk, startup needs space to create other files.
 * - XFS counts preallocated blocks only when they are newly allocated. */
static enum rc open_file(struct store *s, const struct store_options *opt, struct err *err)
{
    struct stat st;
    enum rc rc = s->fd < 0 ? open_locked(s, s->path, 0, err) : RC_OK;
    if (rc != RC_OK)
        return rc;
    if (fstat(s->fd, &st) || !S_ISREG(st.st_mode))
        return err_set(err, RC_INVALID, "%s is not a regular file", s->path);
    /* If an earlier process got SIGBUS while reading the mapped file, it left a marker file. In
     * that case, verify the whole database without the mapping, so that a bad sector is reported as
     * damage instead of raising SIGBUS again. */
    AUTO(mem_free_at) char *suspect = mem_printf("%s" MAP_SUSPECT_SUFFIX, s->path);
    bool is_suspect = access(suspect, F_OK) == 0;
    rc = verify_file(s->fd, s->path, opt->verifies_all || is_suspect, err);
    if (s->read_only)
        return rc;
    if (rc == RC_OK && is_suspect)
        (void)unlink(suspect);
    if (rc == RC_OK && ftruncate(s->fd, st.st_size))
        rc = fail(s, errno, err, "release the database's reserved disk space");
    return rc;
}

static enum rc sync_dir(struct store *s, struct err *err)
{
    const char *slash = strrchr(s->path, '/');
    char *dir = slash ? mem_printf("%.*s/", (int)(slash - s->path), s->path) : mem_strdup(".");
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* Ignore EINVAL, which means that the file system cannot sync directories. */
    int code = fd < 0 || (fsync(fd) && errno != EINVAL) ? errno : 0;
    if (fd >= 0)
        close(fd);
    free(dir);
    return code ? fail(s, code, err, "sync the database directory") : RC_OK;
}

/* ---- Mapping the file ---- */

void store_close_env(struct store *s)
{
    mdb_env_close(s->env);
    s->env = NULL;
    if (s->guard >= 0)
        close(s->guard);
    s->guard = -1;
}

static int try_map(struct store *s, const char *path, uint64_t bytes)
{
    if (fault_hit(s->faults, "store.map"))
        return ENOMEM;
    if (fault_hit(s->faults, "store.mlock"))
        return EAGAIN;
    int code = mdb_env_create(&s->env);
    if (code)
        return code;
    code = mdb_env_set_mapsize(s->env, bytes);
    if (!code)
        /* + 1 for the metadata table, TABLE_OWN */
        code = mdb_env_set_maxdbs(s->env, TABLE_COUNT + 1);
    /* One extra reader slot is for s->count_txn, the transaction that reads the page counts after
     * each commit. */
    if (!code)
        code = mdb_env_set_maxreaders(s->env, STORE_VIEWS_MAX + 1);
    unsigned sync = s->bulk_load ? MDB_NOSYNC : MDB_NOMETASYNC;
    unsigned flags = MDB_NOSUBDIR | MDB_NOTLS | MDB_NORDAHEAD;
    /* The file lock excludes writers, so a read-only store does not need LMDB's reader table. */
    if (!code && s->read_only)
        code = mdb_env_open(s->env, path, flags | MDB_RDONLY | MDB_NOLOCK, FILE_MODE);
    else if (!code)
        code = readers_open(s->env, path, flags | sync, &s->guard);
    /* LMDB requires that an environment be closed after a failed open. */
    if (code)
        store_close_env(s);
    return code;
}

/* Return true if the system refused the size of the mapping. EAGAIN means that the process locks
 * all its mappings in memory and would exceed its limit of locked memory. */
static bool is_refused(int code)
{
    return code == ENOMEM || code == EAGAIN;
}

/* Map the file, halving the size while the system refuses it. The size is never changed later: LMDB
 * 0.9.24 would move the map under an open reader and report success. */
static enum rc open_map(struct store *s, const char *path, const struct store_options *opt,
                        struct err *err)
{
    must(opt->quota_bytes <= UINT64_MAX / 4);
    uint64_t wanted = opt->map_bytes ? opt->map_bytes : STORE_MAP_BYTES;
    uint64_t floor = opt->quota_bytes ? 2 * opt->quota_bytes : STORE_MAP_FLOOR;
    if (wanted < floor && opt->quota_bytes)
        wanted = floor;
    uint64_t bytes = wanted;
    int code = try_map(s, path, bytes);
    while (is_refused(code) && bytes > floor) {
        bytes = bytes / 2 > floor ? bytes / 2 : floor;
        log_debug(s->log, "store.map_halved", "path", STR(s->path), "map_bytes", U64(bytes));
        code = try_map(s, path, bytes);
    }
    if (is_refused(code))
        return err_set(err, RC_LIMIT,
                       "%s: cannot map the %" PRIu64
                       " bytes of address space that the database needs: raise the limit (%s), or "
                       "lower --quota-backend-bytes",
                       s->path, bytes,
                       code == ENOMEM ? "ulimit -v, LimitAS= in systemd"
                                      : "for locked memory: ulimit -l, LimitMEMLOCK= in systemd");
    if (code == EBUSY)
        return err_set(
            err, RC_LOCKED,
            "%s is being read by another program: start the server when that program has finished",
            s->path);
    return code ? fail(s, code, err, "open the database with LMDB") : RC_OK;
}

/* ---- Tables and owner IDs ---- */

static int put_row(MDB_txn *txn, MDB_dbi table, const char *key, struct slice stored)
{
    MDB_val k = val_of(slice_str(key));
    MDB_val v = val_of(stored);
    return mdb_put(txn, table, &k, &v, 0);
}

static int put_format(MDB_txn *txn, MDB_dbi table, uint32_t format)
{
    uint8_t bytes[4];
    store_u32(bytes, format);
    return put_row(txn, table, KEY_FORMAT, slice_of(bytes, sizeof(bytes)));
}

enum rc store_put_format(struct store *s, MDB_txn *txn, uint32_t format)
{
    return store_rc(put_format(txn, s->identity, format));
}

enum rc store_put_digests(struct store *s, MDB_txn *txn, const struct digests *d)
{
    uint8_t stored[sizeof(*d) + ROW_CRC_LEN];
    row_seal(TABLE_OWN, SLICE_LIT(KEY_DIGESTS), slice_of(d, sizeof(*d)), stored);
    return store_rc(put_row(txn, s->identity, KEY_DIGESTS, slice_of(stored, sizeof(stored))));
}

static int put_id(MDB_txn *txn, MDB_dbi table, const char *key, uint64_t id)
{
    uint8_t bytes[8];
    uint8_t stored[sizeof(bytes) + ROW_CRC_LEN];
    store_u64(bytes, id);
    row_seal(TABLE_OWN, slice_str(key), slice_of(bytes, sizeof(bytes)), stored);
    return put_row(txn, table, key, slice_of(stored, sizeof(stored)));
}

static int get_id(MDB_txn *txn, MDB_dbi table, const char *key, uint64_t *id)
{
    MDB_val k = val_of(slice_str(key));
    MDB_val v;
    struct slice value;
    int code = mdb_get(txn, table, &k, &v);
    if (code)
        return code;
    if (!row_unseal(TABLE_OWN, slice_str(key), slice_of_val(&v), &value) || value.n != sizeof(*id))
        return MDB_CORRUPTED;
    *id = load_u64(value.p);
    return 0;
}

static enum rc put_owner(struct store *s, MDB_txn *txn, const struct store_options *opt,
                         struct err *err)
{
    int code = put_id(txn, s->identity, KEY_CLUSTER, opt->cluster_id);
    if (!code)
        code = put_id(txn, s->identity, KEY_MEMBER, opt->member_id);
    s->cluster_id = opt->cluster_id;
    s->member_id = opt->member_id;
    return code ? fail(s, code, err, "write the member ID and cluster ID to the database") : RC_OK;
}

/* Read the cluster ID and member ID of the file's owner. The stored IDs take precedence over the
 * flags. A file without an owner is assigned to the first server that opens it. */
static enum rc find_owner(struct store *s, MDB_txn *txn, const struct store_options *opt,
                          struct err *err)
{
    int code = get_id(txn, s->identity, KEY_CLUSTER, &s->cluster_id);
    if (!code)
        code = get_id(txn, s->identity, KEY_MEMBER, &s->member_id);
    if (code)
        return err_set(err, RC_CORRUPT,
                       "%s: cannot read the member ID and cluster ID from the database: %s",
                       s->path, mdb_strerror(code));
    bool free = s->member_id == 0 && opt->member_id != 0;
    return free || opt->adopts ? put_owner(s, txn, opt, err) : RC_OK;
}

static int open_each_table(struct store *s, MDB_txn *txn, unsigned flags)
{
    int code = mdb_dbi_open(txn, TABLE_OWN, flags, &s->identity);
    for (size_t t = 0; t < TABLE_COUNT && !code; t++)
        code = mdb_dbi_open(txn, store_tables[t], flags, &s->tables[t]);
    return code;
}

/* Open the tables, and create any that are missing. verify_file has already checked that this is
 * safe. */
static enum rc tables_in(struct store *s, MDB_txn *txn, const struct store_options *opt,
                         struct err *err)
{
    bool is_new = mdb_txn_id(txn) == 1; /* also true after an interrupted creation */
    int code = open_each_table(s, txn, MDB_CREATE);
    if (!code && is_new)
        code = put_format(txn, s->identity, STORE_FORMAT);
    if (code) /* MDB_INCOMPATIBLE means that the table's name exists, but its record is damaged. */
        return fail(s, code == MDB_INCOMPATIBLE ? MDB_CORRUPTED : code, err,
                    "open the database tables");
    return is_new ? put_owner(s, txn, opt, err) : find_owner(s, txn, opt, err);
}

static enum rc open_tables(struct store *s, const struct store_options *opt, struct err *err)
{
    MDB_txn *txn;
    int code = fault_hit(s->faults, "store.tables") ? EIO : mdb_txn_begin(s->env, NULL, 0, &txn);
    if (code)
        return fail(s, code, err, "begin a transaction");
    enum rc rc = tables_in(s, txn, opt, err);
    if (rc != RC_OK) {
        mdb_txn_abort(txn);
        return rc;
    }
    code = mdb_txn_commit(txn);
    if (!code)
        code = mdb_env_sync(s->env, 1);
    return code ? fail(s, code, err, "commit the database tables") : RC_OK;
}

/* In read-only mode, open only the table with the file's format and owner (TABLE_OWN). Only commits
 * need LMDB handles for the other tables, and a file from an older release may lack some of
 * them. */
static enum rc open_own_table(struct store *s, struct err *err)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);
    if (code)
        return fail(s, code, err, "begin a transaction");
    code = mdb_dbi_open(txn, TABLE_OWN, 0, &s->identity);
    enum rc rc = code ? fail(s, MDB_CORRUPTED, err, "open the database tables")
                      : find_owner(s, txn, &(struct store_options){0}, err);
    code = mdb_txn_commit(txn); /* unlike an abort, a commit keeps the table handle open */
    return code ? fail(s, code, err, "open the database tables") : rc;
}

/* ---- Creating a new file ---- */

static bool is_made(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_size > 0;
}

/* Create the store under a temporary name, then rename it. A power loss could otherwise leave
 * LMDB's header pages half written, which a later start could not distinguish from damage. A
 * temporary file from an earlier attempt is overwritten. The file stays open and locked in
 * s->fd. */
static enum rc make_as(struct store *s, const char *path, const struct store_options *opt,
                       struct err *err)
{
    enum rc rc = open_locked(s, path, O_CREAT, err);
    if (rc != RC_OK)
        return rc;
    if (is_made(s->path)) { /* another process created the database before this one got the lock */
        close(s->fd);
        s->fd = -1;
        return RC_OK;
    }
    if (ftruncate(s->fd, 0))
        return fail(s, errno, err, "truncate the database file left by an interrupted start");
    rc = open_map(s, path, opt, err);
    if (rc == RC_OK)
        rc = open_tables(s, opt, err);
    if (s->env)
        store_close_env(s);
    if (rc != RC_OK)
        return rc;
    if (rename(path, s->path))
        return fail(s, errno, err, "rename the new database to its final name");
    return sync_dir(s, err);
}

static enum rc make_file(struct store *s, const struct store_options *opt, struct err *err)
{
    char *path = mem_printf("%s.new", s->path);
    char *readers = mem_printf("%s-lock", path);
    enum rc rc = make_as(s, path, opt, err);
    (void)unlink(readers); /* LMDB's lock file for the temporary name */
    free(readers);
    free(path);
    return rc;
}

/* ---- Read transactions ---- */

static enum rc open_views(struct store *s, struct err *err)
{
    int code = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &s->view);
    if (!code)
        code = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &s->count_txn);
    MDB_envinfo info = {0};
    MDB_stat root = {0};
    if (!code)
        code = mdb_env_info(s->env, &info);
    if (!code)
        code = mdb_env_stat(s->env, &root);
    MDB_val k = val_of(slice_str(KEY_FORMAT));
    MDB_val v;
    if (!code)
        code = mdb_get(s->view, s->identity, &k, &v);
    if (code)
        return fail(s, code, err, "read the database");
    s->page_bytes = root.ms_psize; /* the page size of the machine that created the file */
    s->map = (struct map){map_base(v.mv_data, s->page_bytes), info.me_mapsize};
    s->last = (struct commit){0};
    mdb_txn_reset(s->view);
    mdb_txn_reset(s->count_txn);
    enum rc rc = store_renew_view(s);
    if (rc == RC_OK)
        rc = store_count(s);
    if (rc == RC_CORRUPT)
        return err_set(err, rc, "%s: %s", s->path, storage_damage(&s->storage));
    return rc == RC_OK ? rc : err_set(err, rc, "cannot read %s: %s", s->path, rc_text(rc));
}

static enum rc open_room(struct store *s, const struct store_options *opt, struct err *err)
{
    s->reserve = (struct reserve){.fd = s->fd,
                                  .max = s->map.n,
                                  .ahead = opt->room_bytes ? opt->room_bytes : STORE_ROOM_BYTES,
                                  .holes = s->reserve.holes,
                                  .faults = s->faults};
    uint64_t least = max_u64(STORE_ROOM_FIRST_BYTES, STORE_ROOM_REQUESTS * opt->request_bytes);
    while (s->reserve.ahead >> (s->reserve.shift + 1) >= least)
        s->reserve.shift++;
    enum rc rc = reserve_ensure(&s->reserve, s->end, s->free_bytes, s->page_bytes);
    store_note_room(s); /* a full disk is not an error: reads still work */
    if (rc == RC_OK)
        return RC_OK;
    return err_set(err, rc, "%s: cannot reserve disk space for the database: %s", s->path,
                   rc_text(rc));
}

/* Prefetch the file into the page cache, using up to half of the machine's memory. Startup scans
 * every page of table `key` and the first page of each large value. The mapping has kernel
 * read-ahead disabled, so each of these pages would otherwise cost a random disk read. Skip the
 * prefetch if most of the file is large values, because the scan reads little of them. */
static void read_ahead(struct store *s)
{
    const struct tree_record *keys = &s->keys.record;
    uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t size = atomic_load(&s->size);
    uint64_t pages = keys->branch_pages + keys->leaf_pages + min_u64(keys->rows, keys->run_pages);
    if (size / s->page_bytes > pages * AHEAD_PAGES)
        return;
    for (uint64_t at = 0; at < size && at < memory / 2; at += AHEAD_BYTES)
        (void)posix_fadvise(s->fd, (off_t)at, AHEAD_BYTES, POSIX_FADV_WILLNEED);
}

void store_read_ahead(struct storage *base, enum read_ahead what)
{
    struct store *s = CONTAINER_OF(base, struct store, storage);
    if (what != READ_AHEAD_ALL) {
        (void)madvise(s->map.base, s->map.n, what == READ_AHEAD_NEARBY ? MADV_NORMAL : MADV_RANDOM);
    } else if (s->read_ahead_deferred) {
        s->read_ahead_deferred = false;
        read_ahead(s);
    }
}

static int open_handles(struct store *s)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn);
    if (code)
        return code;
    code = open_each_table(s, txn, 0);
    if (code)
        mdb_txn_abort(txn);
    return code ? code : mdb_txn_commit(txn);
}

enum rc store_reopen(struct store *s, struct err *err)
{
    uint64_t bytes = s->map.n;
    mdb_txn_abort(s->view);
    mdb_txn_abort(s->count_txn);
    store_close_env(s);
    s->map = (struct map){0};
    s->view = s->count_txn = NULL;
    s->view_rc = RC_IO;
    value_cache_fini(&s->cache); /* the cache points into the old map */
    int code = try_map(s, s->path, bytes);
    if (!code)
        code = open_handles(s);
    if (code)
        return fail(s, code, err, "reopen the database");
    s->view_rc = open_views(s, err);
    return s->view_rc;
}

void store_renamed(struct storage *storage, const char *path)
{
    struct store *s = CONTAINER_OF(storage, struct store, storage);
    AUTO(mem_free_at) char *from = mem_printf("%s-lock", s->path);
    AUTO(mem_free_at) char *to = mem_printf("%s-lock", path);
    must(!s->former_path);
    /* Ignore a failure: the lock file's only purpose is to keep LMDB's tools out of the
     * database. */
    (void)rename(from, to);
    s->former_path = atomic_exchange(&s->path, mem_strdup(path));
}

/* Check the version of the LMDB shared library, which may have been replaced since the build. LMDB
 * 1.0 and its prereleases (0.9.90) use a different file format, and would report an intact database
 * as invalid. */
static enum rc check_library(const struct store *s, struct err *err)
{
    int major;
    int minor;
    int patch;
    mdb_version(&major, &minor, &patch);
    if (major == 0 && minor == 9 && patch >= 24 && patch < 90)
        return RC_OK;
    return err_set(err, RC_UNSUPPORTED,
                   "cannot open %s with LMDB %d.%d.%d: install LMDB 0.9 (0.9.24 to 0.9.89), or use "
                   "the static program in moat's release tarball",
                   s->path, major, minor, patch);
}

enum rc store_open(const struct store_options *opt, struct storage **out, struct err *err)
{
    must(opt->path && opt->path[0]);
    struct store *s = mem_zalloc(sizeof(*s));
    s->storage.ops = &store_ops;
    s->log = opt->log;
    s->faults = opt->faults;
    s->bulk_load = opt->bulk_load;
    s->read_only = opt->read_only;
    s->dead = opt->read_only;
    s->read_ahead_deferred = opt->defers_read_ahead;
    s->path = mem_strdup(opt->path);
    s->fd = s->guard = -1;
    must(mtx_init(&s->lock, mtx_plain) == thrd_success);
    must(mtx_init(&s->commit_lock, mtx_plain) == thrd_success);
    must(mtx_init(&s->last_lock, mtx_plain) == thrd_success);
    enum rc rc = check_library(s, err);
    if (rc == RC_OK && !s->read_only && !is_made(s->path))
        rc = make_file(s, opt, err);
    if (rc == RC_OK)
        rc = open_file(s, opt, err);
    if (rc == RC_OK)
        rc = open_map(s, s->path, opt, err);
    if (rc == RC_OK)
        rc = s->read_only ? open_own_table(s, err) : open_tables(s, opt, err);
    if (rc == RC_OK)
        rc = open_views(s, err);
    if (rc == RC_OK && !s->read_only)
        rc = open_room(s, opt, err);
    if (rc == RC_OK && !opt->defers_read_ahead)
        read_ahead(s);
    if (rc != RC_OK) {
        storage_close(&s->storage);
        return rc;
    }
    *out = &s->storage;
    return RC_OK;
}
