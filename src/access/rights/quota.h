/* quota - bounds the space that the users' limits allow, for `fits` tests.
 *
 * A user's live keys take at most its `bytes` limit, and its history at most its `write-bytes`
 * limit times the retention. Root is trusted, so it counts only with the limits that it has. */
#ifndef MOAT_ACCESS_RIGHTS_QUOTA_H
#define MOAT_ACCESS_RIGHTS_QUOTA_H

#include "access/rights/model.h"
#include "core/base/buf.h"

/* Sums over the users that can write. They stop at UINT64_MAX. */
struct access_space {
    uint64_t bytes;
    uint64_t write_bytes;
    size_t writers;
    const struct access_user **unbounded; /* those that lack one of the two enforced limits */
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
