/* certificate - keeps a peer's certificate so that it can be checked after the handshake. */
#ifndef MOAT_NET_TLS_CERTIFICATE_H
#define MOAT_NET_TLS_CERTIFICATE_H

#include "core/base/cc.h"

#include <stdbool.h>
#include <stdint.h>

#define TLS_KEY_HASH_BYTES 32u

struct x509_st;

/* Return a reference to the certificate of a struct tls_peer that stays valid after the callback.
 * Returns NULL for NULL. */
struct x509_st *tls_certificate_keep(const struct x509_st *certificate);
void tls_certificate_drop(struct x509_st *certificate);

/* Return true if the certificate is valid for this host name or IP address. */
bool tls_certificate_is_for(struct x509_st *certificate, const char *host);
/* Compute the SHA-256 hash of the certificate's public key. */
MUST_USE bool tls_certificate_key(const struct x509_st *certificate,
                                  uint8_t out[TLS_KEY_HASH_BYTES]);

#endif
