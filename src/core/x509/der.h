/* der - certificates and public keys in their binary encoding, where PEM would be too long. */
#ifndef MOAT_CORE_X509_DER_H
#define MOAT_CORE_X509_DER_H

#include "core/x509/cert.h"

void pki_der_write_cert(const struct pki_cert *cert, struct buf *out);

/* Append the public part of a key as a SubjectPublicKeyInfo (RFC 5280 4.1.2.7). */
void pki_der_write_public_key(const struct pki_key *key, struct buf *out);
/* Parse a SubjectPublicKeyInfo. Returns NULL if it is damaged. The caller frees the key. */
struct pki_key *pki_der_read_public_key(struct slice der);

/* Append the SubjectPublicKeyInfo of a version 3 certificate, and find its notBefore. This is much
 * faster than pki_cert_read, and validates nothing else. */
MUST_USE bool pki_der_peek(const char *pem, struct buf *key, int64_t *from_s);

/* Append DER bytes as a PEM block with a label such as "CERTIFICATE" (RFC 7468). */
void pki_der_write_pem(const char *label, struct slice der, struct buf *out);
/* Append the bytes of the next block with this label, and advance *text past them. Returns
 * RC_NOT_FOUND if there is no such block, and RC_MALFORMED if its base64 is damaged. */
MUST_USE enum rc pki_der_take_pem(const char *label, struct slice *text, struct buf *out);

#endif
