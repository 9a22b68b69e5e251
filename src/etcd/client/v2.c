#include "etcd/client/v2.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "core/text/json_lex.h"
#include "core/text/url_split.h"
#include "net/fetch/request.h"
#include "net/http/http.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct client_v2 {
    struct blocking_loop *loop;
    struct client_v2_options opt;
    char *server_name;
    struct buf authorization;
    struct fetch_endpoint proxy; /* proxy.text is NULL if no proxy is used */
    struct buf proxy_authorization;
    struct fetch_endpoint *endpoints;
    size_t count;
    size_t at;        /* the endpoint in use */
    struct list kept; /* idle connections for reuse */
    struct err explanation;
};

struct client_v2_call {
    struct client_v2 *client;
    struct client_v2_request request; /* points into arena */
    struct arena arena;
    struct fetch_request *exchange;
    struct fetch_endpoint place; /* the request's destination: an endpoint, or a redirect target */
    struct timer timer;
    uint64_t head_deadline_ns;
    size_t at; /* index of the endpoint being tried */
    size_t tried;
    unsigned redirects;
    size_t given;      /* length of the line returned last, which is still in the body buffer */
    struct buf errors; /* a line for each endpoint that has failed */
    bool reached;      /* at least one endpoint accepted a connection */
};

/* ---- Failures ---- */

void client_v2_failure_fini(struct client_v2_failure *f)
{
    buf_fini(&f->text);
    buf_fini(&f->detail);
    *f = (struct client_v2_failure){0};
}

enum rc client_v2_fail(struct client_v2_failure *f, enum rc rc, const char *fmt, ...)
{
    char *text = NULL;
    va_list args;
    va_start(args, fmt);
    int n = vasprintf(&text, fmt, args);
    va_end(args);
    must(n >= 0);
    client_v2_failure_fini(f);
    buf_append(&f->text, text, (size_t)n + 1);
    f->text.n--;
    free(text);
    return rc;
}

/* ---- The client ---- */

/* Append the value of an Authorization header for HTTP Basic authentication (RFC 7617). */
static void append_login(struct slice user, struct slice password, struct buf *out)
{
    struct buf pair = {0};
    if (user.n == 0)
        return;
    buf_reserve(&pair, user.n + 1 + password.n);
    buf_append_slice(&pair, user);
    buf_append_u8(&pair, ':');
    buf_append_slice(&pair, password);
    buf_append_str(out, "Basic ");
    base64_encode(buf_slice(&pair), out);
    secret_buf_fini(&pair);
}

struct client_v2 *client_v2_new(struct blocking_loop *loop, const struct client_v2_options *opt)
{
    struct client_v2 *c = mem_zalloc(sizeof(*c));
    c->loop = loop;
    c->opt = *opt;
    list_init(&c->kept);
    c->server_name = opt->server_name ? mem_strdup(opt->server_name) : NULL;
    if (c->opt.response_max == 0)
        c->opt.response_max = CLIENT_V2_ANSWER_MAX;
    append_login(opt->user, opt->password, &c->authorization);
    append_login(opt->proxy.user, opt->proxy.password, &c->proxy_authorization);
    if (opt->proxy.url.n > 0)
        fetch_endpoint_parse(opt->proxy.url, &c->proxy);
    return c;
}

void client_v2_free(struct client_v2 *c)
{
    if (!c)
        return;
    fetch_request_close_idle(&c->kept);
    client_v2_set_endpoints(c, NULL, 0);
    secret_buf_fini(&c->authorization);
    secret_buf_fini(&c->proxy_authorization);
    fetch_endpoint_fini(&c->proxy);
    free(c->server_name);
    free(c);
}

struct blocking_loop *client_v2_loop(struct client_v2 *c)
{
    return c->loop;
}

void client_v2_changed(struct client_v2 *c)
{
    if (c->opt.changed)
        c->opt.changed(c->opt.arg);
}

void client_v2_set_tls(struct client_v2 *c, struct tls *tls)
{
    c->opt.tls = tls;
}

void client_v2_set_endpoints(struct client_v2 *c, const struct slice *urls, size_t n)
{
    struct fetch_endpoint *all = n ? mem_calloc(n, sizeof(*all)) : NULL;
    size_t at = 0;
    for (size_t i = 0; i < n; i++) {
        fetch_endpoint_parse(urls[i], &all[i]);
        if (c->count > 0 && strcmp(all[i].text, c->endpoints[c->at].text) == 0)
            at = i;
    }
    for (size_t i = 0; i < c->count; i++)
        fetch_endpoint_fini(&c->endpoints[i]);
    free(c->endpoints);
    c->endpoints = all;
    c->count = n;
    c->at = at;
}

const char *client_v2_endpoint(const struct client_v2 *c, size_t i)
{
    return i < c->count ? c->endpoints[(c->at + i) % c->count].text : NULL;
}

const char *client_v2_explanation(const struct client_v2 *c)
{
    return c->explanation.text;
}

/* ---- One attempt ---- */

/* Derive a hint for the user from an error response, and store it for client_v2_explanation. A moat
 * server sends such a hint in the JSON field "explain". */
static void note_explanation(struct client_v2 *c, const struct fetch_request *x)
{
    struct json_lex lex = {.all = buf_slice(&x->body)};
    AUTO(buf_fini) struct buf scratch = {0};
    c->explanation = (struct err){0};
    if (json_peek(&lex) == '<')
        err_set(&c->explanation, RC_MALFORMED,
                "the response is HTML (status %u), so it came from a web server or a load "
                "balancer, not from a member; check the endpoint's address and port",
                x->status);
    if (x->status == 400 && slice_has_prefix(lex.all, SLICE_LIT("Client sent an HTTP request to")))
        err_set(&c->explanation, RC_INVALID, "the server uses TLS: use https:// in the endpoint");
    if (x->status < 400 || !json_take(&lex, '{'))
        return;
    for (bool first = true; lex.failed == RC_OK && json_more(&lex, '}', &first);) {
        if (slice_eq(json_name(&lex, &scratch), SLICE_LIT("explain")) && json_peek(&lex) == '"') {
            struct slice text = json_text(&lex, &scratch);
            err_set(&c->explanation, RC_INVALID, "%.*s", (int)text.n,
                    text.n ? (const char *)text.p : "");
            return;
        }
        json_skip(&lex, &scratch);
    }
}

/* Return the length of the endpoint's URL without its path. */
static size_t origin_len(const struct fetch_endpoint *e)
{
    struct slice rest = slice_str(e->text);
    (void)url_take_scheme(&rest);
    return strlen(e->text) - (e->path ? 0 : url_split(rest, "/").rest.n);
}

static bool is_same_server(const struct fetch_endpoint *a, const struct fetch_endpoint *b)
{
    return slice_eq_fold(slice_of(a->text, origin_len(a)), slice_of(b->text, origin_len(b)));
}

static void on_news(void *arg)
{
    client_v2_changed(((struct client_v2_call *)arg)->client);
}

static void on_timer(struct timer *t)
{
    on_news(CONTAINER_OF(t, struct client_v2_call, timer));
}

/* Send the request to call->place. */
static void send_to(struct client_v2_call *call, struct slice target)
{
    struct client_v2 *c = call->client;
    bool home = is_same_server(&call->place, &c->endpoints[call->at]);
    const struct fetch_request_options opt = {
        .method = call->request.method,
        .target = target,
        .content_type = call->request.content_type,
        .body = call->request.body,
        .authorization = home ? buf_slice(&c->authorization) : SLICE_LIT(""),
        .response_max = c->opt.response_max,
        .tls = c->opt.tls,
        .server_name = c->server_name,
        .proxy = c->proxy.text ? &c->proxy : NULL,
        .proxy_authorization = buf_slice(&c->proxy_authorization),
        .kept = c->opt.keeps_connections ? &c->kept : NULL,
        .changed = on_news,
        .arg = call};
    if (c->opt.trace) {
        char *url = mem_printf("%.*s%.*s", (int)origin_len(&call->place), call->place.text,
                               (int)target.n, (const char *)target.p);
        c->opt.trace(c->opt.arg, &call->request, url);
        free(url);
    }
    fetch_request_free(call->exchange);
    call->exchange = fetch_request_new(c->loop->io, &call->place, &opt);
    call->head_deadline_ns =
        c->opt.head_timeout_ms ? blocking_deadline(c->opt.head_timeout_ms) : BLOCKING_FOREVER;
}

static void try_endpoint(struct client_v2_call *call)
{
    const struct fetch_endpoint *e = &call->client->endpoints[call->at];
    struct buf target = {0};
    fetch_endpoint_fini(&call->place);
    fetch_endpoint_parse(slice_str(e->text), &call->place);
    client_v2_append_path(slice_str(e->text + origin_len(e)), &target);
    target.n -= target.p[target.n - 1] == '/';
    buf_append_slice(&target, call->request.target);
    call->redirects = 0;
    send_to(call, buf_slice(&target));
    buf_fini(&target);
}

static bool is_url(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] >= 0x7f)
            return false;
    return slice_has_prefix(text, SLICE_LIT("http://")) ||
           slice_has_prefix(text, SLICE_LIT("https://")) || slice_has_prefix(text, SLICE_LIT("/"));
}

/* Return the length of the host and port in an http:// URL. Error messages omit the path, because
 * it may contain a discovery token. */
static int host_len(struct slice url)
{
    return (int)url_split(slice_skip(url, strlen("http://")), "/?").authority.n;
}

/* Follow a redirect. Returns RC_AGAIN if the request was sent to the new location. */
static enum rc redirect(struct client_v2_call *call, struct err *why)
{
    struct slice to = fetch_request_header(call->exchange, "location");
    if (to.n == 0)
        return err_set(why, RC_PROTOCOL, "location header not set");
    if (!is_url(to))
        return err_set(why, RC_PROTOCOL, "location header not valid URL: %s", (const char *)to.p);
    if (call->place.tls && slice_has_prefix(to, SLICE_LIT("http://")))
        return err_set(why, RC_PROTOCOL,
                       "client: %s redirects to http://%.*s, which does not use TLS",
                       call->place.text, host_len(to), (const char *)to.p + strlen("http://"));
    if (++call->redirects > CLIENT_V2_REDIRECTS_MAX)
        return err_set(why, RC_PROTOCOL, "client: too many redirects");
    if (to.p[0] != '/') {
        fetch_endpoint_fini(&call->place);
        fetch_endpoint_parse(to, &call->place);
        to = slice_skip(to, origin_len(&call->place));
    }
    AUTO(mem_free_at) char *target = mem_strdup(to.n ? (const char *)to.p : "/");
    send_to(call, slice_str(target));
    return RC_AGAIN;
}

/* Return true while the timeout for the response headers (head_timeout_ms) applies. It ends:
 * - normally, when the response headers arrive;
 * - for a watch, when the request has been sent;
 * - for a 5xx response, when the body with the error text has arrived. */
static bool awaits_head(const struct client_v2_call *call)
{
    if (call->exchange->status >= 500)
        return call->exchange->rc == RC_AGAIN;
    return call->request.waits ? !call->exchange->sent : call->exchange->status == 0;
}

/* Check the state of the current attempt. Returns RC_OK if the endpoint has responded, RC_AGAIN if
 * the response is pending, or else the error. */
static enum rc check_response(struct client_v2_call *call, struct err *why)
{
    const struct fetch_request *x = call->exchange;
    const char *url = call->client->endpoints[call->at].text;
    note_explanation(call->client, x);
    if (x->status / 100 == 3)
        return redirect(call, why);
    if (x->status == 407)
        return err_set(why, RC_CLOSED,
                       "the proxy rejected the request: 407 Proxy Authentication Required");
    if (x->status >= 500 && awaits_head(call) && blocking_now_ns() < call->head_deadline_ns)
        return RC_AGAIN;
    if (x->status == 500 || x->status == 503)
        return err_set(why, RC_CLOSED, "client: etcd member %s has no leader", url);
    if (x->status >= 500)
        return err_set(why, RC_CLOSED, "client: etcd member %s returns server error [%s]", url,
                       http_reason(x->status));
    if (x->rc == RC_AGAIN && awaits_head(call) && blocking_now_ns() >= call->head_deadline_ns)
        return err_set(why, RC_CLOSED, "client: endpoint %s exceeded header timeout", url);
    *why = x->why;
    return x->rc;
}

/* ---- Calls ---- */

struct client_v2_call *client_v2_begin(struct client_v2 *c, const struct client_v2_request *request)
{
    struct client_v2_call *call = mem_zalloc(sizeof(*call));
    *call = (struct client_v2_call){
        .client = c, .request = *request, .timer.fire = on_timer, .at = c->at};
    call->request.target = arena_copy(&call->arena, request->target);
    call->request.body = arena_copy(&call->arena, request->body);
    if (c->count > 0 && blocking_now_ns() < request->deadline_ns)
        try_endpoint(call);
    /* Make the event loop call the client's `changed` callback once right away. */
    timer_start(c->loop->timers, &call->timer, blocking_now_ns());
    return call;
}

static bool may_have_changed(const struct client_v2_call *call)
{
    const struct fetch_request *x = call->exchange;
    return x && x->sent && x->status / 100 != 3 && strcmp(call->request.method, "GET") != 0;
}

static enum rc give_up(struct client_v2_call *call, const struct err *last,
                       struct client_v2_failure *f)
{
    struct buf list = {0};
    for (size_t i = 0; i < call->errors.n; i++) {
        if (i == 0 || call->errors.p[i - 1] == '\n')
            buf_append_str(&list, "; ");
        buf_append_u8(&list, call->errors.p[i]);
    }
    client_v2_fail(f, last->rc, "client: etcd cluster is unavailable or misconfigured%.*s",
                   (int)list.n, (const char *)list.p);
    buf_fini(&list);
    buf_append_slice(&f->detail, buf_slice(&call->errors));
    f->last = *last;
    f->tried = call->tried;
    f->unreachable = !call->reached;
    f->unsure = may_have_changed(call);
    return last->rc == RC_LIMIT ? RC_LIMIT : RC_CLOSED;
}

/* Record that the current endpoint has failed. Returns RC_AGAIN if the request was sent to the next
 * endpoint. */
static enum rc next_endpoint(struct client_v2_call *call, const struct err *why,
                             struct client_v2_failure *f)
{
    struct client_v2 *c = call->client;
    buf_printf(&call->errors, "error #%zu: %s\n", call->tried++, why->text);
    call->reached |= !call->exchange->unreachable;
    c->at = (call->at + 1) % c->count;
    if (call->tried == c->count || may_have_changed(call) || why->rc == RC_LIMIT)
        return give_up(call, why, f);
    call->at = c->at;
    try_endpoint(call);
    return RC_AGAIN;
}

static void return_response(struct client_v2_call *call, size_t bytes, struct client_v2_answer *out)
{
    const struct fetch_request *x = call->exchange;
    *out = (struct client_v2_answer){.status = x->status, .body = slice_of(x->body.p, bytes)};
    if (value_uint(fetch_request_header(x, "x-etcd-index"), VALUE_ONES, UINT64_MAX, &out->index,
                   NULL) != RC_OK)
        out->index = 0;
    call->client->at = call->at;
}

/* Return the next line of a watch response. */
static enum rc next_line(struct client_v2_call *call, struct client_v2_answer *out)
{
    struct fetch_request *x = call->exchange;
    if (call->given > 0)
        buf_consume(&x->body, call->given);
    const uint8_t *end = x->body.n ? memchr(x->body.p, '\n', x->body.n) : NULL;
    call->given = end ? (size_t)(end + 1 - x->body.p) : x->rc == RC_OK ? x->body.n : 0;
    if (call->given == 0 && x->rc == RC_AGAIN)
        return RC_AGAIN;
    return_response(call, call->given, out);
    return call->given > 0 ? RC_OK : RC_END;
}

static enum rc step(struct client_v2_call *call, struct client_v2_answer *out,
                    struct client_v2_failure *f)
{
    const struct fetch_request *x = call->exchange;
    struct err why = {0};
    if (call->request.waits && x->status == 200 && x->rc != RC_LIMIT)
        return next_line(call, out);
    enum rc rc = check_response(call, &why);
    if (rc == RC_OK)
        return_response(call, x->body.n, out);
    return rc == RC_OK || rc == RC_AGAIN ? rc : next_endpoint(call, &why, f);
}

enum rc client_v2_next(struct client_v2_call *call, struct client_v2_answer *out,
                       struct client_v2_failure *f)
{
    uint64_t due_ns = call->request.deadline_ns;
    if (call->client->count == 0)
        return client_v2_fail(f, RC_CLOSED, "client: no endpoints available");
    enum rc rc = call->exchange ? step(call, out, f) : RC_AGAIN;
    if (rc != RC_AGAIN)
        return rc;
    if (!call->exchange || blocking_now_ns() >= due_ns) {
        client_v2_fail(f, RC_TIMEOUT, "context deadline exceeded");
        f->unreachable = true;
        f->unsure = may_have_changed(call);
        return RC_TIMEOUT;
    }
    if (awaits_head(call) && call->head_deadline_ns < due_ns)
        due_ns = call->head_deadline_ns;
    if (due_ns != BLOCKING_FOREVER)
        timer_start(call->client->loop->timers, &call->timer, due_ns);
    return RC_AGAIN;
}

enum rc client_v2_await(struct client_v2_call *call, struct client_v2_answer *out,
                        struct client_v2_failure *f)
{
    struct blocking_loop *loop = call->client->loop;
    enum rc rc;
    while ((rc = client_v2_next(call, out, f)) == RC_AGAIN) {
        if (blocking_loop_wait(loop, BLOCKING_FOREVER, loop->stop_fd)) {
            client_v2_fail(f, RC_CANCELED, "context canceled");
            f->unsure = may_have_changed(call);
            return RC_CANCELED;
        }
    }
    return rc;
}

void client_v2_call_free(struct client_v2_call *call)
{
    if (!call)
        return;
    timer_stop(call->client->loop->timers, &call->timer);
    fetch_request_free(call->exchange);
    fetch_endpoint_fini(&call->place);
    arena_wipe(&call->arena); /* a password may be in the body */
    arena_fini(&call->arena);
    buf_fini(&call->errors);
    free(call);
}

enum rc client_v2_do(struct client_v2 *c, const struct client_v2_request *request,
                     struct arena *arena, struct client_v2_answer *out, struct client_v2_failure *f)
{
    struct client_v2_call *call = client_v2_begin(c, request);
    enum rc rc = client_v2_await(call, out, f);
    if (rc == RC_OK)
        out->body = arena_copy(arena, out->body);
    client_v2_call_free(call);
    return rc;
}

/* ---- URLs ---- */

/* Percent-encode text (RFC 3986 2.1), leaving the same characters unescaped as Go's net/url. */
static void append_escaped(struct slice text, bool in_path, struct buf *out)
{
    const char *stay = in_path ? "-_.~$&+,/:;=@" : "-_.~";
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c > 0 && c < 0x80 && (isalnum(c) || strchr(stay, c)))
            buf_append_u8(out, c);
        else if (c == ' ' && !in_path)
            buf_append_u8(out, '+');
        else
            buf_printf(out, "%%%02X", c);
    }
}

void client_v2_append_path(struct slice path, struct buf *out)
{
    struct buf clean = {0};
    client_v2_clean_path(path, &clean);
    append_escaped(buf_slice(&clean), true, out);
    buf_fini(&clean);
}

void client_v2_clean_path(struct slice path, struct buf *out)
{
    size_t root = out->n;
    for (struct slice rest = path; rest.n > 0;) {
        struct slice name = slice_take_until(&rest, '/');
        if (slice_eq(name, SLICE_LIT(".."))) {
            while (out->n > root && out->p[--out->n] != '/')
                ;
        } else if (name.n > 0 && !slice_eq(name, SLICE_LIT("."))) {
            buf_append_u8(out, '/');
            buf_append_slice(out, name);
        }
    }
    if (out->n == root || path.p[path.n - 1] == '/')
        buf_append_u8(out, '/');
}

void client_v2_append_field(const char *name, struct slice value, struct buf *out)
{
    if (out->n > 0 && out->p[out->n - 1] != '?')
        buf_append_u8(out, '&');
    buf_printf(out, "%s=", name);
    append_escaped(value, false, out);
}
