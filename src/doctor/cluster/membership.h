/* membership - decides whether two servers belong to the same cluster.
 *
 * Equal cluster IDs do not prove this, because IDs are computed from flags, so the leaders and
 * member lists are compared too. */
#ifndef MOAT_DOCTOR_CLUSTER_MEMBERSHIP_H
#define MOAT_DOCTOR_CLUSTER_MEMBERSHIP_H

#include "core/base/buf.h"
#include "wire/etcd.h"

/* What one server says about its cluster. */
struct membership {
    const struct pb_status_response *status;    /* must have a header */
    const struct pb_member_list_response *list; /* empty if unknown */
};

/* Return true if the servers are in different clusters, and replace the contents of why with the
 * end of a sentence about them, such as "have different cluster IDs (1f and 2e)". Lag or an
 * election is no difference, and neither is a field that is 0 because it is unknown. */
bool membership_differs(const struct membership *a, const struct membership *b, struct buf *why);

#endif
