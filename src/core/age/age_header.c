#include "core/age/age_header.h"

#include "core/age/primitives.h"
#include "core/base/base64.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"

#define VERSION_LINE  SLICE_LIT("age-encryption.org/v1\n")
#define STANZA_START  SLICE_LIT("-> ")
#define MAC_START     SLICE_LIT("--- ")
#define BODY_LINE_LEN 64 /* a shorter line ends a stanza's body */
#define WRAPPED_LEN   (AGE_FILE_KEY_LEN + SEAL_TAG_LEN)

static const uint8_t zero_nonce[SEAL_NONCE_LEN];

/* age uses base64 without padding. */
static void append_base64(struct slice bytes, struct buf *out)
{
    base64_encode(bytes, out);
    out->n -= (3 - bytes.n % 3) % 3;
}

/* age accepts only the canonical encoding, which is the one that encoding gives again. */
static bool decode_base64(struct slice text, struct buf *out)
{
    AUTO(buf_fini) struct buf again = {0};
    size_t before = out->n;
    if (base64_decode(text, out) != RC_OK)
        return false;
    append_base64(slice_skip(buf_slice(out), before), &again);
    return slice_eq(buf_slice(&again), text);
}

/* Derive the key that encrypts the file key for one recipient, and wipe the shared secret. */
static void wrapping_key(uint8_t shared[SEAL_KEY_LEN], const uint8_t share[SEAL_KEY_LEN],
                         const struct age_recipient *r, uint8_t out[SEAL_KEY_LEN])
{
    uint8_t salt[2 * SEAL_KEY_LEN];
    memcpy(salt, share, SEAL_KEY_LEN);
    memcpy(salt + SEAL_KEY_LEN, r->key, SEAL_KEY_LEN);
    seal_hkdf(slice_of(shared, SEAL_KEY_LEN), slice_of(salt, sizeof(salt)),
              "age-encryption.org/v1/X25519", out);
    secret_wipe(shared, SEAL_KEY_LEN);
}

/* `covered` is the header up to and including "---". */
static void header_mac(const uint8_t file_key[AGE_FILE_KEY_LEN], struct slice covered,
                       uint8_t out[DIGEST_SHA256_LEN])
{
    uint8_t key[SEAL_KEY_LEN];
    seal_hkdf(slice_of(file_key, AGE_FILE_KEY_LEN), (struct slice){0}, "header", key);
    digest_hmac(slice_of(key, sizeof(key)), covered, out);
    secret_wipe(key, sizeof(key));
}

static void write_stanza(const struct age_recipient *r, const uint8_t file_key[AGE_FILE_KEY_LEN],
                         struct buf *out)
{
    struct age_identity ephemeral;
    uint8_t shared[SEAL_KEY_LEN];
    uint8_t key[SEAL_KEY_LEN];
    uint8_t wrapped[WRAPPED_LEN];
    age_identity_generate(&ephemeral);
    must(seal_x25519(ephemeral.secret, r->key, shared)); /* age_recipient_parse has tried it */
    wrapping_key(shared, ephemeral.recipient.key, r, key);
    seal_encrypt(key, zero_nonce, slice_of(file_key, AGE_FILE_KEY_LEN), wrapped);
    buf_append_str(out, "-> X25519 ");
    append_base64(slice_of(ephemeral.recipient.key, SEAL_KEY_LEN), out);
    buf_append_u8(out, '\n');
    append_base64(slice_of(wrapped, sizeof(wrapped)), out);
    buf_append_u8(out, '\n');
    secret_wipe(&ephemeral, sizeof(ephemeral));
    secret_wipe(key, sizeof(key));
}

void age_header_write(const struct age_recipient *to, size_t n,
                      const uint8_t file_key[AGE_FILE_KEY_LEN], struct buf *out)
{
    uint8_t mac[DIGEST_SHA256_LEN];
    size_t start = out->n;
    buf_append_slice(out, VERSION_LINE);
    for (size_t i = 0; i < n; i++)
        write_stanza(&to[i], file_key, out);
    buf_append_str(out, "---");
    header_mac(file_key, slice_skip(buf_slice(out), start), mac);
    buf_append_u8(out, ' ');
    append_base64(slice_of(mac, sizeof(mac)), out);
    buf_append_u8(out, '\n');
}

enum rc age_header_measure(struct slice start, size_t *n, struct err *err)
{
    if (!slice_has_prefix(start, VERSION_LINE) && !slice_has_prefix(VERSION_LINE, start))
        return err_set(err, RC_CORRUPT, "the data is not encrypted in the age format");
    for (struct slice rest = start; slice_has_byte(rest, '\n');) {
        if (slice_has_prefix(slice_take_until(&rest, '\n'), MAC_START)) {
            *n = start.n - rest.n;
            return RC_OK;
        }
    }
    return RC_AGAIN;
}

struct stanza {
    struct slice type;
    struct slice arguments;
    struct buf body;
};

/* A stanza's first line consists of printable words with single spaces between them. */
static bool are_words(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        bool inner_space = s.p[i] == ' ' && i > 0 && i + 1 < s.n && s.p[i - 1] != ' ';
        if (!inner_space && (s.p[i] < '!' || s.p[i] > '~'))
            return false;
    }
    return s.n > 0;
}

static bool take_stanza(struct slice *rest, struct stanza *s)
{
    s->arguments = slice_skip(slice_take_until(rest, '\n'), STANZA_START.n);
    if (!are_words(s->arguments))
        return false;
    s->type = slice_take_until(&s->arguments, ' ');
    buf_clear(&s->body);
    struct slice line;
    do {
        line = slice_take_until(rest, '\n');
        if (line.n > BODY_LINE_LEN || !decode_base64(line, &s->body))
            return false;
    } while (line.n == BODY_LINE_LEN);
    return true;
}

/* Returns RC_FOREIGN if the stanza is for somebody else. */
static enum rc unwrap(const struct stanza *s, const struct age_identity *ids, size_t n,
                      uint8_t file_key[AGE_FILE_KEY_LEN])
{
    AUTO(buf_fini) struct buf share = {0};
    if (!slice_is(s->type, "X25519"))
        return RC_FOREIGN;
    if (!decode_base64(s->arguments, &share) || share.n != SEAL_KEY_LEN || s->body.n != WRAPPED_LEN)
        return RC_CORRUPT;
    for (size_t i = 0; i < n; i++) {
        uint8_t shared[SEAL_KEY_LEN];
        uint8_t key[SEAL_KEY_LEN];
        if (!seal_x25519(ids[i].secret, share.p, shared))
            return RC_CORRUPT;
        wrapping_key(shared, share.p, &ids[i].recipient, key);
        bool fits = seal_decrypt(key, zero_nonce, buf_slice(&s->body), file_key);
        secret_wipe(key, sizeof(key));
        if (fits)
            return RC_OK;
    }
    return RC_FOREIGN;
}

enum rc age_header_read(struct slice header, const struct age_identity *ids, size_t n,
                        uint8_t file_key[AGE_FILE_KEY_LEN], struct err *err)
{
    AUTO(buf_fini) struct buf mac = {0};
    uint8_t expected[DIGEST_SHA256_LEN];
    struct slice rest = slice_skip(header, VERSION_LINE.n);
    struct stanza s = {0};
    enum rc rc = RC_FOREIGN;
    while (rc != RC_CORRUPT && slice_has_prefix(rest, STANZA_START)) {
        if (!take_stanza(&rest, &s))
            rc = RC_CORRUPT;
        else if (rc == RC_FOREIGN)
            rc = unwrap(&s, ids, n, file_key);
    }
    buf_fini(&s.body);
    if (rc == RC_CORRUPT || !slice_has_prefix(rest, MAC_START) ||
        !decode_base64(slice_before(slice_skip(rest, MAC_START.n), '\n'), &mac))
        return err_set(err, RC_CORRUPT, "the age header is malformed");
    if (rc != RC_OK)
        return err_set(err, rc, "the data was encrypted for a different key");
    header_mac(file_key, slice_of(header.p, header.n - rest.n + strlen("---")), expected);
    if (!secret_eq(buf_slice(&mac), slice_of(expected, sizeof(expected))))
        return err_set(err, RC_CORRUPT, "the age header was altered");
    return RC_OK;
}
