#include "db/lmdb/btree.h"

#include "core/base/wr.h"
#include "db/lmdb/impl.h"

#define MAIN_TABLE 1 /* LMDB's table of named tables */

/* Offsets in a table's record, a page and a node. */
#define RECORD_DEPTH_AT 6
#define RECORD_ROOT_AT  40
#define RECORD_BYTES    48
#define PAGE_FLAGS_AT   10
#define PAGE_LOWER_AT   12
#define NODE_FLAGS_AT   4
#define NODE_KEY_LEN_AT 6

static unsigned load_u16(const uint8_t *p)
{
    return p[0] | (unsigned)p[1] << 8;
}

enum rc btree_open(struct btree *t, MDB_txn *txn, const char *table)
{
    MDB_envinfo info;
    MDB_val name = val_of(slice_str(table));
    MDB_val record;
    enum rc rc = store_rc(mdb_env_info(mdb_txn_env(txn), &info));
    if (rc == RC_OK)
        rc = store_rc(mdb_get(txn, MAIN_TABLE, &name, &record));
    if (rc != RC_OK)
        return rc;
    const uint8_t *p = record.mv_data;
    if (record.mv_size != RECORD_BYTES || load_u16(p + RECORD_DEPTH_AT) > DEPTH_MAX)
        return RC_CORRUPT;
    t->pages = info.me_last_pgno + 1;
    t->root = load_u64(p + RECORD_ROOT_AT);
    t->depth = load_u16(p + RECORD_DEPTH_AT);
    return RC_OK;
}

/* ---- Pages and nodes ---- */

static enum rc open_page(struct btree_cursor *c, unsigned level, uint64_t number)
{
    const struct btree *t = c->tree;
    if (number >= t->pages)
        return RC_CORRUPT;
    const uint8_t *page = t->map.base + number * t->page_bytes;
    if (t->residency && !residency_has(t->residency, &t->map, slice_of(page, t->page_bytes)))
        return RC_AGAIN;
    unsigned kind = level + 1 == t->depth ? PAGE_LEAF : PAGE_BRANCH;
    unsigned lower = load_u16(page + PAGE_LOWER_AT);
    if (!(load_u16(page + PAGE_FLAGS_AT) & kind) || lower < PAGE_HEAD + 2 || lower > t->page_bytes)
        return RC_CORRUPT;
    c->path[level] = (struct btree_level){.page = page, .n = (lower - PAGE_HEAD) / 2};
    return RC_OK;
}

/* Return node i of the page, or NULL if the node's header or key is outside the page. */
static const uint8_t *node_at(const struct btree *t, const struct btree_level *l, unsigned i,
                              struct slice *key)
{
    size_t at = load_u16(l->page + PAGE_HEAD + 2 * (size_t)i);
    if (at + NODE_HEAD > t->page_bytes)
        return NULL;
    const uint8_t *node = l->page + at;
    *key = slice_of(node + NODE_HEAD, load_u16(node + NODE_KEY_LEN_AT));
    return at + NODE_HEAD + key->n <= t->page_bytes ? node : NULL;
}

/* A malformed node gives an invalid page number. */
static uint64_t child_of(const struct btree *t, const struct btree_level *l)
{
    struct slice key;
    const uint8_t *node = node_at(t, l, l->at, &key);
    return node ? load_u32(node) | (uint64_t)load_u16(node + NODE_FLAGS_AT) << 32 : UINT64_MAX;
}

/* In a leaf, find the first key that is not below `from`. In a branch, find the last key that is
 * not above `from`; the first node of a branch has no key. */
static enum rc search(const struct btree *t, struct btree_level *l, bool leaf, struct slice from)
{
    unsigned lo = leaf ? 0 : 1;
    unsigned hi = l->n;
    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;
        struct slice key;
        if (!node_at(t, l, mid, &key))
            return RC_CORRUPT;
        int order = slice_cmp(key, from);
        if (order < 0 || (order == 0 && !leaf))
            lo = mid + 1;
        else
            hi = mid;
    }
    l->at = leaf ? lo : lo - 1;
    return RC_OK;
}

/* ---- Moving ---- */

static enum rc descend(struct btree_cursor *c, const struct btree *t, unsigned depth,
                       struct slice from)
{
    enum rc rc = depth > 0 ? RC_OK : RC_END;
    c->tree = t;
    c->depth = depth;
    for (unsigned level = 0; level < depth && rc == RC_OK; level++) {
        rc = open_page(c, level, level == 0 ? t->root : child_of(t, &c->path[level - 1]));
        if (rc == RC_OK)
            rc = search(t, &c->path[level], level + 1 == t->depth, from);
    }
    return rc;
}

static bool is_past_leaf(const struct btree_cursor *c)
{
    return c->path[c->depth - 1].at == c->path[c->depth - 1].n;
}

enum rc btree_seek(struct btree_cursor *c, const struct btree *t, struct slice from)
{
    enum rc rc = descend(c, t, t->depth, from);
    return rc == RC_OK && is_past_leaf(c) ? btree_next(c) : rc;
}

enum rc btree_next(struct btree_cursor *c)
{
    unsigned level = c->depth;
    while (level > 0 && c->path[level - 1].at + 1 >= c->path[level - 1].n)
        level--;
    if (level == 0)
        return RC_END;
    c->path[level - 1].at++;
    enum rc rc = RC_OK;
    for (; level < c->depth && rc == RC_OK; level++)
        rc = open_page(c, level, child_of(c->tree, &c->path[level - 1]));
    return rc;
}

enum rc btree_row(const struct btree_cursor *c, struct slice *key, struct slice *value)
{
    const struct btree *t = c->tree;
    const struct btree_level *leaf = &c->path[c->depth - 1];
    const uint8_t *node = node_at(t, leaf, leaf->at, key);
    if (!node)
        return RC_CORRUPT;
    const uint8_t *data = key->p + key->n;
    uint64_t room = t->page_bytes - (uint64_t)(data - leaf->page);
    if (load_u16(node + NODE_FLAGS_AT) & NODE_BIG) {
        uint64_t run = room < sizeof(run) ? UINT64_MAX : load_u64(data);
        if (run >= t->pages)
            return RC_CORRUPT;
        data = t->map.base + run * t->page_bytes + PAGE_HEAD;
        room = (t->pages - run) * t->page_bytes - PAGE_HEAD;
    }
    if (load_u32(node) > room)
        return RC_CORRUPT;
    *value = slice_of(data, load_u32(node));
    return RC_OK;
}

enum rc btree_get(const struct btree *t, struct slice key, struct slice *value)
{
    struct btree_cursor c;
    struct slice found;
    enum rc rc = descend(&c, t, t->depth, key);
    if (rc == RC_END || (rc == RC_OK && is_past_leaf(&c)))
        return RC_NOT_FOUND;
    if (rc == RC_OK)
        rc = btree_row(&c, &found, value);
    return rc == RC_OK && !slice_eq(found, key) ? RC_NOT_FOUND : rc;
}

enum rc btree_seek_leaf(struct btree_cursor *c, const struct btree *t, struct slice from)
{
    return descend(c, t, t->depth > 0 ? t->depth - 1 : 0, from);
}

enum rc btree_leaf(const struct btree_cursor *c, struct slice *page)
{
    const struct btree *t = c->tree;
    uint64_t number = child_of(t, &c->path[c->depth - 1]);
    if (number >= t->pages)
        return RC_CORRUPT;
    *page = slice_of(t->map.base + number * t->page_bytes, t->page_bytes);
    return RC_OK;
}

/* ---- Scanning ---- */

/* Return true if the keys of the current leaf ascend, and lie within the bounds that the branch
 * pages above it set. */
static bool is_leaf_in_order(const struct btree_cursor *c)
{
    const struct btree *t = c->tree;
    const struct btree_level *leaf = &c->path[c->depth - 1];
    struct slice first = {0};
    struct slice last = {0};
    struct slice key;
    for (unsigned i = 0; i < leaf->n; i++) {
        if (!node_at(t, leaf, i, &key) || (i > 0 && slice_cmp(last, key) >= 0))
            return false;
        first = i == 0 ? key : first;
        last = key;
    }
    for (const struct btree_level *l = c->path; l < leaf; l++) {
        if (l->at > 0 && (!node_at(t, l, l->at, &key) || slice_cmp(first, key) < 0))
            return false;
        if (l->at + 1 < l->n && (!node_at(t, l, l->at + 1, &key) || slice_cmp(last, key) >= 0))
            return false;
    }
    return true;
}

enum rc btree_scan(const struct btree *t, struct slice from,
                   bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    struct btree_cursor c;
    struct slice key;
    struct slice value;
    enum rc rc = descend(&c, t, t->depth, from);
    for (; rc == RC_OK; rc = btree_next(&c)) {
        if (!is_leaf_in_order(&c))
            return RC_CORRUPT;
        for (; !is_past_leaf(&c); c.path[c.depth - 1].at++) {
            rc = btree_row(&c, &key, &value);
            if (rc == RC_OK && t->residency && !residency_has(t->residency, &t->map, value))
                rc = RC_AGAIN;
            if (rc != RC_OK || !fn(arg, key, value))
                return rc;
        }
    }
    return rc == RC_END ? RC_OK : rc;
}
