/* The key shares of an SSH key exchange, for all inputs. ssh_mlkem.c proves the ML-KEM part. */
#include "lib/ssh_wire.h"

STUBS(slice_skip, overwrite, pair_new);

#define LOOP_conclude_1 INDUCTION(at >= MLKEM_SEED && at < sizeof(both), HAVOC(at))

#include "ssh/proto/kex.c"

/* ---- OpenSSL, which is assumed not to run out of memory or random numbers ---- */

IGNORES(EVP_PKEY_copy_parameters, EVP_PKEY_derive_init, EVP_PKEY_derive_set_peer, EVP_PKEY_CTX_free,
        EVP_PKEY_free, ERR_clear_error);

EVP_PKEY *EVP_PKEY_new(void)
{
    return (EVP_PKEY *)any_bytes(1);
}

EVP_PKEY_CTX *EVP_PKEY_CTX_new_from_pkey(OSSL_LIB_CTX *library, EVP_PKEY *key, const char *query)
{
    return (EVP_PKEY_CTX *)any_bytes(1);
}

int EVP_PKEY_set1_encoded_public_key(EVP_PKEY *key, const unsigned char *p, size_t n)
{
    CHECK(can_read(p, n));
    return ANY(int);
}

int EVP_PKEY_derive(EVP_PKEY_CTX *ctx, unsigned char *out, size_t *n)
{
    __CPROVER_havoc_slice(out, *n);
    HAVOC(*n);
    return ANY(int);
}

int RAND_priv_bytes(unsigned char *out, int n)
{
    overwrite(out, n);
    return 1;
}

void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(is_slice(in));
    overwrite(out, DIGEST_SHA256_LEN);
}

/* ---- Stubs ---- */

/* This generates our own key, and reads nothing from the peer. */
EVP_PKEY *stub_pair_new(const char *method, struct buf *share)
{
    havoc_buf(share);
    return EVP_PKEY_new();
}

bool mlkem_encapsulate(const uint8_t *ek, const uint8_t *m, uint8_t *ciphertext, uint8_t *shared)
{
    CHECK(can_read(ek, MLKEM_PUBLIC) && can_read(m, MLKEM_SEED));
    overwrite(ciphertext, MLKEM_CIPHERTEXT);
    overwrite(shared, MLKEM_SEED);
    return any_bool();
}

void mlkem_decapsulate(const struct mlkem_key *key, const uint8_t *ciphertext, uint8_t *shared)
{
    CHECK(can_read(key, sizeof(*key)) && can_read(ciphertext, MLKEM_CIPHERTEXT));
    overwrite(shared, MLKEM_SEED);
}

enum rc stub_conclude(EVP_PKEY *pair, struct slice point, const uint8_t *of_mlkem,
                      struct ssh_secret *out)
{
    CHECK(is_slice(point) && (!of_mlkem || can_read(of_mlkem, MLKEM_SEED)));
    HAVOC(*out);
    ASSUME(out->n <= sizeof(out->bytes));
    return ANY(enum rc);
}

/* ---- Proofs ---- */

/* The last check also shows that the copy stays within `bytes`. */
void prove_secret(void)
{
    PLANTED("ssh/proto/kex.c", "at + 1 < sizeof(both) && ", "at < sizeof(both) && ");
    struct ssh_secret secret = {.n = any_up_to(sizeof(secret.bytes))};
    enum rc rc = conclude(NULL, any_slice(), any_bool() ? any_bytes(MLKEM_SEED) : NULL, &secret);
    CHECK(secret.n <= sizeof(secret.bytes));
    REACH(rc == RC_OK && secret.n == 4 + 1 + AGREED);
}

void prove_answer(void)
{
    STUBS(conclude);
    PLANTED("ssh/proto/kex.c", "theirs.n == MLKEM_PUBLIC + AGREED", "theirs.n >= AGREED");
    struct buf share = any_buf();
    struct slice theirs = any_slice();
    struct ssh_secret secret = {0};
    enum rc rc = ssh_kex_answer(any_string(OBJECT_MAX), theirs, &share, &secret);
    CHECK(is_buf(&share) && secret.n <= sizeof(secret.bytes));
    REACH(rc == RC_OK && theirs.n == MLKEM_PUBLIC + AGREED);
}

void prove_finish(void)
{
    STUBS(conclude);
    PLANTED("ssh/proto/kex.c", "theirs.n != MLKEM_CIPHERTEXT + AGREED", "theirs.n < AGREED");
    struct ssh_kex kex;
    struct ssh_secret secret = {0};
    kex.hybrid = any_bool();
    enum rc rc = ssh_kex_finish(&kex, any_slice(), &secret);
    CHECK(secret.n <= sizeof(secret.bytes));
    REACH(rc == RC_OK && kex.hybrid);
}
