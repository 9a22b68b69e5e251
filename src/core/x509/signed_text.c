#include "core/x509/signed_text.h"

#include "core/base/base64.h"
#include "core/x509/chain.h"
#include "core/x509/inner.h"

#include <openssl/err.h>

static void append_covered(const char *label, struct slice body, struct buf *out)
{
    buf_append(out, label, strlen(label) + 1);
    buf_append_slice(out, body);
}

void signed_text_write(const char *label, const struct pki_key *key, struct slice body,
                       struct buf *out)
{
    AUTO(buf_fini) struct buf covered = {0};
    AUTO(buf_fini) struct buf signature = {0};
    size_t n = (size_t)EVP_PKEY_get_size(pki_evp(key));
    uint8_t *to = buf_extend(&signature, n);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    append_covered(label, body, &covered);
    bool made = ctx &&
                EVP_DigestSignInit(ctx, NULL, pki_digest_for(key), NULL, pki_evp(key)) == 1 &&
                EVP_DigestSign(ctx, to, &n, covered.p, covered.n) == 1;
    EVP_MD_CTX_free(ctx);
    ERR_clear_error();
    /* A key that cannot sign gives an empty signature, which every reader rejects. */
    base64_encode(slice_of(to, made ? n : 0), out);
    buf_append_u8(out, ' ');
    buf_append_slice(out, body);
}

struct slice signed_text_body(struct slice text)
{
    (void)slice_take_until(&text, ' ');
    return text;
}

bool signed_text_verify(const char *label, const struct pki_key *key, struct slice text)
{
    AUTO(buf_fini) struct buf covered = {0};
    AUTO(buf_fini) struct buf signature = {0};
    if (base64_decode(slice_take_until(&text, ' '), &signature) != RC_OK || signature.n == 0)
        return false;
    append_covered(label, text, &covered);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool valid = ctx &&
                 EVP_DigestVerifyInit(ctx, NULL, pki_digest_for(key), NULL, pki_evp(key)) == 1 &&
                 EVP_DigestVerify(ctx, signature.p, signature.n, covered.p, covered.n) == 1;
    EVP_MD_CTX_free(ctx);
    ERR_clear_error();
    return valid;
}

bool signed_text_verify_any(const char *label, struct slice certs, struct slice text)
{
    struct pki_chain chain = {0};
    bool valid = false;
    if (pki_chain_read(certs, &chain, NULL) != RC_OK)
        return false;
    for (size_t i = 0; i < chain.n && !valid; i++) {
        struct pki_key *key = pki_cert_key(chain.v[i]);
        valid = key && signed_text_verify(label, key, text);
        pki_key_free(key);
    }
    pki_chain_fini(&chain);
    return valid;
}
