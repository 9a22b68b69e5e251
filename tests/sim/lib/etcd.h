/* etcd - what a simulated member of an etcd cluster starts from, and the rules for its messages. */
#ifndef MOAT_SIM_LIB_ETCD_H
#define MOAT_SIM_LIB_ETCD_H

#include "sim/lib/disk.h"
#include "switch/wal/wal.h"

#define SIM_ETCD_WAL "/wal"

/* Create a WAL whose only entry is empty, has term 1, and is committed. */
void sim_etcd_create_wal(struct sim_disk *d, struct etcd_wal_owner owner);
/* Return why the owner of this WAL must not send m now, or NULL if it may. */
const char *sim_etcd_check_message(const struct etcd_wal *w, const struct raftpb_message *m);

#endif
