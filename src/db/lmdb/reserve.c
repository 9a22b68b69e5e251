#include "db/lmdb/reserve.h"

#include "core/base/compare.h"
#include "core/base/must.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Disk space is preallocated in pieces of this size, because btrfs frees an allocation only when
 * none of its blocks is in use. */
#define PIECE_BYTES (1u << 20)

static enum rc allocate(const struct reserve *r, uint64_t to)
{
    int rc;
    do {
        rc = fallocate(r->fd, FALLOC_FL_KEEP_SIZE, (off_t)r->end, (off_t)(to - r->end));
    } while (rc && errno == EINTR);
    if (rc && (errno == EOPNOTSUPP || errno == ENOSYS))
        return RC_UNSUPPORTED;
    return rc ? rc_of_errno(errno) : RC_OK;
}

static enum rc reserve_grow(struct reserve *r, uint64_t to)
{
    while (r->end < to) {
        uint64_t next = min_u64(to, r->end - r->end % PIECE_BYTES + PIECE_BYTES);
        enum rc rc = allocate(r, next);
        r->off = rc == RC_UNSUPPORTED;
        if (rc != RC_OK)
            return r->off ? RC_OK : rc;
        r->end = next;
    }
    return RC_OK;
}

enum rc reserve_ensure(struct reserve *r, uint64_t used, uint64_t free, uint64_t need)
{
    must(r->max > 0 && r->ahead > 0);
    if (r->end < used)
        r->end = used;
    /* The reserve is the disk space to preallocate, r->ahead >> shift bytes. Double it until it
     * reaches 2 * (live data + need) or its full size. It must be that large because deleting all
     * keys can need as much space as the keys occupy, and the next commit may need as much as this
     * one. */
    unsigned shift = r->shift;
    while (shift > 0 && r->ahead >> shift < 2 * (used - min_u64(used, free + r->holes) + need))
        shift--;
    uint64_t ahead = r->ahead >> shift;
    uint64_t wanted = min_u64(used + need + ahead, r->max);
    /* Allocate a little more than needed, so that most commits need no allocation. */
    uint64_t to = r->end < wanted ? min_u64(wanted + ahead / 16, r->max) : 0;
    enum rc rc = fault_hit(r->faults, "store.room") ? RC_NO_SPACE
                 : r->off                           ? RC_OK
                                                    : reserve_grow(r, to);
    if (rc != RC_OK && rc != RC_NO_SPACE)
        return rc;
    /* `hand` is the space that is preallocated beyond the end of the file. If it is too small, free
     * pages inside the file also count as available. But `hand` itself must be at least a quarter
     * of the reserve, because a large value needs adjacent pages. */
    uint64_t hand = r->end - used;
    r->tight = rc == RC_NO_SPACE && r->end < wanted;
    /* A small database (shift > 0) counts as full only if less than three quarters of its reserve
     * is available. This margin lets it recover after a delete and a compaction. The delete's
     * tombstones take up space until there has been another write, and a full database would refuse
     * that write. */
    uint64_t least = shift > 0 ? ahead - ahead / 4 : ahead;
    r->low = r->tight && (hand < ahead / 4 || hand + free < need + least);
    if (!r->tight)
        r->shift = shift;
    return RC_OK;
}

bool reserve_covers(const struct reserve *r, uint64_t used, uint64_t need, unsigned divisor)
{
    return !r->tight || r->end >= used + need + (r->ahead >> r->shift) / divisor;
}

uint64_t reserve_left(const struct reserve *r, uint64_t used)
{
    struct statvfs disk = {0};
    uint64_t left = r->max > used ? r->max - used : 0;
    uint64_t hand = r->end > used ? r->end - used : 0;
    if (r->tight)
        return min_u64(hand, left);
    /* Some file systems do not report their size. */
    if (fstatvfs(r->fd, &disk) || disk.f_blocks == 0)
        return left;
    return min_u64(hand + (uint64_t)disk.f_bfree * disk.f_frsize, left);
}

bool reserve_release(struct reserve *r)
{
    struct stat st;
    /* Truncating the file to its size frees the blocks beyond it. */
    if (r->off || fstat(r->fd, &st) || (uint64_t)st.st_size >= r->end ||
        ftruncate(r->fd, st.st_size))
        return false;
    r->end = (uint64_t)st.st_size;
    return true;
}
