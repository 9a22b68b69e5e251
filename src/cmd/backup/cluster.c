#include "cmd/backup/cluster.h"

#include "backup/config/settings.h"
#include "cmd/backup/settings.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/encoding.h"
#include "net/fetch/endpoint.h"
#include "setup/profile/renew.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- Settings ---- */

/* The password is the file's first line. Blanks may be part of it. */
static int read_password(const char *path, struct buf *text)
{
    AUTO(secret_buf_fini) struct buf bytes = {0};
    struct err err = {0};
    if (atomic_file_read(path, &bytes, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot read the password: %s", err.text);
    encoding_normalize(buf_slice(&bytes), text);
    text->n = slice_before(buf_slice(text), '\n').n;
    if (text->n == 0)
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "cannot read the password: the first line of %s is empty", path);
    buf_append_u8(text, '\0');
    return 0;
}

/* Return the number of values in out. */
static size_t list_values(const struct backup_session *s, struct arena *arena,
                          struct connect_value *out)
{
    /* --user and its variable may have a password, which the settings do not hold. */
    bool user_given = flag_changed(&s->cli->flags, "user") || backup_variable("user");
    size_t n = 0;
    for (size_t i = 0; i < backup_settings_n; i++) {
        const struct backup_setting *setting = &backup_settings[i];
        if (backup_setting_is_default(&s->config, setting) ||
            (user_given && strcmp(setting->name, "user") == 0))
            continue;
        AUTO(mem_free_at) char *text = backup_setting_text(&s->config, setting);
        out[n++] = (struct connect_value){connect_setting_name(setting->name),
                                          arena_string(arena, slice_str(text))};
    }
    return n;
}

static int check_credentials(const struct backup_config_cluster *cluster, struct buf *password)
{
    if (*cluster->password_file && !*cluster->user)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "there is a password file but no user; add --user");
    if (*cluster->cert && !*cluster->cert_key)
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "the client certificate %s has no private key; add --cert-key FILE",
                           cluster->cert);
    return *cluster->password_file ? read_password(cluster->password_file, password) : 0;
}

int backup_cluster_open(struct connection *c, const struct backup_session *s)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(secret_buf_fini) struct buf password = {0};
    const char *directory = s->config.cluster.client_dir;
    struct err err = {0};
    if (s->endpoints_from_variable)
        fprintf(stderr, "warning: using %s from ETCDCTL_ENDPOINTS, not the endpoints in %s\n",
                s->config.cluster.endpoints, s->config.path);
    int status = check_credentials(&s->config.cluster, &password);
    if (status != 0)
        return status;
    struct connect_value *values = arena_alloc(&arena, (backup_settings_n + 1) * sizeof(*values));
    size_t n = list_values(s, &arena, values);
    if (password.n > 0)
        values[n++] = (struct connect_value){"password", (const char *)password.p};
    const struct connect_sources sources = {.file = values,
                                            .file_n = n,
                                            .flags = &s->cli->flags,
                                            .directory = *directory ? directory : NULL};
    enum rc rc = connect_prepare(c, &sources, &connect_policy_backup, &err);
    cli_print(&c->choice.warnings, stderr);
    if (c->settings.endpoints_n == 0 || rc == RC_INVALID || rc == RC_PERMISSION || rc == RC_FOREIGN)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    if (rc != RC_OK)
        fprintf(stderr, "warning: %s\n", err.text);
    c->calls.lost = err;
    if (c->settings.timeout_ms == 0)
        c->settings.timeout_ms = BACKUP_CALL_MS;
    return 0;
}

/* The client accepts any text, and finds a mistake only when it connects. */
static int check_endpoint(struct slice text)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint e;
    char quoted[TEXT_QUOTED_MAX];
    fetch_endpoint_parse(text, &e);
    bool unknown_scheme = e.bare && strstr(e.text, "://");
    bool port_too_large = e.port && strtoull(e.port, NULL, 10) > UINT16_MAX;
    bool has_space = strchr(e.text, ' ');
    if (e.path || (text.n > 0 && !unknown_scheme && !port_too_large && !has_space))
        return 0;
    return backup_fail(
        BACKUP_EXIT_UNKNOWN,
        "invalid endpoint %s; expected comma-separated URLs such as https://10.0.0.1:2379",
        text_quote(text, quoted));
}

int backup_cluster_check(const struct connection *c)
{
    const struct connect_settings *s = &c->settings;
    struct client_options opt;
    struct err err = {0};
    for (size_t i = 0; i < s->endpoints_n; i++)
        if (check_endpoint(s->endpoints[i]) != 0)
            return BACKUP_EXIT_UNKNOWN;
    if (s->user.n > 0 && s->password.n == 0 && s->token.n == 0)
        return backup_fail(
            BACKUP_EXIT_UNKNOWN,
            "the password is empty; give --user NAME:PASSWORD, or add --password-file");
    if (connect_client_options(s, &opt, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    tls_destroy(opt.tls);
    return 0;
}

/* ---- Logging in ---- */

static enum rc explain(const struct connection *c, struct err *err)
{
    const struct connect_directory *directory = &c->choice.directory;
    const struct err *lost = &c->calls.lost;
    enum grpc_code code = c->calls.status.code;
    bool silent = code == GRPC_DEADLINE_EXCEEDED || code == GRPC_UNAVAILABLE;
    if (!silent || lost->rc == RC_OK) {
        *err = calls_failure(&c->calls);
        return silent ? RC_CLOSED : err->rc;
    }
    if (directory->identity && renew_explain(&directory->profile, lost->text, err) != RC_OK)
        return RC_CLOSED;
    return err_set(err, RC_CLOSED, "%s%s", lost->text,
                   connect_is_guess(&c->choice) ? "; name the cluster with --endpoints" : "");
}

enum rc backup_cluster_login(struct connection *c, struct err *err)
{
    const struct slice user = c->settings.user;
    struct err why = {0};
    /* A backup can have values of any size that a server accepts, so the server decides. */
    c->settings.send_max = CLIENT_RECV_MAX_DEFAULT;
    enum rc rc = connect_login(c, err);
    if (!c->calls.client)
        return rc;
    if (rc != RC_OK) {
        rc = explain(c, &why);
        return err_set(err, rc, "cannot log in to the cluster as %.*s: %s", (int)user.n,
                       (const char *)user.p, why.text);
    }
    if (calls_run(&c->calls, METHOD_STATUS, &(struct pb_status_request){0}, NULL) == RC_OK)
        return RC_OK;
    /* Some versions of etcd refuse Status to ordinary users, but a refusal is an answer too. */
    rc = explain(c, &why);
    return rc == RC_PERMISSION ? RC_OK : err_set(err, rc, "cannot reach the cluster: %s", why.text);
}
