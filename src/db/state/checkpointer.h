/* checkpointer - decides when to write a checkpoint of the index (db/mvcc/checkpoint.h), writes it
 * in the background, and loads it at startup.
 *
 * The checkpoint is a cache, so no failure here stops the member. The event loop encodes a little
 * in each iteration, and a worker writes one block at a time to a temporary file. Then a database
 * commit records the checkpoint's random ID, and the file gets its name. A database that has the ID
 * therefore descends from the state that was encoded, whichever program has changed it since. */
#ifndef MOAT_DB_STATE_CHECKPOINTER_H
#define MOAT_DB_STATE_CHECKPOINTER_H

#include "db/mvcc/kv.h"

/* No checkpoint is written for a database smaller than this size. New revisions must also reach
 * this size before they cause another checkpoint. */
#define CHECKPOINT_BYTES (64u << 20)
/* A checkpoint is due when the new revisions are this many times as large as the last
 * checkpoint. */
#define CHECKPOINT_GROWTH 8u
/* A compaction can invalidate the checkpoint. The checkpoints that replace it are limited to this
 * average write rate. */
#define CHECKPOINT_BYTES_PER_S (1u << 20)
#define CHECKPOINT_RETRY_S     60u /* pause after a failure */
/* Each block is synced, because a larger amount of unwritten data would delay the WAL's syncs. */
#define CHECKPOINT_BLOCK_BYTES (256u << 10)
#define CHECKPOINT_STEP        2000u /* revisions encoded in one event loop iteration */

struct checkpointer;
struct state;

struct checkpointer_options {
    const char *path;   /* borrowed; NULL disables checkpoints */
    uint64_t bytes;     /* 0 means CHECKPOINT_BYTES */
    size_t block_bytes; /* 0 means CHECKPOINT_BLOCK_BYTES */
    size_t step;        /* 0 means CHECKPOINT_STEP */
};

struct checkpointer *checkpointer_new(struct state *s, const struct checkpointer_options *opt);
/* Abandon a checkpoint in progress. Waits for QUEUE_POOL if a job is running. */
void checkpointer_free(struct checkpointer *c);

/* Load the key space with the help of the checkpoint. Returns false if there is no usable
 * checkpoint; the caller then calls kv_restore. The leases must be loaded. Blocks. */
bool checkpointer_load(struct checkpointer *c, const struct kv_marks *marks);
/* Begin no checkpoint before the entry at this index has been applied. */
void checkpointer_wait_for(struct checkpointer *c, uint64_t index);
/* Return true if checkpointer_load has used a checkpoint. */
bool checkpointer_was_used(const struct checkpointer *c);

/* Return true if a database batch must begin, even if nothing was applied. */
bool checkpointer_awaits_batch(const struct checkpointer *c);
/* Report that a database batch with this many bytes of revisions begins, or was committed. */
void checkpointer_batch_begins(struct checkpointer *c, size_t bytes);
void checkpointer_batch_committed(struct checkpointer *c);
/* Do a slice of work. `tight` says that the database is short of disk space. Returns true if it
 * should be called again soon. */
bool checkpointer_turn(struct checkpointer *c, bool tight);
/* Work on a checkpoint that is due or in progress without pausing. Blocks. Returns true if it must
 * be called again after a database commit. */
bool checkpointer_hurry(struct checkpointer *c, bool tight);

#endif
