/* x509 - what certificates say, for all who read them with OpenSSL: times, names, hosts. */
#ifndef MOAT_CORE_CRYPTO_X509_H
#define MOAT_CORE_CRYPTO_X509_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

/* Since 1970. A time that cannot be read is long ago. */
int64_t x509_seconds(const ASN1_TIME *t);

/* "CN=etcd-1,O=example", as RFC 2253 writes it, but UTF-8 stays readable; what does not fit is cut.
 */
void x509_name(const X509_NAME *name, char *out, size_t max);

/* Is it for this name or address? A subject alternative name has to say so (RFC 6125 6.4): common
 * names count for nothing, and a wildcard is a whole label. */
bool x509_is_for(X509 *x, const char *host);

#endif
