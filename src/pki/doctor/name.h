/* name - is a certificate for the host that is connected to, and if not, why not?
 *
 * A subject alternative name has to say so (RFC 6125 6.4): common names count for nothing, a
 * wildcard stands for one label and needs two behind it. */
#ifndef MOAT_PKI_DOCTOR_NAME_H
#define MOAT_PKI_DOCTOR_NAME_H

#include <openssl/x509.h>

enum name_verdict {
    NAME_MATCHES,
    NAME_ABSENT,   /* it has neither DNS names nor addresses */
    NAME_AS_TEXT,  /* the address stands there as a DNS name, which is never compared with one */
    NAME_WILDCARD, /* a wildcard was meant to reach the host */
    NAME_OTHER,    /* it is for others */
};

/* host is a name or an address, "" this machine; NULL: any, then only what can fit nowhere is
 * found. */
enum name_verdict name_check(X509 *x, const char *host);

/* Its DNS names and addresses, as openssl writes them: "DNS:etcd-1, IP:10.0.0.1". */
void name_list(X509 *x, char *out, size_t max);

#endif
