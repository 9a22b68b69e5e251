/* own - describes and replaces this side's own certificates. */
#ifndef MOAT_NET_TLS_OWN_H
#define MOAT_NET_TLS_OWN_H

#include "net/tls/tls.h"

struct tls_own {
    const char *file; /* valid until the files are read again */
    int64_t from_s;   /* notBefore and notAfter, as Unix times */
    int64_t to_s;
    bool has_hosts; /* the subject alternative names include a DNS name or an IP address */
};

/* Describe certificate i, counting from 0. Returns false if there is no such certificate. */
bool tls_own_get(const struct tls *t, size_t i, struct tls_own *out);
/* Return true if one of the certificates is valid for this host name or IP address. */
bool tls_own_covers(const struct tls *t, const char *host);
/* Change tls_options.cert and .key for the next reload. No reload may be in progress. */
void tls_own_set_files(struct tls *t, const char *cert, const char *key);

#endif
