#include "cmd/backup/common.h"

#include "backup/format/name.h"
#include "backup/store/location.h"
#include "cmd/backup/settings.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/text/shell_quote.h"

#include <stdio.h>
#include <unistd.h>

/* Once the bucket has responded, a long restore must survive a restart of the S3 server. */
#define ANSWERED_RETRY_MS 20000u

/* ---- backup.yaml and --key ---- */

/* Give the identities to `keys`, which come from a file. Returns false if none belongs there. */
static bool add_identities(struct backup_keys *keys, const struct backup_keys *from)
{
    memcpy(keys->identities, from->identities, sizeof(keys->identities));
    keys->identities_n = from->identities_n;
    if (backup_keys_select(keys, &keys->writer_verify))
        return true;
    for (size_t i = 0; i < keys->identities_n; i++)
        if (backup_keys_has_recipient(keys, &keys->identities[i].recipient))
            return true;
    return false;
}

static bool is_same_target(const char *a, const char *b)
{
    AUTO(backup_location_fini) struct backup_location x = {0};
    AUTO(backup_location_fini) struct backup_location y = {0};
    return backup_location_parse(a, &x, NULL) == RC_OK &&
           backup_location_parse(b, &y, NULL) == RC_OK && strcmp(x.url, y.url) == 0;
}

static int wrong_key(const struct backup_session *s)
{
    char text[AGE_RECIPIENT_TEXT_MAX];
    const struct backup_keys *k = &s->config.keys;
    return cli_fail(BACKUP_EXIT_UNKNOWN,
                    "wrong key: %s is not the restore key of the backup that %s describes%s%s",
                    s->key_file, s->config.path,
                    k->recipients_n > 0 ? "; use the restore.key whose public key is " : "",
                    k->recipients_n > 0 ? age_recipient_text(&k->recipients[0], text) : "");
}

static int no_settings(const struct backup_session *s)
{
    cli_fail(BACKUP_EXIT_UNKNOWN, "there is no ./" BACKUP_CONFIG_FILE " or " BACKUP_CONFIG_SYSTEM
                                  ", and --config is not given");
    fprintf(stderr,
            "To use an existing backup without that file, give its URL and its key:\n"
            "  moat %s%s --key " BACKUP_KEY_FILE "\n"
            "To create a backup, run `moat backup init URL`.\n",
            s->cli->command->path, s->cli->args.n > 0 ? s->flags : " URL");
    return BACKUP_EXIT_UNKNOWN;
}

/* Forget a backup.yaml that was read, and keep only the identities. */
static void use_only_keys(struct backup_config *c, const struct backup_keys *given)
{
    const struct arena arena = c->arena; /* it also holds strings of the session */
    backup_config_init(c);
    c->arena = arena;
    c->keys = *given;
}

static int read_config(struct backup_session *s, const struct backup_keys *given)
{
    struct backup_config *c = &s->config;
    const char *named = flag_given(&s->cli->flags, "config");
    const char *variable = environment_get(BACKUP_CONFIG_VARIABLE);
    const char *path = named ? named : backup_config_find();
    /* After a disaster, a file that merely lies around must not stand in the way. */
    bool optional =
        s->cli->args.n > 0 && given->identities_n > 0 && !named && !(variable && *variable);
    struct err err = {0};
    if (!path && !optional)
        return no_settings(s);
    if (path && backup_session_read_config(s, path, &err) == RC_OK) {
        if (given->identities_n == 0 || add_identities(&c->keys, given))
            return 0;
        if (!optional || is_same_target(c->target, s->cli->args.v[0]))
            return wrong_key(s);
    } else if (path && !optional) {
        return cli_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    } else if (path) {
        fprintf(stderr, "warning: ignoring the settings: %s\n", err.text);
    }
    use_only_keys(c, given);
    return 0;
}

static int missing_key(const struct backup_session *s, const char *why)
{
    return cli_fail(BACKUP_EXIT_UNKNOWN, "%s; add --key " BACKUP_KEY_FILE "%s", why,
                    access(BACKUP_KEY_FILE, F_OK) == 0 || *s->key_file
                        ? ""
                        : ", with the file that `moat backup init` wrote");
}

static int check_needs(const struct backup_session *s, unsigned needs)
{
    const struct backup_keys *k = &s->config.keys;
    if (!k->can_verify) /* the marker will show which identity gives all keys */
        return 0;
    if (needs & BACKUP_DECRYPTS && !k->plaintext && k->identities_n == 0)
        return missing_key(s, "the backup is encrypted, and this command needs its restore key");
    if (needs & BACKUP_SIGNS_DRILLS && !k->can_sign_drill)
        return missing_key(s, "the result of a drill is signed with the backup's own restore key");
    if (needs & BACKUP_SIGNS && !k->can_sign)
        return cli_fail(BACKUP_EXIT_UNKNOWN,
                        "%s has no signing-key, so it cannot be used to write the backup; use the "
                        "complete file that `moat backup init` wrote",
                        s->config.path);
    return 0;
}

int backup_open_unchecked(struct backup_session *s, const struct cli *cli, unsigned needs)
{
    AUTO(backup_keys_fini) struct backup_keys given = {0};
    const char *cert_key = NULL;
    struct err err = {0};
    int status = backup_session_begin(s, cli);
    if (status == 0)
        status = backup_session_read_keys(s, &given, &cert_key);
    if (status == 0)
        status = read_config(s, &given);
    if (status == 0)
        status = backup_session_override(s, cert_key);
    if (status == 0)
        status = check_needs(s, needs);
    if (status == 0 && backup_target_open(&s->config, &s->store, &err) != RC_OK)
        status = cli_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    return status;
}

/* ---- The marker ---- */

static void suggest_new_marker(const struct backup_session *s, enum rc rc)
{
    AUTO(mem_free_at) char *url = shell_word(backup_store_url(s->store));
    AUTO(mem_free_at) char *key = shell_word(*s->key_file ? s->key_file : BACKUP_KEY_FILE);
    AUTO(buf_fini) struct buf flags = {0};
    backup_append_s3_flags(&s->config, &flags);
    fprintf(stderr,
            "If the URL is right, %swrite the object again:\n"
            "  moat backup init %s%.*s --key %s%s --config new-backup.yaml\n",
            rc == RC_CORRUPT ? "delete " BACKUP_MARKER_NAME " there, and " : "", url, (int)flags.n,
            flags.n > 0 ? (const char *)flags.p : "", key,
            s->config.keys.plaintext ? " --plaintext" : "");
}

int backup_open(struct backup_session *s, const struct cli *cli, unsigned needs)
{
    struct err err = {0};
    struct err ignored = {0};
    int status = backup_open_unchecked(s, cli, needs);
    if (status != 0)
        return status;
    enum rc rc = backup_target_check(&s->config, s->store, &err);
    backup_store_set_retry(s->store, ANSWERED_RETRY_MS);
    if (backup_store_warning(s->store))
        fprintf(stderr, "warning: %s\n", backup_store_warning(s->store));
    if (rc == RC_OK)
        return 0;
    if (rc != RC_NOT_FOUND && rc != RC_CORRUPT)
        return cli_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    /* Every object has its own signature, so a restore can be exact without the marker. */
    if (needs == BACKUP_DECRYPTS &&
        backup_target_recognize(&s->config, s->store, &ignored) == RC_OK) {
        fprintf(stderr, "warning: the object %s in %s is %s; continuing without it\n",
                BACKUP_MARKER_NAME, backup_store_url(s->store),
                rc == RC_CORRUPT ? "damaged" : "missing");
        return 0;
    }
    status = cli_fail(rc == RC_CORRUPT ? BACKUP_EXIT_FAILED : BACKUP_EXIT_UNKNOWN, "%s", err.text);
    suggest_new_marker(s, rc);
    return status;
}

void backup_close(struct backup_session *s)
{
    backup_store_close(s->store);
    backup_config_fini(&s->config);
    *s = (struct backup_session){0};
}
