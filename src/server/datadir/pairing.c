#include "server/datadir/pairing.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/lmdb/store.h"
#include "db/state/meta.h"
#include "db/wal/wal.h"

#include <inttypes.h>

#define META_PAIRING "pairing"
#define MARK_FILE    "%s/pairing"
/* The database and the WAL directory each store a record of this size: the random number that pairs
 * them (pairing.h), followed by a 64-bit value that validates it. */
#define RECORD_BYTES 16u

#define WAY_OUT                                                                                    \
    "Put back the matching WAL or database, or correct --wal-dir. If one of them is lost, move "   \
    "the other away and restore a snapshot, or remove this member and add it again"

/* Read the random number that pairs the WAL with its database from the file "pairing" in the WAL
 * directory. The file holds the number and then its bitwise complement. Returns 0 if the file is
 * missing or only partly written. */
static uint64_t read_mark(struct env *env, const char *path)
{
    uint8_t record[RECORD_BYTES];
    struct file *file = NULL;
    size_t got = 0;
    enum rc rc = disk_open(env->disk, path, DISK_READ, &file, NULL);
    if (rc == RC_OK)
        rc = file_pread(file, record, sizeof(record), 0, &got);
    file_close(file);
    bool valid = rc == RC_OK && got == sizeof(record) && load_u64(record) == ~load_u64(record + 8);
    return valid ? load_u64(record) : 0;
}

/* Read the random number that pairs the database with its WAL, or return 0 if there is none. If the
 * database was just received from the leader as a snapshot, its number is the leader's and is
 * ignored. */
static uint64_t read_row(struct storage *storage, uint64_t member)
{
    struct slice row;
    if (storage_get(storage, TABLE_META, SLICE_LIT(META_INSTALLED), &row) == RC_OK ||
        storage_get(storage, TABLE_META, SLICE_LIT(META_PAIRING), &row) != RC_OK)
        return 0;
    return row.n == RECORD_BYTES && load_u64(row.p + 8) == member ? load_u64(row.p) : 0;
}

static enum rc write_row(struct storage *storage, uint64_t member, uint64_t number)
{
    uint8_t record[RECORD_BYTES];
    const struct storage_op put = {TABLE_META, STORAGE_PUT, SLICE_INIT(META_PAIRING),
                                   slice_of(record, sizeof(record))};
    store_u64(record, number);
    store_u64(record + 8, member);
    enum rc rc = storage_commit(storage, &put, 1);
    if (rc == RC_OK)
        storage_refresh(storage);
    return rc;
}

static enum rc check_owner(struct env *env, const struct datadir *dir, struct storage *storage,
                           struct err *err)
{
    uint64_t cluster;
    uint64_t member;
    uint64_t log_cluster;
    uint64_t log_member;
    struct slice left;
    store_owner(storage, &cluster, &member);
    /* Accept a WAL with the database's IDs. Ignore an unreadable WAL, which wal_open reports. */
    if (wal_owner(env, dir->wal, &log_cluster, &log_member) != RC_OK ||
        (log_cluster == cluster && log_member == member))
        return RC_OK;
    if (storage_get(storage, TABLE_META, SLICE_LIT(META_RECOVERED), &left) == RC_OK &&
        left.n == sizeof(log_cluster) && load_u64(left.p) == log_cluster && log_member == member)
        return err_set(err, RC_FOREIGN, "`moat recover take` was interrupted in %s: run it again",
                       dir->root);
    return err_set(err, RC_FOREIGN,
                   "the WAL in %s belongs to member %" PRIx64 " of cluster %" PRIx64
                   ", but %s belongs to member %" PRIx64 " of cluster %" PRIx64 ". " WAY_OUT,
                   dir->wal, log_member, log_cluster, dir->db, member, cluster);
}

enum rc pairing_check(struct env *env, const struct datadir *dir, struct storage *storage,
                      uint64_t *out, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf(MARK_FILE, dir->wal);
    uint64_t cluster;
    uint64_t member;
    enum rc rc = check_owner(env, dir, storage, err);
    if (rc != RC_OK)
        return rc;
    /* the WAL was deleted, so its "pairing" file is outdated */
    if (!datadir_has_log(dir, env->disk))
        (void)disk_unlink(env->disk, path, NULL);
    store_owner(storage, &cluster, &member);
    uint64_t of_log = read_mark(env, path);
    uint64_t number = read_row(storage, member);
    if (number != 0 && of_log != 0 && number != of_log)
        return err_set(err, RC_FOREIGN,
                       "the WAL in %s and the database %s come from different servers. " WAY_OUT,
                       dir->wal, dir->db);
    if (number == 0) {
        number = of_log != 0 ? of_log : rng_u64(env->rng) | 1;
        rc = write_row(storage, member, number);
    }
    if (rc != RC_OK && rc != RC_NO_SPACE) /* a full disk must not prevent a start */
        return err_set(err, rc, "cannot write to %s: %s", dir->db, rc_text(rc));
    *out = number;
    return RC_OK;
}

void pairing_mark_log(struct env *env, const struct datadir *dir, uint64_t number)
{
    AUTO(mem_free_at) char *path = mem_printf(MARK_FILE, dir->wal);
    uint8_t record[RECORD_BYTES];
    struct file *file = NULL;
    if (read_mark(env, path) == number)
        return;
    store_u64(record, number);
    store_u64(record + 8, ~number);
    /* No sync is needed: if the file is lost in a power failure, the next start writes it again. */
    if (disk_open(env->disk, path, DISK_CREATE, &file, NULL) == RC_OK)
        (void)file_pwrite(file, record, sizeof(record), 0);
    file_close(file);
}
