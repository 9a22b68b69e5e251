#include "core/crypto/key_serial.h"

#include "core/base/must.h"
#include "core/crypto/digest.h"

#include <openssl/x509.h>

void key_serial_of(const X509 *x, struct key_serial *out)
{
    uint8_t digest[DIGEST_SHA256_LEN];
    unsigned char *der = NULL;
    int n = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x), &der);
    must(n > 0); /* fails only if out of memory */
    digest_sha256(slice_of(der, (size_t)n), digest);
    OPENSSL_free(der);
    memcpy(out->prefix, KEY_SERIAL_PREFIX, sizeof(out->prefix));
    memcpy(out->hash, digest, sizeof(out->hash));
}
