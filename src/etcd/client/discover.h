/* discover - finds a cluster's client endpoints in DNS SRV records, by the rules of etcd's clients.
 *
 * Records of _etcd-client-ssl._tcp.DOMAIN give https endpoints, which are tried first. Records of
 * _etcd-client._tcp.DOMAIN give http endpoints. One kind of record is enough. A service name is
 * appended to "client" or "ssl" with a hyphen. */
#ifndef MOAT_ETCD_CLIENT_DISCOVER_H
#define MOAT_ETCD_CLIENT_DISCOVER_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "net/dns/srv.h"
#include "net/io/blocking.h"

struct client_domain {
    const char *name;
    const char *service; /* service name suffix, or "" */
    srv_query_fn *ask;   /* DNS lookup function; NULL selects srv_query */
};

struct client_endpoints {
    /* URLs such as "https://etcd1.example.org.:2379", in the order in which to try them. */
    struct slice *v;
    size_t n;
    bool validated; /* all records were validated by DNSSEC (net/dns/dns.h) */
};

/* Look up the endpoints of a domain. Blocks. On failure, err says what was looked up, and where. */
MUST_USE enum rc client_discover(struct blocking_loop *loop, const struct client_domain *of,
                                 struct arena *arena, struct client_endpoints *out,
                                 struct err *err);

/* Remove the endpoints without TLS, and append a line to warnings for each. */
void client_drop_insecure(struct client_endpoints *all, struct buf *warnings);

/* Return the domain that a discovered server's certificate must be valid for (tls_options.domain),
 * or "" if none is required. As in etcd, none is required if the operator gave a CA file, unless
 * `always` (--discovery-srv-require-domain) is set. The system's CAs alone are never enough,
 * because whoever forges the DNS records can also get a certificate from them. */
const char *client_required_domain(const char *domain, const char *cacert, bool always);

#endif
