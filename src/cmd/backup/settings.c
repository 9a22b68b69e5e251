#include "cmd/backup/settings.h"

#include "backup/config/settings.h"
#include "backup/seal/key_file.h"
#include "backup/store/location.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/text/shell_quote.h"
#include "setup/connect/resolve.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static void append_word(struct buf *out, const char *word)
{
    AUTO(mem_free_at) char *quoted = shell_word(word);
    buf_printf(out, " %s", quoted);
}

static const char *repeat_flags(struct backup_session *s)
{
    AUTO(buf_fini) struct buf words = {0};
    if (s->cli->args.n > 0)
        append_word(&words, s->cli->args.v[0]);
    for (size_t i = 0; i < s->cli->flags.n; i++) {
        const struct flag_value *v = &s->cli->flags.v[i];
        const char *name = v->flag->name;
        if (!v->changed || (strcmp(name, "config") != 0 && strncmp(name, "s3-", 3) != 0))
            continue;
        buf_printf(&words, " --%s", name);
        if (v->flag->type == FLAG_STRING)
            append_word(&words, (const char *)v->text.p);
        else if (!v->boolean)
            buf_append_str(&words, "=false");
    }
    return arena_string(&s->config.arena, buf_slice(&words));
}

int backup_session_begin(struct backup_session *s, const struct cli *cli)
{
    char quoted[TEXT_QUOTED_MAX];
    const char *format = flag_given(&cli->flags, "write-out");
    const char *config = flag_given(&cli->flags, "config");
    *s = (struct backup_session){.cli = cli, .key_file = "", .key_location = "", .file_target = ""};
    backup_config_init(&s->config);
    s->flags = repeat_flags(s);
    s->json = format && strcmp(format, "json") == 0;
    if (format && !s->json && strcmp(format, "simple") != 0)
        return cli_usage_error(cli, "--write-out is %s; expected json or simple",
                               text_quote(slice_str(format), quoted));
    if (cli->args.n > 1)
        return cli_usage_error(cli, "unexpected argument %s; the only argument is the backup's URL",
                               text_quote(slice_str(cli->args.v[1]), quoted));
    if (cli->args.n == 1 && text_trim(slice_str(cli->args.v[0])).n == 0)
        return cli_usage_error(cli, "the backup's URL is empty");
    if (config && !*config)
        return cli_usage_error(cli, "--config is empty");
    return 0;
}

/* ---- --key ---- */

/* etcdctl's --key is the key of --cert, and operators paste their usual connection flags. */
static bool is_tls_key(struct slice text)
{
    return text_contains(text, "PRIVATE KEY-----") && !text_contains(text, "OPENSSH PRIVATE KEY");
}

static void remember_key_file(struct backup_session *s, const char *path, struct slice text)
{
    AUTO(buf_fini) struct buf location = {0};
    key_file_location(text, &location);
    s->key_file = path;
    s->key_location = arena_string(&s->config.arena, buf_slice(&location));
}

int backup_session_read_keys(struct backup_session *s, struct backup_keys *keys,
                             const char **cert_key)
{
    const struct flag_value *files = flag_strings(&s->cli->flags, "key");
    bool has_cert = flag_changed(&s->cli->flags, "cert") || backup_variable("cert");
    for (size_t i = 0; i < files->list_n; i++) {
        AUTO(secret_buf_fini) struct buf text = {0};
        const char *path = files->list[i];
        struct err err = {0};
        if (!*path)
            return cli_usage_error(s->cli, "--key is empty");
        if (strcasestr(path, AGE_IDENTITY_PREFIX))
            return backup_fail(BACKUP_EXIT_UNKNOWN,
                               "--key expects a file name, not the key itself; save the key in a "
                               "file, or pass it on standard input with --key -");
        if (atomic_file_read(path, &text, &err) != RC_OK)
            return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot read the key: %s", err.text);
        if (has_cert && is_tls_key(buf_slice(&text))) {
            *cert_key = path;
            continue;
        }
        if (key_file_parse(buf_slice(&text), keys, &err) != RC_OK)
            return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot use %s as the restore key: %s", path,
                               err.text);
        if (!*s->key_file)
            remember_key_file(s, path, buf_slice(&text));
    }
    return 0;
}

/* ---- backup.yaml ---- */

/* Another user can leave a backup.yaml in a directory such as /tmp. */
static bool is_foreign(const struct backup_session *s, const char *path)
{
    struct stat st;
    const char *variable = environment_get(BACKUP_CONFIG_VARIABLE);
    if (flag_given(&s->cli->flags, "config") || (variable && *variable) ||
        strcmp(path, BACKUP_CONFIG_FILE) != 0)
        return false;
    return lstat(path, &st) != 0 || (st.st_uid != 0 && st.st_uid != geteuid());
}

enum rc backup_session_read_config(struct backup_session *s, const char *path, struct err *err)
{
    enum rc rc = backup_config_read(&s->config, path, err);
    if (rc != RC_OK || !is_foreign(s, path))
        return rc;
    for (size_t i = 0; i < backup_settings_n; i++) {
        const struct backup_setting *setting = &backup_settings[i];
        if ((setting->type == BACKUP_SETTING_COMMAND || setting->type == BACKUP_SETTING_FILE) &&
            !backup_setting_is_default(&s->config, setting))
            return err_set(err, RC_PERMISSION,
                           "./%s belongs to another user and sets %s; if you trust the file, add "
                           "--config %s",
                           path, setting->name, path);
    }
    fprintf(stderr, "warning: using ./%s, which belongs to another user\n", path);
    return RC_OK;
}

/* ---- Overrides ---- */

static bool is_given(const struct backup_session *s, const char *name)
{
    return flag_changed(&s->cli->flags, name) || backup_variable(name);
}

static void reset(struct backup_config *c, const char *name)
{
    backup_setting_reset(c, backup_setting_find(slice_str(name)));
}

/* Forget the file's settings that belong to something that the command line replaces. */
static void reset_replaced(struct backup_session *s)
{
    struct backup_config *c = &s->config;
    const char *user = flag_given(&s->cli->flags, "user");
    user = user ? user : backup_variable("user");
    /* A variable is easily left over from work on another cluster. */
    const char *endpoints = backup_variable("endpoints");
    if (endpoints && *c->cluster.endpoints && strcmp(endpoints, c->cluster.endpoints) != 0 &&
        !flag_changed(&s->cli->flags, "endpoints"))
        s->endpoints_from_variable = true;
    if (is_given(s, "endpoints") || is_given(s, "seeds") || is_given(s, "discovery-srv")) {
        reset(c, "endpoints");
        reset(c, "seeds");
        reset(c, "discovery-srv");
    }
    if (is_given(s, "cert"))
        reset(c, "cert-key");
    if (is_given(s, "auth-jwt-token"))
        reset(c, "user");
    if (is_given(s, "password") || is_given(s, "auth-jwt-token") ||
        (user && strcmp(user, c->cluster.user) != 0))
        reset(c, "password-file");
}

static int set(struct backup_config *c, const char *name, const char *text, const char *source)
{
    struct err err = {0};
    /* The settings never hold the password of NAME:PASSWORD. */
    struct slice value = slice_before(slice_str(text), strcmp(name, "user") == 0 ? ':' : '\0');
    if (backup_setting_set(c, backup_setting_find(slice_str(name)), value, NULL, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "invalid %s: %s", source, err.text);
    return 0;
}

/* A directory may hold a copy of the bucket that the file describes. */
static int override_target(struct backup_config *c, const char *url)
{
    struct backup_location target = {0};
    struct err err = {0};
    if (backup_location_parse(url, &target, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    for (size_t i = 0; i < backup_settings_n && target.directory; i++)
        if (backup_settings[i].group == BACKUP_GROUP_TARGET)
            backup_setting_reset(c, &backup_settings[i]);
    c->target = arena_string(&c->arena, slice_str(target.url));
    backup_location_fini(&target);
    return 0;
}

static int override_by_flag(struct backup_session *s, const struct flag_value *v)
{
    const char *name = v->flag->name;
    if (strcmp(name, "keep") == 0 && v->number == 0 &&
        strcmp(command_name(s->cli->command), "prune") == 0) {
        s->config.keep_ms = 0;
        return 0;
    }
    const char *text = flag_value_text(v, &s->config.arena);
    AUTO(mem_free_at) char *source = mem_printf("--%s", name);
    return set(&s->config, name, text, source);
}

static void variable_name(const char *name, struct buf *out)
{
    if (strcmp(name, "client-dir") == 0)
        buf_append_str(out, "MOAT_CLIENT_DIR");
    else
        environment_name(&connect_program, connect_setting_name(name), out);
    buf_append_u8(out, '\0');
}

static int override_by_variable(struct backup_config *c, const char *name)
{
    AUTO(buf_fini) struct buf source = {0};
    const char *value = backup_variable(name);
    if (!value)
        return 0;
    variable_name(name, &source);
    return set(c, name, value, (const char *)source.p);
}

int backup_session_override(struct backup_session *s, const char *cert_key)
{
    const struct cli *cli = s->cli;
    s->file_target = s->config.target;
    reset_replaced(s);
    int status = cli->args.n > 0 ? override_target(&s->config, cli->args.v[0]) : 0;
    for (size_t i = 0; i < backup_settings_n && status == 0; i++)
        if (backup_settings[i].group == BACKUP_GROUP_CLUSTER)
            status = override_by_variable(&s->config, backup_settings[i].name);
    if (status == 0 && cert_key)
        status = set(&s->config, "cert-key", cert_key, "--key");
    for (size_t i = 0; i < cli->flags.n && status == 0; i++) {
        const struct flag_value *v = &cli->flags.v[i];
        if (v->changed && backup_setting_find(slice_str(v->flag->name)))
            status = override_by_flag(s, v);
    }
    return status;
}

/* ---- Names and values ---- */

void backup_append_location(const struct backup_config *c, struct buf *out)
{
    AUTO(mem_free_at) char *url = shell_word(c->target);
    buf_append_str(out, url);
    for (size_t i = 0; i < backup_settings_n; i++) {
        const struct backup_setting *setting = &backup_settings[i];
        if (strncmp(setting->name, "s3-", 3) != 0 || backup_setting_is_default(c, setting))
            continue;
        AUTO(mem_free_at) char *text = backup_setting_text(c, setting);
        buf_printf(out, " --%s", setting->name);
        if (setting->type != BACKUP_SETTING_BOOL)
            append_word(out, text);
    }
}

const char *backup_variable(const char *name)
{
    AUTO(buf_fini) struct buf variable = {0};
    variable_name(name, &variable);
    const char *value = environment_get((const char *)variable.p);
    return value && *value ? value : NULL;
}
