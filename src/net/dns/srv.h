/* srv - finds the servers of a service by a domain's SRV records (RFC 2782).
 *
 * The name servers, search list, timeouts and retries are those of /etc/resolv.conf. Lookups run on
 * the threads of net/io/resolve.h, and follow its rules. */
#ifndef MOAT_NET_DNS_SRV_H
#define MOAT_NET_DNS_SRV_H

#include "core/base/err.h"
#include "core/base/rng.h"
#include "net/dns/dns.h"
#include "net/io/resolve.h"

#include <stddef.h>
#include <stdint.h>

#define SRV_HOST_MAX 256 /* bytes, terminating zero included */

struct srv {
    uint16_t priority;
    uint16_t weight;
    uint16_t port;
    char host[SRV_HOST_MAX]; /* "etcd1.example.org.", with the dot */
    bool validated;          /* by DNSSEC, as in struct dns_answer */
};

/* Get the SRV records of name; out is zeroed. srv_query, or a test's own. */
typedef void srv_query_fn(const char *name, struct dns_answer *out);
srv_query_fn srv_query;

/* Take an answer apart. NULL, or why there is nothing in it; *all is to be freed either way. */
const char *srv_read(const struct dns_answer *a, struct srv **all, size_t *n);

/* found has the records, in the order in which to try them; or none, and the sentence why:
 * RC_NOT_FOUND if there are none, RC_IO if that is not known. Copies name. */
struct lookup *lookup_srv(struct io_loop *loop, srv_query_fn *ask, const char *name,
                          void (*found)(void *arg, const struct srv *all, size_t n,
                                        const struct err *why),
                          void *arg);

/* Lower priorities first; within one by chance, as often in front as the weights say. */
void srv_order(struct srv *all, size_t n, struct rng *rng);

#endif
