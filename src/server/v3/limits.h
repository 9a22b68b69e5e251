/* limits - the RPCs that read and replace the limits document (db/state/limits.h). */
#ifndef MOAT_SERVER_V3_LIMITS_H
#define MOAT_SERVER_V3_LIMITS_H

#include "etcd/rpc/rpc.h"

void serve_limits_get(void *arg, struct rpc_call *call, struct slice message);
void serve_limits_set(void *arg, struct rpc_call *call, struct slice message);

#endif
