#include "cmd/access/connect.h"

#include <stdio.h>

static void on_trouble(void *arg, const char *sentence)
{
    struct access_connection *c = arg;
    c->trouble = (struct err){0};
    err_set(&c->trouble, RC_CLOSED, "%s", sentence);
}

static struct client *new_client(struct access_connection *c, const struct survey_options *s,
                                 struct err *err)
{
    struct client_options opt = {.endpoints = s->endpoints,
                                 .endpoints_n = s->endpoints_n,
                                 .user = s->user,
                                 .password = s->password,
                                 .token = s->token,
                                 .secure = s->secure,
                                 .dial_timeout_ms = c->calls.timeout_ms,
                                 .trouble = on_trouble,
                                 .arg = c};
    if (client_needs_tls(&opt)) {
        opt.tls = client_tls_new(&s->tls, err);
        if (!opt.tls)
            return NULL;
    }
    return client_new(c->settings.loop, &opt);
}

static const char *repeat_flags(struct access_connection *c)
{
    const struct survey_options *s = &c->settings.survey;
    AUTO(buf_fini) struct buf endpoints = {0};
    AUTO(buf_fini) struct buf flags = {0};
    for (size_t i = 0; i < s->endpoints_n; i++) {
        buf_append_slice(&endpoints, s->endpoints[i]);
        buf_append_u8(&endpoints, i + 1 < s->endpoints_n ? ',' : '\0');
    }
    if (c->settings.context.endpoints == ENDPOINTS_BY_FLAG) {
        buf_append_str(&flags, " --endpoints ");
        rule_append_shell_word(&flags, (const char *)endpoints.p);
    }
    buf_append_str(&flags, c->settings.context.ctl_flags);
    return arena_string(&c->calls.arena, buf_slice(&flags));
}

static enum rc read_cluster(struct access_connection *c, struct err *err)
{
    const struct survey_options *s = &c->settings.survey;
    if (c->settings.failure.rc != RC_OK)
        return err_set(err, RC_INVALID, "%s", c->settings.failure.text);
    c->ctl_flags = repeat_flags(c);
    c->calls.timeout_ms = s->timeout_ms ? s->timeout_ms : CALLS_TIMEOUT_MS;
    c->calls.client = new_client(c, s, err);
    if (!c->calls.client)
        return RC_INVALID;
    enum rc rc = client_login(c->calls.client, &c->calls.status);
    if (rc != RC_OK)
        return calls_explain(&c->calls, RC_INVALID, "log in", err);
    return access_cluster_read(&c->calls, &c->cluster, err);
}

bool access_connect(struct access_connection *c, const struct cli *cli)
{
    return access_connect_or_recover(c, cli, NULL);
}

bool access_connect_or_recover(struct access_connection *c, const struct cli *cli,
                               bool (*recover)(struct access_connection *c))
{
    struct err err = {0};
    *c = (struct access_connection){0};
    if (!ctl_connection_open(&c->settings, &cli->flags, NULL, false))
        return false;
    enum rc rc = read_cluster(c, &err);
    if (rc == RC_PERMISSION && recover && recover(c)) {
        err = (struct err){0};
        access_cluster_fini(&c->cluster);
        rc = access_cluster_read(&c->calls, &c->cluster, &err);
    }
    if (rc == RC_OK)
        return true;
    if (rc != RC_PERMISSION && c->trouble.rc != RC_OK &&
        c->calls.status.code == GRPC_DEADLINE_EXCEEDED)
        cli_fail(2, "cannot reach the cluster: %s (the connection settings come from %s)",
                 c->trouble.text, c->settings.source);
    else
        cli_fail(2, "%s", err.text);
    if (rc == RC_PERMISSION)
        fputs("Only a user with the role root may read all users and roles. Add --user root, or "
              "use such a user's certificate with --cert and --key.\n",
              stderr);
    return false;
}

void access_disconnect(struct access_connection *c)
{
    client_free(c->calls.client);
    calls_fini(&c->calls);
    access_cluster_fini(&c->cluster);
    if (c->settings.ctl)
        ctl_connection_close(&c->settings);
    *c = (struct access_connection){0};
}

struct client *access_connect_as(struct access_connection *c, struct slice user,
                                 struct slice password, bool certificate, struct err *err)
{
    struct survey_options s = c->settings.survey;
    s.user = user;
    s.password = password;
    s.token = (struct slice){0};
    if (!certificate)
        s.tls.cert = s.tls.key = "";
    return new_client(c, &s, err);
}
