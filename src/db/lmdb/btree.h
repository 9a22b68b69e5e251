/* btree - a cursor over the B+tree of one LMDB table that can stop before a page that is not in
 * memory. LMDB's own cursor cannot do that, and does not reveal which pages it will read next.
 *
 * Every function returns RC_AGAIN if it needs a page that tree.residency does not have, and
 * RC_CORRUPT if a page is malformed. */
#ifndef MOAT_DB_LMDB_BTREE_H
#define MOAT_DB_LMDB_BTREE_H

#include "core/base/cc.h"
#include "db/lmdb/layout.h"
#include "db/lmdb/residency.h"

#include <lmdb.h>

/* A table as one read transaction sees it. It is valid until that transaction ends. */
struct btree {
    struct map map;
    uint32_t page_bytes;
    uint64_t pages; /* all page numbers are below this */
    uint64_t root;
    unsigned depth;              /* 0 if the table is empty */
    struct residency *residency; /* NULL: pages are read even if that blocks */
};

struct btree_cursor {
    const struct btree *tree;
    unsigned depth; /* number of levels that the cursor descends */
    struct btree_level {
        const uint8_t *page;
        unsigned at;
        unsigned n;
    } path[DEPTH_MAX];
};

/* Set root, depth and pages for the named table. The caller sets the other fields. */
MUST_USE enum rc btree_open(struct btree *t, MDB_txn *txn, const char *table);

/* Move to the first row whose key is not below `from`. Returns RC_END if there is none. */
MUST_USE enum rc btree_seek(struct btree_cursor *c, const struct btree *t, struct slice from);
/* Move to the next row, or to the next leaf after btree_seek_leaf. Returns RC_END after the last.
 */
MUST_USE enum rc btree_next(struct btree_cursor *c);
/* Get the current row. The bytes of a large value are neither read nor tested for residency. */
MUST_USE enum rc btree_row(const struct btree_cursor *c, struct slice *key, struct slice *value);
/* Find a value as btree_row does. Returns RC_NOT_FOUND if the key is missing. */
MUST_USE enum rc btree_get(const struct btree *t, struct slice key, struct slice *value);
/* Call fn for each row whose key is not below `from`, until it returns false. Keys have no
 * checksum, and a caller that stops at a damaged key would miss all later rows. The scan therefore
 * returns RC_CORRUPT before the first row of a leaf whose keys are out of order. */
MUST_USE enum rc btree_scan(const struct btree *t, struct slice from,
                            bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* Move to the leaf page where `from` belongs, without reading that page. Returns RC_END if the tree
 * has no branch page. */
MUST_USE enum rc btree_seek_leaf(struct btree_cursor *c, const struct btree *t, struct slice from);
/* Get the current leaf page after btree_seek_leaf. */
MUST_USE enum rc btree_leaf(const struct btree_cursor *c, struct slice *page);

#endif
