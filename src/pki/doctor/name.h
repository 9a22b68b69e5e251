/* name - checks whether a certificate matches a host, and finds the reason if it does not.
 *
 * Only subject alternative names are compared (RFC 6125 6.4); the common name is ignored. A
 * wildcard matches one label, and at least two labels must follow it. */
#ifndef MOAT_PKI_DOCTOR_NAME_H
#define MOAT_PKI_DOCTOR_NAME_H

#include <openssl/x509.h>

enum name_verdict {
    NAME_MATCHES,
    NAME_ABSENT,   /* the certificate has no DNS names and no IP addresses */
    NAME_AS_TEXT,  /* an IP address is listed as a DNS name, which never matches */
    NAME_WILDCARD, /* a wildcard seems intended for the host, but does not match it */
    NAME_OTHER,    /* the certificate is for other hosts */
};

/* Check the certificate against host, which is a DNS name or an IP address; "" means localhost. If
 * host is NULL, report only problems that would affect every host. */
enum name_verdict name_check(X509 *x, const char *host);

/* Write the certificate's DNS names and IP addresses in openssl's notation: "DNS:etcd-1,
 * IP:10.0.0.1". */
void name_list(X509 *x, char *out, size_t max);

#endif
