/* agreement - checks that the given endpoints are members of the same cluster.
 *
 * Equal cluster IDs do not prove this, because IDs are computed from flags, so the leaders and
 * member lists are compared too. The check uses only standard etcd calls, none of which needs a
 * quorum. */
#ifndef MOAT_CMD_CTL_AGREEMENT_H
#define MOAT_CMD_CTL_AGREEMENT_H

#include "cmd/ctl/inner.h"

/* If two of the endpoints are in different clusters, print which and why on standard error, and
 * return false. Endpoints that do not answer are ignored, and no other URL is contacted.
 * ctl->calls.client is not used. */
bool agreement_check(struct ctl *ctl, const struct slice *endpoints, size_t n);
/* Run agreement_check on the endpoints given on the command line. */
bool agreement_check_given(struct ctl *ctl);

#endif
