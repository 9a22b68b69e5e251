/* etcd_peers - keeps the conversion of one etcd member from splitting a running cluster. */
#ifndef MOAT_SERVER_RUN_ETCD_PEERS_H
#define MOAT_SERVER_RUN_ETCD_PEERS_H

#include "core/base/err.h"

/* Return RC_FOREIGN if an etcd runs at a peer URL that etcd's database `db` lists. Blocks. */
MUST_USE enum rc etcd_peers_check_stopped(const char *db, struct err *err);

#endif
