#include "db/lmdb/btree.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "db/lmdb/row.h"

#include <inttypes.h>

/* Index of the page_reader buffer that holds a large value. The buffers before it hold one page for
 * each tree level. */
#define VALUE_SLOT DEPTH_MAX
/* How many neighboring pages to validate on each side before a delete. LMDB may merge a page with
 * its neighbor, and the result with the next one. */
#define SIBLINGS 2u

enum rc btree_damage(const struct btree *t, uint64_t page, const char *fault)
{
    (void)storage_report_damage(t->storage, "table %s, page %" PRIu64 " (offset %" PRIu64 "): %s",
                                t->name, page, page * t->page_bytes, fault);
    return RC_CORRUPT;
}

/* ---- Pages and nodes ---- */

static enum rc read_pages(const struct btree *t, unsigned slot, uint64_t first, size_t bytes,
                          struct slice *out)
{
    if (first >= t->pages || bytes > (t->pages - first) * t->page_bytes)
        return btree_damage(t, first, "the data is outside the file");
    if (t->reader)
        return page_reader_get(t->reader, t->first_slot + slot, first * t->page_bytes, bytes, out);
    *out = slice_of(t->map.base + first * t->page_bytes, bytes);
    return RC_OK;
}

/* Return true if key i of page a is less than key j of page b. */
static bool is_below(const struct btree *t, const struct btree_level *a, unsigned i,
                     const struct btree_level *b, unsigned j)
{
    struct slice x;
    struct slice y;
    return page_node(a->page, i, &x) && page_node(b->page, j, &y) &&
           page_key_cmp(t->kind, x, y) < 0;
}

static enum rc check_page(const struct btree_cursor *c, const struct btree_level *l, bool leaf)
{
    const struct btree *t = c->tree;
    uint64_t *checked = t->checked ? &t->checked[l->number % BTREE_CHECKED_SLOTS] : NULL;
    const char *fault =
        checked && *checked == l->number ? NULL : page_fault(l->page, l->n, t->kind);
    if (fault)
        return btree_damage(t, l->number, fault);
    if (checked)
        *checked = l->number;
    for (const struct btree_level *up = c->path; leaf && up < l; up++)
        if ((up->at > 0 && is_below(t, l, 0, up, up->at)) ||
            (up->at + 1 < up->n && !is_below(t, l, l->n - 1, up, up->at + 1)))
            return btree_damage(t, l->number, "the keys do not match the branch pages");
    return RC_OK;
}

/* Open the page at `level` of the cursor's path: the root, or the current child of the parent
 * page. */
static enum rc open_page(struct btree_cursor *c, unsigned level)
{
    const struct btree *t = c->tree;
    struct btree_level *l = &c->path[level];
    bool leaf = level + 1 == t->record.depth;
    *l = (struct btree_level){.number = level ? page_child(l[-1].page, l[-1].at) : t->record.root};
    enum rc rc = read_pages(t, level, l->number, t->page_bytes, &l->page);
    if (rc != RC_OK)
        return rc;
    if (t->residency && !residency_has(t->residency, &t->map, l->page))
        return RC_AGAIN;
    l->n = page_nodes(l->page, l->number, leaf ? PAGE_LEAF : PAGE_BRANCH);
    if (l->n == 0)
        return btree_damage(t, l->number, "the page header is invalid");
    return c->checks ? check_page(c, l, leaf) : RC_OK;
}

/* Binary search in one page. In a leaf, find the first key >= `from`. In a branch, find the last
 * key <= `from`; the first node of a branch has no key. */
static enum rc search(const struct btree *t, struct btree_level *l, bool leaf, struct slice from)
{
    unsigned lo = leaf ? 0 : 1;
    unsigned hi = l->n;
    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;
        struct slice key;
        if (!page_node(l->page, mid, &key))
            return btree_damage(t, l->number, "a key is outside the page");
        int order = page_key_cmp(t->kind, key, from);
        if (order < 0 || (order == 0 && !leaf))
            lo = mid + 1;
        else
            hi = mid;
    }
    l->at = leaf ? lo : lo - 1;
    return RC_OK;
}

/* ---- Moving the cursor ---- */

static enum rc descend(struct btree_cursor *c, const struct btree *t, unsigned depth, bool checks,
                       struct slice from)
{
    enum rc rc = depth > 0 ? RC_OK : RC_END;
    c->tree = t;
    c->depth = depth;
    c->checks = checks;
    for (unsigned level = 0; level < depth && rc == RC_OK; level++) {
        rc = open_page(c, level);
        if (rc == RC_OK)
            rc = search(t, &c->path[level], level + 1 == t->record.depth, from);
    }
    return rc;
}

/* Descend from `level` to the cursor's depth, always following the first node, or the last node if
 * `last` is set. */
static enum rc descend_edge(struct btree_cursor *c, unsigned level, bool last)
{
    enum rc rc = RC_OK;
    for (; level < c->depth && rc == RC_OK; level++) {
        rc = open_page(c, level);
        if (rc == RC_OK && last)
            c->path[level].at = c->path[level].n - 1;
    }
    return rc;
}

/* After a search, validate the row before the cursor. This detects a search that skipped rows
 * because of a damaged key, either in that row or in a branch page. */
static enum rc check_previous(const struct btree_cursor *from)
{
    struct btree_cursor c = *from;
    struct page_row row;
    unsigned level = c.depth;
    while (level > 0 && c.path[level - 1].at == 0)
        level--;
    if (level == 0)
        return RC_OK;
    c.path[level - 1].at--;
    enum rc rc = descend_edge(&c, level, true);
    return rc == RC_OK ? btree_row(&c, &row) : rc;
}

static bool is_at(const struct btree_level *leaf, struct slice key)
{
    struct slice found;
    return leaf->at < leaf->n && page_node(leaf->page, leaf->at, &found) && slice_eq(found, key);
}

enum rc btree_seek(struct btree_cursor *c, const struct btree *t, struct slice from)
{
    enum rc rc = descend(c, t, t->record.depth, true, from);
    if (rc != RC_OK)
        return rc;
    const struct btree_level *leaf = &c->path[c->depth - 1];
    if (!is_at(leaf, from))
        rc = check_previous(c);
    return rc == RC_OK && leaf->at == leaf->n ? btree_next(c) : rc;
}

enum rc btree_last(struct btree_cursor *c, const struct btree *t)
{
    *c = (struct btree_cursor){.tree = t, .depth = t->record.depth, .checks = true};
    return c->depth > 0 ? descend_edge(c, 0, true) : RC_END;
}

enum rc btree_next(struct btree_cursor *c)
{
    unsigned level = c->depth;
    while (level > 0 && c->path[level - 1].at + 1 >= c->path[level - 1].n)
        level--;
    if (level == 0)
        return RC_END;
    c->path[level - 1].at++;
    return descend_edge(c, level, false);
}

/* ---- Rows ---- */

static enum rc report_row(const struct btree *t, uint64_t page, struct slice key)
{
    /* Leave a binary key out of the message, because it could be invalid UTF-8. */
    for (size_t i = 0; i < key.n; i++)
        if (key.p[i] >= 0x80)
            return btree_damage(t, page, "a row is damaged (checksum mismatch)");
    char name[TEXT_QUOTED_MAX];
    AUTO(mem_free_at)
    char *fault =
        mem_printf("the row with key %s is damaged (checksum mismatch)", text_quote(key, name));
    return btree_damage(t, page, fault);
}

enum rc btree_row(const struct btree_cursor *c, struct page_row *row)
{
    const struct btree *t = c->tree;
    const struct btree_level *leaf = &c->path[c->depth - 1];
    if (!page_row(leaf->page, page_offset(leaf->page, leaf->at), row))
        return btree_damage(t, leaf->number, "a row is outside the page");
    if (row->run) {
        enum rc rc = read_pages(t, VALUE_SLOT, row->run, PAGE_HEAD + row->value.n, &row->value);
        if (rc != RC_OK)
            return rc;
        row->value = slice_skip(row->value, PAGE_HEAD);
    }
    if (t->kind == TREE_SEALED && !row_unseal(t->name, row->key, row->value, &row->value))
        return report_row(t, leaf->number, row->key);
    if (t->kind == TREE_FREE &&
        (row->key.n != sizeof(uint64_t) || !page_free_list(row->value, t->last_page, &row->value)))
        return btree_damage(t, leaf->number, "a list of free pages is malformed");
    return RC_OK;
}

enum rc btree_run_pages(const struct btree *t, const struct page_row *row, uint64_t *n)
{
    *n = 0;
    if (!row->run)
        return RC_OK;
    const uint8_t *head = row->value.p - PAGE_HEAD - (t->kind == TREE_FREE ? sizeof(uint64_t) : 0);
    *n = load_u32(head + PAGE_LOWER_AT);
    if (load_u64(head) != row->run || load_u16(head + PAGE_FLAGS_AT) != PAGE_RUN ||
        *n * t->page_bytes < PAGE_HEAD + row->value.n || *n > t->pages - row->run)
        return btree_damage(t, row->run, "the header of an overflow page is invalid");
    return RC_OK;
}

/* Return true if the current row has this key and the next row has a greater key. The second test
 * detects a key that was corrupted into a duplicate of the next one. */
static bool is_only_match(const struct btree *t, const struct btree_level *l, struct slice key)
{
    return is_at(l, key) && (l->at + 1 == l->n || is_below(t, l, l->at, l, l->at + 1));
}

/* Search first without validating whole pages, because a row that is found has its own checksum. If
 * that finds no unique match, search again with validation. */
enum rc btree_find(const struct btree *t, struct slice key, struct page_row *out)
{
    struct btree_cursor c;
    struct page_row row;
    enum rc rc = descend(&c, t, t->record.depth, false, key);
    if (rc == RC_OK && !is_only_match(t, &c.path[c.depth - 1], key))
        rc = btree_seek(&c, t, key);
    if (rc == RC_OK)
        rc = btree_row(&c, &row);
    if (rc == RC_END || (rc == RC_OK && !slice_eq(row.key, key)))
        return RC_NOT_FOUND;
    if (rc == RC_OK)
        *out = row;
    return rc;
}

enum rc btree_get(const struct btree *t, struct slice key, struct slice *value)
{
    struct page_row row;
    enum rc rc = btree_find(t, key, &row);
    if (rc == RC_OK)
        *value = row.value;
    return rc;
}

enum rc btree_scan(const struct btree *t, struct slice from,
                   bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct btree_cursor c;
    struct page_row row;
    uint64_t rows = 0;
    uint64_t digest = 0;
    enum rc rc = btree_seek(&c, t, from);
    bool all = rc == RC_OK;
    for (unsigned level = 0; all && level < c.depth; level++)
        all = c.path[level].at == 0;
    for (; rc == RC_OK; rc = btree_next(&c)) {
        rc = btree_row(&c, &row);
        if (rc != RC_OK || !fn(arg, row.key, row.value))
            return rc;
        rows++;
        digest += all && t->has_digest ? btree_digest(t, row.key, row.value) : 0;
    }
    if (rc != RC_END)
        return rc;
    return all ? btree_check_totals(t, rows, digest) : RC_OK;
}

/* ---- Checks that span several pages ---- */

/* Return one row's share of the table's digest, which is the sum over all rows. In table `key`,
 * only the row's key is hashed, because the value of a revision never changes. The CRC is squared
 * because CRCs are linear: two errors could otherwise cancel out in the sum. */
uint64_t btree_digest(const struct btree *t, struct slice key, struct slice value)
{
    uint64_t crc = 0;
    if (t->kind == TREE_SEALED)
        crc = load_u32(value.p + value.n);
    else if (key.n >= sizeof(uint64_t) && load_u64_big(key.p) >= t->digest_from)
        crc = crc32c(0, key);
    return crc * crc;
}

enum rc btree_check_totals(const struct btree *t, uint64_t rows, uint64_t digest)
{
    if (rows != t->record.rows)
        return storage_report_damage(t->storage,
                                     "table %s has %" PRIu64 " rows instead of %" PRIu64, t->name,
                                     rows, t->record.rows);
    if (t->has_digest && digest != t->digest)
        return storage_report_damage(
            t->storage, "table %s has an outdated or damaged page (digest mismatch)", t->name);
    return RC_OK;
}

enum rc btree_check_siblings(const struct btree_cursor *c)
{
    struct btree_cursor sibling = *c;
    enum rc rc = RC_OK;
    for (unsigned level = c->depth - 1; level > 0; level--) {
        struct btree_level *parent = &sibling.path[level - 1];
        unsigned at = parent->at;
        parent->at = at > SIBLINGS ? at - SIBLINGS : 0;
        for (; rc == RC_OK && parent->at <= at + SIBLINGS && parent->at < parent->n; parent->at++)
            rc = descend_edge(&sibling, level, false);
    }
    return rc;
}

/* ---- Leaves ---- */

enum rc btree_seek_leaf(struct btree_cursor *c, const struct btree *t, struct slice from)
{
    return descend(c, t, t->record.depth > 0 ? t->record.depth - 1 : 0, false, from);
}

enum rc btree_leaf(const struct btree_cursor *c, struct slice *page)
{
    const struct btree_level *l = &c->path[c->depth - 1];
    return read_pages(c->tree, c->depth, page_child(l->page, l->at), c->tree->page_bytes, page);
}
