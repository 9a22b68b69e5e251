/* cert_text - parts of a certificate in words: names, dates. */
#ifndef MOAT_CORE_DIAG_CERT_TEXT_H
#define MOAT_CORE_DIAG_CERT_TEXT_H

#include <openssl/x509.h>
#include <stdint.h>

/* "CN=etcd-1,O=example", as RFC 2253 writes it; what does not fit is cut. */
void cert_text_name(const X509_NAME *name, char *out, size_t max);
/* "2026-07-01 12:00:00 UTC (3 days ago)", or "(in 3 days)". */
void cert_text_date(const ASN1_TIME *t, int64_t now_s, char *out, size_t max);
/* Seconds from now_s to t. A time that cannot be read is long ago. */
int64_t cert_text_seconds_until(const ASN1_TIME *t, int64_t now_s);

#endif
