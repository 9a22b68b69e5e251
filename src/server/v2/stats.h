/* stats - serves /v2/stats with the same JSON fields as etcd 3.4 (etcdserver/api/v2stats).
 *
 * An append request is a Raft message that carries entries (db/raft/traffic.h). Rates cover the
 * last full second. A latency is the time in milliseconds until a follower confirms that it has
 * written entries to disk. */
#ifndef MOAT_SERVER_V2_STATS_H
#define MOAT_SERVER_V2_STATS_H

#include "server/v2/call.h"

void v2_stats_self(struct v2_call *call);
void v2_stats_leader(struct v2_call *call);
void v2_stats_store(struct v2_call *call);

#endif
