/* btree - a cursor over the B+tree of one LMDB table. Unlike LMDB's own cursor, it validates the
 * pages, can stop before a page that is not in memory, and can tell the caller which pages come
 * next.
 *
 * Every function returns RC_AGAIN if it needs a page that is not in memory according to
 * tree.residency. It returns RC_CORRUPT after it has reported damage. */
#ifndef MOAT_DB_LMDB_BTREE_H
#define MOAT_DB_LMDB_BTREE_H

#include "db/lmdb/page_reader.h"
#include "db/lmdb/residency.h"

#define BTREE_CHECKED_SLOTS 256

/* A table as of one commit. It is valid while a read transaction protects that commit. */
struct btree {
    struct storage *storage; /* receives reports of damage */
    struct map map;
    /* If set, pages are read through this reader instead of the map. A cursor can then seek only to
     * the first row. */
    struct page_reader *reader;
    /* first reader slot to use: 0, or PAGE_READER_CURSOR_SLOTS for a second cursor */
    unsigned first_slot;
    struct residency *residency; /* NULL: pages are read even if that blocks */
    uint64_t *checked;           /* NULL, or a cache of the numbers of pages with a valid layout */
    uint32_t page_bytes;
    uint64_t pages;     /* only pages with a lower number can be read */
    uint64_t last_page; /* highest page number; free pages may be beyond the end of the file */
    const char *name;
    enum tree_kind kind;
    struct tree_record record;
    bool has_digest;
    uint64_t digest;      /* the sum of btree_digest over all rows */
    uint64_t digest_from; /* the first revision that the digest of table `key` covers */
};

struct btree_cursor {
    const struct btree *tree;
    unsigned depth; /* number of levels that the cursor descends */
    bool checks;    /* validate all nodes of each page, not only those that are used */
    struct btree_level {
        struct slice page;
        uint64_t number;
        unsigned at;
        unsigned n;
    } path[DEPTH_MAX];
};

enum rc btree_damage(const struct btree *t, uint64_t page, const char *fault);

/* Move to the first row whose key is at least `from`. Returns RC_END if there is none. Keys have no
 * checksum of their own, so the cursor validates each page before it uses any row. */
MUST_USE enum rc btree_seek(struct btree_cursor *c, const struct btree *t, struct slice from);
/* Move to the last row. Returns RC_END if the tree is empty. */
MUST_USE enum rc btree_last(struct btree_cursor *c, const struct btree *t);
/* Move to the next row, or to the next leaf after btree_seek_leaf. Returns RC_END at the end of the
 * tree. */
MUST_USE enum rc btree_next(struct btree_cursor *c);
/* Get the current row. For TREE_SEALED, the value's checksum is verified and removed. For
 * TREE_FREE, the value is the list of page numbers. For other trees, the bytes of a large value are
 * not accessed, so they are not paged in. */
MUST_USE enum rc btree_row(const struct btree_cursor *c, struct page_row *row);
/* Validate the header of a row's overflow pages, and set *n to the number of those pages (0 for a
 * small value). */
MUST_USE enum rc btree_run_pages(const struct btree *t, const struct page_row *row, uint64_t *n);
/* Look up a key. btree_find returns the row as btree_row does, and btree_get returns only the
 * value. Both return RC_NOT_FOUND if the key is missing. */
MUST_USE enum rc btree_find(const struct btree *t, struct slice key, struct page_row *out);
MUST_USE enum rc btree_get(const struct btree *t, struct slice key, struct slice *value);
/* Call fn for each row whose key is at least `from`, until fn returns false. A scan that visits all
 * rows also calls btree_check_totals. */
MUST_USE enum rc btree_scan(const struct btree *t, struct slice from,
                            bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* Return the row's contribution to the table's digest. For TREE_SEALED, the row's checksum must
 * follow `value` in memory. */
uint64_t btree_digest(const struct btree *t, struct slice key, struct slice value);
/* Compare the row count and digest from a full scan with the values stored for the table. */
MUST_USE enum rc btree_check_totals(const struct btree *t, uint64_t rows, uint64_t digest);
/* Validate the pages with which LMDB may merge the cursor's pages after a deletion. */
MUST_USE enum rc btree_check_siblings(const struct btree_cursor *c);

/* Move to the leaf page where `from` belongs, without reading that page. Returns RC_END if the tree
 * has no branch page. */
MUST_USE enum rc btree_seek_leaf(struct btree_cursor *c, const struct btree *t, struct slice from);
/* Get the current leaf page after btree_seek_leaf. */
MUST_USE enum rc btree_leaf(const struct btree_cursor *c, struct slice *page);

#endif
