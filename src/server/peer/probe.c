#include "server/peer/probe.h"

#include "core/base/mem.h"
#include "core/text/url.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"
#include "server/peer/inner.h"

#include <stdio.h>
#include <stdlib.h>

struct probes {
    struct probes_options opt;
    struct env *env;
    struct list list;
};

/* The protocol layer for both ends of a probe connection. Each end sends one message. */
struct exchange {
    struct layer layer;
    struct frames in;
    struct buf out;
};

static struct exchange *exchange_of(struct layer *l)
{
    return CONTAINER_OF(l, struct exchange, layer);
}

static enum rc exchange_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)max;
    buf_append_slice(out, buf_slice(&exchange_of(l)->out));
    buf_fini(&exchange_of(l)->out);
    return RC_OK;
}

static bool exchange_pending(const struct layer *l)
{
    const struct exchange *x = (const void *)((const char *)l - offsetof(struct exchange, layer));
    return x->out.n > 0;
}

static void exchange_fini(struct exchange *x)
{
    frames_fini(&x->in);
    buf_fini(&x->out);
}

/* ---- Probing ---- */

struct probe {
    struct probes *all; /* NULL once canceled; the probe is freed when its connection has ended */
    struct list link;
    struct env *env;
    uint64_t id;
    struct conf_urls urls;
    size_t next; /* index of the URL that is being tried */
    struct timer timer;
    struct io_dial *dial;
    /* the connection's lowest layer (TLS, or else `exchange`); NULL if not connected */
    struct layer *bottom;
    struct exchange exchange;
    bool decided; /* the result for the current URL is known */
    enum probe_result best;
    char why[ERR_TEXT_MAX];
};

static void probe_free(struct probe *p)
{
    timer_stop(p->env->timers, &p->timer);
    conf_urls_fini(&p->urls);
    free(p);
}

static void decide(struct probe *p, enum probe_result result, const char *why)
{
    if (!p->decided && result >= p->best) {
        p->best = result;
        snprintf(p->why, sizeof(p->why), "%s", why);
    }
    p->decided = true;
}

static void end_attempt(struct probe *p, enum probe_result result, const char *why)
{
    decide(p, result, why);
    p->dial = NULL;
    p->bottom = NULL;
    p->next++;
    if (p->all)
        env_after(p->env, &p->timer, 0);
    else
        probe_free(p);
}

static enum rc on_answer(struct layer *l, struct slice in)
{
    struct probe *p = CONTAINER_OF(l, struct probe, exchange.layer);
    struct slice message;
    struct peer_answer a;
    enum rc rc = frames_next(&p->exchange.in, &in, &message);
    if (rc == RC_AGAIN)
        return RC_OK;
    if (rc != RC_OK || peer_answer_decode(message, &a) != RC_OK)
        decide(p, PROBE_FOREIGN, "the server is not moat");
    else if (a.refusal != PEER_ACCEPTED)
        decide(p, PROBE_FAILED, "another member answers there");
    else
        decide(p, PROBE_ANSWERED, "");
    return RC_CLOSED;
}

static void on_closed(struct layer *l, enum rc why)
{
    struct probe *p = CONTAINER_OF(l, struct probe, exchange.layer);
    (void)why;
    exchange_fini(&p->exchange);
    end_attempt(p, PROBE_CLOSED, "the connection was closed without an answer");
}

static struct layer *on_secure(void *arg, const struct tls_peer *peer)
{
    static const struct layer_ops ops = {on_answer, exchange_emit, exchange_pending, on_closed,
                                         NULL};
    struct probe *p = arg;
    (void)peer;
    p->exchange = (struct exchange){.layer.ops = &ops, .in.max = PEER_HELLO_BYTES_MAX};
    if (p->all) {
        const struct peer_hello hello = {
            .cluster = p->all->opt.cluster, .from = p->all->opt.self, .to = p->id};
        buf_append_str(&p->exchange.out, PEER_PREFACE);
        peer_hello_encode(&hello, &p->exchange.out);
    }
    return &p->exchange.layer;
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    end_attempt(arg, PROBE_FAILED, failure->why);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice address)
{
    struct probe *p = arg;
    const struct conf_url *url = &p->urls.v[p->next];
    const struct tls_layer_options tls = {.tls = p->all->opt.tls,
                                          .host = url->host,
                                          .arg = p,
                                          .on_ready = on_secure,
                                          .on_fail = on_insecure};
    (void)c;
    (void)address;
    p->dial = NULL;
    env_after(p->env, &p->timer, SENDER_DIAL_MS * (uint64_t)NS_PER_MS);
    p->bottom = conf_url_is_tls(url) ? tls_layer_new(&tls) : on_secure(p, NULL);
    return p->bottom;
}

static void on_no_connection(void *arg, enum rc rc, const char *why)
{
    struct probe *p = arg;
    if (rc == RC_CLOSED) /* the event loop is shutting down */
        p->next = p->urls.n;
    end_attempt(p, PROBE_FAILED, why);
}

static void dial(struct probe *p)
{
    const struct probes_options *opt = &p->all->opt;
    const struct conf_url *url = &p->urls.v[p->next];
    char port[8];
    snprintf(port, sizeof(port), "%u", url->port);
    p->decided = false;
    if (conf_url_is_tls(url) ? !opt->tls : opt->tls_only) {
        end_attempt(p, PROBE_FAILED, "the URL does not fit this member's TLS settings");
        return;
    }
    p->dial = io_dial(opt->loop,
                      &(struct io_dial_options){.path = conf_url_is_socket(url) ? url->path : NULL,
                                                .host = url->host,
                                                .port = port,
                                                .timeout_ms = SENDER_DIAL_MS,
                                                .stall_ms = SENDER_SILENT_MS,
                                                .arg = p,
                                                .on_connect = on_connect,
                                                .on_fail = on_no_connection});
}

static void on_timer(struct timer *t)
{
    struct probe *p = CONTAINER_OF(t, struct probe, timer);
    /* The connection is open, but no answer came in time. Assume a server other than moat, such as
     * an HTTP server that waits for the end of a request line. */
    if (p->bottom) {
        decide(p, PROBE_FOREIGN, "the server does not respond");
        p->bottom->below->finish(p->bottom->below);
    } else if (p->next < p->urls.n && p->best != PROBE_ANSWERED) {
        dial(p);
    } else {
        list_remove(&p->link);
        p->all->opt.done(p->all->opt.arg, p->id, p->best, p->why);
        probe_free(p);
    }
}

static void cancel(struct probe *p)
{
    list_remove(&p->link);
    p->all = NULL;
    timer_stop(p->env->timers, &p->timer);
    if (p->dial)
        io_dial_cancel(p->dial);
    if (p->bottom)
        p->bottom->below->finish(p->bottom->below);
    else
        probe_free(p);
}

struct probes *probes_new(const struct probes_options *opt)
{
    struct probes *all = mem_alloc(sizeof(*all));
    *all = (struct probes){.opt = *opt, .env = io_loop_env(opt->loop)};
    list_init(&all->list);
    return all;
}

void probes_free(struct probes *all)
{
    if (!all)
        return;
    list_each (link, &all->list)
        cancel(CONTAINER_OF(link, struct probe, link));
    free(all);
}

void probes_start(struct probes *all, uint64_t id, const char *urls)
{
    list_each (link, &all->list)
        if (CONTAINER_OF(link, struct probe, link)->id == id)
            cancel(CONTAINER_OF(link, struct probe, link));
    struct probe *p = mem_alloc(sizeof(*p));
    struct err err = {0};
    *p = (struct probe){.all = all, .env = all->env, .id = id, .timer.fire = on_timer};
    if (conf_urls_parse(slice_str(urls), &p->urls, &err) != RC_OK)
        decide(p, PROBE_FAILED, err.text);
    list_add_tail(&all->list, &p->link);
    env_after(p->env, &p->timer, 0);
}

/* ---- Answering ---- */

struct responder {
    struct exchange exchange;
    struct env *env;
    struct timer deadline;
    uint64_t cluster;
    uint64_t self;
};

static enum rc on_hello(struct layer *l, struct slice in)
{
    struct responder *r = CONTAINER_OF(l, struct responder, exchange.layer);
    struct slice message;
    struct peer_hello h;
    enum rc rc = frames_next(&r->exchange.in, &in, &message);
    if (rc == RC_AGAIN)
        return RC_OK;
    /* Answer only probes, which are hello messages that offer protocol version 0. A real hello
     * comes from a member that has already finished the switch from etcd. Close its connection;
     * that member will retry. */
    if (rc != RC_OK || peer_hello_decode(message, &h) != RC_OK || h.newest != 0)
        return RC_CLOSED;
    bool is_own = h.cluster == r->cluster && h.to == r->self;
    peer_answer_encode(&(struct peer_answer){.refusal = is_own ? PEER_ACCEPTED : PEER_REFUSED},
                       &r->exchange.out);
    l->below->wake(l->below);
    l->below->finish(l->below);
    return RC_OK;
}

static void on_responder_closed(struct layer *l, enum rc why)
{
    struct responder *r = CONTAINER_OF(l, struct responder, exchange.layer);
    (void)why;
    timer_stop(r->env->timers, &r->deadline);
    exchange_fini(&r->exchange);
    free(r);
}

static void on_deadline(struct timer *t)
{
    struct layer_below *below = CONTAINER_OF(t, struct responder, deadline)->exchange.layer.below;
    below->finish(below);
}

struct layer *probes_accept(const struct probes *all)
{
    static const struct layer_ops ops = {on_hello, exchange_emit, exchange_pending,
                                         on_responder_closed, NULL};
    struct responder *r = mem_alloc(sizeof(*r));
    *r = (struct responder){.exchange = {.layer.ops = &ops, .in.max = PEER_HELLO_BYTES_MAX},
                            .env = all->env,
                            .deadline.fire = on_deadline,
                            .cluster = all->opt.cluster,
                            .self = all->opt.self};
    env_after(r->env, &r->deadline, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    return &r->exchange.layer;
}
