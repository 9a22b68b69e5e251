/* dns - sends one query to the name servers in /etc/resolv.conf. The call blocks, so run it through
 * net/io/resolve.h. */
#ifndef MOAT_NET_DNS_DNS_H
#define MOAT_NET_DNS_DNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DNS_ANSWER_MAX  65535 /* the largest possible DNS message, in bytes */
#define DNS_SERVERS_MAX 200

/* Error texts. These, and most other DNS errors, are worded as in etcdctl. */
#define DNS_NO_SUCH_HOST "no such host"
#define DNS_MALFORMED    "cannot unmarshal DNS message"

struct dns_answer {
    uint8_t bytes[DNS_ANSWER_MAX];
    size_t n;
    const char *why; /* static text that says why there is no answer; NULL on success */
    char servers[DNS_SERVERS_MAX]; /* the servers queried: "10.0.0.1:53, 10.0.0.2:53" */
    /* The name server has validated the answer with DNSSEC (the AD bit, RFC 6840 5.8), and
     * resolv.conf has `options trust-ad`, which declares the server and the path to it
     * trustworthy. */
    bool validated;
};

/* Query the records of a name. out must be zeroed. If search is true, the domains of the search
 * list are tried too. */
void dns_query(const char *name, int type, bool search, struct dns_answer *out);

#endif
