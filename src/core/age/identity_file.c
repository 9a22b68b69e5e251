#include "core/age/identity_file.h"

#include "core/age/bech32.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/text/encoding.h"

#include <ctype.h>

#define SQUEEZED_PREFIX SLICE_LIT("AGESECRETKEY1")

static void append_upper(struct buf *out, uint8_t c)
{
    buf_append_u8(out, (uint8_t)toupper(c));
}

/* Keep only the letters, in upper case, and the digits. */
static void squeeze(struct slice text, bool with_comments, struct buf *out)
{
    secret_buf_reserve(out, text.n);
    while (text.n > 0) {
        struct slice line = text_trim_blanks(slice_take_until(&text, '\n'));
        if (!with_comments && slice_has_prefix(line, SLICE_LIT("#")))
            continue;
        for (size_t i = 0; i < line.n; i++)
            if (line.p[i] < 0x80 && isalnum(line.p[i]))
                append_upper(out, line.p[i]);
    }
}

/* Bech32 lacks these four characters because they are mistaken for others. */
static char unconfuse(uint8_t c)
{
    return (char)(c == 'O' ? '0' : c == 'B' ? '8' : c == 'I' || c == '1' ? 'L' : c);
}

/* `data` is what follows the prefix, and may go on after the key. */
static enum rc parse_key(struct slice data, struct age_identity *out, struct err *err)
{
    char text[AGE_IDENTITY_TEXT_MAX] = AGE_IDENTITY_PREFIX;
    size_t n = strlen(text);
    for (size_t i = 0; i < data.n && i < BECH32_DATA_LEN; i++)
        text[n++] = unconfuse(data.p[i]);
    enum rc rc = age_identity_parse(slice_of(text, n), out, err);
    secret_wipe(text, sizeof(text));
    return rc;
}

/* A damaged key is reported in `damage`, and does not hide the other keys. */
static enum rc add_keys(struct slice text, bool with_comments, struct identity_search *k,
                        struct err *damage)
{
    AUTO(secret_buf_fini) struct buf squeezed = {0};
    squeeze(text, with_comments, &squeezed);
    struct slice rest = buf_slice(&squeezed);
    for (const uint8_t *at;
         rest.n > 0 && (at = memmem(rest.p, rest.n, SQUEEZED_PREFIX.p, SQUEEZED_PREFIX.n));) {
        if (k->n == k->max)
            return RC_LIMIT;
        rest = slice_skip(rest, (size_t)(at - rest.p) + SQUEEZED_PREFIX.n);
        if (parse_key(rest, &k->v[k->n], damage) == RC_OK)
            k->n++;
    }
    return RC_OK;
}

static enum rc explain_other_kind(struct slice text, const struct identity_search *k,
                                  struct err *err)
{
    const enum rc rc = RC_NOT_FOUND;
    if (text_trim_blanks(text).n == 0)
        return err_set(err, rc, "the file is empty");
    if (text_contains(text, "age-encryption.org/v1") ||
        text_contains(text, "BEGIN AGE ENCRYPTED FILE"))
        return err_set(err, rc, "the file is itself encrypted with age; use %s <(age -d FILE)",
                       k->flag);
    if (text_contains(text, "moat-verify-key-1"))
        return err_set(err, rc, "this is backup.yaml, which cannot decrypt; use %s", k->expected);
    if (text_contains(text, "AGE-PLUGIN-"))
        return err_set(err, rc, "the file has the key of an age plugin, which is not supported");
    if (text_contains(text, "-----BEGIN "))
        return err_set(err, rc, "this is a PEM file, such as a TLS or SSH key; expected %s",
                       k->expected);
    if (text_contains(text, "age1"))
        return err_set(
            err, rc,
            "the file has only a public key; the line that begins with " AGE_IDENTITY_PREFIX
            " is missing");
    return err_set(err, rc, "the file has no line that begins with " AGE_IDENTITY_PREFIX);
}

enum rc identity_file_parse(struct slice text, struct identity_search *k, struct err *err)
{
    AUTO(secret_buf_fini) struct buf utf8 = {0};
    struct err damage = {0};
    size_t before = k->n;
    encoding_normalize(text, &utf8);
    enum rc rc = add_keys(buf_slice(&utf8), false, k, &damage);
    /* If the file's lines were joined, the key is at the end of a comment. */
    if (rc == RC_OK && k->n == before && damage.rc == RC_OK)
        rc = add_keys(buf_slice(&utf8), true, k, &damage);
    if (rc != RC_OK)
        return err_set(err, rc, "there are more than %zu keys", k->max);
    if (k->n == before + 1 && text_contains(buf_slice(&utf8), k->refused))
        return err_set(err, RC_FOREIGN, "the file says \"%s\" Use %s", k->refused, k->expected);
    if (k->n > before)
        return RC_OK;
    if (damage.rc != RC_OK)
        return err_set(err, RC_MALFORMED, "the key is damaged: %s", damage.text);
    return explain_other_kind(buf_slice(&utf8), k, err);
}
