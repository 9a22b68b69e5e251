/* pack_plan - translates a batch of changes into operations on packs and references (pack.h).
 *
 * New values that would waste space are packed. The values in a pack are called its members. When a
 * member is deleted, the other members move to new packs, so that a compaction frees as much space
 * as it deletes. Packing and moving are both optional, because a full disk may have no space for
 * them. A pack then keeps the bytes of its deleted members until another of its members is
 * deleted. */
#ifndef MOAT_DB_LMDB_PACK_PLAN_H
#define MOAT_DB_LMDB_PACK_PLAN_H

#include "core/base/arena.h"
#include "db/lmdb/pack.h"

#define PACK_PAGES_MAX 16u
/* A value or a pack may leave 1/PACK_WASTE_DIVISOR of its space unused. Allowing some waste keeps
 * packs small, so they cost less to move and fit into more gaps in the file. */
#define PACK_WASTE_DIVISOR 12u

struct pack_plan {
    const struct storage_op *ops; /* these point into the batch and the tree */
    size_t n;
    bool packs; /* the plan packs or moves values, which is optional */
    struct buf list;
    struct arena arena;
};

/* Plan a batch for the next commit. `keys` is table `key` as of the last commit. *out must be
 * zeroed or hold an earlier plan. A batch must not both append a large revision and change it. */
MUST_USE enum rc pack_plan(const struct btree *keys, const struct storage_op *ops, size_t n,
                           bool may_pack, struct pack_plan *out);
void pack_plan_fini(struct pack_plan *p);

#endif
