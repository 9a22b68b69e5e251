/* level - the Level service, a moat extension that reports and raises the cluster's feature
 * level. */
#ifndef MOAT_SERVER_V3_LEVEL_H
#define MOAT_SERVER_V3_LEVEL_H

#include "etcd/rpc/rpc.h"

void serve_level_get(void *arg, struct rpc_call *call, struct slice message);
void serve_level_raise(void *arg, struct rpc_call *call, struct slice message);

#endif
