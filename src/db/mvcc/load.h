/* load - keeps the event loop from blocking on values that are not in memory. Worker threads
 * (QUEUE_READ) read such values into the page cache.
 *
 * A reader records ("notes") the missing values in a struct kv_load, starts the load, and reads
 * again when `done` is called. A load returns no data and pins nothing, so it cannot affect what
 * the reader sees. The pages may be evicted again before `done`. To guarantee progress, the first
 * read after a load blocks if necessary.
 *
 * Until kv_loads_enable is called, every read blocks and nothing is noted. */
#ifndef MOAT_DB_MVCC_LOAD_H
#define MOAT_DB_MVCC_LOAD_H

#include "db/mvcc/kv.h"

#define LOAD_VALUES_MAX  1024u      /* maximum number of values in one load */
#define LOAD_BYTES_MAX   (1u << 20) /* limit on one load's bytes; the last value may exceed it */
#define LOAD_RUNNING_MAX 2u         /* maximum concurrent jobs; waiting loads are merged */
/* Bytes that a throttled scan (kv_load.small) loads at a time. A WAL sync may have to wait for one
 * such read. Smaller reads would make a compaction much slower, but writes hardly faster. */
#define LOAD_SMALL_BYTES (128u << 10)
/* Keys that kv_load_check_range examines for one load. Further keys are assumed to be in memory. */
#define LOAD_CHECKS_MAX 16384u

struct kv_load {                     /* a zeroed load is idle and empty */
    void (*done)(struct kv_load *l); /* called on the event loop; may be NULL */
    struct buf revisions;            /* array of struct revision: the noted values */
    size_t bytes;                    /* total size of the noted values */
    unsigned checks;                 /* keys that kv_load_check_range has examined */
    struct load_job *job;            /* not NULL from the start of the load until `done` */
    bool small;                      /* the next load of a scan reads only LOAD_SMALL_BYTES */
    bool waited;                     /* the load has ended, and nothing has been read since */
};

/* From now on, watchers, hashes and compaction wait for loads instead of blocking, and so do ranges
 * that have a load (kv_range.load). The caller must run the completions of env->workers. */
void kv_loads_enable(struct kv *kv);

/* Add the values of the request's range to the load, starting at the first value that is not in
 * memory. The request need not be valid. */
void kv_load_check_range(struct kv *kv, struct kv_load *l, const struct pb_range_request *r);

static inline bool kv_load_is_needed(const struct kv_load *l)
{
    return l->revisions.n > 0;
}

static inline bool kv_load_is_running(const struct kv_load *l)
{
    return l->job != NULL;
}

/* Start to read the noted values, unless there are none. l must not move until the load ends. */
void kv_load_start(struct kv *kv, struct kv_load *l);
/* Cancel the load and clear its list of values. `done` is not called. Calling this again is
 * harmless. */
void kv_load_cancel(struct kv_load *l);

#endif
