/* certificate - what somebody has shown, kept for a question that comes later. */
#ifndef MOAT_NET_TLS_CERTIFICATE_H
#define MOAT_NET_TLS_CERTIFICATE_H

#include "core/base/cc.h"

#include <stdbool.h>
#include <stdint.h>

#define TLS_KEY_HASH_BYTES 32u

struct x509_st;

/* Keep the certificate of a struct tls_peer beyond the call; NULL stays NULL. */
struct x509_st *tls_certificate_keep(const struct x509_st *certificate);
void tls_certificate_drop(struct x509_st *certificate);

/* Is it valid for this host, a name or an address? */
bool tls_certificate_is_for(struct x509_st *certificate, const char *host);
/* SHA-256 of its public key. */
MUST_USE bool tls_certificate_key(const struct x509_st *certificate,
                                  uint8_t out[TLS_KEY_HASH_BYTES]);

#endif
