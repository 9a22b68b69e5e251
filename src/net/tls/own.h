/* own - facts about the certificates that TLS settings present, for warnings. */
#ifndef MOAT_NET_TLS_OWN_H
#define MOAT_NET_TLS_OWN_H

#include "net/tls/tls.h"

struct tls_own {
    const char *file; /* valid until the files are read again */
    int64_t from_s;   /* notBefore and notAfter, since 1970 */
    int64_t to_s;
    bool has_hosts; /* a subject alternative name is a DNS name or an IP address */
};

/* Describe certificate i, from 0. False: there is no such certificate. */
bool tls_own_get(const struct tls *t, size_t i, struct tls_own *out);
/* Is one of the certificates valid for this host, a name or an address? */
bool tls_own_covers(const struct tls *t, const char *host);

#endif
