#include "proxy/grpc/upstream.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/random.h"
#include "net/http/on_behalf.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct side_conn {
    struct list link;
    /* NULL after side_drop; the struct is then freed with its last stream */
    struct client_conn *conn;
    struct preflight preflight;
    size_t streams;
    /* A server limits how often streams may be canceled. So canceled streams count against this
     * connection's stream limit until this time. Each cancellation adds UPSTREAM_CANCEL_MS to
     * it. */
    uint64_t calm_ns;
};

static void schedule_turn(void *arg)
{
    struct upstream *up = arg;
    up->turn_due = true;
    io_loop_again(up->opt.loop);
}

static void note_trouble(void *arg, const char *sentence)
{
    struct upstream *up = arg;
    if (strncmp(up->trouble.text, sentence, sizeof(up->trouble.text) - 1) != 0)
        log_warn(up->env->log, "grpc_proxy.no_endpoint", "why", STR(sentence));
    up->trouble = (struct err){0};
    err_set(&up->trouble, RC_CLOSED, "%s", sentence);
}

const struct fetch_endpoint *upstream_endpoint(const struct upstream *up)
{
    return &up->connector.endpoints[up->connector.at];
}

static enum rc no_answer(const struct upstream *up, struct err *err)
{
    return err_set(err, RC_CLOSED, "%s: no answer", upstream_endpoint(up)->text);
}

/* ---- Side connections, which carry long-lived streams ---- */

/* Stop using a side connection (an extra connection for long-lived streams) for new streams. Its
 * open streams continue. */
static void side_drop(struct side_conn *s)
{
    preflight_end(&s->preflight);
    client_conn_free(s->conn);
    s->conn = NULL;
    list_remove(&s->link);
    if (s->streams == 0)
        free(s);
}

static void drop_sides(struct upstream *up)
{
    list_each (item, &up->sides)
        side_drop(CONTAINER_OF(item, struct side_conn, link));
    if (up->next_side)
        side_drop(up->next_side);
    up->next_side = NULL;
    timer_stop(up->env->timers, &up->side_limit);
}

static void side_dial(struct upstream *up)
{
    const struct client_conn_options opt = {.keepalive_ms = up->opt.keepalive_ms,
                                            .keepalive_timeout_ms = up->opt.keepalive_timeout_ms,
                                            .recv_max = up->opt.recv_max,
                                            .turn = up->turn,
                                            .tls = up->opt.tls,
                                            .reload = up->opt.tls && tls_is_stale(up->opt.tls),
                                            .changed = schedule_turn,
                                            .arg = up};
    up->next_side = mem_zalloc(sizeof(*up->next_side));
    list_init(&up->next_side->link);
    up->next_side->conn = client_conn_new(up->opt.loop, upstream_endpoint(up), &opt);
    env_after(up->env, &up->side_limit, UPSTREAM_PREFLIGHT_MS * (uint64_t)NS_PER_MS);
}

/* Return a side connection (an extra connection for long-lived streams) that can carry another
 * stream. If all are full, return NULL and set *full to their number. */
static struct side_conn *side_with_room(struct upstream *up, size_t *full)
{
    uint64_t now_ns = env_now_ns(up->env);
    *full = 0;
    list_each (item, &up->sides) {
        struct side_conn *s = CONTAINER_OF(item, struct side_conn, link);
        uint64_t calm_ms = s->calm_ns > now_ns ? (s->calm_ns - now_ns) / NS_PER_MS : 0;
        if (client_conn_state(s->conn, NULL) != RC_OK)
            side_drop(s);
        else if (s->streams < client_conn_calls_max(s->conn) &&
                 s->streams + calm_ms / UPSTREAM_CANCEL_MS < UPSTREAM_SIDE_STREAMS_MAX)
            return s;
        else
            ++*full;
    }
    return NULL;
}

/* Detach a stream from its side connection. Call this before freeing l->call. */
static void side_leave(struct upstream_stream *l)
{
    struct side_conn *s = l->side;
    uint64_t now_ns = env_now_ns(l->up->env);
    l->side = NULL;
    if (!client_call_is_over(l->call))
        s->calm_ns =
            (s->calm_ns > now_ns ? s->calm_ns : now_ns) + UPSTREAM_CANCEL_MS * (uint64_t)NS_PER_MS;
    if (--s->streams == 0 && !s->conn)
        free(s);
    if (!list_empty(&l->up->lasting))
        schedule_turn(l->up);
}

static void on_side_limit(struct timer *t)
{
    schedule_turn(CONTAINER_OF(t, struct upstream, side_limit));
}

static void on_side_retry(struct timer *t)
{
    schedule_turn(CONTAINER_OF(t, struct upstream, side_retry));
}

/* ---- The current endpoint ---- */

static void go_down(struct upstream *up)
{
    preflight_end(&up->preflight);
    liveness_stop(&up->liveness);
    client_call_free(up->check);
    up->check = NULL;
    drop_sides(up);
    up->state = UPSTREAM_DOWN;
    timer_stop(up->env->timers, &up->limit);
    schedule_turn(up);
}

static void next_endpoint(struct upstream *up)
{
    const struct client_status status = {.code = GRPC_UNAVAILABLE};
    go_down(up);
    connector_call_failed(&up->connector, up->turn, true, &status);
}

static void on_heard(void *arg)
{
    liveness_heard(arg);
}

/* Check that the member still responds. Use a gRPC health check, because HTTP/2 pings at this rate
 * would violate the member's --grpc-keepalive-min-time.
 *
 * The check is useful even if there is no other endpoint to switch to. Without this traffic, a load
 * balancer could close the connection as idle, which would restart every watch. */
static bool check_member(struct liveness *l)
{
    struct upstream *up = CONTAINER_OF(l, struct upstream, liveness);
    if (list_empty(&up->open) && list_empty(&up->lasting))
        return false;
    if (client_conn_state(up->connector.conn, NULL) != RC_OK ||
        (up->check && !client_call_is_over(up->check)))
        return true;
    client_call_free(up->check);
    up->check =
        client_call_new(up->connector.conn, wire_methods[METHOD_HEALTH_CHECK].path, NULL, 0);
    client_call_notify(up->check, on_heard, l);
    client_send(up->check, METHOD_HEALTH_CHECK, &(struct pb_health_check_request){0});
    client_call_finish(up->check);
    return true;
}

/* The member has stopped responding, so switch to the next endpoint. Do not abort the calls in
 * progress on that member yet, because the whole network may be down. They are aborted when some
 * endpoint is ready again. */
static void on_silent(struct liveness *l)
{
    struct upstream *up = CONTAINER_OF(l, struct upstream, liveness);
    if (up->connector.count == 1)
        return;
    log_warn(up->env->log, "grpc_proxy.endpoint_silent", "endpoint",
             STR(upstream_endpoint(up)->text), "why", STR(LIVENESS_WHY));
    up->silent_turn = up->turn;
    next_endpoint(up);
}

static void start_preflight(struct upstream *up)
{
    go_down(up);
    up->state = UPSTREAM_PREFLIGHT;
    up->turn = up->connector.turn;
    preflight_begin(&up->preflight, up, up->connector.conn);
    env_after(up->env, &up->limit, UPSTREAM_PREFLIGHT_MS * (uint64_t)NS_PER_MS);
}

static void become_ready(struct upstream *up)
{
    go_down(up);
    up->state = UPSTREAM_READY;
    up->served = true;
    up->trouble = (struct err){0};
    connector_call_succeeded(&up->connector);
    log_info(up->env->log, "grpc_proxy.connected", "endpoint", STR(upstream_endpoint(up)->text),
             "keeps-identity", BOOL(up->preflight.trusted));
    struct list all;
    list_init(&all);
    list_move_all(&all, &up->open);
    for (struct list *item; (item = list_pop(&all));) {
        struct upstream_stream *l = CONTAINER_OF(item, struct upstream_stream, link);
        list_add_tail(&up->open, item);
        if (l->ops->endpoint_changed && client_call_turn(l->call) != up->turn) {
            l->ops->endpoint_changed(l);
        } else if (client_call_turn(l->call) == up->silent_turn && !client_call_is_over(l->call)) {
            client_call_abort(l->call, GRPC_UNAVAILABLE,
                              "grpc-proxy: the member sent " LIVENESS_WHY
                              "; a write may have been applied");
            upstream_stream_wake(l);
        }
    }
}

static void poll_preflight(struct upstream *up)
{
    struct err err = {0};
    enum rc rc = preflight_result(&up->preflight, up, up->connector.conn, &err);
    if (rc == RC_AGAIN && timer_active(&up->limit))
        return;
    if (rc == RC_AGAIN)
        rc = no_answer(up, &err);
    if (rc == RC_OK) {
        become_ready(up);
        return;
    }
    if (rc == RC_INVALID && !up->served)
        up->opt.refused(up->opt.arg, err.text);
    else
        note_trouble(up, err.text);
    next_endpoint(up);
    env_after(up->env, &up->limit, UPSTREAM_BACKOFF_MS * (uint64_t)NS_PER_MS);
}

/* Continue setting up a new connection for long-lived streams. Run the initial check of the member
 * (preflight.c) on this connection too. It may reach a different member than the main connection,
 * even though the address is the same. */
static void poll_next_side(struct upstream *up)
{
    struct side_conn *s = up->next_side;
    struct err err = {0};
    enum rc rc = client_conn_state(s->conn, &err);
    if (rc == RC_OK && !s->preflight.probe)
        preflight_begin(&s->preflight, up, s->conn);
    if (rc == RC_OK)
        rc = preflight_result(&s->preflight, up, s->conn, &err);
    if (rc == RC_AGAIN && timer_active(&up->side_limit))
        return;
    up->next_side = NULL;
    if (rc == RC_OK) {
        preflight_end(&s->preflight);
        list_add_tail(&up->sides, &s->link);
        timer_stop(up->env->timers, &up->side_limit);
        up->trouble = (struct err){0};
        return;
    }
    if (rc == RC_AGAIN)
        (void)no_answer(up, &err);
    note_trouble(up, err.text);
    side_drop(s);
    if (list_empty(&up->sides) && up->connector.count > 1)
        next_endpoint(up);
    env_after(up->env, &up->side_limit, UPSTREAM_BACKOFF_MS * (uint64_t)NS_PER_MS);
}

static void on_limit(struct timer *t)
{
    schedule_turn(CONTAINER_OF(t, struct upstream, limit));
}

static void advance(struct upstream *up)
{
    if (up->state == UPSTREAM_PREFLIGHT)
        poll_preflight(up);
    if (up->state == UPSTREAM_DOWN && timer_active(&up->limit))
        return;
    if (connector_ready(&up->connector, false) != RC_OK) {
        if (up->state != UPSTREAM_DOWN)
            go_down(up);
    } else if (up->state == UPSTREAM_DOWN || up->turn != up->connector.turn) {
        start_preflight(up);
    } else if (up->next_side) {
        poll_next_side(up);
    }
}

/* ---- Streams ---- */

static void fail_stream(struct upstream_stream *l, enum grpc_code code, const char *text,
                        const char *why)
{
    struct client_status status = {0};
    client_status_set(&status, code, "%s%s", text, why);
    upstream_stream_close(l);
    l->ops->failed(l, &status);
    client_status_fini(&status);
}

static void give_up(struct upstream_stream *l)
{
    struct upstream *up = l->up;
    char text[160];
    size_t full = 0;
    if (l->lasts && !side_with_room(up, &full) && full == UPSTREAM_SIDES_MAX) {
        snprintf(text, sizeof(text),
                 "grpc-proxy: all %u connections to the cluster have reached their stream limit: "
                 "raise the members' --max-concurrent-streams, or add a proxy",
                 UPSTREAM_SIDES_MAX);
        fail_stream(l, GRPC_UNAVAILABLE, text, "");
        return;
    }
    fail_stream(l, GRPC_UNAVAILABLE, "grpc-proxy: no cluster endpoint is available: ",
                up->trouble.rc != RC_OK ? up->trouble.text : "no answer");
}

/* Fail the streams that have waited too long for a connection. Returns the deadline of the oldest
 * remaining stream. */
static uint64_t expire(struct upstream *up, struct list *streams)
{
    while (!list_empty(streams)) {
        struct upstream_stream *l = CONTAINER_OF(streams->next, struct upstream_stream, link);
        uint64_t due_ns = l->since_ns + UPSTREAM_WAIT_MS * (uint64_t)NS_PER_MS;
        if (due_ns > env_now_ns(up->env))
            return due_ns;
        give_up(l);
    }
    return TIMERS_NEVER;
}

static void on_wait_timeout(struct timer *t)
{
    struct upstream *up = CONTAINER_OF(t, struct upstream, wait_timeout);
    struct list *const queues[] = {&up->probes, &up->waiting, &up->lasting};
    uint64_t due_ns = TIMERS_NEVER;
    for (size_t i = 0; i < ARRAY_LEN(queues); i++) {
        uint64_t next_ns = expire(up, queues[i]);
        due_ns = next_ns < due_ns ? next_ns : due_ns;
    }
    if (due_ns != TIMERS_NEVER)
        timer_start(up->env->timers, t, due_ns);
}

static void enqueue(struct upstream_stream *l)
{
    struct upstream *up = l->up;
    l->since_ns = env_now_ns(up->env);
    list_add_tail(l->probe ? &up->probes : l->lasts ? &up->lasting : &up->waiting, &l->link);
    if (!timer_active(&up->wait_timeout))
        env_after(up->env, &up->wait_timeout, UPSTREAM_WAIT_MS * (uint64_t)NS_PER_MS);
    schedule_turn(up);
}

static void on_pause(struct timer *t)
{
    enqueue(CONTAINER_OF(t, struct upstream_stream, pause));
}

static void begin(struct upstream_stream *l, uint64_t pause_ms)
{
    must(!l->active);
    l->active = true;
    l->pause.fire = on_pause;
    list_init(&l->link);
    list_init(&l->due);
    if (pause_ms > 0)
        env_after(l->up->env, &l->pause, pause_ms * NS_PER_MS);
    else
        enqueue(l);
}

void upstream_stream_open(struct upstream_stream *l)
{
    begin(l, 0);
}

void upstream_stream_close(struct upstream_stream *l)
{
    if (!l->active)
        return;
    l->active = false;
    if (l->side)
        side_leave(l);
    client_call_free(l->call);
    l->call = NULL;
    list_remove(&l->link);
    list_remove(&l->due);
    timer_stop(l->up->env->timers, &l->pause);
}

void upstream_stream_wake(struct upstream_stream *l)
{
    if (l->call && list_empty(&l->due))
        list_add_tail(&l->up->due, &l->due);
    schedule_turn(l->up);
}

static void on_changed(void *arg)
{
    struct upstream_stream *l = arg;
    if (client_call_turn(l->call) == l->up->turn)
        liveness_heard(&l->up->liveness);
    upstream_stream_wake(l);
}

static void leave_endpoint(const struct upstream_stream *l)
{
    struct upstream *up = l->up;
    if (up->state == UPSTREAM_READY && client_call_turn(l->call) == up->turn &&
        up->connector.count > 1)
        next_endpoint(up);
}

/* Reopen the stream. Returns false if no attempts are left. The number of attempts is the number of
 * endpoints plus one, because the first failure may only mean that the connection was stale. */
static bool try_again(struct upstream_stream *l)
{
    if (l->failures >= l->up->connector.count)
        return false;
    upstream_stream_close(l);
    begin(l, l->failures++ > 0 ? CLIENT_RETRY_MS : 0);
    return true;
}

bool upstream_stream_retry(struct upstream_stream *l, bool repeatable)
{
    const struct client_status *s = client_call_status(l->call);
    bool learner = client_status_is(s, ETCD_NOT_SUPPORTED_FOR_LEARNER);
    bool unseen = learner || client_call_is_unprocessed(l->call);
    /* etcd ends its streams with GRPC_CANCELED when it shuts down. */
    bool lost = s->code == GRPC_UNAVAILABLE || s->code == GRPC_CANCELED;
    /* A healthy member also returns these errors. Do not switch endpoints for them, because that
     * would restart every watch. */
    bool healthy = client_status_is(s, ETCD_LEADER_CHANGED) || client_status_is(s, ETCD_UNHEALTHY);
    if (learner || (s->code == GRPC_UNAVAILABLE && !healthy))
        leave_endpoint(l);
    return (unseen || (lost && repeatable)) && try_again(l);
}

bool upstream_stream_next(struct upstream_stream *l)
{
    leave_endpoint(l);
    return try_again(l);
}

/* Start the stream's call on a side connection, or on the main connection if side is NULL. */
static void send_stream(struct upstream_stream *l, struct side_conn *side)
{
    struct upstream *up = l->up;
    if (l->client && rpc_gone(l->client)) {
        fail_stream(l, GRPC_CANCELED, "context canceled", "");
        return;
    }
    struct client_header headers[3];
    struct buf name = {0};
    size_t n = 0;
    if (l->who.token.p)
        headers[n++] = (struct client_header){"token", l->who.token};
    if (l->who.needs_leader)
        headers[n++] = (struct client_header){"hasleader", SLICE_LIT("true")};
    on_behalf_encode(l->who.name, &name);
    if (!l->who.own && (side ? side->preflight : up->preflight).trusted)
        headers[n++] =
            (struct client_header){ON_BEHALF_HEADER, name.n ? buf_slice(&name) : SLICE_LIT("")};
    else if (!l->who.own && *up->opt.cert)
        /* The call must not run as the user in the proxy's own certificate. This header marks it as
         * coming from the gRPC gateway, so etcd and moat do not authenticate it by that
         * certificate, whatever names the certificate has. */
        headers[n++] = (struct client_header){"grpcgateway-accept", SLICE_LIT("*/*")};
    l->call = client_call_new(side ? side->conn : up->connector.conn, l->method->path, headers, n);
    l->side = side;
    if (side)
        side->streams++;
    buf_fini(&name);
    client_call_notify(l->call, on_changed, l);
    list_add_tail(&up->open, &l->link);
    l->ops->opened(l);
}

static void send_all(struct list *streams)
{
    for (struct list *item; (item = list_pop(streams));)
        send_stream(CONTAINER_OF(item, struct upstream_stream, link), NULL);
}

static void send_lasting(struct upstream *up)
{
    size_t full = 0;
    for (struct side_conn *s; !list_empty(&up->lasting) && (s = side_with_room(up, &full));)
        send_stream(CONTAINER_OF(list_pop(&up->lasting), struct upstream_stream, link), s);
    if (list_empty(&up->lasting))
        return;
    if (full < UPSTREAM_SIDES_MAX && !up->next_side && !timer_active(&up->side_limit))
        side_dial(up);
    if (!timer_active(&up->side_retry))
        env_after(up->env, &up->side_retry, UPSTREAM_BACKOFF_MS * (uint64_t)NS_PER_MS);
}

/* ---- Event loop and setup ---- */

void upstream_turn(struct upstream *up)
{
    while (up->turn_due) {
        up->turn_due = false;
        for (struct list *item; (item = list_pop(&up->due));) {
            struct upstream_stream *l = CONTAINER_OF(item, struct upstream_stream, due);
            l->ops->changed(l);
        }
        advance(up);
        if (up->state != UPSTREAM_DOWN)
            send_all(&up->probes);
        if (up->state == UPSTREAM_READY)
            send_all(&up->waiting);
        if (up->state == UPSTREAM_READY)
            send_lasting(up);
        if (up->state == UPSTREAM_READY && up->opt.keepalive_ms > 0)
            liveness_watch(&up->liveness);
    }
}

void upstream_init(struct upstream *up, const struct upstream_options *opt)
{
    uint64_t id = 0;
    *up = (struct upstream){.opt = *opt,
                            .env = io_loop_env(opt->loop),
                            .client = {.endpoints = opt->endpoints,
                                       .endpoints_n = opt->endpoints_n,
                                       .tls = opt->tls,
                                       .secure = opt->secure,
                                       .dial_timeout_ms = UPSTREAM_DIAL_MS,
                                       .keepalive_ms = opt->keepalive_ms,
                                       .keepalive_timeout_ms = opt->keepalive_timeout_ms,
                                       .recv_max = opt->recv_max,
                                       .trouble = note_trouble,
                                       .changed = schedule_turn,
                                       .arg = up},
                            .limit.fire = on_limit,
                            .side_limit.fire = on_side_limit,
                            .side_retry.fire = on_side_retry,
                            .wait_timeout.fire = on_wait_timeout};
    os_random(&id, sizeof(id));
    snprintf(up->id, sizeof(up->id), ",%016" PRIx64, id);
    list_init(&up->sides);
    list_init(&up->waiting);
    list_init(&up->lasting);
    list_init(&up->probes);
    list_init(&up->open);
    list_init(&up->due);
    up->liveness = (struct liveness){.env = up->env, .check = check_member, .silent = on_silent};
    connector_init(&up->connector, opt->loop, &up->client);
    schedule_turn(up);
}

void upstream_replace(struct upstream *up, const struct slice *endpoints, size_t n, size_t current)
{
    bool keeps = current < n && up->state == UPSTREAM_READY;
    if (!keeps)
        go_down(up);
    up->client.endpoints = endpoints;
    up->client.endpoints_n = n;
    connector_reload(&up->connector, keeps ? current : SIZE_MAX);
}

void upstream_fini(struct upstream *up)
{
    must(list_empty(&up->waiting) && list_empty(&up->lasting) && list_empty(&up->open));
    go_down(up);
    timer_stop(up->env->timers, &up->wait_timeout);
    timer_stop(up->env->timers, &up->side_retry);
    connector_fini(&up->connector);
}
