#include "etcd/client/client.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "etcd/client/connector.h"
#include "net/http/drain.h"
#include "net/tls/layer.h"
#include "wire/table.h"

#include <stdio.h>
#include <stdlib.h>

struct client {
    struct blocking_loop *loop;
    struct client_options opt;
    struct connector connector;
    struct buf user;
    struct buf password;
    struct buf token;
    struct client_unary *login; /* the login in progress, or NULL */
    unsigned logins;            /* number of finished logins, including failed ones */
};

bool client_needs_tls(const struct client_options *opt)
{
    for (size_t i = 0; i < opt->endpoints_n; i++)
        if (slice_has_prefix(opt->endpoints[i], SLICE_LIT("https://")) ||
            slice_has_prefix(opt->endpoints[i], SLICE_LIT("unixs:")))
            return true;
    return opt->secure;
}

struct tls *client_tls_new(const struct tls_options *opt, struct err *err)
{
    struct tls_options with = *opt;
    if (!with.protocols)
        with.protocols = "h2";
    struct tls *tls = tls_new(&with, err);
    if (tls)
        tls_set_drain(tls, http_conn_drain);
    return tls;
}

struct client *client_new(struct blocking_loop *loop, const struct client_options *opt)
{
    struct client *c = mem_zalloc(sizeof(*c));
    must(opt->endpoints_n > 0);
    must(!opt->secure || opt->tls);
    c->loop = loop;
    c->opt = *opt;
    if (c->opt.keepalive_ms > 0 && c->opt.keepalive_ms < CLIENT_KEEPALIVE_MS_MIN)
        c->opt.keepalive_ms = CLIENT_KEEPALIVE_MS_MIN;
    if (c->opt.send_max == 0)
        c->opt.send_max = CLIENT_SEND_MAX_DEFAULT;
    if (c->opt.recv_max == 0)
        c->opt.recv_max = CLIENT_RECV_MAX_DEFAULT;
    connector_init(&c->connector, loop->io, &c->opt);
    buf_append_slice(&c->user, opt->user);
    buf_append_slice(&c->password, opt->password);
    buf_append_slice(&c->token, opt->token);
    return c;
}

void client_free(struct client *c)
{
    if (!c)
        return;
    client_unary_free(c->login);
    connector_fini(&c->connector);
    tls_destroy(c->opt.tls);
    buf_fini(&c->user);
    secret_buf_fini(&c->password);
    secret_buf_fini(&c->token);
    free(c);
}

size_t client_endpoint_count(const struct client *c)
{
    return c->connector.count;
}

void client_changed(struct client *c)
{
    if (c->opt.changed)
        c->opt.changed(c->opt.arg);
}

struct blocking_loop *client_loop_of(struct client *c)
{
    return c->loop;
}

/* ---- Connecting ---- */

uint64_t client_dial_deadline(const struct client *c)
{
    return c->opt.dial_timeout_ms ? blocking_deadline(c->opt.dial_timeout_ms) : BLOCKING_FOREVER;
}

static enum rc stopped(struct client_status *status)
{
    client_status_set(status, GRPC_CANCELED, "context canceled");
    return RC_CANCELED;
}

static enum rc too_late(struct client_status *status)
{
    client_status_set(status, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    return RC_TIMEOUT;
}

/* Like client_ready, but fails with RC_TIMEOUT once the deadline has passed. */
static enum rc ready_until(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                           struct client_status *status)
{
    enum rc rc = client_ready(c, m);
    if (rc == RC_OK || blocking_now_ns() < deadline_ns)
        return rc;
    connector_expire(&c->connector);
    return too_late(status);
}

/* If a request of n bytes exceeds opt.send_max, set *status and return true. */
static bool is_too_long(const struct client *c, size_t n, struct client_status *status)
{
    if (n <= c->opt.send_max)
        return false;
    client_status_set(status, GRPC_RESOURCE_EXHAUSTED,
                      "trying to send message larger than max (%zu vs. %zu)", n, c->opt.send_max);
    return true;
}

static struct client_call *begin(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                                 bool require_leader)
{
    struct client_header headers[3];
    size_t n = 0;
    char timeout[32];
    if (c->token.n > 0 && m != METHOD_AUTHENTICATE)
        headers[n++] = (struct client_header){"token", buf_slice(&c->token)};
    if (require_leader)
        headers[n++] = (struct client_header){"hasleader", SLICE_LIT("true")};
    if (deadline_ns != BLOCKING_FOREVER) {
        uint64_t now = blocking_now_ns();
        uint64_t left = deadline_ns > now ? (deadline_ns - now) / NS_PER_MS : 0;
        /* gRPC's PROTOCOL-HTTP2 allows at most eight digits in a timeout. */
        snprintf(timeout, sizeof(timeout), "%um", (unsigned)(left < 99999999u ? left : 99999999u));
        headers[n++] = (struct client_header){"grpc-timeout", slice_str(timeout)};
    }
    return client_call_new(c->connector.conn, wire_methods[m].path, headers, n);
}

/* ---- Calls ---- */

enum rc client_ready(struct client *c, enum wire_method_id m)
{
    return connector_ready(&c->connector, !wire_methods[m].repeatable);
}

enum rc client_connect(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                       struct client_status *status)
{
    enum rc rc;
    while ((rc = ready_until(c, m, deadline_ns, status)) == RC_AGAIN)
        if (blocking_loop_wait(c->loop, deadline_ns, c->loop->stop_fd))
            return stopped(status);
    return rc;
}

struct client_call *client_open(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                                bool require_leader, struct client_status *status)
{
    enum rc rc = client_connect(c, m, deadline_ns, status);
    return rc == RC_OK ? begin(c, m, deadline_ns, require_leader) : NULL;
}

void client_send(struct client_call *call, enum wire_method_id m, const void *request)
{
    struct buf message = {0};
    wire_encode(wire_methods[m].request, request, &message);
    client_call_send(call, buf_slice(&message));
    buf_fini(&message);
}

struct client_call *client_start(struct client *c, const struct client_request *request,
                                 struct client_status *status)
{
    enum wire_method_id m = request->method;
    if (is_too_long(c, wire_encoded_len(wire_methods[m].request, request->message), status))
        return NULL;
    struct client_call *call = client_open(c, m, request->deadline_ns, false, status);
    if (call) {
        client_send(call, m, request->message);
        client_call_finish(call);
    }
    return call;
}

uint64_t client_call_lost(struct client *c, const struct client_call *call)
{
    const struct connector *k = &c->connector;
    connector_call_failed(&c->connector, client_call_turn(call), client_call_is_served(call),
                          client_call_status(call));
    struct backoff b = {.last_ms = CLIENT_RETRY_MS};
    for (size_t n = k->failures / k->count; n > 1 && b.last_ms < CLIENT_RETRY_MS_MAX; n--)
        backoff_next(&b, CLIENT_RETRY_MS, CLIENT_RETRY_MS_MAX);
    return blocking_now_ns() + b.last_ms * NS_PER_MS;
}

enum rc client_await(struct client *c, struct client_call *call, uint64_t deadline_ns,
                     struct buf *out)
{
    for (;;) {
        enum rc rc = client_call_next(call, out);
        if (rc != RC_AGAIN)
            return rc;
        if (blocking_now_ns() >= deadline_ns)
            return RC_TIMEOUT;
        if (blocking_loop_wait(c->loop, deadline_ns, c->loop->stop_fd))
            return RC_CANCELED;
    }
}

/* ---- Unary calls, with retries ---- */

struct client_unary {
    struct client *client;
    enum wire_method_id method;
    uint64_t deadline_ns;
    struct buf request;
    struct buf answer;
    struct client_call *call; /* the current attempt */
    unsigned attempts;
    struct timer timer; /* fires when the retry delay ends, or at the deadline */
    bool resting;
    bool answered;
    bool renewing; /* the token must be renewed before the next attempt */
    bool renewed;
    /* Value of client->logins when the attempt began. If it has changed, another call has already
     * tried to renew the token. */
    unsigned logins;
};

static void start_timer(struct client_unary *u, uint64_t delay_ms)
{
    uint64_t until =
        u->resting ? min_u64(blocking_deadline(delay_ms), u->deadline_ns) : u->deadline_ns;
    if (until != BLOCKING_FOREVER)
        timer_start(u->client->loop->timers, &u->timer, until);
}

static void on_timer(struct timer *t)
{
    struct client_unary *u = CONTAINER_OF(t, struct client_unary, timer);
    if (u->resting) {
        u->resting = false;
        start_timer(u, 0);
    }
    client_changed(u->client);
}

struct client_unary *client_unary_begin(struct client *c, const struct client_request *request)
{
    struct client_unary *u = mem_zalloc(sizeof(*u));
    u->client = c;
    u->method = request->method;
    u->deadline_ns = request->deadline_ns;
    u->timer.fire = on_timer;
    wire_encode(wire_methods[u->method].request, request->message, &u->request);
    start_timer(u, 0);
    return u;
}

void client_unary_free(struct client_unary *u)
{
    if (!u)
        return;
    timer_stop(u->client->loop->timers, &u->timer);
    client_call_free(u->call);
    secret_buf_fini(&u->request); /* may contain a password */
    secret_buf_fini(&u->answer);  /* may contain a token */
    free(u);
}

/* Start or continue one attempt. Returns RC_AGAIN while it is in progress. Otherwise returns its
 * result and sets *status. */
static enum rc attempt(struct client_unary *u, struct client_status *status)
{
    struct client *c = u->client;
    struct buf more = {0};
    if (!u->call) {
        if (is_too_long(c, u->request.n, status))
            return RC_LIMIT;
        enum rc rc = ready_until(c, u->method, u->deadline_ns, status);
        if (rc != RC_OK)
            return rc;
        u->call = begin(c, u->method, u->deadline_ns, false);
        u->answered = false;
        u->logins = c->logins;
        client_call_send(u->call, buf_slice(&u->request));
        client_call_finish(u->call);
    }
    enum rc rc;
    while ((rc = client_call_next(u->call, u->answered ? &more : &u->answer)) == RC_OK)
        u->answered = true; /* keep reading, because the status follows the message */
    buf_fini(&more);
    if (rc == RC_AGAIN)
        return blocking_now_ns() < u->deadline_ns ? rc : too_late(status);
    client_status_copy(status, client_call_status(u->call));
    if (status->code == GRPC_OK && !u->answered)
        client_status_set(status, GRPC_INTERNAL,
                          "cardinality violation: received no response "
                          "message from non-server-streaming RPC");
    if (status->code == GRPC_DEADLINE_EXCEEDED)
        return RC_TIMEOUT;
    return status->code == GRPC_OK ? RC_OK : RC_CLOSED;
}

/* Decode a response without UTF-8 validation, because etcd 3.4 can store and return user and role
 * names that are invalid UTF-8. */
static enum rc decode_names(const struct wire_message *m, struct slice in, struct arena *arena,
                            void *response)
{
    struct wire_field fields[WIRE_FIELDS_MAX];
    struct wire_message lenient = *m;
    for (size_t i = 0; i < m->fields_n; i++) {
        fields[i] = m->fields[i];
        if (fields[i].kind == WIRE_STRING)
            fields[i].kind = WIRE_BYTES;
    }
    lenient.fields = fields;
    return wire_decode(&lenient, in, arena, response);
}

static enum rc decode(const struct client_unary *u, struct arena *arena, void *response,
                      struct client_status *status)
{
    struct slice kept = arena_copy(arena, buf_slice(&u->answer));
    const struct wire_message *m = wire_methods[u->method].response;
    enum rc rc = wire_methods[u->method].raw_names ? decode_names(m, kept, arena, response)
                                                   : wire_decode(m, kept, arena, response);
    if (rc != RC_OK)
        client_status_set(status, GRPC_INTERNAL, "grpc: failed to unmarshal the received message");
    return rc;
}

/* Return true if the failed call may be retried, and prepare the retry by switching the endpoint or
 * requesting a new token. */
static bool may_repeat(struct client_unary *u, const struct client_status *status)
{
    struct client *c = u->client;
    bool unseen = u->call && client_call_is_unprocessed(u->call);
    if (blocking_now_ns() >= u->deadline_ns || ++u->attempts == CLIENT_ATTEMPTS_MAX)
        return false;
    /* A learner, or a member whose disk is stalled, rejects a call without executing it. It is safe
     * to retry such a call on another member. */
    bool declined =
        client_status_is(status, ETCD_NOT_SUPPORTED_FOR_LEARNER) ||
        (status->code == GRPC_UNAVAILABLE && client_status_is(status, ETCD_NO_CONNECTION));
    if ((declined && c->connector.count > 1) ||
        (status->code == GRPC_UNAVAILABLE && (wire_methods[u->method].repeatable || unseen))) {
        connector_call_failed(&c->connector, client_call_turn(u->call), false, status);
        return true;
    }
    if (u->method == METHOD_AUTHENTICATE || !client_status_is_stale(buf_slice(&status->text)))
        return false;
    /* ETCD_AUTH_OLD_REVISION means that users or roles changed while the request was in progress,
     * so the request had no effect. This can happen several times in a row, so allow more than one
     * retry. Also retry with certificate authentication, which has no token to renew. */
    bool overtaken = client_status_is(status, ETCD_AUTH_OLD_REVISION) && c->opt.token.n == 0;
    u->renewing = c->user.n > 0 && (overtaken || !u->renewed);
    u->renewed |= u->renewing && !overtaken;
    return u->renewing || overtaken;
}

/* After the deadline, report "context deadline exceeded" no matter whether the server or the client
 * noticed the timeout first, like clientv3's ContextError. */
static void normalize_deadline(struct client_status *status, uint64_t deadline_ns)
{
    if ((status->code == GRPC_DEADLINE_EXCEEDED || status->code == GRPC_CANCELED) &&
        blocking_now_ns() >= deadline_ns) {
        buf_clear(&status->text); /* replace only the text, not status->explain */
        buf_append_str(&status->text, "context deadline exceeded");
    }
}

/* Continue renewing the auth token, until the call's deadline. */
static enum rc renew(struct client_unary *u, struct client_status *status)
{
    enum rc rc = client_renew_next(u->client, u->logins, status);
    u->renewing = rc == RC_AGAIN;
    return rc == RC_AGAIN && blocking_now_ns() >= u->deadline_ns ? too_late(status) : rc;
}

enum rc client_unary_next(struct client_unary *u, struct arena *arena, void *response,
                          struct client_status *status)
{
    if (u->resting)
        return RC_AGAIN;
    enum rc rc = u->renewing ? renew(u, status) : RC_OK;
    if (rc != RC_OK)
        return rc;
    rc = attempt(u, status);
    if (rc == RC_OK)
        rc = decode(u, arena, response, status);
    if (rc == RC_AGAIN)
        return rc;
    if (rc == RC_OK) {
        connector_call_succeeded(&u->client->connector);
        return rc;
    }
    if (!may_repeat(u, status)) {
        normalize_deadline(status, u->deadline_ns);
        return rc;
    }
    client_call_free(u->call);
    u->call = NULL;
    u->resting = true;
    start_timer(u, CLIENT_RETRY_MS);
    return RC_AGAIN;
}

/* Run one event loop iteration. Returns RC_AGAIN, or RC_CANCELED if the loop's stop_fd is
 * readable. */
static enum rc turn(struct client *c, struct client_status *status)
{
    bool stop = blocking_loop_wait(c->loop, BLOCKING_FOREVER, c->loop->stop_fd);
    return stop ? stopped(status) : RC_AGAIN;
}

enum rc client_unary(struct client *c, const struct client_request *request, struct arena *arena,
                     void *response, struct client_status *status)
{
    struct client_unary *u = client_unary_begin(c, request);
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN && (rc = client_unary_next(u, arena, response, status)) == RC_AGAIN)
        rc = turn(c, status);
    client_unary_free(u);
    return rc;
}

/* ---- Logging in ---- */

enum rc client_login_next(struct client *c, struct client_status *status)
{
    struct arena arena = {0};
    struct pb_authenticate_response response;
    const struct pb_authenticate_request request = {.name = buf_slice(&c->user),
                                                    .password = buf_slice(&c->password)};
    if (c->user.n == 0 || c->opt.token.n > 0)
        return RC_OK;
    if (!c->login)
        c->login = client_unary_begin(
            c, &(struct client_request){METHOD_AUTHENTICATE, &request, client_dial_deadline(c)});
    enum rc rc = client_unary_next(c->login, &arena, &response, status);
    if (rc == RC_OK) {
        buf_clear(&c->token);
        secret_buf_reserve(&c->token, response.token.n);
        buf_append_slice(&c->token, response.token);
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the cast only drops a const */
        secret_wipe((void *)(uintptr_t)response.token.p, response.token.n);
    } else if (rc != RC_AGAIN && client_status_is(status, ETCD_AUTH_NOT_ENABLED)) {
        rc = RC_OK;
    }
    arena_fini(&arena);
    if (rc != RC_AGAIN) {
        client_unary_free(c->login);
        c->login = NULL;
        c->logins++;
    }
    return rc;
}

enum rc client_renew_next(struct client *c, unsigned since, struct client_status *status)
{
    return c->logins == since ? client_login_next(c, status) : RC_OK;
}

unsigned client_logins(const struct client *c)
{
    return c->logins;
}

enum rc client_login(struct client *c, struct client_status *status)
{
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN && (rc = client_login_next(c, status)) == RC_AGAIN)
        rc = turn(c, status);
    return rc;
}
