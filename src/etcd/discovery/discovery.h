/* discovery - finds the first members of a cluster that --initial-cluster does not name.
 *
 * There are three ways, all etcd's: a token at a URL (--discovery), a token in a v3 store
 * (--discovery-token), and a domain's SRV records (--discovery-srv). Each gives what
 * --initial-cluster would have said, and counts at a first start only.
 *
 * Both functions block, on a loop of their own, and tell the log how far they are. With a token
 * they wait until all members have come, and outlast a service that does not answer. A signal that
 * stops a server ends them with RC_CANCELED. */
#ifndef MOAT_ETCD_DISCOVERY_DISCOVERY_H
#define MOAT_ETCD_DISCOVERY_DISCOVERY_H

#include "etcd/conf/cluster.h"

/* For a member, whose ID is self if it has a token: take a place in the cluster, and put the
 * members into conf. With SRV records its own peer URLs become those that the records have.
 * RC_EXISTS: the token's cluster is full without it; if --discovery-fallback says so, conf is then
 * that of a proxy. */
MUST_USE enum rc discovery_join(struct conf *conf, uint64_t self, struct log *log, struct err *err);

/* For a proxy, if conf_discovers: the members' peer URLs. */
MUST_USE enum rc discovery_find(const struct conf *conf, struct log *log, struct conf_urls *out,
                                struct err *err);

#endif
