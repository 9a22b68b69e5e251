/* Remembers the last commit, and validates the pages that LMDB will read for the next one. LMDB
 * trusts its pages: a damaged one could crash it, or make it overwrite intact data. */
#include "core/base/compare.h"
#include "core/base/crc32c.h"
#include "db/lmdb/impl.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

/* LMDB reuses the oldest free pages first, so only the start of a long free list is checked. */
#define FREE_LIST_BYTES (256u << 10)
/* One map_retire call (advice to the kernel that a page will become free) covers this many adjacent
 * pages. */
#define RETIRE_PAGES 16u

/* Load the state of commit `txn` into *out. On entry, *out must hold the same or an earlier
 * commit. */
static enum rc load(struct store *s, uint64_t txn, struct commit *out)
{
    struct stat st;
    struct dbfile_header header;
    uint64_t i = txn % HEADER_PAGES;
    if (fstat(s->fd, &st))
        return rc_of_errno(errno);
    uint64_t pages = min_u64((uint64_t)st.st_size, s->map.n) / s->page_bytes;
    if (pages < out->file.pages)
        return storage_report_damage(&s->storage, "the file is truncated at page %" PRIu64, pages);
    enum rc rc = dbfile_parse_header(&s->storage, s->map.base + i * s->page_bytes, i, &header);
    if (rc != RC_OK)
        return rc;
    if (header.txn != txn || header.page_bytes != s->page_bytes)
        return commit_report_change(s);
    out->file = (struct btree){
        .storage = &s->storage, .map = s->map, .pages = min_u64(pages, header.last_page + 1)};
    return tables_load(&out->file, &header, &out->tables);
}

enum rc commit_report_change(struct store *s)
{
    return storage_report_damage(&s->storage, "a header page, the list of tables or the free list "
                                              "differs from what the last commit wrote");
}

/* Begin a read transaction, and load the state of the commit that it sees. LMDB cannot overwrite
 * that commit's header page meanwhile, because the next commit does not begin until the state has
 * been loaded. */
enum rc commit_hold(struct store *s, MDB_txn **txn, struct commit *out)
{
    store_lock(&s->last_lock);
    int code = *txn ? mdb_txn_renew(*txn) : mdb_txn_begin(s->env, NULL, MDB_RDONLY, txn);
    enum rc rc = code == MDB_MAP_RESIZED ? commit_report_change(s) : store_rc(code);
    *out = s->last;
    if (rc == RC_OK && mdb_txn_id(*txn) != s->last.tables.header.txn) {
        rc = load(s, mdb_txn_id(*txn), out);
        if (rc == RC_OK)
            s->last = *out;
        else
            mdb_txn_reset(*txn);
    }
    store_unlock(&s->last_lock);
    return rc;
}

/* Validate the number of overflow pages in a large value's header, because LMDB trusts that number
 * when it frees the value. A value that was replaced within one transaction may have more pages
 * than it needs. If the number is that high, accept it only if the overflow pages of all rows add
 * up to LMDB's total for the table. */
static enum rc check_run(const struct btree *t, const struct page_row *row)
{
    struct btree_cursor c;
    struct page_row other;
    uint64_t n;
    uint64_t total = 0;
    /* Bytes that are stored but are not part of row->value: a checksum or a count. */
    size_t hidden = t->kind == TREE_PLAIN ? 0 : sizeof(uint64_t);
    enum rc rc = btree_run_pages(t, row, &n);
    if (rc != RC_OK || n * t->page_bytes < PAGE_HEAD + row->value.n + hidden + t->page_bytes)
        return rc;
    for (rc = btree_seek(&c, t, (struct slice){0}); rc == RC_OK; rc = btree_next(&c)) {
        if (btree_row(&c, &other) != RC_OK || btree_run_pages(t, &other, &n) != RC_OK)
            return RC_CORRUPT;
        total += n;
    }
    if (rc == RC_END && total == t->record.run_pages)
        return RC_OK;
    return btree_damage(t, row->run, "the number of overflow pages is wrong");
}

enum rc commit_sum_free_list(const struct commit *last, uint32_t *crc)
{
    struct btree t = commit_tree(last, FREE_TREE);
    struct btree_cursor c;
    struct page_row row;
    *crc = 0;
    enum rc rc = btree_last(&c, &t);
    if (rc == RC_OK)
        rc = btree_seek(&c, &t, (struct slice){0});
    for (size_t bytes = 0; rc == RC_OK && bytes < FREE_LIST_BYTES; rc = btree_next(&c)) {
        if (btree_row(&c, &row) != RC_OK || check_run(&t, &row) != RC_OK)
            return RC_CORRUPT;
        *crc = crc32c(crc32c(*crc, row.key), row.value);
        bytes += row.value.n;
    }
    return rc == RC_END ? RC_OK : rc;
}

/* The most recently visited pages. Consecutive operations mostly use the same pages, so repeated
 * work can be skipped. */
struct visited {
    uint64_t leaf; /* the last leaf whose siblings were checked */
    /* The last groups of RETIRE_PAGES pages that were passed to map_retire, one for leaf pages and
     * one for the pages of large values. Each is stored as page number / RETIRE_PAGES. */
    uint64_t retired_leaf;
    uint64_t retired_value;
};

static void retire(const struct btree *t, uint64_t page, uint64_t *stretch)
{
    if (page / RETIRE_PAGES != *stretch)
        map_retire(&t->map, page * t->page_bytes);
    *stretch = page / RETIRE_PAGES;
}

static enum rc check_op(const struct btree *t, const struct storage_op *op, struct visited *last)
{
    struct btree_cursor c;
    struct page_row row;
    enum rc rc = btree_seek(&c, t, op->key);
    if (rc == RC_OK)
        rc = btree_row(&c, &row);
    if (rc == RC_OK && row.run && slice_eq(row.key, op->key)) {
        rc = check_run(t, &row);
        retire(t, row.run, &last->retired_value);
    }
    rc = rc == RC_END ? RC_OK : rc;
    if (rc != RC_OK || c.depth == 0)
        return rc;
    uint64_t leaf = c.path[c.depth - 1].number;
    retire(t, leaf, &last->retired_leaf);
    if (op->change != STORAGE_DELETE || last->leaf == leaf)
        return RC_OK;
    last->leaf = leaf;
    return btree_check_siblings(&c);
}

enum rc commit_check(struct store *s)
{
    struct commit now = s->base;
    uint32_t crc = 0;
    enum rc rc =
        storage_damage(&s->storage) ? RC_CORRUPT : load(s, s->base.tables.header.txn, &now);
    if (rc == RC_OK)
        rc = commit_sum_free_list(&now, &crc);
    if (rc == RC_OK &&
        (crc != s->free_list_crc || memcmp(&now.tables, &s->base.tables, sizeof(now.tables)) != 0))
        rc = commit_report_change(s);
    return rc;
}

enum rc commit_check_ops(struct store *s, const struct storage_op *ops, size_t n)
{
    uint64_t checked[BTREE_CHECKED_SLOTS] = {0};
    struct commit now = s->base;
    struct visited last = {0};
    enum rc rc = RC_OK;
    now.file.checked = checked;
    for (size_t i = 0; i < n && rc == RC_OK; i++) {
        bool appends = ops[i].change == STORAGE_APPEND;
        if (appends && i > 0 && ops[i - 1].change == STORAGE_APPEND &&
            ops[i - 1].table == ops[i].table)
            continue;
        struct btree t = commit_tree(&now, ops[i].table);
        rc = check_op(&t, &ops[i], &last);
    }
    return rc;
}
