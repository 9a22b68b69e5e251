/* map - helpers for the memory-mapped database file: test whether pages are resident, release them,
 * and report SIGBUS with a clear message. */
#ifndef MOAT_DB_LMDB_MAP_H
#define MOAT_DB_LMDB_MAP_H

#include "core/base/slice.h"

struct map {
    uint8_t *base; /* address of the file's first byte; the mapping is read-only */
    uint64_t n;    /* size of the mapping in bytes */
};

#define MAP_PAGE_BYTES_MIN 4096u /* the smallest page size of any machine */

/* Find the start of the mapping from an address in the last MAP_PAGE_BYTES_MIN bytes of a verified
 * tree page. LMDB fills pages from the end, so every row of a small table has such an address. */
uint8_t *map_base(void *row, uint32_t page_bytes);

#define MAP_SUSPECT_SUFFIX ".suspect"
/* Install a process-wide SIGBUS handler that prints the name of the unreadable file, creates an
 * empty file with that name and MAP_SUSPECT_SUFFIX, and exits. */
void map_catch_sigbus(void);

#define MAP_GROUP_PAGES 64u
/* Ask the kernel which of `pages` pages, starting at page `first`, are in memory. These are the
 * machine's pages, and at most MAP_GROUP_PAGES. Returns one bit for each page, which is set if the
 * page is in memory or if the query fails. */
uint64_t map_present(const struct map *m, uint64_t first, unsigned pages);
/* Advise the kernel that the mapped page at this offset is about to become free, so that the kernel
 * splits the large folio that contains it. Otherwise, reusing the page would mark up to 2 MiB as
 * dirty and written. */
void map_retire(const struct map *m, uint64_t at);
/* Remove the first n bytes of the mapping from the process's resident set. */
void map_trim(const struct map *m, uint64_t n);

#endif
