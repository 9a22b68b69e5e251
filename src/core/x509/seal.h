/* seal - encrypts a private key with a passphrase. */
#ifndef MOAT_CORE_X509_SEAL_H
#define MOAT_CORE_X509_SEAL_H

#include "core/x509/key.h"

/* Append a key as encrypted PKCS#8 PEM. The AES-256 key is derived from the passphrase with scrypt,
 * so each guess costs an attacker 16 MiB and 0.2 s. pki_key_read and openssl can decrypt it. */
void pki_key_write_encrypted(const struct pki_key *key, const char *passphrase, struct buf *out);

#endif
