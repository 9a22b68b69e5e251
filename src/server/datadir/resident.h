/* resident - limits how much of the memory-mapped database counts towards the resident memory of
 * this process.
 *
 * A page that was read counts until the process releases it. The kernel's page cache keeps released
 * pages, so reading them again is cheap. */
#ifndef MOAT_SERVER_DATADIR_RESIDENT_H
#define MOAT_SERVER_DATADIR_RESIDENT_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"

#define RESIDENT_POLL_NS ((uint64_t)10 * NS_PER_S)
/* Pages are released when more than this many bytes of mapped files are resident. */
#define RESIDENT_MAX (64u << 20)
/* Each database commit maps pages that are never read again. They are released when the database
 * has received this many entries and then none for RESIDENT_QUIET_NS. */
#define RESIDENT_BURST    100000u
#define RESIDENT_QUIET_NS ((uint64_t)NS_PER_S)

/* A compaction reads every page once. Meanwhile the check is this frequent, and its limit is half
 * of the usual one plus a sixteenth of the database, because each release walks the whole map. */
#define RESIDENT_COMPACTION_NS ((uint64_t)5 * NS_PER_MS)

struct resident { /* zeroed until resident_begin starts the periodic check */
    struct env *env;
    struct storage *storage;
    size_t max_bytes;
    struct timer timer;
    struct timer quiet;
    uint64_t stored;     /* index of the last entry in the database */
    uint64_t released;   /* the same, at the last release after a burst */
    uint64_t checked_ns; /* when resident_compacting last checked */
    struct job job;
    bool busy; /* the job that releases pages has been submitted and has not finished */
};

/* Start a periodic check that releases mapped pages when more than max_bytes are resident. */
void resident_begin(struct resident *r, struct env *env, struct storage *storage, size_t max_bytes);
/* Report the index of the last entry in the database, in each event loop iteration. */
void resident_turn(struct resident *r, uint64_t stored);
/* Call this in each event loop iteration while a compaction is running. */
void resident_compacting(struct resident *r);
/* Stop the periodic check of resident memory. A job that was already submitted still uses the
 * storage, so wait for the worker pool (QUEUE_POOL) before closing the storage. */
void resident_end(struct resident *r);

#endif
