/* reserve - reserves disk space by allocating blocks beyond the end of the database file.
 *
 * With the reserve, a full disk is detected while there is still space for the deletes and
 * compaction that free space. On a copy-on-write file system, or in a file with holes, even
 * overwriting a page may need a new block. If a commit fails for that reason, reserve_release
 * returns the reserve to the file system and the commit is retried.
 *
 * Invariant: all bytes between the end of the file and `end` have disk blocks. */
#ifndef MOAT_DB_LMDB_RESERVE_H
#define MOAT_DB_LMDB_RESERVE_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/env/fault.h"

#include <stdint.h>

struct reserve {
    int fd;
    bool off;       /* the file system cannot preallocate, so there is no reserve */
    bool tight;     /* the disk is too full to reserve the whole amount */
    bool low;       /* `tight` is set, and free pages in the file do not cover the missing space */
    uint64_t end;   /* disk blocks are allocated up to this offset */
    uint64_t max;   /* maximum size of the file */
    uint64_t ahead; /* bytes to reserve in addition to what the next commit needs */
    unsigned shift; /* only ahead >> shift bytes are reserved; shift decreases as the file grows */
    uint64_t holes; /* bytes of free pages that were returned to the file system */
    struct faults *faults;
};

/* Allocate space for `need` more bytes plus the reserve. `used` is the file size, and `free` is the
 * size of the reusable blocks within the file. If the disk has too little space, keep what could be
 * allocated and set r->tight, and possibly r->low. */
MUST_USE enum rc reserve_ensure(struct reserve *r, uint64_t used, uint64_t free, uint64_t need);

/* Return true if at least 1/divisor of the reserve remains after `need` more bytes are written.
 * Call reserve_ensure first. */
bool reserve_covers(const struct reserve *r, uint64_t used, uint64_t need, unsigned divisor);
/* Return how many bytes the file can grow beyond `used`. This is the reserve plus the free disk
 * space, or only the reserve if the last allocation failed. */
uint64_t reserve_left(const struct reserve *r, uint64_t used);

/* Return the reserved disk space to the file system, so that a commit can allocate blocks elsewhere
 * in the file. Returns false if no space was reserved. */
bool reserve_release(struct reserve *r);

#endif
