/* etcd_peer - one interim Raft member on a simulated disk, whose peers the caller plays.
 *
 * The member has the ID 1, and the log of sim_etcd_create_wal. An entry with the data "end" is the
 * takeover entry. A message that fails sim_etcd_check_message aborts the program. */
#ifndef MOAT_SIM_LIB_ETCD_PEER_H
#define MOAT_SIM_LIB_ETCD_PEER_H

#include "sim/lib/etcd.h"
#include "sim/lib/workers.h"
#include "switch/raft/interim.h"

#define ETCD_PEER_ELECTION_TICKS 10u

struct etcd_peer {
    struct env env;
    struct clock clock;
    struct timers timers;
    struct rng rng;
    struct log log;
    struct sim_workers workers;
    struct sim_disk *disk;
    struct etcd_wal *wal;
    struct interim *raft;
    struct raftpb_conf_state conf;
    uint64_t now_ns;
    uint64_t applied; /* for the next restart */
    bool peers_run_moat;

    /* What the member has done. The caller may reset these. */
    struct raftpb_message *sent;
    size_t sent_n;
    uint64_t read_number, read_index;
    uint64_t snapshot_index;
    unsigned warnings;
    bool failed;
    struct arena arena;
};

void etcd_peer_init(struct etcd_peer *p, const struct raftpb_conf_state *conf);
void etcd_peer_fini(struct etcd_peer *p);
/* Lose power, and start again. */
void etcd_peer_restart(struct etcd_peer *p);
/* Flush the member and run the disk, until neither has work. */
void etcd_peer_settle(struct etcd_peer *p);
/* Let one heartbeat interval pass, without running the disk. */
void etcd_peer_tick(struct etcd_peer *p);

#endif
