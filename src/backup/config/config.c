#include "backup/config/config.h"

#include "backup/config/settings.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/text/json_write.h"

#include <ctype.h>
#include <unistd.h>

void backup_config_init(struct backup_config *c)
{
    *c = (struct backup_config){.path = ""};
    for (size_t i = 0; i < backup_settings_n; i++)
        backup_setting_reset(c, &backup_settings[i]);
}

void backup_config_fini(struct backup_config *c)
{
    backup_keys_fini(&c->keys);
    arena_fini(&c->arena);
    *c = (struct backup_config){0};
}

const char *backup_config_find(void)
{
    const char *named = environment_get(BACKUP_CONFIG_VARIABLE);
    if (named && *named)
        return named;
    if (access(BACKUP_CONFIG_FILE, F_OK) == 0)
        return BACKUP_CONFIG_FILE;
    return access(BACKUP_CONFIG_SYSTEM, F_OK) == 0 ? BACKUP_CONFIG_SYSTEM : NULL;
}

enum rc backup_config_read(struct backup_config *c, const char *path, struct err *err)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    enum rc rc = atomic_file_read(path, &text, err);
    return rc == RC_OK ? backup_config_parse(c, buf_slice(&text), path, err) : rc;
}

/* Return true if YAML reads the text back unchanged without quotation marks. */
static bool is_plain(const char *text)
{
    size_t n = strlen(text);
    for (size_t i = 0; i < n; i++)
        if (!isalnum((uint8_t)text[i]) && text[i] != '/' &&
            (i == 0 || !strchr("._:@=+,-", text[i])))
            return false;
    return n > 0 && text[n - 1] != ':' && !slice_eq_fold(slice_str(text), SLICE_LIT("null"));
}

/* A JSON string is also a YAML string. */
static void append_group(const struct backup_config *c, enum backup_setting_group group,
                         struct buf *out)
{
    for (size_t i = 0; i < backup_settings_n; i++) {
        const struct backup_setting *s = &backup_settings[i];
        /* The schedule is written out, so that a new release cannot change it. */
        bool always = group == BACKUP_GROUP_SCHEDULE && s->type == BACKUP_SETTING_DURATION;
        if (s->group != group || (!always && backup_setting_is_default(c, s)))
            continue;
        AUTO(mem_free_at) char *text = backup_setting_text(c, s);
        buf_printf(out, "%s: ", s->name);
        if (is_plain(text))
            buf_append_str(out, text);
        else
            json_quote(out, JSON_PROTO, slice_str(text));
        buf_append_u8(out, '\n');
    }
}

static void append_keys(const struct backup_keys *k, struct buf *out)
{
    char text[SIGN_KEY_TEXT_MAX];
    if (k->plaintext)
        buf_append_str(out, "\n# The backup is NOT encrypted.\nplaintext: true\n");
    else
        buf_append_str(out, "\n# The backup is encrypted for these public keys.\nrecipients:\n");
    for (size_t i = 0; i < k->recipients_n && !k->plaintext; i++)
        buf_printf(out, "  - %s\n", age_recipient_text(&k->recipients[i], text));
    buf_append_str(out, "\n# The public keys that verify the signatures.\n");
    buf_printf(out, "verify-key: %s\n", verify_key_text(&k->writer_verify, text));
    buf_printf(out, "drill-verify-key: %s\n", verify_key_text(&k->drill_verify, text));
    if (!k->can_sign)
        return;
    buf_append_str(out, "\n# Secret. Only `moat backup run` needs it; leave it out of copies.\n");
    secret_buf_reserve(out, 2 * sizeof(text));
    buf_printf(out, "signing-key: %s\n", sign_key_text(&k->writer_sign, text));
    secret_wipe(text, sizeof(text));
}

void backup_config_format(const struct backup_config *c, struct buf *out)
{
    buf_append_str(out, "# Settings of `moat backup`. See moat-backup.yaml(5).\n"
                        "# Nothing in this file decrypts the backup.\n\n");
    append_group(c, BACKUP_GROUP_TARGET, out);
    buf_append_u8(out, '\n');
    append_group(c, BACKUP_GROUP_SCHEDULE, out);
    buf_append_str(out,
                   "\n# How to reach the cluster. The default is the same as for `moat ctl`.\n");
    append_group(c, BACKUP_GROUP_CLUSTER, out);
    append_keys(&c->keys, out);
}
