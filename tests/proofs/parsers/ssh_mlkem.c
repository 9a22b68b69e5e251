/* The decoding of ML-KEM public keys and ciphertexts, for all inputs. The polynomial arithmetic is
 * replaced by stubs, because none of its indexes depends on the input.
 *
 * sample_matrix stops the process if 840 bytes of SHAKE128 output contain too few coefficients. The
 * probability is 2^-261 (FIPS 203, appendix B), so this file assumes that `must` holds. */
#include "lib/buf.h"

#undef must
#define must(condition) ASSUME(condition)

STUBS(hash, ntt, ntt_inverse, add_product, add_noise);

static uint8_t *encoded; /* the bytes that decode reads, or that encode writes */

#define BITS_BEFORE(p) (8 * (size_t)((p)-encoded))
#define LOOP_decode_1                                                                              \
    INDUCTION(i <= N && have < 8 && BITS_BEFORE(in) == i * d + have, HAVOC(i), HAVOC(have),        \
              HAVOC(bits), HAVOC(*f), in = encoded + any_up_to(BYTES(d)))
#define LOOP_decode_2                                                                              \
    INDUCTION(have < d + 8 && BITS_BEFORE(in) == i * d + have, HAVOC(have), HAVOC(bits),           \
              in = encoded + any_up_to(BYTES(d)))
#define LOOP_encode_1                                                                              \
    INDUCTION(i <= N && have < 8 && BITS_BEFORE(out) + have == i * d, HAVOC(i), HAVOC(have),       \
              HAVOC(bits), __CPROVER_havoc_object(encoded), out = encoded + any_up_to(BYTES(d)))
#define LOOP_encode_2                                                                              \
    INDUCTION(have < d + 8 && BITS_BEFORE(out) + have == i * d + d, HAVOC(have), HAVOC(bits),      \
              __CPROVER_havoc_object(encoded), out = encoded + any_up_to(BYTES(d)))
#define LOOP_sample_matrix_1     INDUCTION(i <= XOF_BYTES, HAVOC(i), HAVOC(n), HAVOC(*a))
#define LOOP_pke_encrypt_3       INDUCTION(true, HAVOC(i), HAVOC(x.v))
#define LOOP_pke_decrypt_2       INDUCTION(true, HAVOC(i), HAVOC(x.w))
#define LOOP_mlkem_decapsulate_1 INDUCTION(true, HAVOC(i), __CPROVER_havoc_object(shared))

#include "ssh/proto/mlkem.c"

/* These have no arguments, and only select the algorithm for stub_hash. */
IGNORES(EVP_shake128, EVP_shake256, EVP_sha3_256, EVP_sha3_512);

/* In the functions that call these stubs, no index and no branch depends on the bytes that the
 * stubs would write. The results of the comparisons are arbitrary. */

void stub_hash(const EVP_MD *md, struct slice a, struct slice b, uint8_t *out, size_t n)
{
    CHECK(is_slice(a) && is_slice(b) && can_write(out, n));
}

int CRYPTO_memcmp(const void *a, const void *b, size_t n)
{
    CHECK(can_read(a, n) && can_read(b, n));
    return ANY(int);
}

void stub_ntt(struct poly *f)
{
    CHECK(can_write(f, sizeof(*f)));
}

void stub_ntt_inverse(struct poly *f)
{
    stub_ntt(f);
}

void stub_add_product(struct poly *sum, const struct poly *f, const struct poly *g)
{
    CHECK(can_write(sum, sizeof(*sum)) && can_read(f, sizeof(*f)) && can_read(g, sizeof(*g)));
}

void stub_add_noise(struct poly *f, const uint8_t *seed, size_t number)
{
    CHECK(can_write(f, sizeof(*f)) && can_read(seed, MLKEM_SEED));
}

void stub_sample_matrix(const uint8_t *rho, size_t row, size_t column, struct poly *a)
{
    stub_add_noise(a, rho, 0);
}

void stub_decode(const uint8_t *in, unsigned d, struct poly *f)
{
    CHECK(d >= 1 && d <= 12 && can_read(in, BYTES(d)) && can_write(f, sizeof(*f)));
}

void stub_encode(const struct poly *f, unsigned d, uint8_t *out)
{
    CHECK(d >= 1 && d <= 12 && can_read(f, sizeof(*f)) && can_write(out, BYTES(d)));
}

void prove_decode(void)
{
    PLANTED("ssh/proto/mlkem.c", "have < d;", "have <= d;");
    unsigned d = 1 + any_up_to(11);
    struct poly f;
    encoded = any_bytes(BYTES(d));
    decode(encoded, d, &f);
    REACH(d == 12);
}

void prove_encode(void)
{
    PLANTED("ssh/proto/mlkem.c", "*out++ =", "*++out =");
    unsigned d = 1 + any_up_to(11);
    struct poly f;
    encoded = any_bytes(BYTES(d));
    encode(&f, d, encoded);
    REACH(d == 12);
}

/* The hash is arbitrary here, because its buffer is not initialized. */
void prove_matrix(void)
{
    PLANTED("ssh/proto/mlkem.c", "at + 1 < sizeof(b)", "at < sizeof(b) + 1");
    struct poly a;
    sample_matrix(any_bytes(MLKEM_SEED), ANY(size_t), ANY(size_t), &a);
    REACH(true);
}

void prove_encapsulate(void)
{
    STUBS(decode, encode, sample_matrix);
    PLANTED("ssh/proto/mlkem.c", "(ek + K * BYTES(12), j", "(ek + K * BYTES(12) + 1, j");
    bool accepted = mlkem_encapsulate(any_bytes(MLKEM_PUBLIC), any_bytes(MLKEM_SEED),
                                      any_bytes(MLKEM_CIPHERTEXT), any_bytes(MLKEM_SEED));
    REACH(accepted);
}

void prove_decapsulate(void)
{
    STUBS(decode, encode, sample_matrix);
    PLANTED("ssh/proto/mlkem.c", "BYTES(D_U), D_V, &x.v", "BYTES(D_U), D_U, &x.v");
    struct mlkem_key key;
    mlkem_decapsulate(&key, any_bytes(MLKEM_CIPHERTEXT), any_bytes(MLKEM_SEED));
    REACH(true);
}
