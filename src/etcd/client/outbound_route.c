#include "etcd/client/outbound_route.h"

#include "core/base/arena.h"
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "net/fetch/endpoint.h"
#include "net/io/dial.h"
#include "net/stream/outbound_message.h"
#include "net/tls/layer.h"

#include <stdio.h>
#include <stdlib.h>

#define FAILED "no member could connect to this outbound member"

struct route {
    struct io_route route;
    struct io_loop *loop;
    struct env *env;
    unsigned refs; /* the loop and each request */
    struct arena arena;
    struct tls_options files;
    struct tls *tls; /* NULL before the first dial */
    bool direct;
    struct fetch_endpoint members[OUTBOUND_ROUTE_MEMBERS_MAX]; /* the list only grows */
    size_t members_n;
    size_t preferred; /* index of the member that gave the last stream */
};

/* One dial to an outbound member. */
struct request {
    struct route *route;
    struct io_dial_options opt; /* without its strings */
    struct address to;
    struct list attempts;
    bool asked[OUTBOUND_ROUTE_MEMBERS_MAX];
    struct timer next;
    struct buf reasons; /* why the attempts have failed */
};

/* A connection to one member. It is the layer above TLS, and later carries the stream. */
struct attempt {
    struct layer layer;
    struct request *request; /* NULL once the request no longer waits for this attempt */
    struct list item;
    size_t member;
    struct timer deadline;
    struct io_dial *dial; /* set while dialing */
    struct layer *tls;    /* set afterwards */
    struct layer *above;  /* the caller's layer */
    struct buf in;
    struct buf out;
};

/* ---- The known members ---- */

static void add_member(struct route *r, struct slice url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    fetch_endpoint_parse(url, &at);
    if ((!at.tls && !at.bare) || outbound_is_url(url) || r->members_n == ARRAY_LEN(r->members))
        return;
    for (const struct fetch_endpoint *m = r->members; m < r->members + r->members_n; m++)
        if (m->host && at.host && strcmp(m->host, at.host) == 0 && strcmp(m->port, at.port) == 0)
            return;
    r->members[r->members_n++] = fetch_endpoint_copy(&at);
}

static void add_suggested(struct route *r, const struct outbound_reply *reply)
{
    for (size_t i = 0; i < reply->others_n; i++) {
        char text[ADDRESS_TEXT_MAX];
        AUTO(mem_free_at)
        char *url = mem_printf("https://%s", address_format(&reply->others[i], text));
        add_member(r, slice_str(url));
    }
}

static void route_unref(struct route *r)
{
    if (--r->refs > 0)
        return;
    for (size_t i = 0; i < r->members_n; i++)
        fetch_endpoint_fini(&r->members[i]);
    tls_destroy(r->tls);
    arena_fini(&r->arena);
    free(r);
}

/* ---- Ending attempts and requests ---- */

static void attempt_free(struct attempt *a)
{
    buf_fini(&a->in);
    buf_fini(&a->out);
    free(a);
}

static void detach(struct attempt *a)
{
    timer_stop(a->request->route->env->timers, &a->deadline);
    list_remove(&a->item);
    a->request = NULL;
}

/* Record the failure, unless the request no longer waits for the attempt. */
static void attempt_fail(struct attempt *a, const char *separator, const char *why)
{
    struct request *q = a->request;
    if (!q)
        return;
    buf_printf(&q->reasons, "%s%s%s%s", q->reasons.n > 0 ? "; " : "",
               q->route->members[a->member].text, separator, why);
    detach(a);
    env_after(q->route->env, &q->next, 0);
}

/* Close the connection of a detached attempt. */
static void attempt_close(struct attempt *a)
{
    if (a->dial) {
        io_dial_cancel(a->dial);
        attempt_free(a);
    } else {
        a->tls->below->finish(a->tls->below);
    }
}

static void request_free(struct request *q)
{
    list_each (item, &q->attempts) {
        struct attempt *a = CONTAINER_OF(item, struct attempt, item);
        detach(a);
        attempt_close(a);
    }
    timer_stop(q->route->env->timers, &q->next);
    buf_fini(&q->reasons);
    route_unref(q->route);
    free(q);
}

static void request_fail(struct request *q, const char *why)
{
    const struct io_dial_options opt = q->opt;
    struct err err = {0};
    err_set(&err, RC_CLOSED, FAILED ": %s", why);
    request_free(q);
    opt.on_fail(opt.arg, err.rc, err.text);
}

/* ---- The layer ---- */

static struct attempt *attempt_of(struct layer *l)
{
    return CONTAINER_OF(l, struct attempt, layer);
}

static enum rc attach_caller(struct attempt *a, struct slice rest)
{
    struct request *q = a->request;
    const struct io_dial_options opt = q->opt;
    q->route->preferred = a->member;
    detach(a);
    request_free(q);
    a->above = opt.on_connect(opt.arg, NULL, SLICE_LIT("stream"));
    if (!a->above)
        return RC_CANCELED;
    a->above->below = a->layer.below;
    a->layer.below->wake(a->layer.below);
    return rest.n > 0 ? a->above->ops->feed(a->above, rest) : RC_OK;
}

static enum rc attempt_feed(struct layer *l, struct slice in)
{
    struct attempt *a = attempt_of(l);
    struct outbound_reply reply;
    if (a->above)
        return a->above->ops->feed(a->above, in);
    if (!a->request)
        return RC_CANCELED;
    buf_append_slice(&a->in, in);
    struct slice rest = buf_slice(&a->in);
    enum rc rc = outbound_reply_read(&rest, &reply);
    if (rc == RC_AGAIN)
        return RC_OK;
    if (rc == RC_OK && reply.result == OUTBOUND_OK)
        return attach_caller(a, rest);
    if (rc == RC_OK)
        add_suggested(a->request->route, &reply);
    attempt_fail(a, " ",
                 rc == RC_OK ? outbound_result_text(reply.result) : "sent an invalid reply");
    return RC_CLOSED;
}

static enum rc attempt_emit(struct layer *l, struct buf *out, size_t max)
{
    struct attempt *a = attempt_of(l);
    buf_append_slice(out, buf_slice(&a->out));
    buf_fini(&a->out);
    return a->above ? a->above->ops->emit(a->above, out, max) : RC_OK;
}

static bool attempt_pending(const struct layer *l)
{
    const struct attempt *a = (const void *)l;
    return a->out.n > 0 || (a->above && a->above->ops->pending(a->above));
}

static void attempt_closed(struct layer *l, enum rc why)
{
    struct attempt *a = attempt_of(l);
    /* With TLS 1.3, a rejection of the client's certificate arrives after the handshake. */
    attempt_fail(a, ": ", l->below->why ? l->below->why : "the connection was closed");
    if (a->above)
        a->above->ops->close(a->above, why);
    attempt_free(a);
}

/* ---- Asking one member ---- */

static void fail_as_older(struct attempt *a)
{
    attempt_fail(a, " ", "runs an older release of moat, or is not a member");
}

static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct attempt *a = arg;
    if (!slice_is(peer->protocol, OUTBOUND_STREAM_ALPN))
        fail_as_older(a);
    if (!a->request) {
        attempt_free(a);
        return NULL;
    }
    outbound_request_write(&a->request->to, &a->out);
    return &a->layer;
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    if (strstr(failure->why, "no application protocol"))
        fail_as_older(arg);
    attempt_fail(arg, ": ", failure->why);
    attempt_free(arg);
}

static struct layer *on_connect(void *arg, struct io_conn *conn, struct slice peer)
{
    struct attempt *a = arg;
    const struct route *r = a->request->route;
    (void)conn;
    (void)peer;
    a->dial = NULL;
    a->tls = tls_layer_new(&(struct tls_layer_options){r->tls, r->members[a->member].host, a,
                                                       on_secured, on_insecure});
    return a->tls;
}

static void on_unreachable(void *arg, enum rc rc, const char *why)
{
    (void)rc;
    attempt_fail(arg, ": ", why);
    attempt_free(arg);
}

static void on_deadline(struct timer *t)
{
    struct attempt *a = CONTAINER_OF(t, struct attempt, deadline);
    const char *delay = a->dial ? io_dial_delay(a->dial) : NULL;
    attempt_fail(a, ": ", delay ? delay : "no answer");
    attempt_close(a);
}

static void ask(struct request *q, size_t member)
{
    static const struct layer_ops ops = {attempt_feed, attempt_emit, attempt_pending,
                                         attempt_closed, NULL};
    struct route *r = q->route;
    const struct fetch_endpoint *at = &r->members[member];
    struct attempt *a = mem_alloc(sizeof(*a));
    *a = (struct attempt){
        .layer.ops = &ops, .request = q, .member = member, .deadline.fire = on_deadline};
    q->asked[member] = true;
    list_add_tail(&q->attempts, &a->item);
    env_after(r->env, &a->deadline, (uint64_t)OUTBOUND_ROUTE_MS * NS_PER_MS);
    env_after(r->env, &q->next, (uint64_t)OUTBOUND_ROUTE_NEXT_MS * NS_PER_MS);
    a->dial = io_dial(r->loop, &(struct io_dial_options){.path = at->path,
                                                         .host = at->host,
                                                         .port = at->port,
                                                         .stall_ms = q->opt.stall_ms,
                                                         .direct = r->direct,
                                                         .arg = a,
                                                         .on_connect = on_connect,
                                                         .on_fail = on_unreachable});
}

/* ---- The route ---- */

static enum rc check_ready(const struct request *q, struct err *err)
{
    struct route *r = q->route;
    if (q->to.port == 0)
        return err_set(err, RC_INVALID, "its name or port is invalid");
    if (r->members_n == 0)
        return err_set(err, RC_NOT_FOUND, "add a reachable member's https URL to the endpoints");
    if (!r->tls)
        r->tls = tls_new(&r->files, err);
    else if (tls_is_stale(r->tls)) /* if the reload fails, the old files stay in use */
        (void)!tls_reload(r->tls, &(struct err){0});
    return r->tls ? RC_OK : RC_INVALID;
}

static void on_next(struct timer *t)
{
    struct request *q = CONTAINER_OF(t, struct request, next);
    const struct route *r = q->route;
    struct err err = {0};
    if (check_ready(q, &err) != RC_OK) {
        request_fail(q, err.text);
        return;
    }
    for (size_t i = 0; i < r->members_n; i++) {
        if (!q->asked[(r->preferred + i) % r->members_n]) {
            ask(q, (r->preferred + i) % r->members_n);
            return;
        }
    }
    if (list_empty(&q->attempts)) {
        buf_append_u8(&q->reasons, '\0');
        request_fail(q, (const char *)q->reasons.p);
    }
}

static void *route_dial(struct io_route *route, const struct io_dial_options *opt)
{
    struct route *r = CONTAINER_OF(route, struct route, route);
    struct request *q = mem_alloc(sizeof(*q));
    AUTO(mem_free_at) char *to = mem_printf("%s:%s", opt->host, opt->port);
    *q = (struct request){.route = r, .opt = *opt, .next.fire = on_next};
    (void)!outbound_address_parse(slice_str(to), &q->to); /* check_ready reports a failure */
    list_init(&q->attempts);
    r->refs++;
    env_after(r->env, &q->next, 0);
    return q;
}

static void route_cancel(void *request)
{
    request_free(request);
}

static const char *route_delay(const void *request)
{
    (void)request;
    return "no member has a connection to this outbound member";
}

static void route_free(struct io_route *route)
{
    route_unref(CONTAINER_OF(route, struct route, route));
}

static const char *copy_path(struct route *r, const char *path)
{
    return path ? arena_string(&r->arena, slice_str(path)) : NULL;
}

void outbound_route_open(struct io_loop *loop, const struct outbound_route_options *opt)
{
    struct route *r = mem_alloc(sizeof(*r));
    *r = (struct route){.route = {.dial = route_dial,
                                  .cancel = route_cancel,
                                  .free = route_free,
                                  .delay = route_delay},
                        .loop = loop,
                        .env = io_loop_env(loop),
                        .refs = 1,
                        .direct = opt->direct};
    r->files = (struct tls_options){.cacert = copy_path(r, opt->tls.cacert),
                                    .cert = copy_path(r, opt->tls.cert),
                                    .key = copy_path(r, opt->tls.key),
                                    .skip_verify = opt->tls.skip_verify,
                                    .protocols = OUTBOUND_STREAM_ALPN};
    for (size_t i = 0; i < opt->endpoints_n; i++)
        add_member(r, opt->endpoints[i]);
    io_dial_set_outbound_route(loop, &r->route);
}

uint64_t outbound_route_timeout_ms(struct slice url, uint64_t direct_ms)
{
    return outbound_is_url(url) ? 3 * direct_ms : direct_ms;
}
