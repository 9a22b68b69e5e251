/* records - finds the initial members in a domain's DNS SRV records.
 *
 * Records of _etcd-server-ssl._tcp.DOMAIN give https peer URLs, and records of
 * _etcd-server._tcp.DOMAIN give http peer URLs. Each record is one member. The local member is the
 * record whose host and port match an advertised peer URL, by name or by address. The other members
 * get numbers as names, as in etcd.
 *
 * Members that see different records would form different clusters. So, unlike in etcd, a failed
 * lookup is not treated as "no records", and a host that has no address still counts as a
 * member. */
#ifndef MOAT_ETCD_DISCOVERY_RECORDS_H
#define MOAT_ETCD_DISCOVERY_RECORDS_H

#include "core/base/buf.h"
#include "etcd/discovery/search.h"
#include "net/dns/srv.h"

struct records_source { /* srv_query and getaddrinfo, or replacements in tests */
    srv_query_fn *ask;
    resolve_fn *resolve;
};

/* Look up the members and append them to out in the format of --initial-cluster, followed by a
 * NUL. */
MUST_USE enum rc records_find(struct search *s, const struct records_source *from, struct buf *out,
                              struct err *err);

#endif
