/* bech32 - the text form of 32-byte keys (BIP 173): a prefix, "1", the key, and a checksum. */
#ifndef MOAT_CORE_AGE_BECH32_H
#define MOAT_CORE_AGE_BECH32_H

#include "core/base/err.h"
#include "core/base/slice.h"

#define BECH32_KEY_LEN  32
#define BECH32_DATA_LEN 58 /* characters after the prefix and the "1" */

/* `start` is the prefix with its "1", and its case decides the case of the result. out has room for
 * start, BECH32_DATA_LEN characters and a NUL. Returns out. */
const char *bech32_encode(const char *start, const uint8_t key[BECH32_KEY_LEN], char *out);

/* Accepts either case. On failure, err gives only the reason, and never quotes the text. */
MUST_USE enum rc bech32_decode(const char *start, struct slice text, uint8_t out[BECH32_KEY_LEN],
                               struct err *err);

#endif
