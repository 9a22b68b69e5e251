/* age_key - age's X25519 keys and their text forms (c2sp.org/age): a recipient (age1...) encrypts,
 * and the matching identity (AGE-SECRET-KEY-1...) decrypts. */
#ifndef MOAT_CORE_AGE_AGE_KEY_H
#define MOAT_CORE_AGE_AGE_KEY_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define AGE_KEY_LEN            32
#define AGE_RECIPIENT_TEXT_MAX 63 /* buffer sizes, with the terminating NUL */
#define AGE_IDENTITY_TEXT_MAX  75
#define AGE_IDENTITY_PREFIX    "AGE-SECRET-KEY-1"

struct age_recipient {
    uint8_t key[AGE_KEY_LEN];
};

struct age_identity { /* wipe it after use */
    uint8_t secret[AGE_KEY_LEN];
    struct age_recipient recipient;
};

void age_identity_generate(struct age_identity *out);

/* Parse a key in either case. On failure, err gives only the reason, and never quotes the text. */
MUST_USE enum rc age_identity_parse(struct slice text, struct age_identity *out, struct err *err);
MUST_USE enum rc age_recipient_parse(struct slice text, struct age_recipient *out, struct err *err);

/* Both return out. */
const char *age_identity_text(const struct age_identity *id, char out[AGE_IDENTITY_TEXT_MAX]);
const char *age_recipient_text(const struct age_recipient *r, char out[AGE_RECIPIENT_TEXT_MAX]);

#endif
