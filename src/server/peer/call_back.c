#include "server/peer/call_back.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/random.h"
#include "net/io/dial.h"
#include "server/peer/lan.h"
#include "server/peer/receiver.h"
#include "server/peer/ticket.h"

#include <stdlib.h>

struct call_back {
    struct io_route route;
    struct peers *peers;
    struct list waiting; /* the attempts whose ticket is valid */
    bool has_sent;       /* a ticket was ever sent */
};

struct attempt {
    struct list item; /* in call_back.waiting, or in no list */
    struct env *env;
    struct io_dial_options opt;
    struct io_dial *dial; /* set if the member is dialed at an address instead */
    uint64_t member;
    struct ticket ticket;
    struct timer timer; /* fails the attempt with `rc` and `why` */
    enum rc rc;
    const char *why;
};

/* ---- Attempts ---- */

static void attempt_free(struct attempt *a)
{
    timer_stop(a->env->timers, &a->timer);
    list_remove(&a->item);
    free(a);
}

static void on_failure(void *arg, enum rc rc, const char *why)
{
    const struct io_dial_options opt = ((struct attempt *)arg)->opt;
    attempt_free(arg);
    opt.on_fail(opt.arg, rc, why);
}

static struct layer *on_connection(void *arg, struct io_conn *c, struct slice address)
{
    const struct io_dial_options opt = ((struct attempt *)arg)->opt;
    attempt_free(arg);
    return opt.on_connect(opt.arg, c, address);
}

static void on_timer(struct timer *t)
{
    struct attempt *a = CONTAINER_OF(t, struct attempt, timer);
    on_failure(a, a->rc, a->why);
}

static void fail_after(struct attempt *a, uint64_t ms, enum rc rc, const char *why)
{
    a->rc = rc;
    a->why = why;
    env_after(a->env, &a->timer, ms * NS_PER_MS);
}

static void dial_address(struct call_back *c, struct attempt *a, const char *address, bool direct)
{
    struct io_dial_options opt = a->opt;
    opt.address = address;
    opt.direct = direct;
    opt.timeout_ms = 0; /* the caller's dial has the timeout */
    opt.arg = a;
    opt.on_connect = on_connection;
    opt.on_fail = on_failure;
    a->dial = io_dial(c->peers->opt.loop, &opt);
}

static size_t count_waiting(const struct call_back *c, uint64_t member)
{
    size_t n = 0;
    list_each (item, &c->waiting)
        n += CONTAINER_OF(item, struct attempt, item)->member == member;
    return n;
}

static void send_ticket(struct call_back *c, struct attempt *a, uint16_t port)
{
    AUTO(buf_fini) struct buf message = {0};
    os_random(a->ticket.bytes, TICKET_BYTES);
    ticket_request_encode(&(struct ticket_request){a->ticket, port}, &message);
    if (count_waiting(c, a->member) >= CALL_BACK_PENDING_MAX) {
        fail_after(a, 0, RC_LIMIT, "too many connections to the outbound member are being opened");
    } else if (!receivers_reply(c->peers, a->member, buf_slice(&message))) {
        fail_after(a, 0, RC_CLOSED, "the outbound member has not connected to this member");
    } else {
        c->has_sent = true;
        list_add_tail(&c->waiting, &a->item);
        fail_after(a, CALL_BACK_MS, RC_TIMEOUT, "the outbound member has not called back");
    }
}

void call_back_abandon(struct call_back *c, uint64_t member)
{
    list_each (item, &c->waiting) {
        struct attempt *a = CONTAINER_OF(item, struct attempt, item);
        if (a->member == member)
            fail_after(a, 0, RC_CLOSED, "the outbound member has disconnected");
    }
}

/* ---- The route ---- */

static void *route_dial(struct io_route *route, const struct io_dial_options *opt)
{
    struct call_back *c = CONTAINER_OF(route, struct call_back, route);
    struct peers *p = c->peers;
    struct attempt *a = mem_alloc(sizeof(*a));
    *a = (struct attempt){
        .env = p->env, .opt = *opt, .member = peers_named(p, opt->host), .timer.fire = on_timer};
    list_init(&a->item);
    char *end;
    unsigned long port = strtoul(opt->port, &end, 10);
    const char *lan = lan_choose(p, a->member, false);
    if (a->member == 0 || *end || port == 0 || port > UINT16_MAX)
        fail_after(a, 0, RC_NOT_FOUND, "no outbound member has this name and port");
    else if (a->member == p->opt.self)
        dial_address(c, a, "127.0.0.1", true);
    else if (lan)
        dial_address(c, a, lan, false);
    else
        send_ticket(c, a, (uint16_t)port);
    return a;
}

static void route_cancel(void *attempt)
{
    struct attempt *a = attempt;
    if (a->dial)
        io_dial_cancel(a->dial);
    attempt_free(a);
}

static void route_free(struct io_route *route)
{
    free(CONTAINER_OF(route, struct call_back, route));
}

static const char *route_delay(const void *attempt)
{
    const struct attempt *a = attempt;
    return a->dial ? io_dial_delay(a->dial) : a->why;
}

struct call_back *call_back_install(struct peers *p)
{
    struct call_back *c = mem_alloc(sizeof(*c));
    *c = (struct call_back){
        .route = {route_dial, route_cancel, .free = route_free, .delay = route_delay}, .peers = p};
    list_init(&c->waiting);
    io_dial_set_outbound_route(p->opt.loop, &c->route);
    return c;
}

/* ---- The connection that presents a ticket ---- */

struct arrival {
    struct layer layer;
    struct call_back *call_back;
    struct io_conn *conn;
    struct timer deadline;
    struct buf in;
};

static struct attempt *redeem(struct call_back *c, const struct ticket *t)
{
    list_each (item, &c->waiting) {
        struct attempt *a = CONTAINER_OF(item, struct attempt, item);
        if (secret_eq(slice_of(a->ticket.bytes, TICKET_BYTES), slice_of(t->bytes, TICKET_BYTES)))
            return a;
    }
    return NULL;
}

static void arrival_close(struct layer *l, enum rc why)
{
    struct arrival *v = CONTAINER_OF(l, struct arrival, layer);
    (void)why;
    timer_stop(v->call_back->peers->env->timers, &v->deadline);
    buf_fini(&v->in);
    free(v);
}

/* The dial's protocol layer replaces this one, so a call-back costs nothing afterwards. */
static enum rc arrival_feed(struct layer *l, struct slice in)
{
    struct arrival *v = CONTAINER_OF(l, struct arrival, layer);
    struct ticket ticket;
    buf_append_slice(&v->in, in);
    enum rc rc = ticket_preface_decode(buf_slice(&v->in), &ticket);
    if (rc != RC_OK)
        return rc == RC_AGAIN ? RC_OK : rc;
    struct attempt *a = redeem(v->call_back, &ticket);
    struct layer *next = a ? on_connection(a, v->conn, io_conn_peer(v->conn)) : NULL;
    if (!next)
        return RC_NOT_FOUND;
    io_conn_replace_layer(v->conn, next);
    arrival_close(l, RC_OK);
    return RC_OK;
}

static enum rc arrival_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)l;
    (void)out;
    (void)max;
    return RC_OK;
}

static bool arrival_pending(const struct layer *l)
{
    (void)l;
    return false;
}

static void on_arrival_deadline(struct timer *t)
{
    io_conn_abort(CONTAINER_OF(t, struct arrival, deadline)->conn);
}

bool peers_expect_call_backs(const struct peers *p)
{
    return p->call_back->has_sent;
}

struct layer *peers_accept_call_back(struct peers *p, struct io_conn *c)
{
    static const struct layer_ops ops = {arrival_feed, arrival_emit, arrival_pending, arrival_close,
                                         NULL};
    struct arrival *v = mem_alloc(sizeof(*v));
    *v = (struct arrival){.layer.ops = &ops,
                          .call_back = p->call_back,
                          .conn = c,
                          .deadline.fire = on_arrival_deadline};
    env_after(p->env, &v->deadline, CALL_BACK_MS * (uint64_t)NS_PER_MS);
    return &v->layer;
}
