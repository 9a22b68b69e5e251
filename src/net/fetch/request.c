#include "net/fetch/request.h"

#include "core/base/arena.h"
#include "core/base/mem.h"
#include "net/fetch/pool.h"
#include "net/io/blocking.h"
#include "net/io/conn.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

/* Each request has its own connection pool, which holds at most one connection. If that connection
 * is still usable at fetch_request_free, the struct is put on the caller's list opt.kept instead of
 * being freed, so that the next request can reuse the connection. */
struct request {
    struct fetch_request state;
    struct fetch_request_options opt; /* its strings are valid only during fetch_request_new */
    struct fetch_pool *pool;
    struct fetch_pool_call call;
    struct http_header headers[5];
    struct arena texts; /* holds the strings of `call` and `headers` */
    struct timer notify;
    struct io_loop *loop;
    struct fetch_endpoint at;
    struct fetch_endpoint proxy;
    struct list in_idle;
};

static struct request *request_of(struct fetch_pool_call *call)
{
    return CONTAINER_OF(call, struct request, call);
}

/* Like fetch_endpoint_authority, but without the colon if there is no port. */
static char *authority_of(const struct fetch_endpoint *at)
{
    char *authority = fetch_endpoint_authority(at);
    if (at->host && !*at->port)
        authority[strlen(authority) - 1] = '\0';
    return authority;
}

static void on_notify(struct timer *t)
{
    const struct request *x = CONTAINER_OF(t, struct request, notify);
    if (x->opt.changed)
        x->opt.changed(x->opt.arg);
}

static void notify_owner(struct request *x)
{
    if (!timer_active(&x->notify))
        timer_start(io_loop_env(x->loop)->timers, &x->notify, blocking_now_ns());
}

static void set_failure(struct request *x, enum rc rc, const char *before, const char *why)
{
    if (x->state.rc == RC_AGAIN)
        x->state.rc = err_set(&x->state.why, rc, "%s%s", before, why);
    notify_owner(x);
}

/* ---- The response ---- */

static void on_sent(struct fetch_pool_call *call)
{
    request_of(call)->state.sent = true;
    notify_owner(request_of(call));
}

/* The headers are stored as alternating names and values, each terminated by a NUL. */
static void on_response(struct fetch_pool_call *call, const struct http_response *r)
{
    struct request *x = request_of(call);
    x->state.status = r->status;
    for (size_t i = 0; i < r->header_count; i++) {
        buf_append_slice(&x->state.head, r->headers[i].name);
        buf_append_u8(&x->state.head, 0);
        buf_append_slice(&x->state.head, r->headers[i].value);
        buf_append_u8(&x->state.head, 0);
    }
    notify_owner(x);
}

static void on_data(struct fetch_pool_call *call, struct slice piece)
{
    struct request *x = request_of(call);
    fetch_pool_consumed(call, piece.n);
    if (x->state.rc != RC_AGAIN)
        return;
    if (x->state.body.n + piece.n <= x->opt.response_max)
        buf_append_slice(&x->state.body, piece);
    else
        x->state.rc = err_set(&x->state.why, RC_LIMIT, "%s: the response is larger than %zu bytes",
                              x->at.text, x->opt.response_max);
    notify_owner(x);
}

static void set_dial_failure(struct request *x, enum rc rc, const char *why)
{
    AUTO(mem_free_at) char *authority = authority_of(x->call.proxy ? x->call.proxy : &x->at);
    AUTO(mem_free_at) char *words = mem_strdup(why);
    AUTO(mem_free_at) char *before = NULL;
    if (words[0] && islower((unsigned char)words[1]))
        words[0] = (char)tolower((unsigned char)words[0]);
    if (x->call.proxy)
        before = mem_printf("proxyconnect tcp: dial tcp %s: ", authority);
    else if (x->at.path)
        before = mem_printf("dial unix %s: connect: ", x->at.path);
    else if (rc == RC_NOT_FOUND)
        before = mem_printf("dial tcp: lookup %s: ", x->at.host);
    else
        before = mem_printf("dial tcp %s: connect: ", authority);
    x->state.unreachable = true;
    set_failure(x, RC_CLOSED, before, words);
}

static void on_over(struct fetch_pool_call *call, const struct fetch_pool_result *end)
{
    struct request *x = request_of(call);
    if (end->outcome == FETCH_POOL_DONE) {
        if (x->state.rc == RC_AGAIN)
            x->state.rc = RC_OK;
        notify_owner(x);
    } else if (end->step == FETCH_POOL_DIAL) {
        set_dial_failure(x, end->rc, end->why);
    } else if (end->step == FETCH_POOL_HANDSHAKE || end->tls_error) {
        set_failure(x, RC_CLOSED, "", end->tls_error ? end->tls_error : end->why);
    } else if (end->rc == RC_PROTOCOL) {
        set_failure(x, RC_PROTOCOL, "net/http: HTTP/1.x transport connection broken: ", end->why);
    } else {
        set_failure(x, RC_CLOSED, "", x->state.status ? "unexpected EOF" : "EOF");
    }
}

/* ---- The request ---- */

static void add_header(struct request *x, const char *name, struct slice value)
{
    x->headers[x->call.request.header_count++] =
        (struct http_header){slice_str(name), arena_copy(&x->texts, value)};
}

static void build_call(struct request *x, const struct fetch_request_options *opt)
{
    static const struct fetch_pool_call_ops ops = {on_response, on_data, on_over, on_sent};
    /* an HTTP proxy needs the full URL (RFC 9112 3.2.2) */
    bool absolute = x->proxy.text && !x->at.tls;
    AUTO(mem_free_at) char *authority = authority_of(&x->at);
    AUTO(mem_free_at)
    char *url = absolute ? mem_printf("http://%s%.*s", authority, (int)opt->target.n,
                                      (const char *)opt->target.p)
                         : NULL;
    char length[24];
    x->call = (struct fetch_pool_call){
        .ops = &ops,
        .request = {.method = arena_copy(&x->texts, slice_str(opt->method)),
                    .path = arena_copy(&x->texts, url ? slice_str(url) : opt->target),
                    .authority = arena_copy(&x->texts, slice_str(authority)),
                    .headers = x->headers},
        .body = arena_copy(&x->texts, opt->body),
        .proxy = x->proxy.text ? &x->proxy : NULL,
        .proxy_authorization = arena_copy(&x->texts, opt->proxy_authorization)};
    snprintf(length, sizeof(length), "%zu", opt->body.n);
    if (!opt->kept)
        add_header(x, "connection", SLICE_LIT("close"));
    if (opt->authorization.n > 0)
        add_header(x, "authorization", opt->authorization);
    if (absolute && opt->proxy_authorization.n > 0)
        add_header(x, "proxy-authorization", opt->proxy_authorization);
    if (opt->content_type)
        add_header(x, "content-type", slice_str(opt->content_type));
    if (strcmp(opt->method, "GET") != 0)
        add_header(x, "content-length", slice_str(length));
}

static struct request *request_create(struct io_loop *loop, const struct fetch_endpoint *at,
                                      const struct fetch_request_options *opt)
{
    const struct fetch_pool_options pool = {.loop = loop,
                                            .tls = opt->tls,
                                            .write_ms = IO_WRITE_STALL_MS_MAX,
                                            .mode = FETCH_POOL_CLIENT,
                                            .server_name = opt->server_name};
    struct request *x = mem_alloc(sizeof(*x));
    *x = (struct request){
        .pool = fetch_pool_new_at(&pool, at), .notify.fire = on_notify, .loop = loop};
    x->at = fetch_endpoint_copy(at);
    if (opt->proxy && at->host)
        x->proxy = fetch_endpoint_copy(opt->proxy);
    return x;
}

static void request_destroy(struct request *x)
{
    fetch_pool_release(x->pool);
    fetch_endpoint_fini(&x->at);
    fetch_endpoint_fini(&x->proxy);
    free(x);
}

/* Remove idle connections from the list, oldest first, until one is a usable connection to `at`,
 * and return that one. Close the connections that were skipped. */
static struct request *take_idle(struct list *kept, const struct fetch_endpoint *at)
{
    for (struct list *item; kept && (item = list_pop(kept));) {
        struct request *x = CONTAINER_OF(item, struct request, in_idle);
        if (at && strcmp(x->at.text, at->text) == 0 && fetch_pool_has_idle(x->pool))
            return x;
        request_destroy(x);
    }
    return NULL;
}

struct fetch_request *fetch_request_new(struct io_loop *loop, const struct fetch_endpoint *at,
                                        const struct fetch_request_options *opt)
{
    struct request *x = take_idle(opt->kept, at);
    if (!x)
        x = request_create(loop, at, opt);
    x->state = (struct fetch_request){.rc = RC_AGAIN};
    x->opt = *opt;
    build_call(x, opt);
    if (at->tls && !opt->tls)
        set_failure(x, RC_INVALID, at->text, ": TLS is not configured");
    else
        fetch_pool_send(x->pool, &x->call);
    return &x->state;
}

void fetch_request_free(struct fetch_request *request)
{
    if (!request)
        return;
    struct request *x = CONTAINER_OF(request, struct request, state);
    timer_stop(io_loop_env(x->loop)->timers, &x->notify);
    fetch_pool_cancel(&x->call);
    arena_wipe(&x->texts); /* the strings may include passwords */
    arena_fini(&x->texts);
    buf_fini(&request->head);
    buf_fini(&request->body);
    if (x->opt.kept && fetch_pool_has_idle(x->pool))
        list_add_tail(x->opt.kept, &x->in_idle);
    else
        request_destroy(x);
}

void fetch_request_close_idle(struct list *kept)
{
    (void)take_idle(kept, NULL);
}

struct slice fetch_request_header(const struct fetch_request *request, const char *name)
{
    for (size_t at = 0; at < request->head.n;) {
        const char *found = (const char *)request->head.p + at;
        const char *value = found + strlen(found) + 1;
        if (strcmp(found, name) == 0)
            return slice_str(value);
        at += strlen(found) + strlen(value) + 2;
    }
    return SLICE_LIT("");
}
