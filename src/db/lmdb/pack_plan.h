/* pack_plan - translates a batch of changes into operations on packs and references (pack.h).
 *
 * New values that would waste space are packed. When a member of a pack is deleted, the other
 * members move to new packs, so that a compaction frees as much as it deletes. Both steps are
 * optional, because a full disk may have no room for them. A pack then keeps the bytes of its
 * deleted members until it loses another member. */
#ifndef MOAT_DB_LMDB_PACK_PLAN_H
#define MOAT_DB_LMDB_PACK_PLAN_H

#include "core/base/arena.h"
#include "db/lmdb/pack.h"

#define PACK_PAGES_MAX 16u
/* A value or a pack may leave this fraction of its pages unused. Smaller packs cost less to move,
 * and fit into more gaps of the file. */
#define PACK_WASTE_DIVISOR 12u

struct pack_plan {
    const struct storage_op *ops; /* they borrow from the batch and from the tree */
    size_t n;
    bool packs; /* the operations include optional steps */
    struct buf list;
    struct arena arena;
};

/* Plan a batch for the commit that follows `keys`, which is table `key`. *out must be zeroed or an
 * earlier plan. A batch must not change a large revision that it appends. */
MUST_USE enum rc pack_plan(const struct btree *keys, const struct storage_op *ops, size_t n,
                           bool may_pack, struct pack_plan *out);
void pack_plan_fini(struct pack_plan *p);

#endif
