#include "backup/seal/key_file.h"

#include "core/age/identity_file.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/text/encoding.h"

#define BEFORE_LOCATION "moat backup status "
#define AFTER_LOCATION  " --key restore.key"

static const uint8_t *find(struct slice text, struct slice word)
{
    return text.n > 0 ? memmem(text.p, text.n, word.p, word.n) : NULL;
}

enum rc key_file_parse(struct slice text, struct backup_keys *k, struct err *err)
{
    struct identity_search search = {.v = k->identities,
                                     .n = k->identities_n,
                                     .max = BACKUP_IDENTITIES_MAX,
                                     .flag = "--key",
                                     .expected = "the restore.key that `moat backup init` wrote",
                                     .refused = IDENTITY_FILE_RECOVERY};
    enum rc rc = identity_file_parse(text, &search, err);
    k->identities_n = search.n;
    return rc;
}

void key_file_format(const struct age_identity *id, const char *location, struct buf *out)
{
    char shown[ERR_TEXT_MAX];
    char recipient[AGE_RECIPIENT_TEXT_MAX];
    char secret[AGE_IDENTITY_TEXT_MAX];
    text_show(slice_str(location), shown, sizeof(shown));
    buf_printf(out,
               "# " IDENTITY_FILE_RESTORE " Without it, the backup cannot be restored.\n"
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
