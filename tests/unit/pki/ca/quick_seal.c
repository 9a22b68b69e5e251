/* Replaces core/x509/seal.c in these tests, which encrypt and decrypt keys dozens of times. scrypt
 * needs 0.2 s each time, and OpenSSL's default PBKDF2 a millisecond. */
#include "core/base/must.h"
#include "core/x509/inner.h"
#include "core/x509/seal.h"

#include <openssl/pem.h>

void pki_key_write_encrypted(const struct pki_key *key, const char *passphrase, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());
    int ok = PEM_write_bio_PKCS8PrivateKey(bio, pki_evp(key), EVP_aes_256_cbc(), passphrase,
                                           (int)strlen(passphrase), NULL, NULL);
    must(ok == 1);
    pki_take_bio(bio, out);
}
