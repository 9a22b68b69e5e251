/* bootstrap - how a member begins that has no data yet: alone, with others, or by joining them.
 *
 * --initial-cluster names all members of a new cluster, or discovery finds them. Each computes the
 * same IDs from that, and begins its log with the same entries. */
#ifndef MOAT_SERVER_DATADIR_BOOTSTRAP_H
#define MOAT_SERVER_DATADIR_BOOTSTRAP_H

#include "db/mvcc/storage.h"
#include "db/raft/consensus.h"
#include "etcd/conf/conf.h"
#include "wire/etcd.h"

struct bootstrap {
    struct consensus_bootstrap beginning; /* no servers: the member begins alone */
    struct consensus_server *servers;
    char **addresses;
    struct buf command;
    bool joins;
};

/* The members that --initial-cluster names, by rising ID: without names, which each tells itself.
 */
struct pb_member *bootstrap_members(const struct conf *conf, struct arena *arena);

/* Replace the members in restored data with those that conf names (NULL: none), durably and in one
 * transaction. They are the members with which the data's new cluster begins. */
MUST_USE enum rc bootstrap_store_members(const struct conf *conf, struct storage *storage,
                                         struct err *err);

/* If conf_discovers: go on as if --initial-cluster named the members that discovery finds. Blocks,
 * and fails, as discovery_join does. */
MUST_USE enum rc bootstrap_discover(struct conf *conf, struct log *log, struct err *err);

void bootstrap_plan(const struct conf *conf, struct bootstrap *out);
void bootstrap_fini(struct bootstrap *b);

/* The member's ID, and the cluster's, as --initial-cluster has them. */
void bootstrap_ids(const struct conf *conf, uint64_t *member, uint64_t *cluster);

#endif
