#include "cmd/backup/cluster.h"

#include "backup/config/settings.h"
#include "cmd/backup/settings.h"
#include "cmd/ctl/ctl.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/text/encoding.h"
#include "net/fetch/endpoint.h"
#include "setup/profile/renew.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- Settings ---- */

/* `moat ctl` rejects a flag whose variable exists, even if it is empty. Here the flag wins. */
static void set_flag(struct flag_values *flags, const char *name, const char *text)
{
    AUTO(buf_fini) struct buf variable = {0};
    struct flag_value *v = flag_find(flags, slice_str(backup_ctl_flag_name(name)));
    if (!v)
        return;
    must(flag_value_set(v, text, NULL) == RC_OK); /* the text has been parsed before */
    backup_variable_name(name, &variable);
    unsetenv((const char *)variable.p); /* NOLINT(concurrency-mt-unsafe): see the header */
}

/* The password is the file's first line. Blanks may be part of it. */
static int read_password(const char *path, struct flag_values *flags)
{
    AUTO(secret_buf_fini) struct buf bytes = {0};
    AUTO(secret_buf_fini) struct buf text = {0};
    struct err err = {0};
    if (atomic_file_read(path, &bytes, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot read the password: %s", err.text);
    encoding_normalize(buf_slice(&bytes), &text);
    text.n = slice_before(buf_slice(&text), '\n').n;
    if (text.n == 0)
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "cannot read the password: the first line of %s is empty", path);
    buf_append_u8(&text, '\0');
    set_flag(flags, "password", (const char *)text.p);
    return 0;
}

/* Translate the settings and the remaining flags into flags of `moat ctl`. */
static int make_ctl_flags(const struct backup_session *s, struct flag_values *out)
{
    const struct backup_config_cluster *cluster = &s->config.cluster;
    flag_values_add(out, ctl_program.flags, ctl_program.flags_n);
    for (size_t i = 0; i < backup_settings_n; i++) {
        const struct backup_setting *setting = &backup_settings[i];
        if (setting->group != BACKUP_GROUP_CLUSTER ||
            backup_setting_is_default(&s->config, setting))
            continue;
        /* ETCDCTL_USER may have a password, which the settings do not hold. */
        if (strcmp(setting->name, "user") == 0 && backup_variable("user"))
            continue;
        AUTO(mem_free_at) char *text = backup_setting_text(&s->config, setting);
        set_flag(out, setting->name, text);
    }
    for (size_t i = 0; i < s->cli->flags.n; i++) {
        const struct flag_value *v = &s->cli->flags.v[i];
        const char *name = v->flag->name;
        const struct flag_value *to = flag_find(out, slice_str(backup_ctl_flag_name(name)));
        if (!v->changed || !to || to->flag->type != v->flag->type ||
            (to->changed && strcmp(name, "user") != 0))
            continue;
        AUTO(mem_free_at) char *text = backup_flag_text(v);
        set_flag(out, name, text);
    }
    if (*cluster->client_dir) /* NOLINTNEXTLINE(concurrency-mt-unsafe): see the header */
        setenv("MOAT_CLIENT_DIR", cluster->client_dir, 1);
    if (*cluster->password_file && !*cluster->user)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "there is a password file but no user; add --user");
    if (*cluster->cert && !*cluster->cert_key)
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "the client certificate %s has no private key; add --cert-key FILE",
                           cluster->cert);
    return *cluster->password_file ? read_password(cluster->password_file, out) : 0;
}

int backup_cluster_open(struct backup_cluster *c, const struct backup_session *s)
{
    AUTO(flag_values_fini) struct flag_values flags = {0};
    const struct err *failure = &c->settings.failure;
    int64_t timeout_ms = s->config.cluster.command_timeout_ms;
    *c = (struct backup_cluster){.timeout_ms = timeout_ms ? (uint64_t)timeout_ms : BACKUP_CALL_MS};
    if (s->endpoints_from_variable)
        fprintf(stderr, "warning: using %s from ETCDCTL_ENDPOINTS, not the endpoints in %s\n",
                s->config.cluster.endpoints, s->config.path);
    int status = make_ctl_flags(s, &flags);
    if (status != 0)
        return status;
    if (!ctl_connection_open_with_prefix(&c->settings, &flags, BACKUP_ERROR_PREFIX))
        return BACKUP_EXIT_UNKNOWN;
    /* If the flags are set, only the login to the SSH host can have failed. */
    if (!c->settings.flags || failure->rc == RC_PERMISSION || failure->rc == RC_FOREIGN)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", failure->text);
    if (failure->rc != RC_OK)
        fprintf(stderr, "warning: %s\n", failure->text);
    c->route = bastion_options_of(c->settings.flags);
    return 0;
}

static uint64_t flag_ms(const struct backup_cluster *c, const char *name)
{
    int64_t ns = flag_duration(c->settings.flags, name);
    return ns > 0 ? (uint64_t)ns / NS_PER_MS : 0;
}

enum rc backup_cluster_options(const struct backup_cluster *c, struct client_options *out,
                               struct err *err)
{
    const struct survey_options *s = &c->settings.survey;
    *out = (struct client_options){.endpoints = s->endpoints,
                                   .endpoints_n = s->endpoints_n,
                                   .user = s->user,
                                   .password = s->password,
                                   .token = s->token,
                                   .secure = s->secure,
                                   .dial_timeout_ms = c->timeout_ms,
                                   .keepalive_ms = flag_ms(c, "keepalive-time"),
                                   .keepalive_timeout_ms = flag_ms(c, "keepalive-timeout")};
    if (!client_needs_tls(out))
        return RC_OK;
    out->tls = client_tls_new(&s->tls, err);
    return out->tls ? RC_OK : RC_INVALID;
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

int backup_cluster_check(const struct backup_cluster *c)
{
    const struct survey_options *s = &c->settings.survey;
    struct client_options opt;
    struct err err = {0};
    for (size_t i = 0; i < s->endpoints_n; i++)
        if (check_endpoint(s->endpoints[i]) != 0)
            return BACKUP_EXIT_UNKNOWN;
    if (s->user.n > 0 && s->password.n == 0 && s->token.n == 0)
        return backup_fail(
            BACKUP_EXIT_UNKNOWN,
            "the password is empty; give --user NAME:PASSWORD, or add --password-file");
    if (backup_cluster_options(c, &opt, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    tls_free(opt.tls);
    return 0;
}

/* ---- Blocking calls ---- */

static void on_trouble(void *arg, const char *sentence)
{
    struct backup_cluster *c = arg;
    c->trouble = (struct err){0};
    err_set(&c->trouble, RC_CLOSED, "%s", sentence);
}

int backup_cluster_connect(struct backup_cluster *c, const struct backup_session *s)
{
    struct err err = {0};
    int status = backup_cluster_open(c, s);
    if (status == 0 && backup_cluster_login(c, &err) != RC_OK)
        status = backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    return status;
}

enum rc backup_cluster_login(struct backup_cluster *c, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct pb_status_request request = {0};
    struct pb_status_response response;
    struct client_options opt;
    struct err why = {0};
    enum rc rc = backup_cluster_options(c, &opt, err);
    if (rc != RC_OK)
        return rc;
    /* A backup can have values of any size that a server accepts, so the server decides. */
    opt.send_max = CLIENT_RECV_MAX_DEFAULT;
    opt.trouble = on_trouble;
    opt.arg = c;
    client_free(c->client);
    c->client = client_new(c->settings.loop, &opt);
    if (client_login(c->client, &c->status) != RC_OK) {
        rc = backup_cluster_failed(c, &why);
        return err_set(err, rc, "cannot log in to the cluster as %.*s: %s", (int)opt.user.n,
                       (const char *)opt.user.p, why.text);
    }
    /* Some versions of etcd refuse Status to ordinary users, but a refusal is an answer too. */
    rc = backup_cluster_call(c, METHOD_STATUS, &request, &arena, &response, &why);
    if (rc != RC_OK && rc != RC_PERMISSION)
        return err_set(err, rc, "cannot reach the cluster: %s", why.text);
    return RC_OK;
}

enum rc backup_cluster_call(struct backup_cluster *c, enum wire_method_id m, const void *request,
                            struct arena *arena, void *response, struct err *err)
{
    const struct client_request call = {m, request, blocking_deadline(c->timeout_ms)};
    if (client_unary(c->client, &call, arena, response, &c->status) != RC_OK)
        return backup_cluster_failed(c, err);
    c->trouble = (struct err){0};
    return RC_OK;
}

/* For Snapshot and HashKV, etcd 3.4 sends its internal "auth:" errors with the code Unknown. */
static bool is_refusal(const struct client_status *s)
{
    return s->code == GRPC_PERMISSION_DENIED || s->code == GRPC_UNAUTHENTICATED ||
           client_status_is(s, ETCD_USER_EMPTY) || client_status_is(s, ETCD_AUTH_FAILED) ||
           slice_has_prefix(buf_slice(&s->text), SLICE_LIT("auth: "));
}

enum rc backup_cluster_failed(const struct backup_cluster *c, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct client_status *s = &c->status;
    bool silent = s->code == GRPC_DEADLINE_EXCEEDED || s->code == GRPC_UNAVAILABLE;
    if (silent && c->trouble.rc != RC_OK) {
        const struct profile *identity = c->settings.identity;
        if (identity && renew_explain(identity, c->trouble.text, err) != RC_OK)
            return RC_CLOSED;
        return err_set(err, RC_CLOSED, "%s%s", c->trouble.text,
                       c->settings.guessed ? "; name the cluster with --endpoints" : "");
    }
    client_status_print(s, &text);
    buf_append_str(&text, s->explain.n > 0 ? "; " : "");
    buf_append_slice(&text, buf_slice(&s->explain));
    buf_append_u8(&text, '\0');
    enum rc rc = silent ? RC_CLOSED : is_refusal(s) ? RC_PERMISSION : RC_IO;
    return err_set(err, rc, "%s", (const char *)text.p);
}

void backup_cluster_renew(struct backup_cluster *c)
{
    if (c->settings.identity)
        renew_if_due(c->settings.identity, c->settings.loop);
}

void backup_cluster_close(struct backup_cluster *c)
{
    client_free(c->client);
    client_status_fini(&c->status);
    if (c->settings.ctl)
        ctl_connection_close(&c->settings);
    *c = (struct backup_cluster){0};
}
