#include "setup/connect/connection.h"

#include "core/base/secret.h"
#include "core/cli/password.h"
#include "etcd/client/outbound_route.h"

static enum rc ask_password(struct connection *c, struct err *err)
{
    struct input input = {0};
    enum rc rc = password_ask(&input, "Password: ", &c->choice.arena, &c->settings.password, err);
    secret_wipe(&input, sizeof(input));
    return rc;
}

static bool names_a_server(const struct connect_settings *s)
{
    for (size_t i = 0; i < s->endpoints_n; i++)
        if (s->endpoints[i].n > 0)
            return true;
    return false;
}

enum rc connect_prepare(struct connection *c, const struct connect_sources *from,
                        const struct connect_policy *policy, struct err *err)
{
    enum rc rc = connect_resolve(from, policy, &c->choice, err);
    if (rc == RC_OK)
        rc = blocking_loop_init(&c->loop, err);
    if (rc == RC_OK)
        rc = connect_complete(&c->choice, &c->loop, &c->settings, err);
    if (rc != RC_OK)
        return rc;
    if (!names_a_server(&c->settings)) {
        c->settings.endpoints_n = 0;
        return err_set(err, RC_NOT_FOUND, "no endpoints were found");
    }
    if (!connect_split_user(&c->settings) && ask_password(c, err) != RC_OK)
        return RC_INVALID;
    connect_route_outbound(c->loop.io, &c->settings,
                           c->choice.directory.applies ? &c->choice.directory.profile : NULL);
    struct bastion_options ssh = c->settings.ssh;
    if (from->avoid && connect_uses_route(&c->choice)) {
        ssh.avoid = from->avoid;
        ssh.avoid_arg = from->avoid_arg;
        ssh.notes.dir = NULL;
        ssh.one_attempt = true;
        ssh.refresh = NULL; /* it would log in again, on another thread */
    }
    return bastion_open(c->loop.io, &ssh, err);
}

void connect_route_outbound(struct io_loop *loop, const struct connect_settings *s,
                            const struct profile *directory)
{
    AUTO(buf_fini) struct buf urls = {0};
    if (connect_has_dial_order(s))
        buf_append(&urls, s->dial_order.urls, s->dial_order.n * sizeof(struct slice));
    else
        buf_append(&urls, s->endpoints, s->endpoints_n * sizeof(struct slice));
    if (directory) {
        const struct profile_settings *known = &directory->settings;
        buf_append(&urls, known->endpoints, known->endpoints_n * sizeof(struct slice));
    }
    outbound_route_open(loop, &(struct outbound_route_options){(const void *)urls.p,
                                                               urls.n / sizeof(struct slice),
                                                               s->tls, s->direct});
}

void connect_route_outbound_as(struct io_loop *loop, const struct profile *directory)
{
    const struct profile *p = directory;
    const struct connect_settings s = {
        .tls = {.cacert = p->servers, .cert = p->cert, .key = p->key}};
    connect_route_outbound(loop, &s, p);
}

static void on_trouble(void *arg, const char *sentence)
{
    struct connection *c = arg;
    c->calls.lost = (struct err){0};
    err_set(&c->calls.lost, RC_CLOSED, "%s", sentence);
    if (c->on_lost)
        c->on_lost(c->calls.lost.text);
}

enum rc connect_login(struct connection *c, struct err *err)
{
    struct client_options opt;
    if (c->settings.timeout_ms == 0)
        c->settings.timeout_ms = CALLS_TIMEOUT_MS;
    enum rc rc = connect_client_options(&c->settings, &opt, err);
    if (rc != RC_OK)
        return rc;
    opt.trouble = on_trouble;
    opt.arg = c;
    c->calls.timeout_ms = c->settings.timeout_ms;
    c->calls.client = client_new(&c->loop, &opt);
    return client_login(c->calls.client, &c->calls.status);
}

enum rc connect_open_loop(struct connection *c, const struct bastion_options *ssh, struct err *err)
{
    if (c->loop.io)
        return RC_OK;
    enum rc rc = blocking_loop_init(&c->loop, err);
    return rc == RC_OK ? bastion_open(c->loop.io, ssh, err) : rc;
}

enum rc connect_open(struct connection *c, const struct connect_settings *s, struct err *err)
{
    c->settings = *s;
    enum rc rc = connect_open_loop(c, &s->ssh, err);
    if (rc != RC_OK)
        return rc;
    connect_route_outbound(c->loop.io, s, NULL);
    return connect_login(c, err);
}

enum rc connect_open_urls(struct connection *c, const char *urls,
                          const struct connect_settings *with, struct err *err)
{
    struct slice *endpoints = arena_alloc(&c->choice.arena, strlen(urls) * sizeof(*endpoints));
    size_t n = 0;
    for (struct slice rest = slice_str(urls); rest.n > 0;)
        endpoints[n++] = slice_take_until(&rest, ',');
    if (n == 0)
        return err_set(err, RC_INVALID, "\"%s\" contains no URL", urls);
    c->urls = urls;
    struct connect_settings s = *with;
    s.endpoints = endpoints;
    s.endpoints_n = n;
    s.timeout_ms = CONNECT_CALL_MS;
    enum rc rc = connect_open(c, &s, err);
    if (rc == RC_OK)
        rc = calls_run(&c->calls, METHOD_STATUS, &(struct pb_status_request){0}, NULL);
    return c->calls.client ? connect_explain(c, rc, err) : err->rc;
}

enum rc connect_explain(const struct connection *c, enum rc rc, struct err *err)
{
    if (rc == RC_OK)
        return rc;
    if (c->calls.status.code == GRPC_DEADLINE_EXCEEDED && c->calls.lost.rc != RC_OK)
        return err_set(err, RC_TIMEOUT, "%s; no response within %u s", c->calls.lost.text,
                       CONNECT_CALL_MS / 1000);
    const struct err why = calls_failure(&c->calls);
    return err_set(err, RC_PROTOCOL, "%s: %s", c->urls, why.text);
}

void connect_close_client(struct connection *c)
{
    client_free(c->calls.client);
    calls_fini(&c->calls);
    c->calls = (struct calls){0};
}

void connect_close(struct connection *c)
{
    connect_close_client(c);
    blocking_loop_fini(&c->loop);
    connect_choice_fini(&c->choice);
    *c = (struct connection){0};
}
