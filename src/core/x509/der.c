#include "core/x509/der.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/crypto/x509.h"
#include "core/x509/inner.h"

#include <openssl/err.h>

#define PEM_LINE_BYTES 48 /* bytes per PEM line, which are 64 characters of base64 */

static void take_der(unsigned char *der, int n, struct buf *out)
{
    must(n > 0); /* encoding fails only when memory runs out */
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

/* Remove the first DER element from `in`, and return its contents. If the element is malformed,
 * empty `in` and return an empty slice. */
static struct slice take_element(struct slice *in)
{
    const unsigned char *at = in->p;
    long n = 0;
    int tag = 0;
    int class = 0;
    if (in->n == 0 || ASN1_get_object(&at, &n, &tag, &class, (long)in->n) & 0x80)
        return *in = (struct slice){0};
    *in = slice_skip(*in, (size_t)(at + n - in->p));
    return slice_of(at, (size_t)n);
}

bool pki_der_peek(const char *pem, struct buf *key, int64_t *from_s)
{
    AUTO(buf_fini) struct buf der = {0};
    const char *body = pem + strcspn(pem, "\n");
    for (size_t n = 0; *body == '\n' && body[1] != '-'; body += n) {
        n = strcspn(++body, "\n");
        if (base64_decode(slice_of(body, n), &der) != RC_OK)
            return false;
    }
    struct slice all = buf_slice(&der);
    struct slice cert = take_element(&all);
    struct slice rest = take_element(&cert);
    /* Skip version, serialNumber, signature and issuer (RFC 5280 4.1). */
    for (int i = 0; i < 4; i++)
        take_element(&rest);
    struct slice validity = take_element(&rest);
    take_element(&rest); /* skip the subject */
    const struct slice from_key = rest;
    ASN1_TIME *from =
        take_element(&rest).n > 0 ? d2i_ASN1_TIME(NULL, &validity.p, (long)validity.n) : NULL;
    ERR_clear_error();
    if (!from)
        return false;
    buf_append(key, from_key.p, from_key.n - rest.n);
    *from_s = x509_seconds(from);
    ASN1_TIME_free(from);
    return true;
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

enum rc pki_der_take_pem(const char *label, struct slice *text, struct buf *out)
{
    AUTO(mem_free_at) char *begin = mem_printf("-----BEGIN %s-----", label);
    AUTO(buf_fini) struct buf digits = {0};
    const uint8_t *at = text->n ? memmem(text->p, text->n, begin, strlen(begin)) : NULL;
    if (!at)
        return RC_NOT_FOUND;
    *text = slice_skip(*text, (size_t)(at - text->p) + strlen(begin));
    const struct slice block = slice_take_until(text, '-');
    for (size_t i = 0; i < block.n; i++)
        if (block.p[i] > ' ')
            buf_append_u8(&digits, block.p[i]);
    return base64_decode(buf_slice(&digits), out) == RC_OK ? RC_OK : RC_MALFORMED;
}
