/* reserve - a reserve of disk space: blocks allocated beyond the end of the file.
 *
 * With the reserve, a full disk is noticed while there is still room for what frees space: deletes
 * and compaction. On a copy-on-write file system, or in a file with holes, a commit may find no
 * block for a page that is not new. Then room_release gives the reserve back to the file system,
 * and the commit is repeated. Invariant: all bytes between the end of the file and `end` have
 * blocks. */
#ifndef MOAT_DB_LMDB_RESERVE_H
#define MOAT_DB_LMDB_RESERVE_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/env/fault.h"

#include <stdint.h>

struct room {
    int fd;
    bool off;       /* the file system cannot allocate ahead: there is no reserve */
    bool tight;     /* the reserve is smaller than it should be, and the disk is full … */
    bool low;       /* … and free pages do not make up for it */
    uint64_t end;   /* blocks exist up to here */
    uint64_t max;   /* the file never grows beyond */
    uint64_t ahead; /* size of the reserve, beyond what the next commit needs */
    struct faults *faults;
};

/* Make sure that a file can take `need` more bytes, and keep `ahead` bytes in reserve. The file
 * ends at `used`, and has `free` bytes of reusable blocks before that. If there is not enough space
 * this sets tight, perhaps low, and keeps what there is. */
MUST_USE enum rc room_reserve(struct room *r, uint64_t used, uint64_t free, uint64_t need);

/* How many bytes the file can take beyond `used`: the reserve, and what the disk has, unless it has
 * just refused some. */
uint64_t room_left(const struct room *r, uint64_t used);

/* Release the reserve, for a commit that needs blocks elsewhere. False: there was none. */
bool room_release(struct room *r);

#endif
