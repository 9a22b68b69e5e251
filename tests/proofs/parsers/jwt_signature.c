/* The signature of a JSON Web Token, for all inputs and all signing methods. OpenSSL is a stub. Its
 * allocations and HMAC are assumed to succeed; moat ends if they do not. */
#include "lib/buf.h"

/* These get no bytes of the token. */
IGNORES(md_of, set_padding, EVP_MD_CTX_new, EVP_MD_CTX_free, EVP_DigestVerifyInit, ERR_clear_error);

#include "core/crypto/jwt_key.c"

unsigned char *HMAC(const EVP_MD *md, const void *key, int key_n, const unsigned char *text,
                    size_t text_n, unsigned char *out, unsigned *out_n)
{
    CHECK(can_read(key, key_n) && can_read(text, text_n) && can_write(out, EVP_MAX_MD_SIZE));
    *out_n = any_up_to(EVP_MAX_MD_SIZE);
    return out;
}

int EVP_DigestVerify(EVP_MD_CTX *ctx, const unsigned char *signature, size_t signature_n,
                     const unsigned char *text, size_t text_n)
{
    CHECK(can_read(signature, signature_n) && can_read(text, text_n));
    return ANY(int);
}

BIGNUM *BN_bin2bn(const unsigned char *p, int n, BIGNUM *out)
{
    CHECK(can_read(p, n));
    return (BIGNUM *)any_bytes(1);
}

ECDSA_SIG *ECDSA_SIG_new(void)
{
    return (ECDSA_SIG *)any_bytes(1);
}

int ECDSA_SIG_set0(ECDSA_SIG *sig, BIGNUM *r, BIGNUM *s)
{
    return 1;
}

int i2d_ECDSA_SIG(const ECDSA_SIG *sig, unsigned char **out)
{
    int n = ANY(int);
    if (n > 0)
        *out = any_bytes(n);
    return n;
}

void ECDSA_SIG_free(ECDSA_SIG *sig)
{
    free(sig);
}

void CRYPTO_free(void *p, const char *file, int line)
{
    free(p);
}

void prove_verify(void)
{
    PLANTED("core/crypto/jwt_key.c", "numbers.n != 2 * n", "numbers.n < n");
    const struct method method = methods[any_up_to(ARRAY_LEN(methods) - 1)];
    size_t secret_n = any_up_to(INT32_MAX); /* the key file is the operator's */
    const struct jwt_key key = {&method, .secret = {any_bytes(secret_n), secret_n}};
    bool ok = jwt_key_verify(&key, any_slice(), any_slice());
    REACH(ok && method.kind == ECDSA);
}
