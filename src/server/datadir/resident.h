/* resident - limits how much of the mapped data file counts as this process's memory.
 *
 * Pages that were read count until they are given back. The page cache keeps them, so reading them
 * again costs little. */
#ifndef MOAT_SERVER_DATADIR_RESIDENT_H
#define MOAT_SERVER_DATADIR_RESIDENT_H

#include "core/env/env.h"
#include "db/mvcc/storage.h"

#define RESIDENT_LOOK_NS ((uint64_t)10 * NS_PER_S)
#define RESIDENT_MAX     (64u << 20) /* bytes of mapped files, above which pages are given back */

struct resident { /* {0}: not begun */
    struct env *env;
    struct storage *storage;
    size_t max_bytes;
    struct timer timer;
    struct job job;
    bool busy; /* the job is submitted and not done */
};

/* Check regularly, and give pages back when there are more than max_bytes. */
void resident_begin(struct resident *r, struct env *env, struct storage *storage, size_t max_bytes);
/* A submitted job still uses the storage: drain QUEUE_POOL before closing that. */
void resident_end(struct resident *r);

#endif
