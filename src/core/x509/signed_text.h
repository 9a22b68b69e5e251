/* signed_text - a message with a signature by a certificate's key: the signature in base64, a
 * space, and the body.
 *
 * The signature covers a label, a NUL byte and the body. Each kind of message has its own label
 * that begins with "moat ", so no signature fits another kind, a certificate or a TLS handshake. */
#ifndef MOAT_CORE_X509_SIGNED_TEXT_H
#define MOAT_CORE_X509_SIGNED_TEXT_H

#include "core/x509/cert.h"

void signed_text_write(const char *label, const struct pki_key *key, struct slice body,
                       struct buf *out);
/* Return the body without verifying it. */
struct slice signed_text_body(struct slice text);

MUST_USE bool signed_text_verify(const char *label, const struct pki_key *key, struct slice text);
/* Return whether the key of one of the certificates in a PEM text has signed the message. Dates and
 * chains are not checked, so an intermediate CA below these certificates does not qualify. */
MUST_USE bool signed_text_verify_any(const char *label, struct slice certs, struct slice text);

#endif
