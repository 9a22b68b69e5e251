/* records - the first members, as a domain's SRV records name them.
 *
 * Those of _etcd-server-ssl._tcp.DOMAIN stand for https peer URLs, those of
 * _etcd-server._tcp.DOMAIN for http. Each record is a member. The member itself is the one with the
 * host and port of an advertised peer URL, by name or by address; the others get numbers for names,
 * as in etcd.
 *
 * Members that count differently begin different clusters. So, unlike in etcd, a lookup that fails
 * is not taken for "no records", and a host without an address still counts. */
#ifndef MOAT_ETCD_DISCOVERY_RECORDS_H
#define MOAT_ETCD_DISCOVERY_RECORDS_H

#include "core/base/buf.h"
#include "etcd/discovery/search.h"
#include "net/dns/srv.h"

struct records_source { /* a test's own, or srv_query and getaddrinfo */
    srv_query_fn *ask;
    resolve_fn *resolve;
};

/* Append them as --initial-cluster has them, and a zero. */
MUST_USE enum rc records_find(struct search *s, const struct records_source *from, struct buf *out,
                              struct err *err);

#endif
