/* account - checks a user's writes against the limits on bytes, keys and leases.
 *
 * The authoritative check is made when an entry is applied. It is exact, so all members agree, and
 * concurrent writes cannot together exceed a limit. The leader makes the same check before it
 * proposes, so that a refused write normally creates no entry.
 *
 * Measuring ("weighing") all key ranges of a user for each put would cost more than the put. Each
 * account therefore holds an upper bound of the usage, and the ranges are measured only when the
 * bound reaches the limit. The bounds are local to a member and never change the result. */
#ifndef MOAT_DB_STATE_ACCOUNT_H
#define MOAT_DB_STATE_ACCOUNT_H

#include "db/state/limits.h"
#include "wire/raft_request.h"

/* The last 1/ACCOUNT_RESERVE_PARTS of the quota is a reserve. A user with limits may not write into
 * it after writing more than 1/ACCOUNT_SHARE_PARTS of the quota since the last compaction. */
#define ACCOUNT_RESERVE_PARTS 10u
#define ACCOUNT_SHARE_PARTS   100u

struct space {
    uint64_t bytes;
    uint64_t keys;
};

/* The usage accounting of one user, part of struct auth_record. Private to this folder. */
struct account {
    uint64_t generation; /* limits_generation for which the next five fields are valid */
    struct user_limits limits;
    bool weighed; /* bound and shared_at are set */
    bool alone;   /* no other user with a space limit may write these keys */
    /* The usage is at most bound, plus the growth of limits.shared since shared_at. */
    struct space bound;
    struct space shared_at;
    uint64_t written;  /* bytes that the user has written since the last compaction */
    uint64_t borrowed; /* bytes proposed into the quota's reserve since the last compaction */
    int64_t compacted; /* the compaction revision that the two counters refer to */
    unsigned rewrites; /* number of measured writes that did not increase the usage */
};

/* The next two functions read only the username, field and body of the entry r. */

/* Return true if an entry would now be refused for exceeding an enforced limit, which is stored in
 * *kind. The entry must be well-formed and authorized. cost is member_request.new_bytes. */
bool account_refuses(struct state *s, const struct raft_request *r, size_t cost,
                     enum pb_limit_kind *kind);

/* Return true if an entry must be refused so that its user does not fill the database and raise
 * the NOSPACE alarm for everybody. Only users for whom limits_bound_writes is true are refused.
 * in_flight is the cost of the entries that are not applied yet. */
bool account_spares_quota(struct state *s, const struct raft_request *r, size_t cost,
                          size_t in_flight);

#endif
