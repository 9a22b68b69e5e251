/* sign - Ed25519 signatures (RFC 8032), and the text forms of their keys. */
#ifndef MOAT_CORE_AGE_SIGN_H
#define MOAT_CORE_AGE_SIGN_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define SIGN_KEY_LEN       32
#define SIGN_SIGNATURE_LEN 64
#define SIGN_KEY_TEXT_MAX  80 /* buffer size, with the terminating NUL */

struct verify_key {
    uint8_t key[SIGN_KEY_LEN];
};

struct sign_key { /* wipe it after use */
    uint8_t seed[SIGN_KEY_LEN];
    struct verify_key verify;
};

void sign_key_init(struct sign_key *key, const uint8_t seed[SIGN_KEY_LEN]);

void sign_message(const struct sign_key *key, struct slice message,
                  uint8_t out[SIGN_SIGNATURE_LEN]);
MUST_USE bool sign_verify(const struct verify_key *key, struct slice message,
                          const uint8_t signature[SIGN_SIGNATURE_LEN]);

bool verify_key_eq(const struct verify_key *a, const struct verify_key *b);

/* The text forms are Bech32, like age's, so a typing error is detected: moat-verify-key-1... and
 * MOAT-SIGNING-KEY-1... Both functions return out. */
const char *verify_key_text(const struct verify_key *key, char out[SIGN_KEY_TEXT_MAX]);
const char *sign_key_text(const struct sign_key *key, char out[SIGN_KEY_TEXT_MAX]);
/* On failure, err gives only the reason, and never quotes the text. */
MUST_USE enum rc verify_key_parse(struct slice text, struct verify_key *out, struct err *err);
MUST_USE enum rc sign_key_parse(struct slice text, struct sign_key *out, struct err *err);

#endif
