#include "etcd/rpc/gateway.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "etcd/rpc/access.h"
#include "wire/json_decode.h"

#include <stdio.h>
#include <stdlib.h>

#define NO_TIMEOUT UINT64_MAX

/* ---- Routing ---- */

/* Return the path after a version prefix such as /v3/. The result's p is NULL if the gateway does
 * not serve that prefix. */
static struct slice path_behind_version(const struct rpc_server *s, struct slice path)
{
    static const struct slice versions[] = {SLICE_INIT("/v3/"), SLICE_INIT("/v3beta/"),
                                            SLICE_INIT("/v3alpha/")};
    size_t n = ARRAY_LEN(versions) - (s->opt.v3alpha ? 0 : 1);
    for (size_t i = 0; i < n && s->opt.json; i++)
        if (slice_has_prefix(path, versions[i]))
            return slice_skip(path, versions[i].n);
    return (struct slice){0};
}

bool gateway_owns(const struct rpc_server *s, const struct http_request *request)
{
    return path_behind_version(s, request->path).p != NULL;
}

static int compare_paths(const void *a, const void *b)
{
    const struct gateway_path *x = a;
    const struct gateway_path *y = b;
    return strcmp(x->path, y->path);
}

void gateway_paths_init(struct gateway_paths *paths, const struct rpc_method *methods, size_t n)
{
    paths->v = mem_calloc(n * WIRE_JSON_PATHS_MAX, sizeof(*paths->v));
    for (size_t i = 0; i < n; i++) {
        const char *const *json = methods[i].spec->json;
        for (size_t k = 0; k < WIRE_JSON_PATHS_MAX && json[k]; k++)
            paths->v[paths->n++] = (struct gateway_path){json[k], &methods[i]};
    }
    qsort(paths->v, paths->n, sizeof(*paths->v), compare_paths);
}

static int compare_path(const void *key, const void *element)
{
    const struct slice *path = key;
    const struct gateway_path *p = element;
    return slice_cmp(*path, slice_str(p->path));
}

static const struct rpc_method *method_at(const struct rpc_server *s, struct slice path)
{
    const struct gateway_path *found =
        bsearch(&path, s->json_paths.v, s->json_paths.n, sizeof(*s->json_paths.v), compare_path);
    return found ? found->method : NULL;
}

/* ---- Token, timeout and WebSocket handshake ---- */

/* Return the token from the WebSocket subprotocol header "Bearer, TOKEN", as grpc-websocket-proxy
 * does. */
static struct slice token_in_protocol(const struct http_request *request)
{
    struct slice bearer = SLICE_LIT("Bearer,");
    struct slice in = http_request_header(request, "sec-websocket-protocol");
    const uint8_t *at = in.n ? memmem(in.p, in.n, bearer.p, bearer.n) : NULL;
    if (!at)
        return (struct slice){0};
    in = slice_skip(in, (size_t)(at - in.p) + bearer.n);
    while (in.n && in.p[0] == ' ')
        in = slice_skip(in, 1);
    return in;
}

/* Return the auth token. etcd accepts it in any of these headers, because grpc-gateway turns a
 * header Grpc-Metadata-X into the gRPC metadata X, and forwards Authorization unchanged. */
static struct slice token_of(const struct http_request *request, bool socket)
{
    static const char *const names[] = {"grpc-metadata-token", "authorization",
                                        "grpc-metadata-authorization"};
    struct slice token = socket ? token_in_protocol(request) : (struct slice){0};
    for (size_t i = 0; i < ARRAY_LEN(names) && !token.p; i++)
        token = http_request_header(request, names[i]);
    return token;
}

static bool refuse_headers(struct rpc_server *s, struct http_stream *stream,
                           const struct http_request *request, uint64_t *timeout_ns)
{
    struct slice timeout = http_request_header(request, "grpc-timeout");
    char text[96];
    if (!access_origin_may_act(&s->opt.access, request)) {
        gateway_refuse_request(s, stream, request, GRPC_PERMISSION_DENIED,
                               "this origin is not allowed by --cors");
        return true;
    }
    if (timeout.p && metadata_timeout(timeout, timeout_ns) != RC_OK) {
        snprintf(text, sizeof(text), "invalid grpc-timeout: %.*s",
                 (int)(timeout.n < 32 ? timeout.n : 32), (const char *)timeout.p);
        gateway_refuse_request(s, stream, request, GRPC_INVALID_ARGUMENT, text);
        return true;
    }
    return false;
}

/* Perform the WebSocket handshake, and return true if it was rejected. The handshake succeeds even
 * for an unknown path, because JavaScript in a browser can read an error in a WebSocket message,
 * but not the HTTP status of a failed handshake. */
static bool refuse_socket(struct rpc_server *s, struct http_stream *stream,
                          const struct http_request *request)
{
    struct slice protocol = http_request_header(request, "sec-websocket-protocol");
    bool bearer = slice_has_prefix(protocol, SLICE_LIT("Bearer"));
    unsigned status =
        http_stream_websocket(stream, bearer ? SLICE_LIT("Bearer") : (struct slice){0},
                              s->opt.message_max * GATEWAY_TEXT_FACTOR);
    if (status != 0)
        route_refuse_handshake(s, stream, request, status);
    return status != 0;
}

/* ---- Admission of large request bodies (etcd/rpc/admission.h) ---- */

static void on_admitted(void *arg)
{
    struct gateway *g = arg;
    http_stream_expect(g->exchange.stream);
    gateway_reopen_window(g);
}

void gateway_proceed(void *transport)
{
    struct gateway *g = transport;
    uint64_t origin = gate_origin(g->server, g->call, g->exchange.stream);
    if (g->large && admission_ask(&g->server->admission, g->large, origin))
        on_admitted(g);
}

static void leave_admission(struct gateway *g)
{
    if (g->large)
        admission_leave(&g->server->admission, g->large);
    g->large = NULL;
}

/* ---- The call ---- */

static void report_taken(struct credit *c, size_t n)
{
    struct gateway *g = CONTAINER_OF(c, struct gateway, credit);
    g->server->opt.dispatch->taken(g->call, n);
}

void gateway_request_over(struct gateway *g)
{
    timer_stop(g->server->opt.env->timers, &g->deadline);
    leave_admission(g);
}

void gateway_close_call(struct gateway *g, enum grpc_code code)
{
    void *call = g->call;
    g->call = NULL;
    g->ignoring = true;
    gateway_request_over(g);
    credit_drop(&g->server->credits, &g->credit);
    if (call)
        g->server->opt.dispatch->close(call, code);
}

static void reject(struct gateway *g, enum grpc_code code, const char *text)
{
    gateway_close_call(g, code);
    gateway_refuse(g, code, text);
}

static void deadline_passed(struct timer *t)
{
    struct gateway *g = CONTAINER_OF(t, struct gateway, deadline);
    gateway_close_call(g, GRPC_DEADLINE_EXCEEDED);
    gateway_transport.end(g, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded", NULL);
}

/* ---- The request's messages ---- */

static bool charge(struct gateway *g)
{
    struct http_budget *budget = g->server->opt.budget;
    size_t n = sizeof(*g) + g->text.cap;
    if (!budget)
        return true;
    budget->used += n - g->text_charged;
    g->text_charged = n;
    http_stream_buffered(g->exchange.stream, n);
    return budget->used <= (n > HTTP_WINDOW_FIRST ? http_budget_large_max(budget) : budget->max);
}

/* Open the call unless it was opened before. Returns false if the call has already ended. */
static bool open_call(struct gateway *g)
{
    const struct rpc_options *opt = &g->server->opt;
    struct http_conn *conn = http_stream_conn(g->exchange.stream);
    if (g->begun)
        return g->call != NULL;
    g->begun = true;
    client_versions_count(&g->server->clients, (struct slice){0}, rpc_method_streams(g->method));
    if (g->timeout_ns != NO_TIMEOUT)
        env_after(opt->env, &g->deadline, g->timeout_ns);
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice name = access_json_user(&opt->access, http_conn_peer(conn), g->request, &scratch);
    g->call = opt->dispatch->open(opt->dispatch_arg,
                                  &(struct rpc_opening){.method = g->method,
                                                        .ops = &gateway_transport,
                                                        .transport = g,
                                                        .token = token_of(g->request, g->socket),
                                                        .peer = http_conn_peer(conn)->address,
                                                        .name = name,
                                                        .origin = (uintptr_t)conn,
                                                        .conn = conn,
                                                        .stream = g->exchange.stream,
                                                        .json = true});
    if (g->answered) /* the call was already answered while it was being opened */
        gateway_close_call(g, GRPC_OK);
    return g->call != NULL;
}

/* If the body exceeds the initial flow-control window, ask for permission to receive the rest. Two
 * checks can make the client wait: the limits for individual callers (gate.h), and the memory limit
 * for all large requests (admission.h). */
static void announce(struct gateway *g)
{
    struct slice length = http_request_header(g->request, "content-length");
    uint64_t max = g->server->opt.message_max * GATEWAY_TEXT_FACTOR;
    uint64_t bytes;
    if (g->large || g->socket || g->text.n <= HTTP_WINDOW_FIRST)
        return;
    if (value_uint(length, VALUE_ONES, max, &bytes, NULL) != RC_OK)
        /* Content-Length is missing or too large, so assume a size. */
        bytes = max < HTTP_WINDOW_DEFAULT ? max : HTTP_WINDOW_DEFAULT;
    g->large = admission_item_new(on_admitted, g, (size_t)bytes);
    if (!g->method->stream && gate_wants_sizes(g->server)) {
        /* Estimate the decoded size: base64 uses four characters for three bytes. */
        if (!open_call(g) || !gate_announce(g->server, g->call, (size_t)bytes / 4 * 3))
            return;
    }
    if (admission_ask(&g->server->admission, g->large,
                      gate_origin(g->server, g->call, g->exchange.stream)))
        http_stream_expect(g->exchange.stream);
}

static void hand_over(struct gateway *g, struct buf *message)
{
    /* A large unary request keeps its share of the memory limit for large requests (admission.h)
     * until it is answered. Any other request gives up its share now. */
    if (g->large && g->large->open && !g->method->stream)
        admission_arrived(g->large);
    else
        leave_admission(g);
    if (g->method->serve)
        g->ignoring = true;
    g->unread += message->n + RPC_MESSAGE_COST;
    g->server->opt.dispatch->message(g->call, message);
}

/* Decode the buffered JSON value, and pass it to the method. The value may be incomplete if the
 * body ended early. */
static void deliver(struct gateway *g)
{
    struct buf message = {0};
    char why[JSON_WHY_MAX];
    size_t max = g->server->opt.message_max;
    enum rc rc = json_decode(g->method->spec->request, buf_slice(&g->text), &message, why);
    secret_buf_fini(&g->text); /* the text may contain a password */
    g->span = (struct json_span){0};
    if (rc != RC_OK) {
        reject(g, GRPC_INVALID_ARGUMENT, why);
    } else if (message.n > max) {
        snprintf(why, sizeof(why), "grpc: received message larger than max (%zu vs. %zu)",
                 message.n, max);
        reject(g, GRPC_RESOURCE_EXHAUSTED, why);
    } else if (open_call(g)) {
        hand_over(g, &message);
    }
    secret_buf_fini(&message);
}

static bool text_fits(struct gateway *g)
{
    size_t max = g->server->opt.message_max * GATEWAY_TEXT_FACTOR;
    char text[96];
    if (g->text.n > max) {
        snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %zu)",
                 g->text.n, max);
        reject(g, GRPC_RESOURCE_EXHAUSTED, text);
        return false;
    }
    if (charge(g))
        return true;
    reject(g, GRPC_RESOURCE_EXHAUSTED, etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS));
    return false;
}

void gateway_reopen_window(struct gateway *g)
{
    size_t n = g->unconsumed;
    if (n == 0 || (g->call && g->unread > 0 && !g->method->serve) || (g->large && !g->large->open))
        return;
    g->unconsumed = 0;
    http_stream_consumed(g->exchange.stream, n);
}

static void on_data(struct exchange *x, struct slice piece)
{
    struct gateway *g = CONTAINER_OF(x, struct gateway, exchange);
    g->unconsumed += piece.n;
    while (piece.n > 0 && !g->ignoring) {
        bool complete;
        size_t n = json_span_feed(&g->span, piece, &complete);
        buf_append(&g->text, piece.p, n);
        piece = slice_skip(piece, n);
        announce(g);
        if (!g->ignoring && text_fits(g) && complete)
            deliver(g);
    }
    gateway_reopen_window(g);
}

static void on_end(struct exchange *x)
{
    struct gateway *g = CONTAINER_OF(x, struct gateway, exchange);
    struct buf none = {0};
    if (g->ignoring)
        return;
    if (g->span.begun) {
        deliver(g); /* the body ended inside a JSON value; the decoder reports that error */
    } else if (g->method->serve && open_call(g)) {
        hand_over(g, &none); /* an empty body is an empty message */
        return;
    }
    if (!g->ignoring && open_call(g))
        g->server->opt.dispatch->end(g->call);
}

static void on_close(struct exchange *x)
{
    struct gateway *g = CONTAINER_OF(x, struct gateway, exchange);
    struct http_budget *budget = g->server->opt.budget;
    gateway_close_call(g, GRPC_CANCELED);
    gateway_out_drop(g);
    secret_buf_fini(&g->text);
    if (budget)
        budget->used -= g->text_charged;
    free(g);
}

struct exchange *gateway_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request)
{
    static const struct exchange_ops ops = {on_data, on_end, on_close};
    struct slice path = path_behind_version(s, slice_before(request->path, '?'));
    const struct rpc_method *method = method_at(s, path);
    uint64_t timeout_ns = NO_TIMEOUT;
    bool socket = http_websocket_requested(request);
    if (!method && !socket) {
        gateway_refuse_request(s, stream, request, GRPC_NOT_FOUND, "Not Found");
        return NULL;
    }
    if (!socket && !slice_eq(request->method, SLICE_LIT("POST"))) {
        gateway_refuse_request(s, stream, request, GRPC_UNIMPLEMENTED, "Method Not Allowed");
        return NULL;
    }
    if (refuse_headers(s, stream, request, &timeout_ns) ||
        (socket && refuse_socket(s, stream, request)))
        return NULL;
    struct gateway *g = mem_zalloc(sizeof(*g));
    g->exchange = (struct exchange){&ops, stream};
    g->server = s;
    g->deadline.fire = deadline_passed;
    g->credit.report = report_taken;
    g->request = request;
    g->method = method;
    g->timeout_ns = timeout_ns;
    g->socket = socket;
    g->ignoring = !method;
    gateway_out_init(g);
    if (!method)
        gateway_refuse(g, GRPC_NOT_FOUND, "Not Found");
    return &g->exchange;
}
