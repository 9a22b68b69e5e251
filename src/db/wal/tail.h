/* tail - finds where the newest segment's records end: after a clean stop, a crash, or damage. */
#ifndef MOAT_DB_WAL_TAIL_H
#define MOAT_DB_WAL_TAIL_H

#include "db/wal/segment.h"

struct tail {
    uint64_t begin; /* of the last complete batch; 0: the segment has none */
    uint64_t end;   /* … and where it ends */
    uint64_t batch; /* number of the next */
    uint64_t dirty; /* the remains of a torn batch reach from end to here; equal to end: there are
                       none */
};

/* RC_CORRUPT: a batch that was durable cannot be read. path is for sentences. */
MUST_USE enum rc tail_find(struct env *env, struct segment *seg, const char *path, struct tail *out,
                           struct err *err);

/* Write the header and the last batch again, as they were read. If a sync failed before the
 * restart, they may be in the page cache only, although they read back fine. So nothing relies on
 * them until this process has written and synced them itself. Earlier batches are durable, since
 * each batch is written only after the one before it was synced. The caller syncs. */
MUST_USE enum rc tail_rewrite(struct env *env, struct segment *seg, const struct tail *t);

/* Overwrite the remains of a torn batch with zeros. The caller syncs. */
MUST_USE enum rc tail_clear(struct env *env, struct segment *seg, const struct tail *t);

#endif
