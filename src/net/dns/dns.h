/* dns - one question to the name servers of /etc/resolv.conf. It blocks: see net/io/resolve.h. */
#ifndef MOAT_NET_DNS_DNS_H
#define MOAT_NET_DNS_DNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DNS_ANSWER_MAX  65535 /* bytes: no message of DNS is longer */
#define DNS_SERVERS_MAX 200

/* As etcdctl says it; so are most of the other reasons. */
#define DNS_NO_SUCH_HOST "no such host"
#define DNS_MALFORMED    "cannot unmarshal DNS message"

struct dns_answer {
    uint8_t bytes[DNS_ANSWER_MAX];
    size_t n;
    const char *why;               /* there is none; static. NULL: there is */
    char servers[DNS_SERVERS_MAX]; /* that were asked: "10.0.0.1:53, 10.0.0.2:53" */
    /* The server has checked it by DNSSEC (the AD bit, RFC 6840 5.8), and resolv.conf says with
     * `options trust-ad` that the server, and the way to it, can be believed. */
    bool validated;
};

/* out is zeroed. search: also try the name in the domains of the search list. */
void dns_query(const char *name, int type, bool search, struct dns_answer *out);

#endif
