/* SSH signatures, for all inputs. */
#include "lib/ssh_keys.h"

STUBS(ssh_rd_string, ssh_key_load, overwrite);
UNWIND(as_token_signs, 4);

#include "ssh/proto/sign.c"

/* ---- OpenSSL ---- */

/* These get only OpenSSL's own objects or a parsed key, and no bytes of the signature. */
IGNORES(ECDSA_SIG_new, ECDSA_SIG_set0, ECDSA_SIG_free, EVP_MD_CTX_new, EVP_MD_CTX_free,
        EVP_DigestVerifyInit_ex, ERR_clear_error, pki_key_bits, ssh_key_is_on_token);

BIGNUM *BN_bin2bn(const unsigned char *p, int n, BIGNUM *into)
{
    CHECK(n >= 0 && can_read(p, n) && !into);
    return (BIGNUM *)any_bytes(1);
}

int i2d_ECDSA_SIG(const ECDSA_SIG *pair, unsigned char **der)
{
    CHECK(!*der);
    int n = ANY(int);
    if (n > 0)
        *der = any_bytes(n);
    return n;
}

int EVP_DigestVerify(EVP_MD_CTX *ctx, const unsigned char *signature, size_t signature_n,
                     const unsigned char *data, size_t n)
{
    CHECK(can_read(signature, signature_n) && can_read(data, n));
    return ANY(int);
}

void CRYPTO_free(void *p, const char *file, int line)
{
    free(p);
}

void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(is_slice(in));
    overwrite(out, DIGEST_SHA256_LEN);
}

/* ---- Proofs ---- */

bool stub_is_good(const struct pki_key *key, const struct algorithm *by, struct slice data,
                  struct slice signature)
{
    CHECK(key && can_read(by, sizeof(*by)) && is_slice(data) && is_slice(signature));
    return any_bool();
}

struct slice stub_as_token_signs(const struct ssh_key *key, struct slice state, struct slice data,
                                 struct buf *out)
{
    CHECK(is_key(key) && is_slice(state) && state.n == TOKEN_STATE && is_slice(data));
    CHECK(out->cap == 0 && is_buf(out));
    return any_slice();
}

void prove_verify(void)
{
    STUBS(is_good, as_token_signs);
    PLANTED("ssh/proto/sign.c", "by && by->on_token ?", "by->on_token ?");
    struct ssh_key key = any_key();
    bool accepted = ssh_verify(&key, any_slice(), any_slice()) == RC_OK;
    REACH(accepted);
}

void prove_value(void)
{
    PLANTED("ssh/proto/sign.c", " && full <= sizeof(padded)", "");
    struct algorithm by = ANY(struct algorithm);
    bool good = is_good(NULL, &by, any_slice(), any_slice());
    REACH(good && by.kind == PKI_ECDSA);
}

void prove_token(void)
{
    PLANTED("ssh/proto/sign.c", "(data, buf_extend(out, DIGEST_SHA256_LEN))",
            "(data, buf_extend(out, DIGEST_SHA1_LEN))");
    struct ssh_key key = any_key();
    struct buf out = {0};
    struct slice message = as_token_signs(&key, any_slice_of(TOKEN_STATE), any_slice(), &out);
    CHECK(is_slice(message));
    REACH(message.n > 0);
}

void prove_fields(void)
{
    PLANTED("ssh/proto/sign.c", "return rd_u8(&r);", "return r.in.p[0];");
    struct slice signature = any_slice();
    bool accepted =
        ssh_signature_is_by(signature, any_string(OBJECT_MAX)) && ssh_signature_flags(signature);
    REACH(accepted);
}
