#include "net/fetch/request.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "net/fetch/via.h"
#include "net/http/client.h"
#include "net/io/blocking.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

struct exchange {
    struct fetch_request is;
    struct fetch_request_options opt; /* its texts point into the fields below */
    struct http_handler handler;
    struct http_source source;
    struct timer news;
    struct io_loop *loop;
    struct fetch_endpoint at;
    char *authority;
    char *proxy; /* its authority; NULL: there is none */
    struct buf texts;
    struct io_dial *dial; /* one of the three stages, or none */
    struct layer *shaking;
    struct layer *http;
    struct http_stream *stream;
    struct list in_kept;
    bool freed; /* by its owner; it goes with its connection */
};

static void forget_request(struct exchange *x)
{
    secret_buf_fini(&x->texts); /* passwords are among them */
    buf_fini(&x->is.head);
    buf_fini(&x->is.body);
}

static void destroy(struct exchange *x)
{
    list_remove(&x->in_kept);
    fetch_endpoint_fini(&x->at);
    free(x->authority);
    free(x->proxy);
    forget_request(x);
    free(x);
}

static void on_news(struct timer *t)
{
    const struct exchange *x = CONTAINER_OF(t, struct exchange, news);
    if (x->opt.changed)
        x->opt.changed(x->opt.arg);
}

static void tell(struct exchange *x)
{
    if (!x->freed && !timer_active(&x->news))
        timer_start(io_loop_env(x->loop)->timers, &x->news, client_now_ns());
}

static void fail(struct exchange *x, enum rc rc, const char *before, const char *why)
{
    if (x->is.rc == RC_AGAIN)
        x->is.rc = err_set(&x->is.why, rc, "%s%s", before, why);
    tell(x);
}

/* ---- the answer ---- */

static struct exchange *exchange_of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct exchange, handler);
}

/* The head is kept as names and values, each with a zero behind it. */
static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct exchange *x = exchange_of(h);
    (void)ctx;
    x->is.status = r->status;
    for (size_t i = 0; i < r->header_count; i++) {
        buf_append_slice(&x->is.head, r->headers[i].name);
        buf_append_u8(&x->is.head, 0);
        buf_append_slice(&x->is.head, r->headers[i].value);
        buf_append_u8(&x->is.head, 0);
    }
    tell(x);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct exchange *x = exchange_of(h);
    (void)ctx;
    http_stream_consumed(x->stream, piece.n);
    if (x->is.rc != RC_AGAIN)
        return;
    if (x->is.body.n + piece.n <= x->opt.answer_max)
        buf_append_slice(&x->is.body, piece);
    else
        x->is.rc = err_set(&x->is.why, RC_LIMIT, "%s: the response is larger than %zu bytes",
                           x->at.text, x->opt.answer_max);
    tell(x);
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct exchange *x = exchange_of(h);
    (void)ctx;
    if (x->is.rc == RC_AGAIN)
        x->is.rc = RC_OK;
    tell(x);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    (void)ctx;
    (void)why; /* on_end has come, or on_lost will */
    exchange_of(h)->stream = NULL;
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct exchange *x = exchange_of(h);
    const char *alert = x->http->below ? x->http->below->why : NULL;
    x->http = NULL;
    if (why == RC_PROTOCOL && !alert)
        fail(x, why, "net/http: HTTP/1.x transport connection broken: ", text);
    else
        fail(x, RC_CLOSED, "", alert ? alert : x->is.status ? "unexpected EOF" : "EOF");
    if (x->freed)
        destroy(x);
}

/* ---- the request ---- */

static enum http_pull pull(struct http_source *source, struct buf *out, size_t max)
{
    struct slice *rest = &CONTAINER_OF(source, struct exchange, source)->opt.body;
    size_t n = rest->n < max ? rest->n : max;
    buf_append(out, rest->p, n);
    *rest = slice_skip(*rest, n);
    return rest->n > 0 ? HTTP_PULL_MORE : HTTP_PULL_END;
}

static void release(struct http_source *source)
{
    (void)source; /* a part of the exchange */
}

static struct layer *send_request(struct exchange *x)
{
    static const struct http_client_ops client = {.on_response = on_response, .on_lost = on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    static const struct http_source_ops source = {.pull = pull, .release = release};
    const struct http_options http = {.env = io_loop_env(x->loop), .handler = &x->handler};
    struct http_header headers[5] = {{SLICE_LIT("connection"), SLICE_LIT("close")}};
    struct http_request r = {.method = slice_str(x->opt.method),
                             .path = x->opt.target,
                             .authority = slice_str(x->authority),
                             .headers = headers,
                             .header_count = x->opt.kept ? 0 : 1};
    char length[24];
    snprintf(length, sizeof(length), "%zu", x->opt.body.n);
    if (x->opt.authorization.n > 0)
        headers[r.header_count++] =
            (struct http_header){SLICE_LIT("authorization"), x->opt.authorization};
    AUTO(mem_free_at) char *whole = NULL;
    if (x->proxy && !x->at.tls) { /* RFC 9112 3.2.2 */
        whole = mem_printf("http://%s%s", x->authority, (const char *)x->opt.target.p);
        r.path = slice_str(whole);
    }
    if (whole && x->opt.proxy_authorization.n > 0)
        headers[r.header_count++] =
            (struct http_header){SLICE_LIT("proxy-authorization"), x->opt.proxy_authorization};
    if (x->opt.content_type)
        headers[r.header_count++] =
            (struct http_header){SLICE_LIT("content-type"), slice_str(x->opt.content_type)};
    if (strcmp(x->opt.method, "GET") != 0)
        headers[r.header_count++] =
            (struct http_header){SLICE_LIT("content-length"), slice_str(length)};
    x->handler.ops = &ops;
    x->source.ops = &source;
    if (!x->http)
        x->http = http_client_new(&http, 1, x->at.tls);
    x->stream = http_client_request(x->http, &r, x->opt.body.n ? &x->source : NULL, NULL);
    x->is.sent = true;
    tell(x);
    return x->http;
}

/* ---- connecting ---- */

static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct exchange *x = arg;
    (void)peer;
    x->shaking = NULL;
    if (!x->freed)
        return send_request(x);
    destroy(x);
    return NULL;
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    struct exchange *x = arg;
    x->shaking = NULL;
    fail(x, RC_CLOSED, "", failure->why);
    if (x->freed)
        destroy(x);
}

static void on_proxy_fail(void *arg, const char *why)
{
    on_insecure(arg, &(struct tls_failure){.why = why});
}

static struct layer *begin_tls(void *arg)
{
    struct exchange *x = arg;
    x->shaking = tls_layer_new(
        &(struct tls_layer_options){.tls = x->opt.tls,
                                    .host = x->opt.server_name ? x->opt.server_name : x->at.host,
                                    .arg = x,
                                    .on_ready = on_secured,
                                    .on_fail = on_insecure});
    return x->shaking;
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct exchange *x = arg;
    (void)c;
    (void)peer;
    x->dial = NULL;
    if (!x->at.tls)
        return send_request(x);
    if (!x->proxy)
        return begin_tls(x);
    AUTO(mem_free_at) char *authority = mem_printf("%s%s", x->authority, *x->at.port ? "" : ":443");
    x->shaking = client_via_new(&(struct client_via_options){authority, x->opt.proxy_authorization,
                                                             x, begin_tls, on_proxy_fail});
    return x->shaking;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct exchange *x = arg;
    AUTO(mem_free_at) char *words = mem_strdup(why);
    AUTO(mem_free_at) char *before = NULL;
    if (words[0] && islower((unsigned char)words[1]))
        words[0] = (char)tolower((unsigned char)words[0]);
    if (x->proxy)
        before = mem_printf("proxyconnect tcp: dial tcp %s: ", x->proxy);
    else if (x->at.path)
        before = mem_printf("dial unix %s: connect: ", x->at.path);
    else if (rc == RC_NOT_FOUND)
        before = mem_printf("dial tcp: lookup %s: ", x->at.host);
    else
        before = mem_printf("dial tcp %s: connect: ", x->authority);
    x->dial = NULL;
    x->is.unreachable = true;
    fail(x, RC_CLOSED, before, words);
}

/* There is room in texts: what was kept before stays where it is. */
static struct slice keep(struct exchange *x, struct slice text)
{
    uint8_t *at = buf_extend(&x->texts, text.n + 1);
    if (text.n > 0)
        memcpy(at, text.p, text.n);
    at[text.n] = 0;
    return slice_of(at, text.n);
}

static void keep_options(struct exchange *x)
{
    const char **strings[] = {&x->opt.method, &x->opt.content_type, &x->opt.server_name};
    struct slice *slices[] = {&x->opt.target, &x->opt.body, &x->opt.authorization};
    size_t bytes = x->opt.proxy_authorization.n + 1;
    for (size_t i = 0; i < ARRAY_LEN(strings); i++)
        bytes += (*strings[i] ? strlen(*strings[i]) : 0) + slices[i]->n + 2;
    buf_reserve(&x->texts, bytes);
    x->opt.proxy_authorization = keep(x, x->opt.proxy_authorization);
    for (size_t i = 0; i < ARRAY_LEN(strings); i++) {
        if (*strings[i])
            *strings[i] = (const char *)keep(x, slice_str(*strings[i])).p;
        *slices[i] = keep(x, *slices[i]);
    }
}

static char *authority_of(const struct fetch_endpoint *at)
{
    if (!at->host)
        return mem_strdup("localhost");
    bool brackets = strchr(at->host, ':');
    return mem_printf("%s%s%s%s%s", brackets ? "[" : "", at->host, brackets ? "]" : "",
                      *at->port ? ":" : "", at->port);
}

/* NULL: none is left that goes there. */
static struct exchange *take_kept(struct list *kept, const struct fetch_endpoint *at)
{
    for (struct list *item; kept && (item = list_pop(kept));) {
        struct exchange *x = CONTAINER_OF(item, struct exchange, in_kept);
        if (at && strcmp(x->at.text, at->text) == 0 && http_client_takes_request(x->http))
            return x;
        http_conn_shutdown(x->http);
    }
    return NULL;
}

struct fetch_request *fetch_request_new(struct io_loop *loop, const struct fetch_endpoint *at,
                                        const struct fetch_request_options *opt)
{
    struct exchange *x = take_kept(opt->kept, at);
    if (x) {
        x->is = (struct fetch_request){.rc = RC_AGAIN};
        x->opt = *opt;
        x->freed = false;
        keep_options(x);
        (void)send_request(x);
        return &x->is;
    }
    x = mem_zalloc(sizeof(*x));
    *x = (struct exchange){.is.rc = RC_AGAIN, .opt = *opt, .news.fire = on_news, .loop = loop};
    list_init(&x->in_kept);
    keep_options(x);
    fetch_endpoint_parse(slice_str(at->text), &x->at);
    x->at.tls = at->tls;
    x->authority = authority_of(at);
    const struct fetch_endpoint *to = opt->proxy && at->host ? opt->proxy : at;
    x->proxy = to == at ? NULL : authority_of(to);
    const char *port = !to->port || *to->port ? to->port : to->tls ? "443" : "80";
    if (at->tls && !opt->tls)
        fail(x, RC_INVALID, at->text, ": TLS is not configured");
    else
        x->dial = io_dial(loop, &(struct io_dial_options){.path = to->path,
                                                          .host = to->host,
                                                          .port = port,
                                                          .keepalive = true,
                                                          .arg = x,
                                                          .on_connect = on_connect,
                                                          .on_fail = on_fail});
    return &x->is;
}

void fetch_request_free(struct fetch_request *exchange)
{
    if (!exchange)
        return;
    struct exchange *x = CONTAINER_OF(exchange, struct exchange, is);
    timer_stop(io_loop_env(x->loop)->timers, &x->news);
    x->freed = true;
    x->is.rc = RC_CANCELED;
    if (x->dial)
        io_dial_cancel(x->dial);
    if (x->shaking) {
        x->shaking->below->finish(x->shaking->below);
    } else if (!x->http) {
        destroy(x);
    } else if (x->opt.kept && http_client_takes_request(x->http)) {
        forget_request(x);
        list_add_tail(x->opt.kept, &x->in_kept);
    } else {
        http_conn_shutdown(x->http);
    }
}

void fetch_request_close_idle(struct list *kept)
{
    (void)take_kept(kept, NULL);
}

struct slice fetch_request_header(const struct fetch_request *x, const char *name)
{
    for (size_t at = 0; at < x->head.n;) {
        const char *found = (const char *)x->head.p + at;
        const char *value = found + strlen(found) + 1;
        if (strcmp(found, name) == 0)
            return slice_str(value);
        at += strlen(found) + strlen(value) + 2;
    }
    return SLICE_LIT("");
}
