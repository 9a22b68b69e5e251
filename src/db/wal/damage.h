/* damage - finds damaged segments in an open WAL.
 *
 * wal_check_step, wal_read and recovery mark a segment that fails verification. Batches then go to
 * a new segment as soon as there is a spare file, so that wal_trim can remove the damaged one. */
#ifndef MOAT_DB_WAL_DAMAGE_H
#define MOAT_DB_WAL_DAMAGE_H

#include "db/wal/format.h"

/* The progress of a verification. Initialize with {0}. */
struct wal_check {
    uint64_t seq;      /* the current segment */
    uint64_t at;       /* offset in that segment */
    uint64_t last_seq; /* the newest segment when the verification began */
};

/* Verify about `bytes` more bytes. Returns RC_AGAIN until every segment is verified or marked as
 * damaged. Blocks; the rules for threads are those of wal_read. */
MUST_USE enum rc wal_check_step(struct wal *w, struct wal_check *check, size_t bytes);

struct wal_damage {
    uint64_t seq; /* the newest damaged segment; 0 if there is none */
    uint64_t at;  /* offset of the header or record that cannot be read */
    /* Calling wal_trim with this index removes the damaged segment. UINT64_MAX while that segment
     * is the newest one. */
    uint64_t trim_index;
};

struct wal_damage wal_damage(struct wal *w);

#endif
