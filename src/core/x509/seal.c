#include "core/x509/seal.h"

#include "core/base/must.h"
#include "core/x509/inner.h"

#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#define SALT_BYTES 16

/* scrypt parameters (RFC 7914 2). They need 128 * N * r bytes of memory; with a larger N, OpenSSL
 * would refuse to decrypt the key. */
#define SCRYPT_N (1u << 14)
#define SCRYPT_R 8
#define SCRYPT_P 5

void pki_key_write_encrypted(const struct pki_key *key, const char *passphrase, struct buf *out)
{
    PKCS8_PRIV_KEY_INFO *plain = EVP_PKEY2PKCS8(pki_evp(key));
    X509_ALGOR *how = PKCS5_pbe2_set_scrypt(EVP_aes_256_cbc(), NULL, SALT_BYTES, NULL, SCRYPT_N,
                                            SCRYPT_R, SCRYPT_P);
    must(plain && how);
    X509_SIG *sealed = PKCS8_set0_pbe(passphrase, (int)strlen(passphrase), plain, how);
    BIO *bio = BIO_new(BIO_s_mem());
    int ok = sealed && bio ? PEM_write_bio_PKCS8(bio, sealed) : 0;
    must(ok == 1);
    PKCS8_PRIV_KEY_INFO_free(plain); /* also wipes the unencrypted key */
    X509_SIG_free(sealed);
    pki_take_bio(bio, out);
}
