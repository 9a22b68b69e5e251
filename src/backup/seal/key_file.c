#include "backup/seal/key_file.h"

#include "backup/seal/bech32.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/text/encoding.h"

#include <ctype.h>

#define SQUEEZED_PREFIX SLICE_LIT("AGESECRETKEY1")
#define BEFORE_LOCATION "moat backup status "
#define AFTER_LOCATION  " --key restore.key"

static const uint8_t *find(struct slice text, struct slice word)
{
    return text.n > 0 ? memmem(text.p, text.n, word.p, word.n) : NULL;
}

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
static enum rc add_keys(struct slice text, bool with_comments, struct backup_keys *k,
                        struct err *damage)
{
    AUTO(secret_buf_fini) struct buf squeezed = {0};
    squeeze(text, with_comments, &squeezed);
    struct slice rest = buf_slice(&squeezed);
    for (const uint8_t *at; (at = find(rest, SQUEEZED_PREFIX));) {
        if (k->identities_n == BACKUP_IDENTITIES_MAX)
            return RC_LIMIT;
        rest = slice_skip(rest, (size_t)(at - rest.p) + SQUEEZED_PREFIX.n);
        if (parse_key(rest, &k->identities[k->identities_n], damage) == RC_OK)
            k->identities_n++;
    }
    return RC_OK;
}

static const char *other_kind(struct slice text)
{
    if (text_trim_blanks(text).n == 0)
        return "the file is empty";
    if (text_contains(text, "age-encryption.org/v1") ||
        text_contains(text, "BEGIN AGE ENCRYPTED FILE"))
        return "the file is itself encrypted with age; use --key <(age -d FILE)";
    if (text_contains(text, "moat-verify-key-1"))
        return "this is backup.yaml, which cannot decrypt; use the restore.key that "
               "`moat backup init` wrote with it";
    if (text_contains(text, "AGE-PLUGIN-"))
        return "the file has the key of an age plugin, which is not supported";
    if (text_contains(text, "-----BEGIN "))
        return "this is a PEM file, such as a TLS or SSH key; expected the restore.key that "
               "`moat backup init` wrote";
    if (text_contains(text, "age1"))
        return "the file has only a public key; the line that begins with " AGE_IDENTITY_PREFIX
               " is missing";
    return "the file has no line that begins with " AGE_IDENTITY_PREFIX;
}

enum rc key_file_parse(struct slice text, struct backup_keys *k, struct err *err)
{
    AUTO(secret_buf_fini) struct buf utf8 = {0};
    struct err damage = {0};
    size_t before = k->identities_n;
    encoding_normalize(text, &utf8);
    enum rc rc = add_keys(buf_slice(&utf8), false, k, &damage);
    /* If the file's lines were joined, the key is at the end of a comment. */
    if (rc == RC_OK && k->identities_n == before && damage.rc == RC_OK)
        rc = add_keys(buf_slice(&utf8), true, k, &damage);
    if (rc != RC_OK)
        return err_set(err, rc, "there are more than %d keys", BACKUP_IDENTITIES_MAX);
    if (k->identities_n > before)
        return RC_OK;
    if (damage.rc != RC_OK)
        return err_set(err, RC_MALFORMED, "the key is damaged: %s", damage.text);
    return err_set(err, RC_NOT_FOUND, "%s", other_kind(buf_slice(&utf8)));
}

void key_file_format(const struct age_identity *id, const char *location, struct buf *out)
{
    char shown[ERR_TEXT_MAX];
    char recipient[AGE_RECIPIENT_TEXT_MAX];
    char secret[AGE_IDENTITY_TEXT_MAX];
    text_show(slice_str(location), shown, sizeof(shown));
    buf_printf(out,
               "# The restore key of a moat backup. Without it, the backup cannot be restored.\n"
               "# Keep a copy away from the cluster and from the bucket. See moat-backup(1).\n"
               "# To see what can be restored: " BEFORE_LOCATION "%s" AFTER_LOCATION "\n"
               "# public key: %s\n",
               shown, age_recipient_text(&id->recipient, recipient));
    secret_buf_reserve(out, sizeof(secret));
    buf_append_str(out, age_identity_text(id, secret));
    buf_append_u8(out, '\n');
    secret_wipe(secret, sizeof(secret));
}

void key_file_location(struct slice text, struct buf *out)
{
    AUTO(secret_buf_fini) struct buf utf8 = {0};
    encoding_normalize(text, &utf8);
    const uint8_t *start = find(buf_slice(&utf8), SLICE_LIT(BEFORE_LOCATION));
    if (!start)
        return;
    struct slice rest =
        slice_skip(buf_slice(&utf8), (size_t)(start - utf8.p) + strlen(BEFORE_LOCATION));
    const uint8_t *end = find(slice_before(rest, '\n'), SLICE_LIT(AFTER_LOCATION));
    if (end)
        buf_append_slice(out, slice_of(rest.p, (size_t)(end - rest.p)));
}
