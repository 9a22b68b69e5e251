/* cluster - changes of the members by etcd's rules, whichever API asks; for the files of this
 * folder only. Who may ask is the caller's to check. */
#ifndef MOAT_SERVER_V3_CLUSTER_H
#define MOAT_SERVER_V3_CLUSTER_H

#include "server/v3/inner.h"

struct cluster_refusal {
    enum etcd_error error; /* ETCD_ERROR_COUNT: etcd has none for it, and explain is the text */
    const char *explain;   /* NULL, or valid until the next refusal */
};

/* Check the peer URLs of a change, and sort them, in place. */
MUST_USE bool cluster_read_urls(struct slice *urls, size_t n, struct arena *arena,
                                struct cluster_refusal *why);

/* Judge a change (RAFT_REQUEST_MEMBER_…) as far as that is done before the log, and append the
 * request for its entry. A member that is added gets its ID here. */
MUST_USE bool cluster_change(struct api *a, uint32_t field, struct pb_member *member,
                             struct buf *request, struct cluster_refusal *why);

#endif
