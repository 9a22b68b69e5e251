/* agreement - checks that the given endpoints are members of one cluster.
 *
 * Equal cluster IDs do not prove that, because IDs are computed from flags. So the leaders and the
 * member lists are compared, too. Only etcd's own calls are used, and none needs a quorum. */
#ifndef MOAT_CMD_CTL_AGREEMENT_H
#define MOAT_CMD_CTL_AGREEMENT_H

#include "cmd/ctl/inner.h"

/* If two of the endpoints are in different clusters, print which and why on standard error, and
 * return false. Endpoints that do not answer are ignored. ctl->client is not used. */
bool agreement_check(struct ctl *ctl, const struct slice *endpoints, size_t n);
/* The same for the endpoints of the command line. */
bool agreement_check_given(struct ctl *ctl);

#endif
