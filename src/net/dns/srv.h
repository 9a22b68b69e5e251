/* srv - finds the servers of a service from a domain's SRV records (RFC 2782).
 *
 * The name servers, search list, timeouts and retries come from /etc/resolv.conf. Lookups run on
 * the threads of net/io/resolve.h, and its limits apply. */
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
    char host[SRV_HOST_MAX]; /* with the trailing dot: "etcd1.example.org." */
    bool validated;          /* validated with DNSSEC; see struct dns_answer */
};

/* A function that queries the SRV records of name into a zeroed answer: srv_query, or a test
 * double. */
typedef void srv_query_fn(const char *name, struct dns_answer *out);
srv_query_fn srv_query;

/* Parse the SRV records in an answer. Returns NULL on success, or the reason why there are no
 * records. The caller frees *all in both cases. */
const char *srv_read(const struct dns_answer *a, struct srv **all, size_t *n);

/* Start an SRV lookup; name is copied. `found` receives the records in the order in which to try
 * them. On failure it receives no records and an error: RC_NOT_FOUND if no records exist, or RC_IO
 * if the lookup failed. */
struct lookup *lookup_srv(struct io_loop *loop, srv_query_fn *ask, const char *name,
                          void (*found)(void *arg, const struct srv *all, size_t n,
                                        const struct err *why),
                          void *arg);

/* Sort records by ascending priority. Records of equal priority are shuffled according to their
 * weights. */
void srv_order(struct srv *all, size_t n, struct rng *rng);

#endif
