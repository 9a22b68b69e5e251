/* pkcs8 - writes a client's private key in the only form that Java's Netty reads. */
#ifndef MOAT_CORE_X509_PKCS8_H
#define MOAT_CORE_X509_PKCS8_H

#include "core/x509/key.h"

/* Append a key as unencrypted PKCS#8 PEM. Free out with secret_buf_fini. */
void pki_key_write_pkcs8(const struct pki_key *key, struct buf *out);

#endif
