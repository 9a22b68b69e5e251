#include "db/lmdb/verify.h"

#include "core/base/mem.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack.h"
#include "db/mvcc/stored_row.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* at startup, table `key` is always verified if it has at most this many pages */
#define SMALL_TABLE_PAGES 1024u

struct storage_check {
    struct store *store; /* NULL when verifying a file that is not open as a store */
    /* read transaction to close with the check; NULL if the caller owns it. */
    struct storage_view *view;
    bool all;
    struct page_reader reader;
    struct btree file;
    uint64_t file_bytes;
    struct tables tables;
    uint8_t *marks; /* bitmap of the pages seen so far, used or free */
    uint64_t free_pages;

    /* Trees that remain to be verified. They are visited in descending order, so that table `key`
     * comes last. */
    unsigned trees_left;
    bool in_tree;
    struct btree tree;
    struct btree_cursor cursor;
    /* a copy of `tree` with its own read buffers, for looking up values that are stored in packs
     * (pack.h) */
    struct btree pack_tree;
    struct pack_reader packs;
    struct tree_record found;
    uint64_t digest;
    uint64_t freed_by; /* the last key seen in the free list: a transaction ID */
};

static enum rc claim(struct storage_check *c, uint64_t first, uint64_t n)
{
    for (uint64_t page = first; page < first + n; page++) {
        if (page_is_marked(c->marks, page))
            return btree_damage(&c->tree, page, "the page is used twice, or is both used and free");
        page_mark(c->marks, page);
    }
    return RC_OK;
}

/* Mark as used the overflow pages of the current row, and each leaf or branch page that starts with
 * this row. */
static enum rc claim_pages(struct storage_check *c, const struct page_row *row)
{
    const struct btree_cursor *k = &c->cursor;
    uint64_t n;
    enum rc rc = btree_run_pages(&c->tree, row, &n);
    if (rc == RC_OK)
        rc = claim(c, row->run, n);
    c->found.run_pages += n;
    for (unsigned i = k->depth; rc == RC_OK && i > 0 && k->path[i - 1].at == 0; i--) {
        rc = claim(c, k->path[i - 1].number, 1);
        c->found.leaf_pages += i == k->depth;
        c->found.branch_pages += i < k->depth;
    }
    return rc;
}

static enum rc check_revision(struct storage_check *c, const struct page_row *row)
{
    struct slice value = row->value;
    uint64_t page = row->run ? row->run : c->cursor.path[c->cursor.depth - 1].number;
    if (pack_is_key(row->key))
        return pack_header_parse(row->key, value, &value)
                   ? RC_OK
                   : btree_damage(&c->tree, page, "the header of a pack is damaged");
    enum rc rc = pack_resolve(&c->packs, row->key, &value);
    if (rc != RC_OK || stored_row(row->key, value, &value) == RC_OK)
        return rc;
    AUTO(mem_free_at)
    char *fault = mem_printf("revision %" PRIu64 " is damaged (checksum mismatch)",
                             row->key.n >= sizeof(uint64_t) ? load_u64_big(row->key.p) : 0);
    return btree_damage(&c->tree, c->packs.page ? c->packs.page : page, fault);
}

static enum rc check_row(struct storage_check *c, unsigned tree)
{
    struct page_row row;
    enum rc rc = btree_row(&c->cursor, &row);
    if (rc == RC_OK)
        rc = claim_pages(c, &row);
    if (rc != RC_OK)
        return rc;
    c->found.rows++;
    c->digest += btree_digest(&c->tree, row.key, row.value);
    if (tree == FREE_TREE) {
        c->freed_by = load_u64(row.key.p);
        c->free_pages += row.value.n / sizeof(uint64_t);
        for (size_t at = 0; at < row.value.n && rc == RC_OK; at += sizeof(uint64_t))
            rc = claim(c, load_u64(row.value.p + at), 1);
    }
    return tree == TABLE_KEY && c->all ? check_revision(c, &row) : rc;
}

static enum rc report_truncation(struct storage_check *c)
{
    return storage_report_damage(c->file.storage,
                                 "the file is truncated: it ends at byte %" PRIu64
                                 ", but its last commit uses pages up to byte %" PRIu64,
                                 c->file_bytes, c->file.pages * c->tables.header.page_bytes);
}

static enum rc check_free_totals(struct storage_check *c)
{
    const struct dbfile_header *h = &c->tables.header;
    /* An intact file may be shorter than its header says, provided that all missing pages are free.
     * This happens when a transaction allocates a page at the end of the file and frees it again:
     * LMDB never writes such a page. */
    for (uint64_t page = c->file_bytes / h->page_bytes; page <= h->last_page; page++)
        if (!page_is_marked(c->marks, page))
            return report_truncation(c);
    /* The free list is keyed by transaction ID. Every commit frees at least the old list of tables,
     * so the last key must be the ID of this commit. */
    if (c->found.rows > 0 && c->freed_by != h->txn)
        return btree_damage(&c->tree, h->free.root, "the page belongs to another commit");
    if (tables_used_pages(&c->tables) + c->free_pages != c->file.pages)
        return storage_report_damage(
            c->file.storage, "the used and free pages do not add up to %" PRIu64, c->file.pages);
    return RC_OK;
}

static enum rc check_totals(struct storage_check *c)
{
    const struct tree_record *r = &c->tree.record;
    if (c->found.branch_pages != r->branch_pages || c->found.leaf_pages != r->leaf_pages ||
        c->found.run_pages != r->run_pages)
        return btree_damage(&c->tree, r->root, "the tree has the wrong number of pages");
    enum rc rc = btree_check_totals(&c->tree, c->found.rows, c->digest);
    return rc == RC_OK && c->tree.kind == TREE_FREE ? check_free_totals(c) : rc;
}

/* Verify the next row, or finish a tree. */
static enum rc advance(struct storage_check *c)
{
    unsigned tree = c->trees_left - 1;
    if (!c->in_tree) {
        c->tree = tables_tree(&c->tables, &c->file, tree);
        c->pack_tree = c->tree;
        c->pack_tree.first_slot = PAGE_READER_CURSOR_SLOTS;
        c->packs = (struct pack_reader){.tree = &c->pack_tree};
        c->found = (struct tree_record){0};
        c->digest = 0;
    }
    enum rc rc =
        c->in_tree ? btree_next(&c->cursor) : btree_seek(&c->cursor, &c->tree, (struct slice){0});
    c->in_tree = rc == RC_OK;
    if (rc != RC_END)
        return rc == RC_OK ? check_row(c, tree) : rc;
    c->trees_left--;
    return check_totals(c);
}

static enum rc begin(struct storage_check *c, const struct dbfile_header *header, const char *path,
                     struct err *err)
{
    struct stat st;
    if (fstat(c->reader.fd, &st))
        return rc_of_errno(errno);
    c->file_bytes = (uint64_t)st.st_size;
    c->file = (struct btree){
        .storage = c->reader.storage, .reader = &c->reader, .pages = header->last_page + 1};
    c->tables.header = *header;
    /* Reject an impossible page count before allocating a bitmap for it. Each page accounts for at
     * least one byte of a valid file: even a page that was never written has an entry in the free
     * list. */
    if (header->last_page > c->file_bytes)
        return report_truncation(c);
    c->marks = mem_zalloc((size_t)(c->file.pages / 8 + 1));
    c->trees_left = TREE_COUNT;
    enum rc rc = tables_load(&c->file, header, &c->tables);
    return rc == RC_OK ? tables_check(&c->tables, &c->file, path, err) : rc;
}

enum rc verify_file(int fd, const char *path, bool all, struct err *err)
{
    struct storage reports = {0};
    struct storage_check c = {.all = all, .reader = {.fd = fd, .storage = &reports}};
    struct dbfile_header header;
    enum rc rc = dbfile_check_type(fd, path, err);
    if (rc == RC_OK)
        rc = dbfile_read_header(&c.reader, &header);
    if (rc == RC_OK)
        rc = begin(&c, &header, path, err);
    bool skips_keys = !all && record_pages(&c.tables.records[TABLE_KEY]) > SMALL_TABLE_PAGES;
    while (rc == RC_OK && c.trees_left > (skips_keys ? 1 : 0))
        rc = advance(&c);
    page_reader_fini(&c.reader);
    free(c.marks);
    if (rc == RC_CORRUPT)
        return err_set(err, rc, "%s: %s", path, reports.damage.text);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot read %s: %s", path, rc_text(rc));
}

/* ---- Verifying an open store ---- */

/* Verify the header pages while commits are blocked. A read transaction does not keep LMDB from
 * overwriting them. */
static enum rc check_headers(struct storage_check *c)
{
    struct store *s = c->store;
    struct dbfile_header header;
    store_lock(&s->commit_lock);
    /* After a failed write, the contents of the header pages are unknown. */
    enum rc rc = atomic_load(&s->dead) || atomic_load(&s->ended)
                     ? RC_IO
                     : dbfile_read_header(&c->reader, &header);
    if (rc == RC_OK && memcmp(&header, &s->base.tables.header, sizeof(header)) != 0)
        rc = storage_report_damage(&s->storage, "the header pages do not describe the last commit");
    store_unlock(&s->commit_lock);
    return rc;
}

static enum rc open_check(struct storage_view *view, int fd, struct storage_check **out)
{
    struct store *s = view->store;
    const struct tables *expected = &view->commit.tables;
    struct storage_check *c = mem_alloc(sizeof(*c));
    *c = (struct storage_check){
        .store = s, .all = true, .reader = {.fd = fd, .storage = &s->storage}};
    enum rc rc = check_headers(c);
    if (rc == RC_OK)
        rc = begin(c, &expected->header, s->path, NULL);
    if (rc == RC_FOREIGN || rc == RC_VERSION ||
        (rc == RC_OK && memcmp(&c->tables, expected, sizeof(*expected)) != 0))
        rc = commit_report_change(s);
    if (rc == RC_OK)
        *out = c;
    else
        verify_close(c);
    return rc;
}

enum rc verify_view(struct storage_view *view, struct storage_check **out)
{
    return open_check(view, view->store->fd, out);
}

enum rc verify_open(struct storage *storage, struct storage_check **out)
{
    struct storage_view *view = store_ops.view_open(storage);
    if (!view)
        return storage_damage(storage) ? RC_CORRUPT : RC_LIMIT;
    /* Open the file again with O_DIRECT, to read from the disk instead of the page cache. Use
     * /proc/self/fd, because a snapshot from another member may already have replaced the file at
     * the store's path. */
    AUTO(mem_free_at) char *path = mem_printf("/proc/self/fd/%d", view->store->fd);
    int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    enum rc rc = open_check(view, fd >= 0 ? fd : view->store->fd, out);
    if (rc == RC_OK)
        (*out)->view = view;
    else
        store_ops.view_close(view);
    return rc;
}

enum rc verify_step(struct storage_check *c, size_t bytes)
{
    uint64_t before = c->reader.bytes;
    enum rc rc = RC_OK;
    while (rc == RC_OK && c->trees_left > 0 && c->reader.bytes - before <= bytes)
        rc = advance(c);
    if (rc != RC_OK || c->trees_left == 0)
        return rc;
    return store_lacks_room(c->store) ? RC_NO_SPACE : RC_AGAIN;
}

void verify_close(struct storage_check *c)
{
    if (!c)
        return;
    if (c->reader.fd != c->store->fd)
        close(c->reader.fd);
    store_ops.view_close(c->view);
    page_reader_fini(&c->reader);
    free(c->marks);
    free(c);
}
