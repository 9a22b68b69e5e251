/* The service side of an RPC call (etcd/rpc/transport.h): the call's lifetime, the delivery of
 * messages to its method, and the method's responses. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/recycle.h"
#include "core/base/secret.h"
#include "etcd/rpc/gate.h"
#include "etcd/rpc/inbox.h"
#include "etcd/rpc/inner.h"

#include <stdlib.h>

_Static_assert(sizeof(struct rpc_call) <= RECYCLE_BLOCK_MAX, "every request allocates a call");

static struct rpc_call *new_call(struct rpc_server *s, const struct rpc_opening *o)
{
    struct rpc_call *call = recycle_alloc(sizeof(*call));
    call->server = s;
    call->method = o->method;
    call->token = (struct slice){0};
    call->name = (struct slice){0};
    call->user = NULL;
    call->needs_leader = o->needs_leader;
    call->json = o->json;
    call->gated = (struct rpc_gated){.conn = o->conn, .stream = o->stream, .internal = o->internal};
    call->in = (struct call_inner){
        .ops = o->ops, .transport = o->transport, .origin = o->origin, .leader = o->needs_leader};
    list_init(&call->in.link);
    list_init(&call->in.inbox);
    if (o->method->stream)
        list_add_tail(&s->streams, &call->in.link);
    arena_init(&call->arena, call->arena_first, sizeof(call->arena_first));
    metadata_keep_names(call, o);
    s->open++;
    counts_start(call);
    return call;
}

static void recycle_call(struct rpc_call *call)
{
    struct rpc_server *s = call->server;
    s->open--;
    list_remove(&call->in.link);
    recycle_free(call);
}

static void charge(struct rpc_call *call, size_t n)
{
    struct http_budget *budget = call->server->opt.budget;
    if (budget && n != call->in.charged)
        budget->used += n - call->in.charged;
    call->in.charged = n;
}

static void drop(struct rpc_call *call, struct buf *message)
{
    if (call->method->spec->secret)
        secret_wipe(message->p, message->cap);
    buf_fini(message);
}

static void drop_inbox(struct rpc_call *call)
{
    while (!list_empty(&call->in.inbox)) {
        struct buf message = inbox_take(call);
        drop(call, &message);
    }
}

/* Once the method has finished, free the call's buffers. If the transport (gRPC or the JSON
 * gateway) has also closed the call, free the struct too. */
static void free_if_done(struct rpc_call *call)
{
    struct call_inner *in = &call->in;
    if (!in->finished || in->busy > 0)
        return;
    drop(call, &in->message);
    drop_inbox(call);
    buf_fini(&in->names);
    arena_fini(&call->arena);
    charge(call, 0);
    if (in->client == RPC_CLIENT_CLOSED)
        recycle_call(call);
}

static void make_progress(struct rpc_call *call);

/* Keep the call from being freed until the matching leave(). In between, it is safe to run
 * callbacks that may end the call. */
static void enter(struct rpc_call *call)
{
    call->in.busy++;
}

/* Undo enter(). The outermost leave() also runs pending work, and frees a finished call. */
static void leave(struct rpc_call *call)
{
    if (call->in.busy == 1)
        make_progress(call);
    call->in.busy--;
    if (call->gated.account)
        gate_account(call);
    free_if_done(call);
}

static void mark_answered(struct rpc_call *call, enum grpc_code code)
{
    if (rpc_gone(call))
        return;
    counts_handle(call, code);
    call->in.client = RPC_CLIENT_ANSWERED;
}

/* ---- Responses ---- */

/* Send the error, unless the call is answered or its client is gone. */
static void send_error(struct rpc_call *call, enum grpc_code code, const char *text,
                       const char *explain)
{
    if (rpc_gone(call))
        return;
    mark_answered(call, code);
    call->in.ops->end(call->in.transport, code, text, explain);
}

void rpc_fail(struct rpc_call *call, enum grpc_code code, const char *text, const char *explain)
{
    must(!call->in.finished);
    enter(call);
    call->in.finished = true;
    send_error(call, code, text, explain);
    leave(call);
}

void rpc_fail_etcd(struct rpc_call *call, enum etcd_error error, const char *explain)
{
    rpc_fail(call, etcd_error_code(error), etcd_error_text(error), explain);
}

void rpc_fail_early(struct rpc_call *call, enum etcd_error error, const char *explain)
{
    must(!call->in.finished);
    enter(call);
    send_error(call, etcd_error_code(error), etcd_error_text(error), explain);
    leave(call);
}

void rpc_message_done(struct rpc_call *call)
{
    drop(call, &call->in.message);
    charge(call, call->in.unread);
}

uint64_t rpc_call_origin(const struct rpc_call *call)
{
    return call->in.origin;
}

bool rpc_gone(const struct rpc_call *call)
{
    return call->in.client != RPC_CLIENT_WAITING;
}

void rpc_body_begin(struct buf *body)
{
    memset(buf_extend(body, RPC_FRAME_LEN), 0, RPC_FRAME_LEN);
}

void rpc_reply(struct rpc_call *call, struct buf *body)
{
    must(!call->in.finished && body->n >= RPC_FRAME_LEN);
    enter(call);
    call->in.finished = true;
    if (rpc_gone(call)) {
        buf_fini(body);
    } else {
        mark_answered(call, GRPC_OK);
        counts_send(call, body->n - RPC_FRAME_LEN);
        if (body->cap - body->n > RPC_QUEUED_MAX) { /* shrink: spare capacity counts as used */
            body->p = mem_realloc(body->p, body->n);
            body->cap = body->n;
        }
        call->in.queued += body->cap;
        call->in.ops->message(call->in.transport, body, true);
    }
    leave(call);
}

/* ---- Large responses, produced as the client reads them ---- */

static void end_source(struct rpc_call *call)
{
    struct rpc_source *src = call->in.source;
    if (!src)
        return;
    call->in.source = NULL;
    call->server->sources--;
    src->ops->release(src);
}

static void cut_short(struct rpc_call *call)
{
    call->in.ops->end(call->in.transport, GRPC_INTERNAL, "the response was truncated", NULL);
    end_source(call);
}

/* Return how many bytes of a large response may be queued. The limit starts low and grows while the
 * client keeps up. It is capped so that all large responses together fit in the CPU caches. */
static size_t ahead(const struct rpc_call *call)
{
    const struct rpc_server *s = call->server;
    size_t share = RPC_PART_MAX / s->sources;
    size_t most = share > RPC_PART_FIRST ? share : RPC_PART_FIRST;
    if (s->opt.budget && s->opt.budget->used > s->opt.budget->max / 2)
        return RPC_PART_SHORT;
    return call->in.ahead < most ? call->in.ahead : most;
}

/* Send the next part of a large response. Returns false if the response has ended or no data is
 * available now. */
static bool send_part(struct rpc_call *call)
{
    struct call_inner *in = &call->in;
    struct buf part = {0};
    size_t max = ahead(call) - in->queued;
    buf_reserve(&part, in->left < max ? (size_t)in->left : max);
    enum rc rc = in->source->ops->pull(in->source, &part, max);
    must(part.n <= in->left);
    in->left -= part.n;
    in->queued += part.n;
    if (rc == RC_END && in->left == 0) {
        in->ops->part(in->transport, &part, true);
        end_source(call);
        return false;
    }
    if (part.n > 0)
        in->ops->part(in->transport, &part, false);
    else
        buf_fini(&part);
    if (in->source && rc != RC_OK && rc != RC_AGAIN)
        cut_short(call);
    return in->source && rc == RC_OK;
}

void rpc_reply_source(struct rpc_call *call, struct rpc_source *src, uint64_t len)
{
    struct call_inner *in = &call->in;
    must(!in->finished);
    src->call = call;
    if (rpc_gone(call) || len > UINT32_MAX) {
        src->ops->release(src);
        rpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "etcdserver: response is too large",
                 "a gRPC message cannot exceed 4 GiB: set a limit on the range request");
        return;
    }
    mark_answered(call, GRPC_OK);
    counts_send(call, len);
    in->finished = true;
    in->source = src;
    call->server->sources++;
    in->left = len;
    in->queued += RPC_FRAME_LEN;
    in->ahead = RPC_PART_FIRST;
    enter(call);
    in->ops->begin(in->transport, len);
    leave(call);
}

void rpc_source_resume(struct rpc_source *src)
{
    enter(src->call);
    leave(src->call);
}

void rpc_source_break(struct rpc_source *src)
{
    struct rpc_call *call = src->call;
    enter(call);
    cut_short(call);
    leave(call);
}

/* ---- Streamed responses ---- */

static void must_be_open(const struct rpc_call *call)
{
    must(call->method->stream && !call->in.finished);
}

/* Account for an outgoing message of n bytes, including its gRPC frame header. */
static void count_out(struct rpc_call *call, size_t n)
{
    counts_send(call, n - RPC_FRAME_LEN);
    call->in.queued += n;
    call->in.high = call->in.high || call->in.queued > RPC_QUEUED_LOW;
    if (call->gated.account)
        gate_account(call);
}

void rpc_send(struct rpc_call *call, struct buf *body)
{
    must_be_open(call);
    must(body->n >= RPC_FRAME_LEN);
    if (rpc_gone(call)) {
        buf_fini(body);
        return;
    }
    count_out(call, body->n);
    call->in.ops->message(call->in.transport, body, false);
}

void rpc_send_shared(struct rpc_call *call, struct slice head, struct blob *tail)
{
    must_be_open(call);
    if (rpc_gone(call))
        return;
    count_out(call, RPC_FRAME_LEN + head.n + tail->n);
    if (call->in.ops->shared) {
        call->in.ops->shared(call->in.transport, head, tail);
        return;
    }
    struct buf body = {0};
    buf_reserve(&body, RPC_FRAME_LEN + head.n + tail->n);
    rpc_body_begin(&body);
    buf_append_slice(&body, head);
    buf_append_slice(&body, blob_slice(tail));
    call->in.ops->message(call->in.transport, &body, false);
}

size_t rpc_queued(const struct rpc_call *call)
{
    return rpc_gone(call) ? 0 : call->in.queued;
}

void rpc_end(struct rpc_call *call)
{
    must_be_open(call);
    rpc_fail(call, GRPC_OK, "", NULL);
}

/* ---- Incoming messages ---- */

/* Return true if further messages must be ignored, because the call has ended or has already
 * received its only request message. */
static bool ignores_input(const struct rpc_call *call)
{
    const struct call_inner *in = &call->in;
    return rpc_gone(call) || in->finished || ((in->served || in->deferred) && call_takes_one(call));
}

/* Return true if incoming messages must wait: rpc_hold was called, an earlier message is postponed,
 * or the client has left too many response bytes unread. */
static bool is_holding(const struct rpc_call *call)
{
    return call->in.held || call->in.deferred || rpc_queued(call) > RPC_QUEUED_MAX;
}

static void deliver(struct rpc_call *call, struct buf *message)
{
    struct call_inner *in = &call->in;
    const struct rpc_options *opt = &call->server->opt;
    size_t n = message->n;
    in->served = true;
    in->message = *message;
    *message = (struct buf){0};
    charge(call, in->unread + in->message.cap);
    counts_receive(call, n);
    if (opt->admit && !opt->admit(opt->arg, call, buf_slice(&in->message))) {
        if (!call_takes_one(call)) /* tell the streaming method that its call was rejected */
            call->method->stream->closed(opt->arg, call);
        return;
    }
    if (call_takes_one(call)) {
        call->method->serve(opt->arg, call, buf_slice(&in->message));
        return;
    }
    call->method->stream->message(opt->arg, call, buf_slice(&in->message));
    if (in->finished)
        return;
    arena_fini(&call->arena);
    arena_init(&call->arena, call->arena_first, sizeof(call->arena_first));
    rpc_message_done(call);
    if (in->ops->consumed)
        in->ops->consumed(in->transport, n + RPC_MESSAGE_COST);
}

static void deliver_or_hold(struct rpc_call *call, struct buf *message)
{
    struct rpc_gate *gate = call->server->opt.gate;
    if (!gate || !gate->holds(gate, call, buf_slice(message))) {
        deliver(call, message);
        return;
    }
    inbox_hold(call, message);
    charge(call, call->in.unread + call->in.message.cap);
}

static void deliver_or_defer(struct rpc_call *call, struct buf *message)
{
    if (inbox_defer(call, message))
        charge(call, call->in.unread + call->in.message.cap);
    else
        deliver_or_hold(call, message);
}

void call_deliver_held(struct rpc_call *call)
{
    struct buf message = inbox_take(call);
    enter(call);
    deliver(call, &message);
    leave(call);
}

static void deliver_deferred(struct rpc_call *call)
{
    struct buf message = inbox_take(call);
    enter(call);
    deliver_or_hold(call, &message);
    leave(call);
}

void rpc_retry_deferred(struct rpc_server *s)
{
    inbox_retry(s, deliver_deferred);
}

/* Run the next pending callback of a streaming method: drained, message or half_close. Returns
 * false if none is pending. */
static bool stream_step(struct rpc_call *call)
{
    struct call_inner *in = &call->in;
    const struct rpc_stream_ops *stream = call->method->stream;
    void *arg = call->server->opt.arg;
    if (in->high && in->queued <= RPC_QUEUED_LOW) {
        in->high = false;
        if (stream->drained)
            stream->drained(arg, call);
        return true;
    }
    if (call_takes_one(call) || is_holding(call))
        return false;
    if (!list_empty(&in->inbox)) {
        struct buf message = inbox_take(call);
        deliver_or_defer(call, &message);
        return true;
    }
    if (in->input != RPC_INPUT_ENDED)
        return false;
    in->input = RPC_INPUT_END_REPORTED;
    if (stream->half_close)
        stream->half_close(arg, call);
    return true;
}

static void make_progress(struct rpc_call *call)
{
    struct call_inner *in = &call->in;
    while (in->source && in->queued <= ahead(call) / 2 && send_part(call))
        ;
    while (call->method->stream && !rpc_gone(call) && !in->finished && stream_step(call))
        ;
}

static void call_message(void *arg, struct buf *message)
{
    struct rpc_call *call = arg;
    struct call_inner *in = &call->in;
    if (ignores_input(call)) {
        drop(call, message);
        return;
    }
    if (in->busy > 0 || is_holding(call) || !list_empty(&in->inbox)) {
        inbox_append(call, message);
        charge(call, in->unread + in->message.cap);
        return;
    }
    enter(call);
    deliver_or_defer(call, message);
    leave(call);
}

static void call_end(void *arg)
{
    struct rpc_call *call = arg;
    enter(call);
    if (call->in.input == RPC_INPUT_OPEN)
        call->in.input = RPC_INPUT_ENDED;
    leave(call);
}

void rpc_hold(struct rpc_call *call)
{
    call->in.held = true;
}

void rpc_unhold(struct rpc_call *call)
{
    enter(call);
    call->in.held = false;
    leave(call);
}

/* ---- Flow control and client disconnects ---- */

static void call_taken(void *arg, size_t n)
{
    struct rpc_call *call = arg;
    must(call->in.queued >= n);
    enter(call);
    call->in.queued -= n;
    if (call->in.source && call->in.source->ops->taken)
        call->in.source->ops->taken(call->in.source);
    if (call->in.source && call->in.queued == 0 && call->in.ahead < RPC_PART_MAX)
        call->in.ahead *= 2;
    leave(call);
}

/* The client has gone. A streaming method gets its `closed` callback, which ends the call. A unary
 * method that is already working on the call must still finish it. */
static void lose_client(struct rpc_call *call)
{
    struct call_inner *in = &call->in;
    if (in->finished || (in->served && !call->method->stream))
        return;
    in->finished = true;
    if (in->served)
        call->method->stream->closed(call->server->opt.arg, call);
}

static void call_close(void *arg, enum grpc_code code)
{
    struct rpc_call *call = arg;
    must(call->in.client != RPC_CLIENT_CLOSED);
    enter(call);
    mark_answered(call, code);
    if (call->gated.account)
        gate_account(call);
    call->gated.account = NULL;
    call->in.client = RPC_CLIENT_CLOSED;
    end_source(call);
    lose_client(call);
    if (call->gated.owner)
        call->server->opt.gate->closed(call->server->opt.gate, call);
    leave(call);
}

void call_reject(struct rpc_call *call, enum grpc_code code, const char *text, const char *explain)
{
    enter(call);
    send_error(call, code, text, explain);
    lose_client(call);
    leave(call);
}

void rpc_end_streams(struct rpc_server *s, enum etcd_error error,
                     const struct rpc_stream_ops *spared)
{
    struct list all;
    list_init(&all);
    list_move_all(&all, &s->streams);
    for (struct list *item = list_pop(&all); item; item = list_pop(&all)) {
        struct rpc_call *call = CONTAINER_OF(item, struct rpc_call, in.link);
        if (spared && call->method->stream == spared)
            list_add_tail(&s->streams, item);
        else
            call_reject(call, etcd_error_code(error), etcd_error_text(error), NULL);
    }
}

/* End only streaming calls. A unary call has its own timeout, or does not wait for a leader. */
void rpc_refuse_leaderless(struct rpc_server *s, enum grpc_code code, const char *text,
                           const char *explain)
{
    list_each (item, &s->streams) {
        struct rpc_call *call = CONTAINER_OF(item, struct rpc_call, in.link);
        if (call->in.leader && rpc_method_streams(call->method))
            call_reject(call, code, text, explain);
    }
}

/* ---- Opening a call ---- */

static void *call_open(void *arg, const struct rpc_opening *o)
{
    struct rpc_call *call = new_call(arg, o);
    if (call_takes_one(call))
        return call;
    call->in.served = true;
    enter(call);
    if (call->method->stream->open)
        call->method->stream->open(call->server->opt.arg, call);
    leave(call);
    return call;
}

const struct rpc_dispatch_ops rpc_calls = {.open = call_open,
                                           .message = call_message,
                                           .end = call_end,
                                           .taken = call_taken,
                                           .close = call_close};
