/* ML-KEM with secret seeds d, z and m. FIPS 203 makes the encapsulation key and the ciphertext
 * public. Whether decapsulation has rejected a ciphertext stays secret (section 6.3). */
#include "check.h"

#include "ssh/proto/mlkem.h"

#include <openssl/evp.h>

static bool is_generating;

int __real_EVP_DigestFinal_ex(EVP_MD_CTX *ctx, unsigned char *out, unsigned *n);
int __wrap_EVP_DigestFinal_ex(EVP_MD_CTX *ctx, unsigned char *out, unsigned *n);

/* Key generation computes (rho, sigma) with SHA3-512, and samples the matrix from rho by rejection.
 * rho is public, because it is part of the encapsulation key. sigma stays secret. */
int __wrap_EVP_DigestFinal_ex(EVP_MD_CTX *ctx, unsigned char *out, unsigned *n)
{
    int result = __real_EVP_DigestFinal_ex(ctx, out, n);
    if (is_generating && EVP_MD_CTX_get_type(ctx) == NID_sha3_512)
        mark_public(out, MLKEM_SEED);
    return result;
}

static void generate(struct mlkem_key *key)
{
    uint8_t d[MLKEM_SEED] = {1};
    uint8_t z[MLKEM_SEED] = {2};
    mark_secret(d, sizeof(d));
    mark_secret(z, sizeof(z));
    is_generating = true;
    mlkem_generate(d, z, key);
    is_generating = false;
    must(is_secret(key->secret, sizeof(key->secret)) && is_secret(key->z, sizeof(key->z)));
    mark_public(key->ek, sizeof(key->ek)); /* it is sent to the peer */
    mark_public(key->ek_hash, sizeof(key->ek_hash));
}

static void encapsulate(const struct mlkem_key *key, uint8_t *ciphertext, uint8_t *shared)
{
    uint8_t m[MLKEM_SEED] = {3};
    mark_secret(m, sizeof(m));
    must(mlkem_encapsulate(key->ek, m, ciphertext, shared));
    must(is_secret(shared, MLKEM_SEED));
    mark_public(ciphertext, MLKEM_CIPHERTEXT); /* it is sent to the peer */
}

static bool decapsulates_to(const struct mlkem_key *key, const uint8_t *ciphertext,
                            const uint8_t *expected)
{
    uint8_t shared[MLKEM_SEED];
    mlkem_decapsulate(key, ciphertext, shared);
    must(is_secret(shared, sizeof(shared)));
    mark_public(shared, sizeof(shared)); /* only this test reads it from here on */
    return memcmp(shared, expected, sizeof(shared)) == 0;
}

void test_mlkem_generate(void)
{
    struct mlkem_key key;
    generate(&key);
}

void test_mlkem_encapsulate(void)
{
    struct mlkem_key key;
    uint8_t ciphertext[MLKEM_CIPHERTEXT];
    uint8_t shared[MLKEM_SEED];
    generate(&key);
    encapsulate(&key, ciphertext, shared);
}

void test_mlkem_decapsulate(void)
{
    struct mlkem_key key;
    uint8_t ciphertext[MLKEM_CIPHERTEXT];
    uint8_t shared[MLKEM_SEED];
    generate(&key);
    encapsulate(&key, ciphertext, shared);
    mark_public(shared, sizeof(shared)); /* only this test reads it from here on */
    must(decapsulates_to(&key, ciphertext, shared));
    ciphertext[0] ^= 1;
    must(!decapsulates_to(&key, ciphertext, shared));
    memset(ciphertext, 0xff, sizeof(ciphertext));
    must(!decapsulates_to(&key, ciphertext, shared));
}
