/* key - a key pair, or its public half alone. */
#ifndef MOAT_CORE_X509_KEY_H
#define MOAT_CORE_X509_KEY_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define PKI_RSA_BITS_MIN 2048
#define PKI_RSA_BITS_MAX 8192

enum pki_key_type { PKI_RSA, PKI_ECDSA, PKI_ED25519, PKI_OTHER_KEY };

struct pki_key;

/* bits: an RSA key's, within the limits above; an ECDSA key's 256, 384 or 521, which names the
 * curve; else ignored. */
MUST_USE enum rc pki_key_new(enum pki_key_type type, unsigned bits, struct pki_key **out,
                             struct err *err);
void pki_key_free(struct pki_key *key); /* NULL is fine */

/* Read a private key as PEM, in any of its forms. passphrase: NULL for none, nobody is asked.
 * RC_NOT_FOUND: there is no PEM; RC_PERMISSION: another passphrase is needed. */
MUST_USE enum rc pki_key_read(struct slice pem, const char *passphrase, struct pki_key **out,
                              struct err *err);

/* Append it as PEM: RSA and ECDSA keys in their own forms, which old programs read, too. out is to
 * be wiped (secret_buf_fini). */
void pki_key_write(const struct pki_key *key, struct buf *out);

enum pki_key_type pki_key_type(const struct pki_key *key);
unsigned pki_key_bits(const struct pki_key *key);
bool pki_key_same(const struct pki_key *a, const struct pki_key *b); /* their public halves */

#endif
