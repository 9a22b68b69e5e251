/* discovery - finds the initial members of a cluster when --initial-cluster is not given.
 *
 * It supports etcd's three methods: a token at a URL (--discovery), a token in a v3 store
 * (--discovery-token), and DNS SRV records (--discovery-srv). Each produces the equivalent of
 * --initial-cluster, and is used only at the first start.
 *
 * Both functions block on their own event loop and log their progress. With a token, they wait
 * until all members have registered, and retry while the discovery service is unreachable. They
 * return RC_CANCELED on a signal that stops the server. */
#ifndef MOAT_ETCD_DISCOVERY_DISCOVERY_H
#define MOAT_ETCD_DISCOVERY_DISCOVERY_H

#include "etcd/conf/cluster.h"

/* Run discovery for a new member, and store the initial members in conf. With a token, the member
 * registers under the ID `self`. With SRV records, its peer URLs are replaced by those in the
 * records. Returns RC_EXISTS if the token's cluster is already full; with
 * --discovery-fallback=proxy, conf is then changed to that of a proxy. */
MUST_USE enum rc discovery_join(struct conf *conf, uint64_t self, struct log *log, struct err *err);

/* Run discovery for a proxy, and store the members' peer URLs in out. Requires
 * conf_discovers(conf). */
MUST_USE enum rc discovery_find(const struct conf *conf, struct log *log, struct conf_urls *out,
                                struct err *err);

#endif
