/* Turns the headers and bytes of an HTTP/2 request into the messages of a gRPC call. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/recycle.h"
#include "core/base/secret.h"
#include "core/base/wr.h"
#include "etcd/rpc/access.h"
#include "etcd/rpc/grpc.h"
#include "etcd/rpc/gzip.h"

#include <stdio.h>
#include <stdlib.h>

#define NO_TIMEOUT    UINT64_MAX
#define MARGIN_NS_MAX (250 * (uint64_t)NS_PER_MS)
#define UNREAD_MAX    (64u << 10) /* maximum bytes of messages that a method has not consumed yet */
/* Approximate memory per call, including what the HTTP layer and the method's implementation
 * allocate. */
#define GRPC_COST (sizeof(struct grpc) + sizeof(struct rpc_call) + 1024)
/* A stream may buffer this many bytes even when the memory budget is exhausted. */
#define SMALL_MAX (16u << 10)

/* ---- Headers ---- */

static int compare_method(const void *key, const void *element)
{
    const struct slice *path = key;
    const struct rpc_method *m = element;
    return slice_cmp(*path, slice_str(m->spec->path));
}

const struct rpc_method *rpc_method_at(const struct rpc_server *s, struct slice path)
{
    if (s->opt.method_count == 0) /* bsearch does not accept a NULL array */
        return NULL;
    return bsearch(&path, s->opt.methods, s->opt.method_count, sizeof(*s->opt.methods),
                   compare_method);
}

/* Write the error text for an unknown "/service/method" path: malformed name, unknown method or
 * unknown service. */
static void describe_unknown(const struct rpc_server *s, struct slice path, struct buf *text)
{
    const uint8_t *slash = path.n > 1 ? memrchr(path.p + 1, '/', path.n - 1) : NULL;
    if (path.p[0] != '/' || !slash) {
        buf_printf(text, "malformed method name: \"%.*s\"", (int)path.n, (const char *)path.p);
    } else {
        struct slice service = {path.p + 1, (size_t)(slash - path.p) - 1};
        struct slice method = {slash + 1, path.n - service.n - 2};
        struct slice prefix = {path.p, service.n + 2};
        bool known = false;
        for (size_t i = 0; i < s->opt.method_count; i++)
            known = known || slice_has_prefix(slice_str(s->opt.methods[i].spec->path), prefix);
        if (known)
            buf_printf(text, "unknown method %.*s for service %.*s", (int)method.n,
                       (const char *)method.p, (int)service.n, (const char *)service.p);
        else
            buf_printf(text, "unknown service %.*s", (int)service.n, (const char *)service.p);
    }
    buf_append_u8(text, 0);
}

static bool refuse_headers(struct http_stream *stream, const struct http_request *request,
                           uint64_t *timeout_ns)
{
    char text[256];
    struct slice timeout = http_request_header(request, "grpc-timeout");
    struct slice encoding = http_request_header(request, "grpc-encoding");
    if (!slice_eq(request->method, SLICE_LIT("POST"))) {
        snprintf(text, sizeof(text),
                 "Received a HEADERS frame with :method \"%.*s\" which should be POST",
                 (int)(request->method.n < 32 ? request->method.n : 32),
                 (const char *)request->method.p);
        grpc_refuse(stream, 405, GRPC_INTERNAL, text, NULL);
        return true;
    }
    if (timeout.p && metadata_timeout(timeout, timeout_ns) != RC_OK) {
        snprintf(text, sizeof(text), "malformed grpc-timeout: \"%.*s\"",
                 (int)(timeout.n < 32 ? timeout.n : 32), (const char *)timeout.p);
        grpc_refuse(stream, 400, GRPC_INTERNAL, text, NULL);
        return true;
    }
    if (encoding.n > 0 && !slice_eq(encoding, SLICE_LIT("identity")) &&
        !slice_eq(encoding, SLICE_LIT("gzip"))) {
        snprintf(text, sizeof(text),
                 "grpc: Decompressor is not installed for grpc-encoding \"%.*s\"",
                 (int)(encoding.n < 32 ? encoding.n : 32), (const char *)encoding.p);
        grpc_refuse(stream, 200, GRPC_UNIMPLEMENTED, text, NULL);
        return true;
    }
    return false;
}

/* etcd accepts the token in either of two headers. */
static struct slice token_of(const struct http_request *request)
{
    struct slice token = http_request_header(request, "token");
    return token.p ? token : http_request_header(request, "authorization");
}

/* ---- The exchange ---- */

static const struct exchange_ops exchange_ops;

static void charge(struct grpc *g)
{
    struct http_budget *budget = g->server->opt.budget;
    size_t held = GRPC_COST + g->message.cap + g->waiting.cap;
    if (budget && g->charged != held)
        budget->used += held - g->charged;
    g->charged = held;
    http_stream_buffered(g->exchange.stream, held);
}

/* Return true if the buffered request bytes fit into the memory budget.
 *
 * A client stream may always buffer up to SMALL_MAX bytes. Ending the stream would cost more,
 * because the client would recreate its watches.
 *
 * `whole` means that the message is complete. Such a message is checked but not charged to the
 * budget here, because the call charges it on delivery. */
static bool afford(struct grpc *g, bool whole)
{
    const struct http_budget *budget = g->server->opt.budget;
    size_t held = g->message.cap + g->waiting.cap;
    if (!whole)
        charge(g);
    if (!budget || budget->used + GRPC_COST + held - g->charged <=
                       (held > SMALL_MAX ? http_budget_large_max(budget) : budget->max))
        return true;
    return !g->method->serve && held <= SMALL_MAX;
}

static void deadline_passed(struct timer *t)
{
    struct grpc *g = CONTAINER_OF(t, struct grpc, deadline);
    const struct rpc_options *opt = &g->server->opt;
    const char *why = opt->stalled ? opt->stalled(opt->arg) : NULL;
    /* The timer fires slightly before the deadline, so that a stalled server can report why it is
     * stalled (see start_deadline). If there is nothing to report, wait until the real deadline. */
    if (!why && g->margin_ns > 0) {
        env_after(opt->env, &g->deadline, g->margin_ns);
        g->margin_ns = 0;
    } else if (!g->answered) {
        grpc_transport.end(g, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded", why);
    }
}

/* Start the timer for the call's deadline. For a unary call, the timer fires slightly early, so
 * that a stalled server can report why it is stalled before the client gives up. For Go clients,
 * the timer does not fire early: after an early error, etcd's clientv3 would retry the request,
 * even a write. */
static void start_deadline(struct grpc *g, const struct http_request *request, uint64_t timeout_ns)
{
    const struct rpc_options *opt = &g->server->opt;
    struct slice agent = http_request_header(request, "user-agent");
    bool is_go = agent.n > 0 && memmem(agent.p, agent.n, "grpc-go", strlen("grpc-go"));
    if (opt->stalled && !is_go && !rpc_method_streams(g->method))
        g->margin_ns = timeout_ns / 10 < MARGIN_NS_MAX ? timeout_ns / 10 : MARGIN_NS_MAX;
    env_after(opt->env, &g->deadline, timeout_ns - g->margin_ns);
}

static void drop_message(struct grpc *g)
{
    if (g->method->spec->secret)
        secret_wipe(g->message.p, g->message.cap);
    buf_fini(&g->message);
}

static void on_close(struct exchange *x)
{
    struct grpc *g = CONTAINER_OF(x, struct grpc, exchange);
    grpc_close_call(g, GRPC_CANCELED);
    if (g->response != RESPONSE_NOT_STARTED)
        outbox_fini(&g->box);
    if (g->server->opt.budget)
        g->server->opt.budget->used -= g->charged;
    recycle_free(g);
}

static void report_taken(struct credit *c, size_t n)
{
    struct grpc *g = CONTAINER_OF(c, struct grpc, credit);
    g->server->opt.dispatch->taken(g->call, n);
}

/* Return the user that the client's certificate names. The certificate of a JSON-to-gRPC proxy,
 * identified by the grpcgateway-accept header, is ignored: the proxy calls on behalf of other
 * clients, which must log in. */
static struct slice name_of(const struct rpc_options *opt, const struct http_peer *peer,
                            const struct http_request *request, struct buf *scratch)
{
    if (http_request_header(request, "grpcgateway-accept").p)
        return (struct slice){0};
    return access_user(&opt->access, peer, request, scratch);
}

static void open_call(struct grpc *g, const struct http_request *request)
{
    struct http_stream *stream = g->exchange.stream;
    const struct rpc_options *opt = &g->server->opt;
    const struct http_peer *peer = http_conn_peer(http_stream_conn(stream));
    bool leader = slice_eq(http_request_header(request, "hasleader"), SLICE_LIT("true"));
    struct buf name = {0};
    void *call = opt->dispatch->open(
        opt->dispatch_arg, &(struct rpc_opening){.method = g->method,
                                                 .ops = &grpc_transport,
                                                 .transport = g,
                                                 .token = token_of(request),
                                                 .peer = peer->address,
                                                 .name = name_of(opt, peer, request, &name),
                                                 .origin = (uintptr_t)http_stream_conn(stream),
                                                 .conn = http_stream_conn(stream),
                                                 .stream = stream,
                                                 .needs_leader = leader});
    buf_fini(&name);
    g->call = call;
    if (g->answered) /* the call was already answered while it was being opened */
        grpc_close_call(g, GRPC_OK);
}

struct exchange *request_begin(struct rpc_server *s, struct http_stream *stream,
                               const struct http_request *request)
{
    uint64_t timeout_ns = NO_TIMEOUT;
    if (refuse_headers(stream, request, &timeout_ns))
        return NULL;
    const struct rpc_method *method = rpc_method_at(s, request->path);
    if (!method) {
        struct buf text = {0};
        describe_unknown(s, request->path, &text);
        grpc_refuse(stream, 200, GRPC_UNIMPLEMENTED, (const char *)text.p, NULL);
        buf_fini(&text);
        return NULL;
    }
    struct grpc *g = recycle_alloc(sizeof(*g));
    *g = (struct grpc){.exchange = {&exchange_ops, stream},
                       .server = s,
                       .method = method,
                       .deadline.fire = deadline_passed,
                       .credit.report = report_taken};
    g->gzip = slice_eq(http_request_header(request, "grpc-encoding"), SLICE_LIT("gzip"));
    client_versions_count(&s->clients, http_request_header(request, "client-api-version"),
                          !method->serve || rpc_method_streams(method));
    if (method->stream && method->stream->urgent)
        http_stream_class(stream, HTTP_CLASS_URGENT);
    if (timeout_ns != NO_TIMEOUT)
        start_deadline(g, request, timeout_ns);
    charge(g); /* charge the memory budget now, because even an idle stream uses memory */
    open_call(g, request);
    return &g->exchange;
}

void grpc_request_over(struct grpc *g)
{
    timer_stop(g->server->opt.env->timers, &g->deadline);
    if (g->large)
        admission_leave(&g->server->admission, g->large);
    g->large = NULL;
}

void grpc_close_call(struct grpc *g, enum grpc_code code)
{
    void *call = g->call;
    g->call = NULL;
    g->answered = true;
    grpc_request_over(g);
    credit_drop(&g->server->credits, &g->credit);
    drop_message(g);
    buf_fini(&g->waiting);
    charge(g);
    if (call)
        g->server->opt.dispatch->close(call, code);
}

void grpc_reject(struct grpc *g, enum grpc_code code, const char *text)
{
    if (!g->answered)
        grpc_transport.end(g, code, text, NULL);
}

/* ---- Messages ---- */

static bool head_is_fine(struct grpc *g)
{
    char text[96];
    uint32_t len = __builtin_bswap32(load_u32(g->head + 1));
    if (g->head[0] == 1 && !g->gzip) {
        grpc_reject(g, GRPC_INTERNAL, "grpc: compressed flag set with identity or empty encoding");
    } else if (g->head[0] > 1) {
        snprintf(text, sizeof(text), "grpc: received unexpected payload format %u",
                 (unsigned)g->head[0]);
        grpc_reject(g, GRPC_INTERNAL, text);
    } else if (len > g->server->opt.message_max) {
        snprintf(text, sizeof(text), "grpc: received message larger than max (%u vs. %zu)", len,
                 g->server->opt.message_max);
        grpc_reject(g, GRPC_RESOURCE_EXHAUSTED, text);
    } else {
        return true;
    }
    return false;
}

/* Return true if further bytes must be ignored, because the call has ended or has already received
 * its only request message. */
static bool ignores_input(const struct grpc *g)
{
    return g->answered || (g->handed && g->method->serve);
}

/* Return true if the next message must wait, because the method has not consumed earlier ones. */
static bool is_holding(const struct grpc *g)
{
    size_t next = g->head_done ? __builtin_bswap32(load_u32(g->head + 1)) : 0;
    return g->unread > 0 && g->unread + next > UNREAD_MAX;
}

/* A large message has fully arrived. Normally it was first admitted under the memory limit for
 * large requests (admission.h). HTTP/2 padding can let a client send more than the initial
 * flow-control window, and so finish the message without being admitted. In that case, remove the
 * message from the admission queue. */
static void finish_admission(struct grpc *g)
{
    struct admission_item *large = g->large;
    if (large && large->open) {
        admission_arrived(large);
    } else if (large) {
        g->large = NULL;
        http_stream_consumed(g->exchange.stream, large->held);
        admission_leave(&g->server->admission, large);
    }
}

static void hand_over(struct grpc *g)
{
    struct buf message = g->message;
    g->message = (struct buf){0};
    g->handed = true;
    g->unread += message.n + RPC_MESSAGE_COST;
    g->head_n = 0;
    g->head_done = false;
    finish_admission(g);
    /* The message no longer counts as this stream's memory. The call charges it to the budget from
     * now on. */
    charge(g);
    g->server->opt.dispatch->message(g->call, &message);
}

/* Decompress the complete message if necessary. Returns false if the message was rejected. */
static bool unpack(struct grpc *g)
{
    size_t max = g->server->opt.message_max;
    struct buf message = {0};
    char text[96];
    if (g->head[0] == 0)
        return true;
    enum rc rc = gzip_unpack(buf_slice(&g->message), max, &message);
    secret_buf_fini(&g->message);
    g->message = message;
    if (rc == RC_OK && afford(g, true))
        return true;
    if (rc == RC_OK) {
        grpc_reject(g, GRPC_RESOURCE_EXHAUSTED, etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS));
    } else if (rc == RC_LIMIT) {
        snprintf(text, sizeof(text),
                 "grpc: received message after decompression larger than max %zu", max);
        grpc_reject(g, GRPC_RESOURCE_EXHAUSTED, text);
    } else {
        grpc_reject(g, GRPC_INTERNAL, "grpc: failed to decompress the received message");
    }
    return false;
}

/* The memory limit for large requests now has room for this message. Open the flow-control window,
 * so that the client can send the rest. */
static void on_admitted(void *arg)
{
    struct grpc *g = arg;
    http_stream_expect(g->exchange.stream);
    http_stream_consumed(g->exchange.stream, g->large->held);
    g->large->held = 0;
}

void grpc_proceed(void *transport)
{
    struct grpc *g = transport;
    uint64_t origin = gate_origin(g->server, g->call, g->exchange.stream);
    if (g->large && admission_ask(&g->server->admission, g->large, origin))
        on_admitted(g);
}

/* Ask for permission to receive a message that exceeds the initial flow-control window. Streaming
 * methods are exempt, because they receive small messages over a long time. */
static void announce(struct grpc *g, size_t len)
{
    if (len + RPC_FRAME_LEN <= HTTP_WINDOW_FIRST || g->method->stream)
        return;
    g->large = admission_item_new(on_admitted, g, len);
    if (!gate_wants_sizes(g->server) || gate_announce(g->server, g->call, len))
        grpc_proceed(g);
}

/* Consume bytes up to the end of the current message, and deliver the message if it is complete.
 * Returns the remaining bytes. */
static struct slice take_some(struct grpc *g, struct slice piece)
{
    while (g->head_n < RPC_FRAME_LEN && piece.n > 0) {
        g->head[g->head_n++] = piece.p[0];
        piece = slice_skip(piece, 1);
    }
    if (g->head_n < RPC_FRAME_LEN || (!g->head_done && !head_is_fine(g)))
        return piece;
    size_t len = __builtin_bswap32(load_u32(g->head + 1));
    if (!g->head_done)
        announce(g, len);
    g->head_done = true;
    if (g->answered || is_holding(g))
        return piece;
    size_t missing = len - g->message.n;
    size_t n = piece.n < missing ? piece.n : missing;
    /* Allocate memory for the whole message only after a quarter of it has arrived. Otherwise a
     * client could use up memory just by sending a large length prefix. */
    size_t room = g->message.n + n < len / 4 ? n : missing;
    if (g->method->spec->secret)
        secret_buf_reserve(&g->message, room);
    else
        buf_reserve(&g->message, room);
    if (n > 0)
        buf_append(&g->message, piece.p, n);
    /* Advance now: if the call ends below, it frees g->waiting, into which `piece` may point. */
    piece = slice_skip(piece, n);
    if (!afford(g, g->message.n == len))
        grpc_reject(g, GRPC_RESOURCE_EXHAUSTED, etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS));
    else if (g->message.n == len && unpack(g))
        hand_over(g);
    return piece;
}

static struct slice take(struct grpc *g, struct slice piece)
{
    g->taking = true;
    while (piece.n > 0 && !ignores_input(g) && !is_holding(g))
        piece = take_some(g, piece);
    g->taking = false;
    /* Bytes after the message of a unary call are ignored, as by grpc-go. */
    return ignores_input(g) ? (struct slice){0} : piece;
}

static void consumed(struct grpc *g, size_t n)
{
    if (g->large && !g->large->open)
        g->large->held += n;
    else if (n > 0)
        http_stream_consumed(g->exchange.stream, n);
}

/* Reject a call whose only request message is missing or incomplete. The error texts are those of
 * grpc-go in etcd 3.7. */
static void reject_end(struct grpc *g)
{
    bool streams = rpc_method_streams(g->method);
    if (g->head_done)
        grpc_reject(g, streams ? GRPC_INTERNAL : GRPC_UNKNOWN, "unexpected EOF");
    else if (streams)
        grpc_reject(g, GRPC_INTERNAL,
                    "cardinality violation: received no request message from non-client-streaming "
                    "RPC");
    else
        grpc_reject(g, GRPC_UNKNOWN, "EOF");
}

/* Report the end of the request to the method, once all bytes have been parsed. */
static void take_end(struct grpc *g)
{
    if (g->input != RPC_INPUT_ENDED || g->waiting.n > 0 || ignores_input(g))
        return;
    g->input = RPC_INPUT_END_REPORTED;
    if (g->method->serve)
        reject_end(g);
    else if (g->head_n > 0)
        grpc_reject(g, GRPC_INTERNAL, "unexpected EOF");
    else
        g->server->opt.dispatch->end(g->call);
}

/*~ 2. A client's bytes arrive here, after on_readable (net/io/conn.c) has read them and
 * net/http/h2.c has decoded the HTTP/2 frames. As soon as a message is complete, it is passed to
 * its method. */
static void on_data(struct exchange *x, struct slice piece)
{
    struct grpc *g = CONTAINER_OF(x, struct grpc, exchange);
    struct slice rest = g->waiting.n > 0 && !ignores_input(g) ? piece : take(g, piece);
    /* Keep the unparsed bytes for later. Reopen the client's flow-control window only for the bytes
     * that were parsed. */
    buf_append_slice(&g->waiting, rest);
    consumed(g, piece.n - rest.n);
    if (rest.n > 0 && !afford(g, false))
        grpc_reject(g, GRPC_RESOURCE_EXHAUSTED, etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS));
}

static void on_end(struct exchange *x)
{
    struct grpc *g = CONTAINER_OF(x, struct grpc, exchange);
    if (g->input == RPC_INPUT_OPEN)
        g->input = RPC_INPUT_ENDED;
    take_end(g);
}

static const struct exchange_ops exchange_ops = {on_data, on_end, on_close};

void grpc_resume_input(struct grpc *g)
{
    if (g->taking || g->answered)
        return;
    if (g->waiting.n > 0) {
        struct slice rest = take(g, buf_slice(&g->waiting));
        size_t n = g->waiting.n - rest.n;
        buf_consume(&g->waiting, n);
        consumed(g, n);
    }
    take_end(g);
}
