/* x509 - helpers that read times, names and hosts from OpenSSL certificates. */
#ifndef MOAT_CORE_CRYPTO_X509_H
#define MOAT_CORE_CRYPTO_X509_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

/* Convert a time to Unix time. An unreadable time yields a time in the distant past. */
int64_t x509_seconds(const ASN1_TIME *t);

/* Format a name as in RFC 2253, such as "CN=etcd-1,O=example", but without escaping UTF-8. The
 * result is truncated to max bytes. */
void x509_name(const X509_NAME *name, char *out, size_t max);

/* Return true if a subject alternative name matches this host name or IP address (RFC 6125 6.4).
 * The common name is ignored, and a wildcard must be a whole label. */
bool x509_is_for(X509 *x, const char *host);

#endif
