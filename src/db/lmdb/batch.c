#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack.h"

/* LMDB's overhead per key-value pair: a node header and an entry in the page's offset table */
#define NODE_BYTES   10
#define PAGES_SPARE  24 /* allowance for free lists, the header and root pages */
#define SPLIT_FACTOR 2  /* a page split leaves pages half full */

struct run {
    /* A cursor that is kept during consecutive appends to one table: it stays on the last page, so
     * an append needs no search. Any other operation closes it. */
    MDB_cursor *cursor;
    enum table table;
    /* Each table as of the last commit. Only the digests (a checksum of all rows of a table) are
     * newer: they also include this batch's changes. */
    struct btree trees[TABLE_COUNT];
};

static void run_end(struct run *run)
{
    if (run->cursor)
        mdb_cursor_close(run->cursor);
    run->cursor = NULL;
}

/* Return the size of the stored value, including its checksum. LMDB reserves this space in a page
 * (MDB_RESERVE), and `fill` writes the value there. */
static size_t stored_len(const struct storage_op *op)
{
    return op->value.n + (op->table == TABLE_KEY ? 0 : ROW_CRC_LEN);
}

static MDB_val room_of(const struct storage_op *op)
{
    return (MDB_val){.mv_size = stored_len(op)};
}

static uint64_t digest_of(const struct btree *t, struct slice key, const MDB_val *stored)
{
    size_t n = stored->mv_size - (t->kind == TREE_SEALED ? ROW_CRC_LEN : 0);
    return t->has_digest ? btree_digest(t, key, slice_of(stored->mv_data, n)) : 0;
}

static void copy_value(const struct storage_op *op, uint8_t *to)
{
    const struct slice *part = op->parts ? op->parts : &op->value;
    for (size_t at = 0; at < op->value.n; at += part->n, part++)
        memcpy(to + at, part->p, part->n);
}

static void fill(struct btree *t, const struct storage_op *op, const MDB_val *v)
{
    if (op->table != TABLE_KEY)
        row_seal(store_tables[op->table], op->key, op->value, v->mv_data);
    else
        copy_value(op, v->mv_data);
    t->digest += digest_of(t, op->key, v);
}

/* Handle an append that LMDB refused because the key is not the greatest. This is valid only if the
 * same key and value already exist, which happens when a batch is repeated. Otherwise return
 * RC_CORRUPT. */
static enum rc same_as_there(struct store *s, MDB_txn *txn, const struct storage_op *op)
{
    MDB_val k = val_of(op->key);
    MDB_val v;
    struct slice there = {0};
    enum rc rc = store_rc(mdb_get(txn, s->tables[op->table], &k, &v));
    if (rc == RC_OK)
        there = slice_of_val(&v);
    if (rc == RC_OK && op->table != TABLE_KEY &&
        !row_unseal(store_tables[op->table], op->key, there, &there))
        return RC_CORRUPT;
    AUTO(mem_free_at) uint8_t *value = mem_alloc(op->value.n);
    copy_value(op, value);
    if (rc == RC_OK && slice_eq(there, slice_of(value, op->value.n)))
        return RC_OK;
    return rc == RC_OK || rc == RC_NOT_FOUND ? RC_CORRUPT : rc;
}

static enum rc append(struct store *s, MDB_txn *txn, struct run *run, const struct storage_op *op)
{
    if (run->table != op->table)
        run_end(run);
    if (!run->cursor) {
        enum rc rc = store_rc(mdb_cursor_open(txn, s->tables[op->table], &run->cursor));
        if (rc != RC_OK)
            return rc;
        run->table = op->table;
    }
    MDB_val k = val_of(op->key);
    MDB_val v = room_of(op);
    enum rc rc = store_rc(mdb_cursor_put(run->cursor, &k, &v, MDB_APPEND | MDB_RESERVE));
    if (rc == RC_OK)
        fill(&run->trees[op->table], op, &v);
    return rc == RC_EXISTS ? same_as_there(s, txn, op) : rc;
}

static enum rc apply(struct store *s, MDB_txn *txn, struct run *run, const struct storage_op *op)
{
    if (fault_hit(s->faults, "store.op"))
        return RC_IO;
    if (fault_hit(s->faults, "store.full"))
        return store_rc(MDB_MAP_FULL);
    if (op->change == STORAGE_APPEND)
        return append(s, txn, run, op);
    run_end(run);
    MDB_val k = val_of(op->key);
    MDB_val old;
    struct btree *t = &run->trees[op->table];
    if (t->has_digest && mdb_get(txn, s->tables[op->table], &k, &old) == MDB_SUCCESS)
        t->digest -= digest_of(t, op->key, &old);
    if (op->change == STORAGE_DELETE) {
        enum rc rc = store_rc(mdb_del(txn, s->tables[op->table], &k, NULL));
        return rc == RC_NOT_FOUND ? RC_OK : rc;
    }
    MDB_val v = room_of(op);
    enum rc rc = store_rc(mdb_put(txn, s->tables[op->table], &k, &v, MDB_RESERVE));
    if (rc == RC_OK)
        fill(&run->trees[op->table], op, &v);
    return rc;
}

/* Return the oldest file format that can store the result of this operation, or 0 if any format
 * can. */
static uint32_t format_needed(const struct storage_op *op)
{
    if (op->table == TABLE_META && op->change != STORAGE_DELETE &&
        slice_eq(op->key, SLICE_LIT(STORE_KEY_LEVEL)) && op->value.n >= sizeof(uint32_t))
        return load_u32(op->value.p);
    return op->parts ? STORE_FORMAT_PACKS : store_table_formats[op->table];
}

uint32_t batch_format(const struct store *s, const struct storage_op *ops, size_t n)
{
    uint32_t format = s->base.tables.format;
    for (size_t i = 0; i < n; i++) {
        must(ops[i].table < TABLE_COUNT);
        format = (uint32_t)max_u64(format, format_needed(&ops[i]));
    }
    return format;
}

static bool add_to_digest(void *arg, struct slice key, struct slice value)
{
    struct btree *t = arg;
    t->digest += btree_digest(t, key, value);
    return true;
}

/* Compute the digest (a checksum of all rows) of a table that has none yet. Table `key` is an
 * exception: reading all of it would stall writes, so its digest covers only revisions written from
 * now on. */
static enum rc start_digest(struct btree *t)
{
    struct btree_cursor c;
    struct page_row last = {0};
    enum rc rc = btree_last(&c, t);
    if (rc == RC_OK)
        rc = t->kind == TREE_SEALED ? btree_scan(t, (struct slice){0}, add_to_digest, t)
                                    : btree_row(&c, &last);
    if (rc == RC_OK && last.key.n >= sizeof(uint64_t))
        t->digest_from = load_u64_big(last.key.p) + 1;
    t->has_digest = true;
    return rc == RC_END ? RC_OK : rc;
}

static enum rc put_digests(struct store *s, MDB_txn *txn, const struct run *run)
{
    struct digests digests = {.from = run->trees[TABLE_KEY].digest_from};
    for (size_t t = 0; t < TABLE_COUNT; t++)
        digests.of[t] = run->trees[t].digest;
    return store_put_digests(s, txn, &digests);
}

enum rc batch_apply(struct store *s, MDB_txn *txn, const struct storage_op *ops, size_t n)
{
    struct run run = {0};
    uint32_t format = batch_format(s, ops, n);
    for (size_t i = 0; i < n; i++) {
        must(ops[i].key.n > 0 && ops[i].key.n <= STORAGE_KEY_MAX);
        must(ops[i].value.n <= UINT32_MAX);
    }
    enum rc rc = format > s->base.tables.format ? store_put_format(s, txn, format) : RC_OK;
    for (unsigned t = 0; t < TABLE_COUNT && rc == RC_OK; t++) {
        run.trees[t] = commit_tree(&s->base, t);
        if (format >= STORE_FORMAT_DIGESTS && !run.trees[t].has_digest)
            rc = start_digest(&run.trees[t]);
    }
    for (size_t i = 0; i < n && rc == RC_OK; i++)
        rc = apply(s, txn, &run, &ops[i]);
    run_end(&run);
    return rc == RC_OK && format >= STORE_FORMAT_DIGESTS ? put_digests(s, txn, &run) : rc;
}

bool batch_rewrites(const struct storage_op *ops, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (ops[i].table == TABLE_KEY && ops[i].change != STORAGE_APPEND)
            return true;
    return false;
}

/* Return an upper bound of the disk space that the batch needs if no free page can be reused. Large
 * values get their own pages. Small key-value pairs share pages that may be half full. Each
 * operation other than an append may copy a leaf and its parent branch, up to the number of pages
 * in the table. */
uint64_t batch_need(const struct store *s, const struct storage_op *ops, size_t n)
{
    uint64_t page = s->page_bytes;
    uint64_t pages = PAGES_SPARE;
    uint64_t small = 0;
    uint64_t touched[TABLE_COUNT] = {0};
    for (size_t i = 0; i < n; i++) {
        const struct storage_op *op = &ops[i];
        if (op->change != STORAGE_APPEND)
            touched[op->table]++;
        if (op->change == STORAGE_DELETE)
            continue;
        small += op->key.n + NODE_BYTES;
        size_t len = stored_len(op);
        if (op->key.n + len + NODE_BYTES > page / 2)
            pages += (len + PAGE_HEAD + page - 1) / page;
        else
            small += len;
    }
    for (size_t t = 0; t < TABLE_COUNT; t++) {
        const struct tree_record *r = &s->base.tables.records[t];
        pages += min_u64(2 * touched[t], r->branch_pages + r->leaf_pages);
    }
    return (pages + SPLIT_FACTOR * small / page) * page;
}
