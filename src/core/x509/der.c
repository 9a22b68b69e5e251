#include "core/x509/der.h"

#include "core/base/base64.h"
#include "core/base/must.h"
#include "core/x509/inner.h"

#include <openssl/err.h>

#define PEM_LINE_BYTES 48 /* are encoded as 64 characters */

static void take_der(unsigned char *der, int n, struct buf *out)
{
    must(n > 0); /* only memory can be missing */
    buf_append(out, der, (size_t)n);
    OPENSSL_free(der);
}

void pki_der_write_cert(const struct pki_cert *cert, struct buf *out)
{
    unsigned char *der = NULL;
    int n = i2d_X509(pki_x509(cert), &der);
    take_der(der, n, out);
}

void pki_der_write_public_key(const struct pki_key *key, struct buf *out)
{
    unsigned char *der = NULL;
    int n = i2d_PUBKEY(pki_evp(key), &der);
    take_der(der, n, out);
}

struct pki_key *pki_der_read_public_key(struct slice der)
{
    const unsigned char *at = der.p;
    EVP_PKEY *key = der.n > 0 ? d2i_PUBKEY(NULL, &at, (long)der.n) : NULL;
    ERR_clear_error();
    if (key && at == der.p + der.n)
        return pki_key_of(key);
    EVP_PKEY_free(key);
    return NULL;
}

void pki_der_write_pem(const char *label, struct slice der, struct buf *out)
{
    buf_printf(out, "-----BEGIN %s-----\n", label);
    while (der.n > 0) {
        size_t n = der.n < PEM_LINE_BYTES ? der.n : PEM_LINE_BYTES;
        base64_encode(slice_of(der.p, n), out);
        buf_append_u8(out, '\n');
        der = slice_skip(der, n);
    }
    buf_printf(out, "-----END %s-----\n", label);
}
