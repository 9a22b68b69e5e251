/* residency - remembers which pages of the memory map are in the page cache, so that the event loop
 * can test a page without a system call.
 *
 * The kernel does not report evictions, so the answers expire. They expire after RESIDENCY_SHORT_NS
 * if a page was found missing or the thread had a major page fault, and after RESIDENCY_LONG_NS
 * otherwise. An outdated answer costs one blocking read; it never affects the data. */
#ifndef MOAT_DB_LMDB_RESIDENCY_H
#define MOAT_DB_LMDB_RESIDENCY_H

#include "core/env/env.h"
#include "db/lmdb/map.h"

#define RESIDENCY_SHORT_NS ((uint64_t)10 * NS_PER_MS)
#define RESIDENCY_LONG_NS  ((uint64_t)10 * NS_PER_S)

/* A zeroed struct knows no pages. Memory is allocated at the first test. For use by one thread. */
struct residency {
    struct page_group *groups;
    unsigned page_shift; /* log2 of the machine's page size */
    uint32_t epoch;      /* a group is valid only while it has this epoch */
    uint64_t epoch_ns;   /* when the epoch began */
    uint64_t checked_ns; /* when residency_expire last looked for signs of eviction */
    long major_faults;
    bool missed;        /* a page was found missing in this epoch */
    bool missed_before; /* a page was found missing in the previous epoch */
    uint64_t queries;   /* number of times that the kernel was asked */
};

void residency_fini(struct residency *r);
/* Discard cached results that are too old. Call this before a series of residency_has calls. */
void residency_expire(struct residency *r, uint64_t now_ns);
/* Return true if all of s, a part of the map, can be read without waiting for the disk. */
bool residency_has(struct residency *r, const struct map *m, struct slice s);

#endif
