#include "net/tls/certificate.h"

#include "core/crypto/x509.h"
#include "net/tls/inner.h"

#include <openssl/evp.h>
#include <openssl/x509.h>

struct x509_st *tls_certificate_keep(const struct x509_st *certificate)
{
    union {
        const X509 *shown;
        X509 *kept;
    } x = {.shown = certificate};
    if (x.kept)
        X509_up_ref(x.kept);
    return x.kept;
}

void tls_certificate_drop(struct x509_st *certificate)
{
    X509_free(certificate);
}

bool tls_certificate_is_for(struct x509_st *certificate, const char *host)
{
    return x509_is_for(certificate, host);
}

bool tls_certificate_key(const struct x509_st *certificate, uint8_t out[TLS_KEY_HASH_BYTES])
{
    unsigned n = 0;
    return X509_pubkey_digest(certificate, EVP_sha256(), out, &n) == 1 && n == TLS_KEY_HASH_BYTES;
}
