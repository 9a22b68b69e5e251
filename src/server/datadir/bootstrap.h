/* bootstrap - how a member without data starts: alone, as an initial member of a new cluster, or by
 * joining an existing cluster.
 *
 * The members of a new cluster come from --initial-cluster or from discovery. Every member computes
 * the same IDs from that list and starts its log with the same entries. */
#ifndef MOAT_SERVER_DATADIR_BOOTSTRAP_H
#define MOAT_SERVER_DATADIR_BOOTSTRAP_H

#include "db/mvcc/storage.h"
#include "db/raft/consensus.h"
#include "etcd/conf/conf.h"
#include "wire/etcd.h"

struct bootstrap {
    /* The initial Raft configuration. It has no servers if the member starts alone. */
    struct consensus_bootstrap beginning;
    struct consensus_server *servers;
    char **addresses;
    struct buf command;
    bool joins;
};

/* Return the members that --initial-cluster lists, sorted by ID. Their names are left empty,
 * because each member publishes its own name. */
struct pb_member *bootstrap_members(const struct conf *conf, struct arena *arena);

/* Replace the member list in a restored database with the members that conf lists, or with none if
 * conf is NULL. They become the initial members of the new cluster. The change is one durable
 * transaction. */
MUST_USE enum rc bootstrap_store_members(const struct conf *conf, struct storage *storage,
                                         struct err *err);

/* If discovery is configured (conf_discovers), run it and update conf as if --initial-cluster
 * listed the members that were found. Blocks and fails as discovery_join does. */
MUST_USE enum rc bootstrap_discover(struct conf *conf, struct log *log, struct err *err);

void bootstrap_plan(const struct conf *conf, struct bootstrap *out);
void bootstrap_fini(struct bootstrap *b);

/* Compute the member ID and the cluster ID from --initial-cluster. */
void bootstrap_ids(const struct conf *conf, uint64_t *member, uint64_t *cluster);

#endif
