/* seal - a private key that only a passphrase opens. */
#ifndef MOAT_CORE_X509_SEAL_H
#define MOAT_CORE_X509_SEAL_H

#include "core/x509/key.h"

/* Append a key as PEM (PKCS#8), encrypted by AES-256 with a key that scrypt makes out of the
 * passphrase: each guess costs an attacker 16 MiB and a fifth of a second. pki_key_read opens it,
 * and so does openssl. */
void pki_key_write_encrypted(const struct pki_key *key, const char *passphrase, struct buf *out);

#endif
