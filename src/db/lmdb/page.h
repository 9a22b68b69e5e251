/* page - parses and validates single pages of an LMDB file (docs/internals/formats/store.md). The
 * contents of a page are untrusted. Private to this folder. */
#ifndef MOAT_DB_LMDB_PAGE_H
#define MOAT_DB_LMDB_PAGE_H

#include "core/base/wr.h"

#define HEADER_PAGES 2u
/* page header bytes: number, pad, flags, lower and upper (or overflow page count) */
#define PAGE_HEAD    16
#define NODE_HEAD    8 /* node header bytes: value size (or child page number), flags, key size */
#define RECORD_BYTES 48
#define DEPTH_MAX    32 /* maximum tree depth: the size of LMDB's cursor stack */

#define PAGE_FLAGS_AT   10
#define PAGE_LOWER_AT   12
#define PAGE_UPPER_AT   14
#define NODE_FLAGS_AT   4
#define NODE_KEY_LEN_AT 6

enum page_flag { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_RUN = 4, PAGE_META = 8 };
enum node_flag {
    /* The value is on overflow pages, and the node holds the number of the first one. */
    NODE_BIG = 1,
    NODE_TABLE = 2 /* the value is a tree_record */
};

enum tree_kind {
    TREE_PLAIN,  /* the caller verifies the values */
    TREE_SEALED, /* each value ends with the checksum of row.h */
    TREE_TABLES, /* LMDB's list of named tables */
    TREE_FREE    /* LMDB's free list */
};

/* LMDB's stored record of a tree (MDB_db). */
struct tree_record {
    uint32_t flags;
    uint32_t depth; /* 0 if the tree is empty */
    uint64_t branch_pages;
    uint64_t leaf_pages;
    uint64_t run_pages;
    uint64_t rows;
    uint64_t root;
};

struct tree_record record_parse(const uint8_t bytes[RECORD_BYTES]);
bool record_is_valid(const struct tree_record *r, enum tree_kind kind, uint64_t last_page);

static inline uint64_t record_pages(const struct tree_record *r)
{
    return r->branch_pages + r->leaf_pages + r->run_pages;
}

static inline unsigned load_u16(const uint8_t *p)
{
    return p[0] | (unsigned)p[1] << 8;
}

/* Return the number of nodes, or 0 if the page's header does not have this number and flag. */
unsigned page_nodes(struct slice page, uint64_t number, enum page_flag flag);

/* Check the layout and the key order of a page with n nodes. Returns a description of the damage,
 * or NULL if the page is valid. */
const char *page_fault(struct slice page, unsigned n, enum tree_kind kind);

static inline size_t page_offset(struct slice page, unsigned node)
{
    return load_u16(page.p + PAGE_HEAD + 2 * (size_t)node);
}

/* Return the node at this offset, or NULL if the node's header or key is outside the page. */
static inline const uint8_t *page_node_at(struct slice page, size_t at, struct slice *key)
{
    if (at + NODE_HEAD > page.n)
        return NULL;
    const uint8_t *node = page.p + at;
    *key = slice_of(node + NODE_HEAD, load_u16(node + NODE_KEY_LEN_AT));
    return at + NODE_HEAD + key->n <= page.n ? node : NULL;
}

static inline const uint8_t *page_node(struct slice page, unsigned i, struct slice *key)
{
    return page_node_at(page, page_offset(page, i), key);
}

/* Return the number of child i of a branch page. A malformed node gives an invalid number. */
uint64_t page_child(struct slice page, unsigned i);

struct page_row {
    struct slice key;
    struct slice value; /* only the size is set if `run` is not 0 */
    uint64_t run;       /* the first overflow page of a large value, or 0 */
};

/* Get the row at this offset of a leaf page. Returns false if the row is outside the page. */
bool page_row(struct slice page, size_t at, struct page_row *row);

/* Compare two keys. Keys of the free list are compared as integers, all others as bytes. */
static inline int page_key_cmp(enum tree_kind kind, struct slice a, struct slice b)
{
    if (kind != TREE_FREE || a.n != sizeof(uint64_t) || b.n != sizeof(uint64_t))
        return slice_cmp(a, b);
    return (load_u64(a.p) > load_u64(b.p)) - (load_u64(a.p) < load_u64(b.p));
}

/* Get the page numbers in a row of the free list. Returns false if the row is malformed. */
bool page_free_list(struct slice stored, uint64_t last_page, struct slice *numbers);

/* Set or test the bit of a page in a bitmap. */
static inline void page_mark(uint8_t *marks, uint64_t page)
{
    marks[page / 8] |= (uint8_t)(1u << page % 8);
}

static inline bool page_is_marked(const uint8_t *marks, uint64_t page)
{
    return marks[page / 8] >> page % 8 & 1;
}

#endif
