#include "db/lmdb/store.h"

#include "core/base/log.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack_plan.h"
#include "db/lmdb/read_ahead.h"
#include "db/lmdb/verify.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static struct store *store_of(struct storage *s)
{
    return CONTAINER_OF(s, struct store, storage);
}

/* ---- Committing (one thread at a time) ---- */

/* Mark the store as failed on any error except RC_NO_SPACE. A failed write cannot be retried,
 * because the kernel may have dropped the pages from its cache without writing them. */
static enum rc final(struct store *s, enum rc rc)
{
    if (rc != RC_OK && rc != RC_NO_SPACE)
        atomic_store(&s->dead, true);
    return rc;
}

/* Commit the transaction, and return LMDB's result code. LMDB returns EIO both for a failed sync
 * and for a short write, which means that the disk is full. After a short write errno is 0, so that
 * case is converted to ENOSPC. */
static int txn_commit_code(struct store *s, MDB_txn *txn)
{
    int code = fault_hit(s->faults, "store.commit")    ? EIO
               : fault_hit(s->faults, "store.nospace") ? ENOSPC
                                                       : 0;
    if (code) {
        mdb_txn_abort(txn);
        return code;
    }
    errno = 0;
    code = mdb_txn_commit(txn); /* frees txn, also when it fails */
    return code == EIO && errno == 0 ? ENOSPC : code;
}

static enum rc txn_commit(struct store *s, MDB_txn *txn)
{
    enum rc rc = store_rc(txn_commit_code(s, txn));
    /* If the disk is full, find out whether LMDB's write or its sync failed. A failed write changed
     * nothing. A failed sync may also have lost the previous commit, so it is returned as RC_IO.
     * Linux reports a sync error once to each open file, so fdatasync on our own descriptor fails
     * only if LMDB's sync failed. */
    if (rc == RC_NO_SPACE && (fault_hit(s->faults, "store.resync") || fdatasync(s->fd)))
        return RC_IO;
    return rc;
}

/* Set s->ended if the disk had no space for a header page. LMDB then refuses all further
 * transactions. */
static void note_ended(struct store *s)
{
    int code = mdb_txn_renew(s->count_txn);
    if (!code)
        mdb_txn_reset(s->count_txn);
    atomic_store(&s->ended, code == MDB_PANIC);
}

/* Commit the batch as one transaction. Sets *unwritten if the disk had no space for one of its
 * pages. */
static enum rc commit_batch(struct store *s, const struct storage_op *ops, size_t n,
                            bool *unwritten)
{
    MDB_txn *txn;
    /* After a header page could not be written (s->ended), LMDB cannot commit until its environment
     * is reopened. */
    if (atomic_load(&s->ended))
        return RC_NO_SPACE;
    enum rc rc = commit_check_ops(s, ops, n);
    if (rc != RC_OK)
        return rc;
    int code = fault_hit(s->faults, "store.begin") ? EIO : mdb_txn_begin(s->env, NULL, 0, &txn);
    if (code)
        return store_rc(code);
    if (batch_rewrites(ops, n))
        atomic_store(&s->rewrite_txn, mdb_txn_id(txn));
    rc = batch_apply(s, txn, ops, n);
    if (rc != RC_OK) {
        mdb_txn_abort(txn);
        return rc;
    }
    rc = txn_commit(s, txn);
    *unwritten = rc == RC_NO_SPACE;
    if (*unwritten)
        note_ended(s);
    return rc;
}

/* Return true if there is enough disk space to write packs (rows that combine several values, see
 * pack.h). A pack needs adjacent pages, so it may consume the file's preallocated space even while
 * scattered pages are free. New packs must leave half of the preallocated space unused, unless
 * the batch would not fit into the free pages either. Packs that
 * are rewritten after a delete (`moves`) must leave only an eighth, because the rewrite frees
 * space. */
static bool has_room_to_pack(const struct store *s, bool moves, uint64_t need)
{
    return (!moves && s->free_bytes < need) ||
           reserve_covers(&s->reserve, s->end, need, moves ? 8 : 2);
}

/* Commit a batch. With may_pack, large values may be combined into shared rows to save space
 * (pack.h). RC_AGAIN then means that the disk is too full for that, and the caller should retry
 * without may_pack. */
static enum rc plan_and_commit(struct store *s, const struct storage_op *ops, size_t n,
                               bool may_pack, bool *released)
{
    AUTO(pack_plan_fini) struct pack_plan plan = {0};
    struct btree keys = commit_tree(&s->base, TABLE_KEY);
    bool unwritten = false;
    enum rc rc = atomic_load(&s->ended) ? RC_NO_SPACE : commit_check(s);
    if (rc == RC_OK)
        rc = pack_plan(&keys, ops, n, may_pack, &plan);
    if (rc != RC_OK)
        return rc;
    uint64_t need = batch_need(s, plan.ops, plan.n);
    rc = reserve_ensure(&s->reserve, s->end, s->free_bytes, need);
    if (rc != RC_OK)
        return rc;
    if (plan.packs && !has_room_to_pack(s, batch_rewrites(ops, n), need))
        return RC_AGAIN;
    rc = commit_batch(s, plan.ops, plan.n, &unwritten);
    if (unwritten && reserve_release(&s->reserve)) {
        *released = true;
        rc = commit_batch(s, plan.ops, plan.n, &unwritten);
    }
    return rc == RC_NO_SPACE && plan.packs ? RC_AGAIN : rc;
}

/* Wait until the previous batch is written, and then start to write this one, so that the disk
 * works while the next batch is prepared. Without the wait, a fast import fills the device's queue,
 * and each WAL sync on the same disk waits for that whole queue. Only a failed write is an error;
 * a sandbox or a file system may refuse the call itself. */
static enum rc start_writeback(const struct store *s)
{
    if (sync_file_range(s->fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0)
        return RC_OK;
    return errno == EIO || errno == ENOSPC || errno == EDQUOT ? RC_IO : RC_OK;
}

static enum rc store_commit(struct storage *base, const struct storage_op *ops, size_t n)
{
    struct store *s = store_of(base);
    if (storage_damage(base))
        return RC_CORRUPT;
    if (atomic_load(&s->dead))
        return RC_IO;
    if (n == 0)
        return RC_OK;
    store_lock(&s->commit_lock);
    /* An import (bulk_load) may always combine values into packs (pack.h), whatever the cluster's
     * feature level. The data may have fit within the quota only because it was packed, and must
     * still fit after a restore. */
    bool may_pack = batch_format(s, ops, n) >= STORE_FORMAT_PACKS || s->bulk_load;
    bool released = false;
    enum rc rc = plan_and_commit(s, ops, n, may_pack, &released);
    if (rc == RC_AGAIN)
        rc = plan_and_commit(s, ops, n, false, &released);
    if (rc == RC_OK)
        rc = store_count(s);
    /* The commit had to use the preallocated disk space. Preallocate it again, so that later
     * deletes have space. */
    if (rc == RC_OK && released)
        rc = reserve_ensure(&s->reserve, s->end, s->free_bytes, s->page_bytes);
    if (rc == RC_OK && s->bulk_load)
        rc = start_writeback(s);
    store_note_room(s);
    rc = final(s, rc);
    store_unlock(&s->commit_lock);
    return rc == RC_CORRUPT ? storage_report_damage(base, "a commit conflicts with the stored data")
                            : rc;
}

static enum rc store_sync(struct storage *base)
{
    struct store *s = store_of(base);
    if (atomic_load(&s->dead))
        return RC_IO;
    if (fault_hit(s->faults, "store.sync"))
        return final(s, RC_IO);
    /* Any failure of a sync is permanent, even for lack of space. */
    return final(s, mdb_env_sync(s->env, 1) ? RC_IO : RC_OK);
}

/* Return the disk blocks of free pages to the file system, and then top up the space that is
 * preallocated for future commits. Returns true if more pages remain. */
static bool store_shrink(struct storage *base)
{
    struct store *s = store_of(base);
    if (atomic_load(&s->dead) || atomic_load(&s->ended) || commit_check(s) != RC_OK)
        return false;
    bool more = holes_punch(s);
    store_lock(&s->commit_lock);
    enum rc rc = store_count(s);
    store_unlock(&s->commit_lock);
    if (rc == RC_OK)
        rc = reserve_ensure(&s->reserve, s->end, s->free_bytes, s->page_bytes);
    store_note_room(s);
    return final(s, rc) == RC_OK && more;
}

/* ---- Space accounting ---- */

enum rc store_count(struct store *s)
{
    struct stat st;
    if (fstat(s->fd, &st))
        return rc_of_errno(errno);
    enum rc rc = commit_hold(s, &s->count_txn, &s->base);
    if (rc == RC_OK)
        rc = commit_sum_free_list(&s->base, &s->free_list_crc);
    mdb_txn_reset(s->count_txn);
    if (rc != RC_OK)
        return rc;
    uint64_t used = tables_used_pages(&s->base.tables);
    s->end = (s->base.tables.header.last_page + 1) * s->page_bytes;
    uint64_t hand = s->reserve.end > s->end ? s->reserve.end - s->end : 0;
    uint64_t blocks = (uint64_t)st.st_blocks * 512;
    uint64_t taken = blocks > hand ? blocks - hand : 0;
    used *= s->page_bytes;
    taken = taken < used ? used : taken < s->end ? taken : s->end;
    s->free_bytes = taken - used;
    s->reserve.holes = s->end > taken ? s->end - taken : 0;
    atomic_store(&s->used_bytes, used);
    atomic_store(&s->file_bytes, taken);
    atomic_store(&s->size, (uint64_t)st.st_size);
    return RC_OK;
}

void store_note_room(struct store *s)
{
    atomic_store(&s->room_tight, s->reserve.tight);
    atomic_store(&s->room_low, s->reserve.low);
    atomic_store(&s->reserve_shift, s->reserve.shift);
    atomic_store(&s->room_bytes, s->free_bytes + reserve_left(&s->reserve, s->end));
}

static void store_stats(struct storage *base, struct storage_stats *out)
{
    struct store *s = store_of(base);
    *out = (struct storage_stats){
        .file_bytes = atomic_load(&s->file_bytes),
        .used_bytes = atomic_load(&s->used_bytes),
        .map_bytes = s->map.n,
        .room_bytes = atomic_load(&s->room_bytes),
        .reserve_shift = atomic_load(&s->reserve_shift),
        .room_tight = atomic_load(&s->room_tight),
        .room_low = atomic_load(&s->room_low),
    };
}

/* ---- Reading ---- */

static enum rc get_in(const struct commit *c, enum table t, struct slice key, struct slice *value)
{
    must(t < TABLE_COUNT);
    struct btree tree = commit_tree(c, t);
    return t == TABLE_KEY ? pack_get(&tree, key, value) : btree_get(&tree, key, value);
}

enum rc store_renew_view(struct store *s)
{
    struct btree_cursor c;
    uint64_t previous = s->view_commit.tables.header.txn;
    enum rc rc = commit_hold(s, &s->view, &s->view_commit);
    if (rc != RC_OK)
        return rc;
    s->keys = commit_tree(&s->view_commit, TABLE_KEY);
    rc = btree_last(&c, &s->keys);
    s->keys.residency = &s->residency;
    /* Invalidate the value cache if a commit since the previous view has changed or deleted
     * revisions. If that commit is still running, the cache is invalidated now and again when the
     * commit becomes visible. */
    value_cache_renew(&s->cache, atomic_load(&s->rewrite_txn) > previous,
                      rc == RC_OK ? c.path[c.depth - 1].page : (struct slice){0});
    return rc == RC_END ? RC_OK : rc;
}

/* Reopen the LMDB environment, unless a worker still has a read transaction. LMDB makes the
 * environment unusable when it cannot write a header page, even if the disk was only full and no
 * data was lost. */
static void revive(struct store *s)
{
    store_lock(&s->lock);
    if (s->views == 0) {
        atomic_store(&s->ended, false);
        struct err err = {0};
        if (store_reopen(s, &err) != RC_OK) {
            log_error(s->log, "store.reopen_failed", "why", STR(err.text));
            atomic_store(&s->dead, true);
        }
    }
    store_unlock(&s->lock);
}

/* Call this before ending a read transaction. LMDB releases a reader's pages with a store
 * instruction that has no barrier. Unlike x86, ARM may perform that store before the preceding
 * reads, which could then see the pages of a later commit. */
static void finish_reads(void)
{
    atomic_thread_fence(memory_order_release);
}

static void store_refresh(struct storage *base)
{
    struct store *s = store_of(base);
    if (atomic_load(&s->ended))
        revive(s);
    /* If the LMDB environment is unusable, do not renew the read transaction. There are two cases.
     * Either the environment is not reopened yet, and the old transaction still shows the last
     * commit. Or reopening failed, and s->view is NULL. */
    if (atomic_load(&s->ended) || !s->view)
        return;
    finish_reads();
    mdb_txn_reset(s->view);
    s->view_rc = fault_hit(s->faults, "store.refresh") ? RC_IO : store_renew_view(s);
}

static enum rc store_get(struct storage *base, enum table t, struct slice key, struct slice *value)
{
    struct store *s = store_of(base);
    if (s->view_rc != RC_OK)
        return s->view_rc;
    if (t == TABLE_KEY && value_cache_find(&s->cache, key, value))
        return RC_OK;
    enum rc rc = get_in(&s->view_commit, t, key, value);
    if (rc == RC_OK && t == TABLE_KEY)
        value_cache_keep(&s->cache, key, *value);
    return rc;
}

struct scan_hooked {
    const struct store *store;
    bool (*fn)(void *arg, struct slice key, struct slice value);
    void *arg;
};

static bool scan_hooked_row(void *arg, struct slice key, struct slice value)
{
    const struct scan_hooked *h = arg;
    if (h->store->on_row)
        h->store->on_row(h->store->on_row_arg);
    return h->fn(h->arg, key, value);
}

static enum rc store_scan(struct storage *base, enum table t, struct slice from,
                          bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct store *s = store_of(base);
    if (s->view_rc != RC_OK)
        return s->view_rc;
    struct btree tree = commit_tree(&s->view_commit, t);
    struct scan_hooked hooked = {s, fn, arg};
    return t == TABLE_KEY ? pack_scan(&tree, from, scan_hooked_row, &hooked)
                          : btree_scan(&tree, from, scan_hooked_row, &hooked);
}

static struct storage_view *store_view_open(struct storage *base)
{
    struct store *s = store_of(base);
    struct storage_view *v = mem_alloc(sizeof(*v));
    *v = (struct storage_view){.store = s, .ahead_bytes = READ_AHEAD_BYTES};
    store_lock(&s->lock);
    bool open = s->env && /* env is NULL after a failed reopen */
                !fault_hit(s->faults, "store.view") && commit_hold(s, &v->txn, &v->commit) == RC_OK;
    s->views++;
    store_unlock(&s->lock);
    if (open)
        return v;
    store_ops.view_close(v);
    return NULL;
}

static enum rc store_view_get(struct storage_view *v, enum table t, struct slice key,
                              struct slice *value)
{
    return get_in(&v->commit, t, key, value);
}

struct scan_ahead {
    const struct storage_view *view;
    struct btree tree;
    size_t rows; /* rows until the next read-ahead */
    bool (*fn)(void *arg, struct slice key, struct slice value);
    void *arg;
};

static bool scan_ahead_row(void *arg, struct slice key, struct slice value)
{
    struct scan_ahead *a = arg;
    if (a->rows == 0)
        a->rows = read_ahead_scan(&a->tree, a->view->store->fd, key, a->view->ahead_bytes,
                                  !a->view->skip_values);
    a->rows -= a->rows > 0;
    return a->fn(a->arg, key, value);
}

static enum rc store_view_scan(struct storage_view *v, enum table t, struct slice from,
                               bool (*fn)(void *arg, struct slice key, struct slice value),
                               void *arg)
{
    struct scan_ahead ahead = {.view = v, .tree = commit_tree(&v->commit, t), .fn = fn, .arg = arg};
    if (t != TABLE_KEY)
        return btree_scan(&ahead.tree, from, fn, arg);
    return pack_scan(&ahead.tree, from, scan_ahead_row, &ahead);
}

static void store_view_skip_values(struct storage_view *v)
{
    v->skip_values = true;
}

static void store_view_limit_read_ahead(struct storage_view *v, size_t bytes)
{
    v->ahead_bytes = bytes;
}

static void store_view_load(struct storage_view *v, const struct slice *keys, size_t n)
{
    struct btree tree = commit_tree(&v->commit, TABLE_KEY);
    read_ahead_keys(&tree, v->store->fd, keys, n);
}

static void store_view_close(struct storage_view *v)
{
    if (!v)
        return;
    finish_reads();
    /* When a read transaction ends, LMDB clears its slot in the reader table and marks the slot as
     * free, with no memory barrier in between. The lock keeps a new transaction from taking the
     * slot before it is cleared. */
    store_lock(&v->store->lock);
    mdb_txn_abort(v->txn);
    v->store->views--;
    store_unlock(&v->store->lock);
    free(v);
}

void store_owner(const struct storage *storage, uint64_t *cluster_id, uint64_t *member_id)
{
    const struct store *s = (const void *)storage;
    *cluster_id = s->cluster_id;
    *member_id = s->member_id;
}

/* ---- Memory use ---- */

void store_on_row(struct storage *storage, void (*fn)(void *arg), void *arg)
{
    store_of(storage)->on_row = fn;
    store_of(storage)->on_row_arg = arg;
}

void store_trim_resident(struct storage *storage)
{
    struct store *s = store_of(storage);
    store_lock(&s->lock);
    map_trim(&s->map, atomic_load(&s->size));
    store_unlock(&s->lock);
}

void store_catch_sigbus(void)
{
    map_catch_sigbus();
}

/* ---- Closing (also after a failed open) ---- */

static void store_close(struct storage *base)
{
    struct store *s = store_of(base);
    /* Sync the last commit. If the sync fails, the commit's entries are still in the write-ahead
     * log. */
    if (s->map.base && !atomic_load(&s->dead))
        (void)mdb_env_sync(s->env, 1);
    if (s->view)
        mdb_txn_abort(s->view);
    if (s->count_txn)
        mdb_txn_abort(s->count_txn);
    if (s->env)
        store_close_env(s);
    /* Closing the descriptor also releases the file lock. */
    if (s->fd >= 0)
        close(s->fd);
    value_cache_fini(&s->cache);
    residency_fini(&s->residency);
    holes_fini(&s->holes);
    mtx_destroy(&s->lock);
    mtx_destroy(&s->commit_lock);
    mtx_destroy(&s->last_lock);
    free(s->path);
    free(s->former_path);
    free(s);
}

const struct storage_ops store_ops = {
    .commit = store_commit,
    .refresh = store_refresh,
    .get = store_get,
    .scan = store_scan,
    .begin_cached = cached_begin,
    .get_cached = cached_get,
    .scan_cached = cached_scan,
    .view_open = store_view_open,
    .view_get = store_view_get,
    .view_scan = store_view_scan,
    .view_skip_values = store_view_skip_values,
    .view_limit_read_ahead = store_view_limit_read_ahead,
    .view_load = store_view_load,
    .view_close = store_view_close,
    .check_open = verify_open,
    .check_step = verify_step,
    .check_close = verify_close,
    .sync = store_sync,
    .shrink = store_shrink,
    .read_ahead = store_read_ahead,
    .stats = store_stats,
    .close = store_close,
};
