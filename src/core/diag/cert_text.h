/* cert_text - formats the names and dates of a certificate for messages. */
#ifndef MOAT_CORE_DIAG_CERT_TEXT_H
#define MOAT_CORE_DIAG_CERT_TEXT_H

#include <openssl/x509.h>
#include <stdint.h>

/* Format a name as in RFC 2253, such as "CN=etcd-1,O=example", truncated to max bytes. */
void cert_text_name(const X509_NAME *name, char *out, size_t max);
/* Format a date with its distance from now_s, such as "2026-07-01 12:00:00 UTC (3 days ago)". */
void cert_text_date(const ASN1_TIME *t, int64_t now_s, char *out, size_t max);
/* Return the seconds from now_s to t. An unreadable time counts as being in the distant past. */
int64_t cert_text_seconds_until(const ASN1_TIME *t, int64_t now_s);

#endif
