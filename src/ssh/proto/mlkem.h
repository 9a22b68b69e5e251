/* mlkem - ML-KEM-768 (FIPS 203), which OpenSSL provides only from version 3.5.
 *
 * These are the standard's internal algorithms (16 to 18), so the caller supplies the randomness.
 * No branch, memory address or division depends on a secret. SSH uses each key once, and always
 * together with X25519. */
#ifndef MOAT_SSH_PROTO_MLKEM_H
#define MOAT_SSH_PROTO_MLKEM_H

#include "core/base/cc.h"

#include <stdbool.h>
#include <stdint.h>

#define MLKEM_SEED       32u /* size in bytes of d, z, m and the shared secret */
#define MLKEM_PUBLIC     1184u
#define MLKEM_CIPHERTEXT 1088u

/* The decapsulation key, in the standard's byte layout. Wipe it after use. */
struct mlkem_key {
    uint8_t secret[MLKEM_PUBLIC - MLKEM_SEED];
    uint8_t ek[MLKEM_PUBLIC]; /* the encapsulation key, which is public */
    uint8_t ek_hash[MLKEM_SEED];
    uint8_t z[MLKEM_SEED];
};

void mlkem_generate(const uint8_t d[MLKEM_SEED], const uint8_t z[MLKEM_SEED],
                    struct mlkem_key *out);

/* Encapsulate a shared secret. Returns false if `ek` is not a valid public key (FIPS 203 7.2). */
MUST_USE bool mlkem_encapsulate(const uint8_t ek[MLKEM_PUBLIC], const uint8_t m[MLKEM_SEED],
                                uint8_t ciphertext[MLKEM_CIPHERTEXT], uint8_t shared[MLKEM_SEED]);

/* Recover the shared secret. A modified ciphertext causes no error; it yields an unrelated secret
 * (implicit rejection). */
void mlkem_decapsulate(const struct mlkem_key *key, const uint8_t ciphertext[MLKEM_CIPHERTEXT],
                       uint8_t shared[MLKEM_SEED]);

#endif
