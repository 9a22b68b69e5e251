/* stats - serves /v2/stats, with the members of etcd 3.4's answers (etcdserver/api/v2stats).
 *
 * An append request is a message with entries (db/raft/traffic.h). Rates are those of the last
 * whole second. A latency is the time until a follower has entries on its disk and has said so, in
 * milliseconds. */
#ifndef MOAT_SERVER_V2_STATS_H
#define MOAT_SERVER_V2_STATS_H

#include "server/v2/call.h"

void v2_stats_self(struct v2_call *call);
void v2_stats_leader(struct v2_call *call);
void v2_stats_store(struct v2_call *call);

#endif
