#include "db/lmdb/page.h"

#include "db/mvcc/storage.h"

#include <lmdb.h>

struct tree_record record_parse(const uint8_t bytes[RECORD_BYTES])
{
    return (struct tree_record){.flags = load_u16(bytes + 4),
                                .depth = load_u16(bytes + 6),
                                .branch_pages = load_u64(bytes + 8),
                                .leaf_pages = load_u64(bytes + 16),
                                .run_pages = load_u64(bytes + 24),
                                .rows = load_u64(bytes + 32),
                                .root = load_u64(bytes + 40)};
}

bool record_is_valid(const struct tree_record *r, enum tree_kind kind, uint64_t last_page)
{
    /* LMDB also stores the file's creation flags in the free list's record, so ignore
     * MDB_NOSUBDIR. */
    if (kind == TREE_FREE ? (r->flags & ~(unsigned)MDB_NOSUBDIR) != MDB_INTEGERKEY : r->flags != 0)
        return false;
    if (r->branch_pages > last_page || r->leaf_pages > last_page || r->run_pages > last_page)
        return false;
    if (r->depth == 0)
        return r->root == UINT64_MAX && r->rows == 0 && record_pages(r) == 0;
    return r->depth <= DEPTH_MAX && r->root >= HEADER_PAGES && r->root <= last_page;
}

unsigned page_nodes(struct slice page, uint64_t number, enum page_flag flag)
{
    unsigned lower = load_u16(page.p + PAGE_LOWER_AT);
    if (load_u64(page.p) != number || load_u16(page.p + PAGE_FLAGS_AT) != flag ||
        lower < PAGE_HEAD || lower > page.n || lower % 2)
        return 0;
    return (lower - PAGE_HEAD) / 2;
}

/* LMDB leaves no gaps between nodes, so adding up the node sizes detects a missing or resized
 * node. */
const char *page_fault(struct slice page, unsigned n, enum tree_kind kind)
{
    bool leaf = load_u16(page.p + PAGE_FLAGS_AT) == PAGE_LEAF;
    unsigned allowed = kind == TREE_TABLES ? NODE_TABLE | NODE_BIG : NODE_BIG;
    size_t upper = load_u16(page.p + PAGE_UPPER_AT);
    size_t end = upper;
    struct slice previous = {0};
    for (unsigned i = 0; i < n; i++) {
        struct slice key;
        const uint8_t *node = page_node(page, i, &key);
        if (!node || key.n > STORAGE_KEY_MAX)
            return "a key has an invalid size";
        size_t at = (size_t)(node - page.p);
        size_t bytes = NODE_HEAD + key.n;
        unsigned flags = leaf ? load_u16(node + NODE_FLAGS_AT) : 0;
        if (leaf)
            bytes += flags & NODE_BIG ? sizeof(uint64_t) : load_u32(node);
        if (flags & ~allowed || at < upper || at % 2 || at + bytes > page.n)
            return "a node is malformed";
        end += bytes + bytes % 2;
        if (!leaf && i == 0) /* the first key of a branch is unused */
            continue;
        if (page_key_cmp(kind, previous, key) >= 0)
            return "the keys are out of order";
        previous = key;
    }
    return end == page.n && upper >= PAGE_HEAD + 2 * n ? NULL : "the node sizes do not add up";
}

uint64_t page_child(struct slice page, unsigned i)
{
    struct slice key;
    const uint8_t *node = page_node(page, i, &key);
    return node ? load_u32(node) | (uint64_t)load_u16(node + NODE_FLAGS_AT) << 32 : UINT64_MAX;
}

bool page_row(struct slice page, size_t at, struct page_row *row)
{
    const uint8_t *node = page_node_at(page, at, &row->key);
    if (!node)
        return false;
    row->value = slice_of(row->key.p + row->key.n, load_u32(node));
    size_t room = page.n - (size_t)(row->value.p - page.p);
    bool big = load_u16(node + NODE_FLAGS_AT) & NODE_BIG;
    row->run = big && room >= sizeof(row->run) ? load_u64(row->value.p) : 0;
    return big ? row->run >= HEADER_PAGES : row->value.n <= room;
}

/* A row of the free list holds a count, followed by that many page numbers in descending order. */
bool page_free_list(struct slice stored, uint64_t last_page, struct slice *numbers)
{
    uint64_t count = stored.n >= 8 ? load_u64(stored.p) : 0;
    if (stored.n % 8 || count >= stored.n / 8)
        return false;
    *numbers = slice_of(stored.p + 8, count * 8);
    for (size_t at = 0; at < numbers->n; at += 8) {
        uint64_t page = load_u64(numbers->p + at);
        if (page < HEADER_PAGES || page > last_page)
            return false;
        last_page = page - 1;
    }
    return true;
}
