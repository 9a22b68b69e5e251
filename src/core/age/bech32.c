#include "core/age/bech32.h"

#include "core/base/secret.h"

#include <ctype.h>

#define KEY_GROUPS 52 /* groups of five bits that hold the key; the checksum follows */

static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

/* Return c in the same case as the letter `model`. */
static char in_case_of(char model, char c)
{
    if (isupper((uint8_t)model))
        return (char)toupper((uint8_t)c);
    return (char)tolower((uint8_t)c);
}

static uint32_t checksum_add(uint32_t sum, unsigned group)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd,
                                         0x2a1462b3};
    uint32_t top = sum >> 25;
    sum = (sum & 0x1ffffff) << 5 ^ group;
    for (unsigned i = 0; i < ARRAY_LEN(generator); i++)
        sum ^= (top >> i & 1) * generator[i];
    return sum;
}

/* The result is 1 for a valid text. */
static uint32_t checksum(const char *start, const uint8_t groups[BECH32_DATA_LEN])
{
    size_t prefix_n = strlen(start) - 1;
    uint32_t sum = 1;
    for (size_t i = 0; i < prefix_n; i++)
        sum = checksum_add(sum, (unsigned)tolower((uint8_t)start[i]) >> 5);
    sum = checksum_add(sum, 0);
    for (size_t i = 0; i < prefix_n; i++)
        sum = checksum_add(sum, (unsigned)tolower((uint8_t)start[i]) & 31);
    for (size_t i = 0; i < BECH32_DATA_LEN; i++)
        sum = checksum_add(sum, groups[i]);
    return sum;
}

const char *bech32_encode(const char *start, const uint8_t key[BECH32_KEY_LEN], char *out)
{
    uint8_t groups[BECH32_DATA_LEN] = {0};
    for (unsigned bit = 0; bit < BECH32_KEY_LEN * 8; bit++)
        groups[bit / 5] |= (uint8_t)((key[bit / 8] >> (7 - bit % 8) & 1) << (4 - bit % 5));
    uint32_t sum = checksum(start, groups) ^ 1;
    for (unsigned i = KEY_GROUPS; i < BECH32_DATA_LEN; i++)
        groups[i] = sum >> 5 * (BECH32_DATA_LEN - 1 - i) & 31;

    char *data = stpcpy(out, start);
    for (size_t i = 0; i < BECH32_DATA_LEN; i++) {
        char c = alphabet[groups[i]];
        data[i] = in_case_of(start[0], c);
    }
    data[BECH32_DATA_LEN] = '\0';
    secret_wipe(groups, sizeof(groups));
    return out;
}

/* Somebody who has typed a key from paper needs to know where to look. */
static enum rc explain_checksum(const char *start, uint8_t groups[BECH32_DATA_LEN], struct err *err)
{
    for (size_t i = 0; i < BECH32_DATA_LEN; i++) {
        uint8_t typed = groups[i];
        for (groups[i] = 0; groups[i] < 32; groups[i]++)
            if (checksum(start, groups) == 1)
                return err_set(err, RC_MALFORMED,
                               "the checksum is wrong; character %zu after %s is probably mistyped",
                               i + 1, start);
        groups[i] = typed;
    }
    return err_set(err, RC_MALFORMED,
                   "the checksum is wrong, so characters are mistyped, missing or swapped");
}

static enum rc read_groups(const char *start, struct slice data, uint8_t groups[BECH32_DATA_LEN],
                           struct err *err)
{
    if (data.n != BECH32_DATA_LEN)
        return err_set(err, RC_MALFORMED, "%s is followed by %zu characters instead of %d", start,
                       data.n, BECH32_DATA_LEN);
    for (size_t i = 0; i < BECH32_DATA_LEN; i++) {
        const char *at = memchr(alphabet, in_case_of('a', (char)data.p[i]), sizeof(alphabet) - 1);
        if (!at)
            return err_set(err, RC_MALFORMED, "character %zu after %s cannot occur in a key", i + 1,
                           start);
        groups[i] = (uint8_t)(at - alphabet);
    }
    if (checksum(start, groups) != 1)
        return explain_checksum(start, groups, err);
    if (groups[KEY_GROUPS - 1] & 15)
        return err_set(err, RC_MALFORMED, "the key's padding bits are not zero");
    return RC_OK;
}

enum rc bech32_decode(const char *start, struct slice text, uint8_t out[BECH32_KEY_LEN],
                      struct err *err)
{
    uint8_t groups[BECH32_DATA_LEN] = {0};
    if (!slice_has_prefix_fold(text, slice_str(start)))
        return err_set(err, RC_MALFORMED, "the key does not begin with %s", start);
    enum rc rc = read_groups(start, slice_skip(text, strlen(start)), groups, err);
    if (rc == RC_OK) {
        memset(out, 0, BECH32_KEY_LEN);
        for (unsigned bit = 0; bit < BECH32_KEY_LEN * 8; bit++)
            out[bit / 8] |= (uint8_t)((groups[bit / 5] >> (4 - bit % 5) & 1) << (7 - bit % 8));
    }
    secret_wipe(groups, sizeof(groups));
    return rc;
}
