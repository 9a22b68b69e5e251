/* discover - finds a cluster's endpoints by the SRV records of its domain.
 *
 * The rules are those of etcd's clients. Records of _etcd-client-ssl._tcp.DOMAIN stand for https
 * endpoints, which come first; those of _etcd-client._tcp.DOMAIN for http. A service name is
 * appended to "client" or "ssl" with a hyphen. One of the two is enough. */
#ifndef MOAT_ETCD_CLIENT_DISCOVER_H
#define MOAT_ETCD_CLIENT_DISCOVER_H

#include "core/base/arena.h"
#include "net/dns/srv.h"
#include "net/io/blocking.h"

struct client_domain {
    const char *name;
    const char *service; /* "": none */
    srv_query_fn *ask;   /* NULL: srv_query */
};

struct client_endpoints {
    struct slice *v; /* "https://etcd1.example.org.:2379", in the order in which to try them */
    size_t n;
    bool validated; /* all their records, by DNSSEC (net/dns/dns.h) */
};

/* Blocks. On failure err says what was looked up, and where. */
MUST_USE enum rc client_discover(struct blocking_loop *loop, const struct client_domain *of,
                                 struct arena *arena, struct client_endpoints *out,
                                 struct err *err);

/* The domain that a discovered server's certificate must be valid for (tls_options.domain), or "".
 * always is --discovery-srv-require-domain. Without it, a CA file of the operator's own is enough,
 * as in etcd. The system's CAs never are: they also certify whoever forges the records. */
const char *client_required_domain(const char *domain, const char *cacert, bool always);

#endif
