/* equal - checks that equal members do not transfer the leadership.
 *
 * The seed draws one kind of link and one kind of disk for all members, and a load that the links
 * can carry. The cluster is new, because after a fault the members' measurements differ for up to a
 * minute. It runs for longer than any reason for a move has to last (db/member/placement.h).
 *
 * With a member of peer protocol 3, the cluster gets no load by default. Without load tests, the
 * leader can mistake its own queues for a slow link. */
#ifndef MOAT_SIM_LIB_EQUAL_H
#define MOAT_SIM_LIB_EQUAL_H

#include "sim/lib/cluster.h"

/* Adds to the trace and to the counts equal_idle and equal_loaded of `out`, or makes it fail. */
void equal_run(const struct cluster_options *opt, struct cluster_result *out);

#endif
