#include "grpcproxy/uplink.h"

#include "base/must.h"
#include "http/behalf.h"
#include "io/random.h"

#include <inttypes.h>
#include <stdio.h>

static void stir(void *arg)
{
    struct uplink *up = arg;
    up->stirred = true;
    io_loop_again(up->opt.loop);
}

static void note_trouble(void *arg, const char *sentence)
{
    struct uplink *up = arg;
    if (strncmp(up->trouble.text, sentence, sizeof(up->trouble.text) - 1) != 0)
        log_warn(up->env->log, "grpc_proxy.no_endpoint", "why", STR(sentence));
    up->trouble = (struct err){0};
    err_set(&up->trouble, RC_CLOSED, "%s", sentence);
}

const struct client_endpoint *uplink_endpoint(const struct uplink *up)
{
    return &up->connector.endpoints[up->connector.at];
}

/* ---- The greeting ---- */

static void go_down(struct uplink *up)
{
    client_call_free(up->probe);
    client_call_free(up->version);
    up->probe = up->version = NULL;
    up->state = UPLINK_DOWN;
    timer_stop(up->env->timers, &up->limit);
    stir(up);
}

static void move_on(struct uplink *up)
{
    const struct client_status status = {.code = GRPC_UNAVAILABLE};
    go_down(up);
    connector_lose(&up->connector, up->turn, true, &status);
}

static void greet(struct uplink *up)
{
    char service[sizeof(UPLINK_PROBE) + sizeof(up->id)];
    struct client_conn *conn = up->connector.conn;
    go_down(up);
    snprintf(service, sizeof(service), UPLINK_PROBE "%s", up->id);
    up->state = UPLINK_GREETING;
    up->turn = up->connector.turn;
    up->believed = false;
    up->probe = client_call_new(conn, wire_methods[METHOD_HEALTH_CHECK].path, NULL, 0);
    client_send(up->probe, METHOD_HEALTH_CHECK,
                &(struct pb_health_check_request){slice_str(service)});
    client_call_finish(up->probe);
    if (*up->opt.cert && uplink_endpoint(up)->tls)
        up->version = client_call_get(conn, "/version");
    env_after(up->env, &up->limit, UPLINK_GREETING_MS * (uint64_t)NS_PER_MS);
}

/* RC_CLOSED: it cannot serve now. RC_INVALID: it must not be used as it is set up. */
static enum rc judge_greeting(struct uplink *up, bool over, struct err *err)
{
    const char *at = uplink_endpoint(up)->text;
    const struct client_status *s = client_call_status(up->probe);
    if (!over)
        return err_set(err, RC_CLOSED, "%s: no answer", at);
    if (slice_eq(buf_slice(&s->text), SLICE_LIT(UPLINK_LOOP)))
        return err_set(err, RC_INVALID,
                       "the endpoint %s leads back to this proxy: give --endpoints the members of "
                       "the cluster",
                       at);
    if (s->code == GRPC_UNAVAILABLE)
        return err_set(err, RC_CLOSED, "%s: %.*s", at, (int)s->text.n,
                       s->text.n ? (const char *)s->text.p : "");
    if (!up->version)
        return RC_OK;
    if (client_conn_state(up->connector.conn, err) != RC_OK)
        return RC_CLOSED;
    up->believed = behalf_is_believed(client_call_unread(up->version));
    if (up->believed || !*up->opt.name)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "cert has non empty Common Name (%s): %s: at %s every client would be that "
                   "user; if it is a moat, start it with --client-cert-auth and "
                   "--trusted-proxy=%s; else use a certificate without a common name",
                   up->opt.name, up->opt.cert, at, up->opt.name);
}

static void become_ready(struct uplink *up)
{
    go_down(up);
    up->state = UPLINK_READY;
    up->served = true;
    up->trouble = (struct err){0};
    connector_succeed(&up->connector);
    log_info(up->env->log, "grpc_proxy.connected", "endpoint", STR(uplink_endpoint(up)->text),
             "keeps-identity", BOOL(up->believed));
    struct list all;
    list_init(&all);
    list_move_all(&all, &up->open);
    for (struct list *item; (item = list_pop(&all));) {
        struct leg *l = CONTAINER_OF(item, struct leg, link);
        list_add_tail(&up->open, item);
        if (l->ops->left_behind && client_call_turn(l->call) != up->turn)
            l->ops->left_behind(l);
    }
}

static void hear_greeting(struct uplink *up)
{
    struct err err = {0};
    bool over =
        client_call_is_over(up->probe) && (!up->version || client_call_is_over(up->version));
    if (!over && timer_active(&up->limit))
        return;
    enum rc rc = judge_greeting(up, over, &err);
    if (rc == RC_OK) {
        become_ready(up);
        return;
    }
    if (rc == RC_INVALID && !up->served)
        up->opt.refused(up->opt.arg, err.text);
    else
        note_trouble(up, err.text);
    move_on(up);
    env_after(up->env, &up->limit, UPLINK_REST_MS * (uint64_t)NS_PER_MS);
}

static void on_limit(struct timer *t)
{
    stir(CONTAINER_OF(t, struct uplink, limit));
}

static void advance(struct uplink *up)
{
    if (up->state == UPLINK_GREETING)
        hear_greeting(up);
    if (up->state == UPLINK_DOWN && timer_active(&up->limit))
        return;
    if (connector_ready(&up->connector, false) != RC_OK) {
        if (up->state != UPLINK_DOWN)
            go_down(up);
    } else if (up->state == UPLINK_DOWN || up->turn != up->connector.turn) {
        greet(up);
    }
}

/* ---- Legs ---- */

static void fail_leg(struct leg *l, enum grpc_code code, const char *text, const char *why)
{
    struct client_status status = {0};
    client_status_set(&status, code, "%s%s", text, why);
    leg_close(l);
    l->ops->failed(l, &status);
    client_status_fini(&status);
}

/* Returns when the next one's time is over. */
static uint64_t expire(struct uplink *up, struct list *legs)
{
    while (!list_empty(legs)) {
        struct leg *l = CONTAINER_OF(legs->next, struct leg, link);
        uint64_t due_ns = l->since_ns + UPLINK_WAIT_MS * (uint64_t)NS_PER_MS;
        if (due_ns > env_now_ns(up->env))
            return due_ns;
        fail_leg(l, GRPC_UNAVAILABLE, "grpc-proxy: no endpoint of the cluster serves: ",
                 up->trouble.rc != RC_OK ? up->trouble.text : "no answer");
    }
    return TIMERS_NEVER;
}

static void on_patience(struct timer *t)
{
    struct uplink *up = CONTAINER_OF(t, struct uplink, patience);
    uint64_t probes_ns = expire(up, &up->probes);
    uint64_t others_ns = expire(up, &up->waiting);
    uint64_t due_ns = probes_ns < others_ns ? probes_ns : others_ns;
    if (due_ns != TIMERS_NEVER)
        timer_start(up->env->timers, t, due_ns);
}

static void enqueue(struct leg *l)
{
    struct uplink *up = l->up;
    l->since_ns = env_now_ns(up->env);
    list_add_tail(l->probe ? &up->probes : &up->waiting, &l->link);
    if (!timer_active(&up->patience))
        env_after(up->env, &up->patience, UPLINK_WAIT_MS * (uint64_t)NS_PER_MS);
    stir(up);
}

static void on_pause(struct timer *t)
{
    enqueue(CONTAINER_OF(t, struct leg, pause));
}

static void begin(struct leg *l, uint64_t pause_ms)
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

void leg_open(struct leg *l)
{
    begin(l, 0);
}

void leg_close(struct leg *l)
{
    if (!l->active)
        return;
    l->active = false;
    client_call_free(l->call);
    l->call = NULL;
    list_remove(&l->link);
    list_remove(&l->due);
    timer_stop(l->up->env->timers, &l->pause);
}

void leg_wake(struct leg *l)
{
    if (l->call && list_empty(&l->due))
        list_add_tail(&l->up->due, &l->due);
    stir(l->up);
}

static void on_news(void *arg)
{
    leg_wake(arg);
}

static void leave_endpoint(const struct leg *l)
{
    struct uplink *up = l->up;
    if (up->state == UPLINK_READY && client_call_turn(l->call) == up->turn &&
        up->connector.count > 1)
        move_on(up);
}

/* Each endpoint gets a try, and the first a second one: its connection may just have been old. */
static bool try_again(struct leg *l)
{
    if (l->failures >= l->up->connector.count)
        return false;
    leg_close(l);
    begin(l, l->failures++ > 0 ? CLIENT_RETRY_MS : 0);
    return true;
}

bool leg_recover(struct leg *l, bool repeatable)
{
    const struct client_status *s = client_call_status(l->call);
    bool learner = client_status_is(s, ETCD_NOT_SUPPORTED_FOR_LEARNER);
    bool unseen = learner || client_call_is_unseen(l->call);
    /* An etcd that stops cancels its streams. */
    bool lost = s->code == GRPC_UNAVAILABLE || s->code == GRPC_CANCELED;
    if (learner || (s->code == GRPC_UNAVAILABLE && !client_status_is(s, ETCD_LEADER_CHANGED)))
        leave_endpoint(l);
    return (unseen || (lost && repeatable)) && try_again(l);
}

bool leg_shun(struct leg *l)
{
    leave_endpoint(l);
    return try_again(l);
}

static void send_leg(struct leg *l)
{
    struct uplink *up = l->up;
    struct client_header headers[3];
    struct buf name = {0};
    size_t n = 0;
    if (l->who.token.p)
        headers[n++] = (struct client_header){"token", l->who.token};
    if (l->who.needs_leader)
        headers[n++] = (struct client_header){"hasleader", SLICE_LIT("true")};
    behalf_encode(l->who.name, &name);
    if (!l->who.own && up->believed)
        headers[n++] =
            (struct client_header){BEHALF_HEADER, name.n ? buf_slice(&name) : SLICE_LIT("")};
    else if (!l->who.own && *up->opt.cert)
        /* With this header etcd and moat take no user from our certificate, whichever of its names
         * they look at, and whatever it has become by a renewal. */
        headers[n++] = (struct client_header){"grpcgateway-accept", SLICE_LIT("*/*")};
    l->call = client_call_new(up->connector.conn, l->method->path, headers, n);
    buf_fini(&name);
    client_call_notify(l->call, on_news, l);
    list_add_tail(&up->open, &l->link);
    l->ops->opened(l);
}

static void send_all(struct list *legs)
{
    for (struct list *item; (item = list_pop(legs));) {
        struct leg *l = CONTAINER_OF(item, struct leg, link);
        if (l->client && rpc_gone(l->client))
            fail_leg(l, GRPC_CANCELED, "context canceled", "");
        else
            send_leg(l);
    }
}

/* ---- The whole ---- */

void uplink_turn(struct uplink *up)
{
    while (up->stirred) {
        up->stirred = false;
        for (struct list *item; (item = list_pop(&up->due));) {
            struct leg *l = CONTAINER_OF(item, struct leg, due);
            l->ops->news(l);
        }
        advance(up);
        if (up->state != UPLINK_DOWN)
            send_all(&up->probes);
        if (up->state == UPLINK_READY)
            send_all(&up->waiting);
    }
}

static void connect_to(struct uplink *up, const struct slice *endpoints, size_t n)
{
    unsigned turn = up->connector.turn;
    up->client.endpoints = endpoints;
    up->client.endpoints_n = n;
    connector_init(&up->connector, up->opt.loop, &up->client);
    up->connector.turn = turn; /* calls of earlier turns may still be open */
    stir(up);
}

void uplink_init(struct uplink *up, const struct uplink_options *opt)
{
    uint64_t id = 0;
    *up = (struct uplink){.opt = *opt,
                          .env = io_loop_env(opt->loop),
                          .client = {.tls = opt->tls,
                                     .secure = opt->secure,
                                     .dial_timeout_ms = UPLINK_DIAL_MS,
                                     .keepalive_ms = opt->keepalive_ms,
                                     .keepalive_timeout_ms = opt->keepalive_timeout_ms,
                                     .recv_max = opt->recv_max,
                                     .trouble = note_trouble,
                                     .changed = stir,
                                     .arg = up},
                          .limit.fire = on_limit,
                          .patience.fire = on_patience};
    io_random(&id, sizeof(id));
    snprintf(up->id, sizeof(up->id), ",%016" PRIx64, id);
    list_init(&up->waiting);
    list_init(&up->probes);
    list_init(&up->open);
    list_init(&up->due);
    connect_to(up, opt->endpoints, opt->endpoints_n);
}

void uplink_replace(struct uplink *up, const struct slice *endpoints, size_t n)
{
    go_down(up);
    connector_fini(&up->connector);
    connect_to(up, endpoints, n);
}

void uplink_fini(struct uplink *up)
{
    must(list_empty(&up->waiting) && list_empty(&up->open));
    go_down(up);
    timer_stop(up->env->timers, &up->patience);
    connector_fini(&up->connector);
}
