/* tail - finds the end of the records in the newest WAL segment after a clean shutdown, a crash or
 * corruption. */
#ifndef MOAT_DB_WAL_TAIL_H
#define MOAT_DB_WAL_TAIL_H

#include "db/wal/segment.h"

struct tail {
    uint64_t begin; /* start offset of the last complete batch; 0 if there is none */
    uint64_t end;   /* end offset of the last complete batch */
    uint64_t batch; /* number of the next batch */
    /* End offset of the remains of a torn batch; equal to `end` if there are none. */
    uint64_t dirty;
};

/* Find the end of the segment's records. Returns RC_CORRUPT if a batch that was durable cannot be
 * read. path is used only in error messages. */
MUST_USE enum rc tail_find(struct env *env, struct segment *seg, const char *path, struct tail *out,
                           struct err *err);

/* Rewrite the segment header and the last batch exactly as they were read. If a sync failed before
 * the restart, they may exist only in the page cache, even though they read back correctly. Nothing
 * may rely on them until this process has written and synced them. Earlier batches are durable,
 * because a batch is written only after the previous one was synced. The caller must sync the
 * file. */
MUST_USE enum rc tail_rewrite(struct env *env, struct segment *seg, const struct tail *t);

/* Overwrite the remains of a torn batch with zeros. The caller must sync the file. */
MUST_USE enum rc tail_clear(struct env *env, struct segment *seg, const struct tail *t);

#endif
