/* One proxied request: reads it completely, tries the endpoints in turn, and streams the response
 * back. */
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "etcd/rpc/access.h"
#include "proxy/v2/headers.h"
#include "proxy/v2/inner.h"

#include <stdio.h>
#include <stdlib.h>

#define ARENA_FIRST 512u /* bytes; enough for the headers of a typical request */

struct proxy_request {
    struct proxy *proxy;
    struct list in_proxy;
    struct http_stream *stream;
    const struct http_request *request;
    struct proxy_counts *counts;
    uint64_t begun_ns;
    struct timer silence; /* timeout while waiting for more of the request body */
    struct buf body;
    size_t charged; /* bytes charged to the memory budget */
    bool refused;
    struct fetch_pool_call call;
    const struct fetch_pool *up; /* the endpoint of `call`, while the call is active */
    uint64_t tried;
    unsigned tries;
    bool answering;
    struct http_source source;
    struct buf answer; /* response body that waits to be sent to the client */
    size_t answer_at;  /* offset of the first unsent byte in `answer` */
    enum http_pull then;
    struct arena arena;
    uint8_t first[ARENA_FIRST];
};

/* ---- Memory accounting ---- */

static void charge(struct proxy_request *x)
{
    size_t now = x->body.cap + x->answer.cap;
    x->proxy->opt.budget->used += (uint64_t)now - x->charged;
    x->charged = now;
}

static void drop_body(struct proxy_request *x)
{
    secret_buf_fini(&x->body); /* the body may contain a password */
    charge(x);
}

static void reject_request(struct proxy_request *x, struct proxy_error e)
{
    x->refused = true;
    timer_stop(x->proxy->env->timers, &x->silence);
    drop_body(x);
    proxy_refuse(x->proxy, x->stream, x->request, e);
}

/* ---- Streaming the response to the client ---- */

static enum http_pull pull(struct http_source *source, struct buf *out, size_t max)
{
    struct proxy_request *x = CONTAINER_OF(source, struct proxy_request, source);
    size_t left = x->answer.n - x->answer_at;
    size_t n = left < max ? left : max;
    if (n == 0)
        return x->then;
    buf_append(out, x->answer.p + x->answer_at, n);
    x->answer_at += n;
    fetch_pool_consumed(&x->call, n);
    if (n < left)
        return HTTP_PULL_MORE;
    buf_fini(&x->answer); /* free the buffer, so that an idle watch holds no memory */
    x->answer_at = 0;
    charge(x);
    return x->then == HTTP_PULL_END ? HTTP_PULL_END : HTTP_PULL_MORE;
}

static void release(struct http_source *source)
{
    (void)source; /* nothing to free: the source is embedded in the request */
}

static void on_data(struct fetch_pool_call *call, struct slice piece)
{
    struct proxy_request *x = CONTAINER_OF(call, struct proxy_request, call);
    director_heard(&x->proxy->director, x->up);
    if (x->answer_at > x->answer.n / 2) {
        buf_consume(&x->answer, x->answer_at);
        x->answer_at = 0;
    }
    buf_append_slice(&x->answer, piece);
    charge(x);
    http_stream_resume(x->stream);
}

static void try_next(struct proxy_request *x, const char *why);

static void on_response(struct fetch_pool_call *call, const struct http_response *r)
{
    static const struct http_source_ops ops = {.pull = pull, .release = release};
    struct proxy_request *x = CONTAINER_OF(call, struct proxy_request, call);
    struct proxy *p = x->proxy;
    struct http_header headers[HEADERS_ANSWER_MAX];
    int64_t length;
    if (headers_report_loop(r, p->via)) { /* no member saw the request, so a retry is safe */
        director_fail(&p->director, x->up, HEADERS_LOOP_WHY);
        fetch_pool_cancel(call);
        x->counts->dropped[STATS_NOT_SENT]++;
        try_next(x, p->director.failure.text);
        return;
    }
    if (r->status >= 500)
        refresh_soon(p->refresh);
    x->counts->handled[r->status]++;
    metric_observe_ns(&x->counts->seconds, env_now_ns(p->env) - x->begun_ns);
    bool cors = access_headers(&p->opt.access, x->request, headers) > 0;
    size_t n = headers_of_answer(r, cors, headers, &length);
    x->answering = true;
    x->source.ops = &ops;
    http_stream_headers(x->stream, r->status, headers, n, length);
    http_stream_source(x->stream, &x->source);
}

/* ---- Trying endpoints ---- */

static void give_up(struct proxy_request *x, const char *why)
{
    char message[64];
    snprintf(message, sizeof(message), "unable to get response from %u endpoint(s)", x->tries);
    x->counts->dropped[STATS_NO_ANSWER]++;
    reject_request(x, (struct proxy_error){502, message, why});
}

static void find_none(struct proxy_request *x)
{
    const struct proxy *p = x->proxy;
    const char *trouble = refresh_error(p->refresh);
    struct err why = {0};
    if (director_count(&p->director) > 0)
        err_set(&why, RC_CLOSED,
                "all endpoints failed within --proxy-failure-wait; last failure: %s",
                p->director.failure.text);
    else if (*trouble)
        err_set(&why, RC_CLOSED, "cannot get the member list from any peer URL; %s", trouble);
    else
        err_set(&why, RC_CLOSED, "no member has published its client URLs yet");
    x->counts->dropped[STATS_NO_ENDPOINT]++;
    reject_request(x, (struct proxy_error){503, "zero endpoints currently available", why.text});
}

/* Send the request to the next untried endpoint. `why` is the error of the previous attempt, or
 * NULL for the first attempt. */
static void try_next(struct proxy_request *x, const char *why)
{
    struct director_endpoint *e = director_pick(&x->proxy->director, &x->tried);
    if (!e && why) {
        give_up(x, why);
    } else if (!e) {
        find_none(x);
    } else {
        x->tries++;
        x->up = e->up;
        liveness_watch(&e->liveness);
        fetch_pool_send(e->up, &x->call);
    }
}

static void on_over(struct fetch_pool_call *call, const struct fetch_pool_result *end)
{
    struct proxy_request *x = CONTAINER_OF(call, struct proxy_request, call);
    struct proxy *p = x->proxy;
    if (end->outcome != FETCH_POOL_DONE)
        refresh_soon(p->refresh);
    /* The response to the client has already begun. If the call failed, abort that response, so
     * that the client does not take it as complete. */
    if (x->answering) {
        x->then = end->outcome == FETCH_POOL_DONE ? HTTP_PULL_END : HTTP_PULL_FAIL;
        drop_body(x);
        http_stream_resume(x->stream);
        return;
    }
    bool again = end->outcome == FETCH_POOL_UNSENT || call->repeatable;
    struct err why = {0};
    err_set(&why, RC_CLOSED, "%s: %s%s", fetch_pool_url(end->of), end->why,
            again ? "" : "; the request was not retried, because the member may have executed it");
    x->counts->dropped[STATS_NOT_SENT]++;
    if (end->server_failed)
        director_fail(&p->director, end->of, end->why);
    if (again)
        try_next(x, why.text);
    else
        give_up(x, why.text);
}

/* ---- Receiving the client's request ---- */

static void on_silence(struct timer *t)
{
    reject_request(CONTAINER_OF(t, struct proxy_request, silence),
                   (struct proxy_error){408, "failed to read request body: i/o timeout",
                                        "no request body data received for 60 s"});
}

struct proxy_request *proxy_request_new(struct proxy *p, struct http_stream *s,
                                        const struct http_request *r)
{
    struct proxy_request *x = mem_alloc(sizeof(*x));
    memset(x, 0, offsetof(struct proxy_request, first));
    x->proxy = p;
    x->stream = s;
    x->request = r;
    x->counts = proxy_stats_of(&p->stats, r->method);
    x->begun_ns = env_now_ns(p->env);
    x->silence.fire = on_silence;
    x->then = HTTP_PULL_WAIT;
    arena_init(&x->arena, x->first, sizeof(x->first));
    list_add_tail(&p->requests, &x->in_proxy);
    p->request_count++;
    x->counts->requests++;
    env_after(p->env, &x->silence, (uint64_t)PROXY_BODY_MS * NS_PER_MS);
    return x;
}

void proxy_request_data(struct proxy_request *x, struct slice piece)
{
    const struct http_budget *budget = x->proxy->opt.budget;
    http_stream_consumed(x->stream, piece.n);
    if (x->refused)
        return;
    if (x->body.n + piece.n > PROXY_BODY_MAX) {
        reject_request(x,
                       (struct proxy_error){413, "failed to read request body: body is too large",
                                            "the proxy accepts request bodies of at most 16 MiB"});
    } else if (budget->used >= budget->max) {
        reject_request(x, (struct proxy_error){
                              503, "too many requests are in flight",
                              "pending request bodies have reached the proxy's memory limit"});
    } else {
        secret_buf_reserve(&x->body, piece.n);
        buf_append_slice(&x->body, piece);
        charge(x);
        env_after(x->proxy->env, &x->silence, (uint64_t)PROXY_BODY_MS * NS_PER_MS);
    }
}

void proxy_request_end(struct proxy_request *x)
{
    static const struct fetch_pool_call_ops ops = {on_response, on_data, on_over};
    const struct http_request *r = x->request;
    if (x->refused)
        return;
    timer_stop(x->proxy->env->timers, &x->silence);
    const struct headers_origin origin = {http_conn_peer(http_stream_conn(x->stream)),
                                          x->proxy->via, x->body.n};
    x->call = (struct fetch_pool_call){.ops = &ops,
                                       .request = headers_of_request(r, &origin, &x->arena),
                                       .body = buf_slice(&x->body),
                                       .repeatable = slice_eq(r->method, SLICE_LIT("GET")) ||
                                                     slice_eq(r->method, SLICE_LIT("HEAD"))};
    try_next(x, NULL);
}

void proxy_request_close(struct proxy_request *x)
{
    fetch_pool_cancel(&x->call);
    timer_stop(x->proxy->env->timers, &x->silence);
    buf_fini(&x->answer);
    drop_body(x);
    arena_fini(&x->arena);
    list_remove(&x->in_proxy);
    x->proxy->request_count--;
    free(x);
}

void proxy_requests_abort(struct proxy *p)
{
    list_each (item, &p->requests) {
        struct proxy_request *x = CONTAINER_OF(item, struct proxy_request, in_proxy);
        x->refused = true;
        fetch_pool_cancel(&x->call);
        http_stream_reset(x->stream, HTTP_RESET_CANCEL);
    }
}

void proxy_requests_leave(struct director *d, const struct fetch_pool *up)
{
    list_each (item, &CONTAINER_OF(d, struct proxy, director)->requests) {
        struct proxy_request *x = CONTAINER_OF(item, struct proxy_request, in_proxy);
        if (x->call.conn && x->up == up)
            fetch_pool_time_out(&x->call, LIVENESS_WHY);
    }
}
