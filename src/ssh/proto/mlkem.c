/* ML-KEM-768. Algorithm names and numbers follow FIPS 203. Coefficients are always less than Q. */
#include "ssh/proto/mlkem.h"

#include "core/base/must.h"
#include "core/base/secret.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#define N        256u
#define Q        3329u
#define K        3u
#define D_U      10u
#define D_V      4u
#define BYTES(d) ((size_t)32 * (d)) /* size of a polynomial with d bits per coefficient */
/* Enough SHAKE128 output for 280 iterations of SampleNTT. The probability of needing more is 2^-261
 * (FIPS 203, appendix B). */
#define XOF_BYTES 840u

struct poly {
    uint16_t c[N];
};

static void hash(const EVP_MD *md, struct slice a, struct slice b, uint8_t *out, size_t n)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    must(ctx && EVP_DigestInit_ex2(ctx, md, NULL) == 1);
    must(EVP_DigestUpdate(ctx, a.p, a.n) == 1 && EVP_DigestUpdate(ctx, b.p, b.n) == 1);
    bool any_length = EVP_MD_get_flags(md) & EVP_MD_FLAG_XOF;
    must((any_length ? EVP_DigestFinalXOF(ctx, out, n) : EVP_DigestFinal_ex(ctx, out, NULL)) == 1);
    EVP_MD_CTX_free(ctx);
}

static struct slice seed_of(const uint8_t *p)
{
    return slice_of(p, MLKEM_SEED);
}

/* ---- Arithmetic ---- */

/* Return x / Q, exact for x < 2^28. Avoids the division instruction, whose timing would leak
 * information about x. */
static uint32_t over_q(uint32_t x)
{
    return (uint32_t)(x * ((1ull << 40) / Q + 1) >> 40);
}

static uint16_t mod_q(uint32_t x)
{
    return (uint16_t)(x - over_q(x) * Q);
}

/* zetas[i] = 17^BitRev7(i) mod Q (FIPS 203, appendix A). */
static const uint16_t zetas[N / 2] = {
    1,    1729, 2580, 3289, 2642, 630,  1897, 848,  1062, 1919, 193,  797,  2786, 3260, 569,  1746,
    296,  2447, 1339, 1476, 3046, 56,   2240, 1333, 1426, 2094, 535,  2882, 2393, 2879, 1974, 821,
    289,  331,  3253, 1756, 1197, 2304, 2277, 2055, 650,  1977, 2513, 632,  2865, 33,   1320, 1915,
    2319, 1435, 807,  452,  1438, 2868, 1534, 2402, 2647, 2617, 1481, 648,  2474, 3110, 1227, 910,
    17,   2761, 583,  2649, 1637, 723,  2288, 1100, 1409, 2662, 3281, 233,  756,  2156, 3015, 3050,
    1703, 1651, 2789, 1789, 1847, 952,  1461, 2687, 939,  2308, 2437, 2388, 733,  2337, 268,  641,
    1584, 2298, 2037, 3220, 375,  2549, 2090, 1645, 1063, 319,  2773, 757,  2099, 561,  2466, 2594,
    2804, 1092, 403,  1026, 1143, 2150, 2775, 886,  1722, 1212, 1874, 1029, 2110, 2935, 885,  2154,
};

/* The number-theoretic transform (FIPS 203, algorithm 9). */
static void ntt(struct poly *f)
{
    const uint16_t *zeta = &zetas[1];
    for (size_t len = N / 2; len >= 2; len /= 2)
        for (size_t start = 0; start < N; start += 2 * len, zeta++)
            for (size_t j = start; j < start + len; j++) {
                uint32_t t = mod_q((uint32_t)*zeta * f->c[j + len]);
                f->c[j + len] = mod_q(f->c[j] + Q - t);
                f->c[j] = mod_q(f->c[j] + t);
            }
}

/* The inverse number-theoretic transform (FIPS 203, algorithm 10). */
static void ntt_inverse(struct poly *f)
{
    const uint16_t *zeta = &zetas[N / 2 - 1];
    for (size_t len = 2; len <= N / 2; len *= 2)
        for (size_t start = 0; start < N; start += 2 * len, zeta--)
            for (size_t j = start; j < start + len; j++) {
                uint32_t t = f->c[j];
                f->c[j] = mod_q(t + f->c[j + len]);
                f->c[j + len] = mod_q(*zeta * (f->c[j + len] + Q - t));
            }
    for (size_t i = 0; i < N; i++)
        f->c[i] = mod_q(f->c[i] * 3303u); /* 3303 = 1/128 mod Q */
}

/* Compute sum += f * g in the NTT domain (FIPS 203, algorithms 11 and 12). */
static void add_product(struct poly *sum, const struct poly *f, const struct poly *g)
{
    for (size_t i = 0; i < N; i += 2) {
        uint32_t zeta = zetas[N / 4 + i / 4];
        uint32_t gamma = i % 4 ? Q - zeta : zeta;
        uint32_t f0 = f->c[i];
        uint32_t f1 = f->c[i + 1];
        sum->c[i] = mod_q(sum->c[i] + f0 * g->c[i] + mod_q(f1 * g->c[i + 1]) * gamma);
        sum->c[i + 1] = mod_q(sum->c[i + 1] + f0 * g->c[i + 1] + f1 * g->c[i]);
    }
}

/* ---- Encoding and sampling ---- */

/* ByteEncode (FIPS 203, algorithm 5). If d < 12, apply Compress (equation 4.7) first. */
static void encode(const struct poly *f, unsigned d, uint8_t *out)
{
    uint32_t bits = 0;
    unsigned have = 0;
    for (size_t i = 0; i < N; i++) {
        uint32_t x = f->c[i];
        bits |= (d < 12 ? over_q((x << d) + Q / 2) & ((1u << d) - 1) : x) << have;
        for (have += d; have >= 8; have -= 8, bits >>= 8)
            *out++ = (uint8_t)bits;
    }
}

/* ByteDecode (FIPS 203, algorithm 6). If d < 12, apply Decompress (equation 4.8) afterwards. */
static void decode(const uint8_t *in, unsigned d, struct poly *f)
{
    /* `volatile` hides the mask from the compiler. If the compiler knew that d is 1, it could turn
     * the multiplication into a secret-dependent branch (CVE-2024-37880). */
    static const volatile uint32_t one = 1;
    uint32_t mask = (one << d) - 1;
    uint32_t bits = 0;
    unsigned have = 0;
    for (size_t i = 0; i < N; i++, have -= d, bits >>= d) {
        for (; have < d; have += 8)
            bits |= (uint32_t)*in++ << have;
        uint32_t y = bits & mask;
        f->c[i] = mod_q(d < 12 ? (y * Q + (1u << (d - 1))) >> d : y);
    }
}

/* SampleNTT (FIPS 203, algorithm 7): generate one element of the public matrix. */
static void sample_matrix(const uint8_t *rho, size_t row, size_t column, struct poly *a)
{
    const uint8_t where[] = {(uint8_t)column, (uint8_t)row};
    uint8_t b[XOF_BYTES];
    hash(EVP_shake128(), seed_of(rho), slice_of(where, sizeof(where)), b, sizeof(b));
    for (size_t i = 0, n = 0; n < N; i++) {
        size_t at = i * 3 / 2; /* each candidate coefficient is 12 bits of `b` */
        must(at + 1 < sizeof(b));
        unsigned d = (unsigned)(b[at] | b[at + 1] << 8) >> 4 * (i % 2) & 0xfff;
        if (d < Q)
            a->c[n++] = (uint16_t)d;
    }
}

/* Add noise to f: SamplePolyCBD (FIPS 203, algorithm 8) with eta = 2, applied to PRF(seed,
 * number). */
static void add_noise(struct poly *f, const uint8_t *seed, size_t number)
{
    uint8_t b[N / 2];
    hash(EVP_shake256(), seed_of(seed), slice_of(&(uint8_t){(uint8_t)number}, 1), b, sizeof(b));
    for (size_t i = 0; i < N; i++) {
        unsigned x = (unsigned)b[i / 2] >> 4 * (i % 2);
        f->c[i] = mod_q(f->c[i] + Q + (x & 1) + (x >> 1 & 1) - (x >> 2 & 1) - (x >> 3 & 1));
    }
    secret_wipe(b, sizeof(b));
}

static void sample_vector(const uint8_t *seed, size_t first, struct poly v[K])
{
    for (size_t i = 0; i < K; i++) {
        v[i] = (struct poly){0};
        add_noise(&v[i], seed, first + i);
        ntt(&v[i]);
    }
}

/* ---- K-PKE ---- */

/* K-PKE.Encrypt (FIPS 203, algorithm 14). */
static void pke_encrypt(const uint8_t *ek, const uint8_t *m, const uint8_t *r, uint8_t *out)
{
    struct {
        struct poly y[K], u[K], v, other;
    } x = {0};
    sample_vector(r, 0, x.y);
    for (size_t i = 0; i < K; i++) {
        for (size_t j = 0; j < K; j++) {
            sample_matrix(ek + K * BYTES(12), j, i, &x.other);
            add_product(&x.u[i], &x.other, &x.y[j]);
        }
        ntt_inverse(&x.u[i]);
        add_noise(&x.u[i], r, K + i);
        encode(&x.u[i], D_U, out + i * BYTES(D_U));
        decode(ek + i * BYTES(12), 12, &x.other);
        add_product(&x.v, &x.other, &x.y[i]);
    }
    ntt_inverse(&x.v);
    add_noise(&x.v, r, K + K);
    decode(m, 1, &x.other);
    for (size_t i = 0; i < N; i++)
        x.v.c[i] = mod_q((uint32_t)x.v.c[i] + x.other.c[i]);
    encode(&x.v, D_V, out + K * BYTES(D_U));
    secret_wipe(&x, sizeof(x));
}

/* K-PKE.Decrypt (FIPS 203, algorithm 15). */
static void pke_decrypt(const uint8_t *secret, const uint8_t *ciphertext, uint8_t *m)
{
    struct {
        struct poly s, u, v, w;
    } x = {0};
    for (size_t i = 0; i < K; i++) {
        decode(ciphertext + i * BYTES(D_U), D_U, &x.u);
        ntt(&x.u);
        decode(secret + i * BYTES(12), 12, &x.s);
        add_product(&x.w, &x.s, &x.u);
    }
    ntt_inverse(&x.w);
    decode(ciphertext + K * BYTES(D_U), D_V, &x.v);
    for (size_t i = 0; i < N; i++)
        x.w.c[i] = mod_q(x.v.c[i] + Q - x.w.c[i]);
    encode(&x.w, 1, m);
    secret_wipe(&x, sizeof(x));
}

/* ---- ML-KEM ---- */

/* K-PKE.KeyGen and ML-KEM.KeyGen_internal (FIPS 203, algorithms 13 and 16). */
void mlkem_generate(const uint8_t d[MLKEM_SEED], const uint8_t z[MLKEM_SEED], struct mlkem_key *out)
{
    struct {
        uint8_t rho_sigma[2 * MLKEM_SEED];
        struct poly s[K], t[K], a;
    } x;
    hash(EVP_sha3_512(), seed_of(d), slice_of(&(uint8_t){K}, 1), x.rho_sigma, sizeof(x.rho_sigma));
    sample_vector(x.rho_sigma + MLKEM_SEED, 0, x.s);
    sample_vector(x.rho_sigma + MLKEM_SEED, K, x.t); /* t = A*s + e: initialize t with e */
    for (size_t i = 0; i < K; i++) {
        for (size_t j = 0; j < K; j++) {
            sample_matrix(x.rho_sigma, i, j, &x.a);
            add_product(&x.t[i], &x.a, &x.s[j]);
        }
        encode(&x.t[i], 12, out->ek + i * BYTES(12));
        encode(&x.s[i], 12, out->secret + i * BYTES(12));
    }
    memcpy(out->ek + K * BYTES(12), x.rho_sigma, MLKEM_SEED);
    hash(EVP_sha3_256(), slice_of(out->ek, MLKEM_PUBLIC), (struct slice){0}, out->ek_hash,
         MLKEM_SEED);
    memcpy(out->z, z, MLKEM_SEED);
    secret_wipe(&x, sizeof(x));
}

/* ML-KEM.Encaps_internal (FIPS 203, algorithm 17). */
static void encapsulate(const uint8_t *ek, const uint8_t *ek_hash, const uint8_t *m,
                        uint8_t *ciphertext, uint8_t *shared)
{
    uint8_t key_r[2 * MLKEM_SEED];
    hash(EVP_sha3_512(), seed_of(m), seed_of(ek_hash), key_r, sizeof(key_r));
    pke_encrypt(ek, m, key_r + MLKEM_SEED, ciphertext);
    memcpy(shared, key_r, MLKEM_SEED);
    secret_wipe(key_r, sizeof(key_r));
}

bool mlkem_encapsulate(const uint8_t ek[MLKEM_PUBLIC], const uint8_t m[MLKEM_SEED],
                       uint8_t ciphertext[MLKEM_CIPHERTEXT], uint8_t shared[MLKEM_SEED])
{
    uint8_t ek_hash[MLKEM_SEED];
    for (size_t i = 0; i < K; i++) {
        struct poly t;
        uint8_t again[BYTES(12)];
        decode(ek + i * BYTES(12), 12, &t);
        encode(&t, 12, again);
        if (memcmp(again, ek + i * BYTES(12), sizeof(again)) != 0)
            return false;
    }
    hash(EVP_sha3_256(), slice_of(ek, MLKEM_PUBLIC), (struct slice){0}, ek_hash, MLKEM_SEED);
    encapsulate(ek, ek_hash, m, ciphertext, shared);
    return true;
}

/* ML-KEM.Decaps_internal (FIPS 203, algorithm 18). */
void mlkem_decapsulate(const struct mlkem_key *key, const uint8_t ciphertext[MLKEM_CIPHERTEXT],
                       uint8_t shared[MLKEM_SEED])
{
    struct {
        uint8_t m[MLKEM_SEED], rejection[MLKEM_SEED], again[MLKEM_CIPHERTEXT];
    } x;
    pke_decrypt(key->secret, ciphertext, x.m);
    encapsulate(key->ek, key->ek_hash, x.m, x.again, shared);
    hash(EVP_shake256(), seed_of(key->z), slice_of(ciphertext, MLKEM_CIPHERTEXT), x.rejection,
         MLKEM_SEED);
    uint32_t differs = (uint32_t)CRYPTO_memcmp(x.again, ciphertext, MLKEM_CIPHERTEXT);
    volatile uint8_t mask = (uint8_t)(-(uint64_t)differs >> 56);
    for (size_t i = 0; i < MLKEM_SEED; i++)
        shared[i] ^= mask & (shared[i] ^ x.rejection[i]);
    secret_wipe(&x, sizeof(x));
}
