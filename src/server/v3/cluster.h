/* cluster - validates membership changes by etcd's rules, for both the v3 and the v2 API. The
 * caller must check the client's permissions. Private to src/server. */
#ifndef MOAT_SERVER_V3_CLUSTER_H
#define MOAT_SERVER_V3_CLUSTER_H

#include "server/v3/inner.h"

struct cluster_refusal {
    /* The etcd error, or ETCD_ERROR_COUNT if etcd has no matching error; `explain` is then the
     * error text. */
    enum etcd_error error;
    const char *explain; /* explanation or NULL; valid until the next rejection */
};

/* Validate the peer URLs of a membership change and sort them in place. */
MUST_USE bool cluster_read_urls(struct slice *urls, size_t n, struct arena *arena,
                                struct cluster_refusal *why);

/* Validate a membership change before it is proposed (field is RAFT_REQUEST_MEMBER_*), and append
 * the encoded change to `request` for the log entry. A new member gets its ID here. */
MUST_USE bool cluster_change(struct api *a, uint32_t field, struct pb_member *member,
                             struct buf *request, struct cluster_refusal *why);

#endif
