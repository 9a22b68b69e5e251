/* quota - bounds the space that the users' limits allow, for `fits` tests.
 *
 * A user's live keys take at most its `bytes` limit, and its history at most its `write-bytes`
 * limit times the retention. Every user can also grant leases, even without a permission. Root is
 * trusted, so it counts only with the limits that it has. */
#ifndef MOAT_ACCESS_RIGHTS_QUOTA_H
#define MOAT_ACCESS_RIGHTS_QUOTA_H

#include "access/rights/model.h"
#include "core/base/buf.h"

#define ACCESS_LEASE_BYTES 80u      /* the space of a lease, without its owner's name */
#define ACCESS_LEASES_MAX  1000000u /* of a cluster, as API_LEASES_MAX */

/* Sums over all users. They stop at UINT64_MAX. */
struct access_space {
    uint64_t bytes;       /* of the users that can write */
    uint64_t write_bytes; /* likewise */
    size_t writers;
    uint64_t lease_bytes; /* the space that the `leases` limits allow */
    /* The space of the cluster's maximum of leases if a user has no `leases` limit; otherwise 0. */
    uint64_t unlimited_lease_bytes;
    /* Users whose limits are not enforced, writers that lack `bytes` or `write-bytes`, and other
     * users that lack both `leases` and `write-bytes`. */
    const struct access_user **unbounded;
    size_t unbounded_n;
};

struct access_space access_space_of(const struct access_model *m, struct arena *a);
uint64_t access_space_needed(const struct access_space *s, uint64_t retention_s);

/* Append why an unbounded user can fill any quota. */
void access_space_explain_user(struct buf *out, const struct access_model *m,
                               const struct access_user *u);
/* Append how the needed space is made up, and how it compares with the quota. */
void access_space_explain(struct buf *out, const struct access_space *s, uint64_t quota,
                          uint64_t retention_s);

#endif
