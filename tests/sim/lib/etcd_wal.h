/* etcd_wal - creates the WAL that etcd writes at its first start. */
#ifndef MOAT_SIM_LIB_ETCD_WAL_H
#define MOAT_SIM_LIB_ETCD_WAL_H

#include "switch/wal/wal.h"

#define SIM_ETCD_WAL_FIRST "0000000000000000-0000000000000000.wal"

/* Durably create dir, unless it exists, and a WAL without entries in it. Only env->disk is used,
 * and it must not fail. To add entries, open the WAL and append them. */
void sim_etcd_wal_create(struct env *env, const char *dir, struct etcd_wal_owner owner);

#endif
