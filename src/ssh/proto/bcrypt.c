/* bcrypt_pbkdf: PBKDF2 (RFC 8018 5.2) over Blowfish's expensive key schedule (Provos and Mazieres,
 * "A Future-Adaptable Password Scheme", 4). Blowfish is implemented here because OpenSSL cannot
 * salt its key schedule. */
#include "ssh/proto/bcrypt.h"

#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/wr.h"

#include <openssl/bn.h>
#include <openssl/sha.h>

#define SUBKEYS     18
#define BOX         256 /* words in each of the four S-boxes */
#define STATE_WORDS (SUBKEYS + 4 * BOX)
#define KEY_WORDS   (SHA512_DIGEST_LENGTH / 4)
#define HASH_LEN    32
#define REPEATS     64
#define GUARD_BITS  64 /* extra bits of pi that absorb rounding errors */

struct blowfish {
    uint32_t words[STATE_WORDS];
};

static void load_words(const uint8_t *bytes, uint32_t *out, size_t n)
{
    for (size_t i = 0; i < n; i++)
        out[i] = __builtin_bswap32(load_u32(bytes + 4 * i));
}

/* ---- The initial Blowfish state: the fractional digits of pi ---- */

/* 2^scale * arctan(1/x), by Gregory's series. */
static BIGNUM *arctan_of_inverse(BN_ULONG x, int scale)
{
    BIGNUM *sum = BN_new();
    BIGNUM *power = BN_new();
    BIGNUM *term = BN_new();
    bool ok = sum && power && term && BN_set_bit(power, scale);
    for (BN_ULONG k = 1; ok && !BN_is_zero(power); k += 2) {
        ok = BN_div_word(power, k == 1 ? x : x * x) < x * x && BN_copy(term, power) &&
             BN_div_word(term, k) < k && (k % 4 == 1 ? BN_add : BN_sub)(sum, sum, term);
    }
    must(ok);
    BN_free(power);
    BN_free(term);
    return sum;
}

/* Compute pi with Machin's formula: pi = 16 arctan(1/5) - 4 arctan(1/239). */
static void blowfish_init(struct blowfish *b)
{
    const int scale = STATE_WORDS * 32 + GUARD_BITS;
    uint8_t digits[1 + sizeof(b->words) + GUARD_BITS / 8];
    BIGNUM *pi = arctan_of_inverse(5, scale + 4);
    BIGNUM *excess = arctan_of_inverse(239, scale + 2);
    bool ok = BN_sub(pi, pi, excess) && BN_bn2binpad(pi, digits, sizeof(digits)) > 0;
    must(ok && digits[0] == 3);
    load_words(digits + 1, b->words, STATE_WORDS);
    BN_free(pi);
    BN_free(excess);
}

/* ---- Blowfish ---- */

static inline uint32_t feistel(const struct blowfish *b, uint32_t x)
{
    const uint32_t *s = b->words + SUBKEYS;
    return ((s[x >> 24] + s[BOX + (x >> 16 & 255)]) ^ s[2 * BOX + (x >> 8 & 255)]) +
           s[3 * BOX + (x & 255)];
}

static inline void encipher(const struct blowfish *b, uint32_t block[2])
{
    uint32_t left = block[0] ^ b->words[0];
    uint32_t right = block[1];
    for (size_t i = 1; i < SUBKEYS - 1; i += 2) {
        right ^= feistel(b, left) ^ b->words[i];
        left ^= feistel(b, right) ^ b->words[i + 1];
    }
    block[0] = right ^ b->words[SUBKEYS - 1];
    block[1] = left;
}

static void expand_key(struct blowfish *b, const uint32_t *mixed_in, const uint32_t *words)
{
    uint32_t block[2] = {0};
    for (size_t i = 0; i < SUBKEYS; i++)
        b->words[i] ^= words[i % KEY_WORDS];
    for (size_t i = 0; i < STATE_WORDS; i += 2) {
        block[0] ^= mixed_in[i % KEY_WORDS];
        block[1] ^= mixed_in[i % KEY_WORDS + 1];
        encipher(b, block);
        memcpy(b->words + i, block, sizeof(block));
    }
}

/* ---- Key derivation ---- */

struct derivation { /* all secret state, in one struct so that it can be wiped */
    struct blowfish first;
    struct blowfish state;
    uint8_t digest[SHA512_DIGEST_LENGTH];
    uint32_t key[KEY_WORDS];
    uint32_t salt[KEY_WORDS];
    uint32_t hash[HASH_LEN / 4];
};

static void hash(struct derivation *d, struct slice salt)
{
    static const uint32_t zeros[KEY_WORDS];
    load_words(SHA512(salt.p, salt.n, d->digest), d->salt, KEY_WORDS);
    d->state = d->first;
    expand_key(&d->state, d->salt, d->key);
    for (size_t i = 0; i < REPEATS; i++) {
        expand_key(&d->state, zeros, d->salt);
        expand_key(&d->state, zeros, d->key);
    }
    load_words((const uint8_t *)"OxychromaticBlowfishSwatDynamite", d->hash, ARRAY_LEN(d->hash));
    for (size_t at = 0; at < ARRAY_LEN(d->hash); at += 2)
        for (size_t i = 0; i < REPEATS; i++)
            encipher(&d->state, d->hash + at);
}

void ssh_bcrypt_pbkdf(struct slice passphrase, struct slice salt, uint32_t rounds, uint8_t *out,
                      size_t n)
{
    struct derivation d;
    /* the previous round's hash; its words are read as little-endian, unlike in standard bcrypt */
    const struct slice last = slice_of(d.hash, HASH_LEN);
    const size_t blocks = (n + HASH_LEN - 1) / HASH_LEN;
    must(rounds > 0);
    blowfish_init(&d.first);
    load_words(SHA512(passphrase.p, passphrase.n, d.digest), d.key, KEY_WORDS);
    memset(out, 0, n);
    for (uint32_t block = 0; block < blocks; block++) {
        AUTO(buf_fini) struct buf counted = {0};
        buf_append_slice(&counted, salt);
        buf_append_u32_big(&counted, block + 1);
        for (uint32_t round = 0; round < rounds; round++) {
            hash(&d, round == 0 ? buf_slice(&counted) : last);
            /* Interleave the output blocks, so that computing part of the key costs as much as
             * computing all of it. */
            for (size_t at = block; at < n; at += blocks)
                out[at] ^= last.p[at / blocks];
        }
    }
    secret_wipe(&d, sizeof(d));
}
