/* map - the mapped file: which pages are in memory, which to give back, and an error message for
 * SIGBUS. */
#ifndef MOAT_DB_LMDB_MAP_H
#define MOAT_DB_LMDB_MAP_H

#include "core/base/slice.h"

struct map {
    uint8_t *base; /* where byte 0 of the file is; mapped for reading only */
    uint64_t n;    /* address space */
};

/* Find where the map begins, from any address in one of its tree pages: a page begins with its
 * number. The file's pages may be larger than the machine's. NULL: not found. */
uint8_t *map_base(void *within, uint32_t page_bytes);

struct slice map_page(const struct map *m, const void *within, uint32_t page_bytes);

/* Process-wide: on SIGBUS, name the file whose page cannot be read, and exit. */
void map_catch_sigbus(void);

bool map_resident(const struct map *m, struct slice s);
void map_trim(const struct map *m, uint64_t n); /* the first n bytes */

#endif
