#include "server/v3/internal_call.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "etcd/rpc/transport.h"
#include "server/v3/inner.h"

#include <stdlib.h>

/* Close the underlying RPC call, if there is one. */
static void hang_up(struct internal_call *e, enum grpc_code code)
{
    void *call = e->call;
    e->call = NULL;
    if (call)
        rpc_calls.close(call, code);
}

static void finish(struct internal_call *e, const struct internal_answer *answer)
{
    struct buf parts = e->parts;
    e->parts = (struct buf){0};
    hang_up(e, answer->code);
    e->done(e, answer);
    buf_fini(&parts);
}

static void succeed(struct internal_call *e, struct slice message)
{
    finish(e, &(struct internal_answer){.code = GRPC_OK, .text = "", .message = message});
}

static void on_message(void *transport, struct buf *body, bool last)
{
    struct buf taken = *body;
    must(last);
    *body = (struct buf){0};
    succeed(transport, slice_skip(buf_slice(&taken), RPC_FRAME_LEN));
    buf_fini(&taken);
}

static void on_end(void *transport, enum grpc_code code, const char *text, const char *explain)
{
    struct internal_call *e = transport;
    if (e->parts.n > 0) { /* the response was truncated */
        code = GRPC_DATA_LOSS;
        text = etcd_error_text(ETCD_CORRUPT);
    }
    finish(e, &(struct internal_answer){.code = code, .text = text, .explain = explain});
}

/* Prepare to collect a response that arrives in parts. There are few parts, because internal calls
 * read only one or two key-value pairs. */
static void on_begin(void *transport, uint64_t len)
{
    struct internal_call *e = transport;
    buf_reserve(&e->parts, (size_t)len);
}

static void on_part(void *transport, struct buf *part, bool last)
{
    struct internal_call *e = transport;
    size_t n = part->n;
    buf_append_slice(&e->parts, buf_slice(part));
    buf_fini(part);
    if (last)
        succeed(e, buf_slice(&e->parts));
    else
        rpc_calls.taken(e->call, n);
}

static const struct rpc_transport_ops transport_ops = {
    .message = on_message, .begin = on_begin, .part = on_part, .end = on_end};

void internal_call_begin(struct internal_call *e, struct api *a, const struct rpc_call *client,
                         const char *path, const struct wire_message *m, const void *request)
{
    must(!e->call);
    struct buf body = {0};
    wire_encode(m, request, &body);
    void *call = e->call = rpc_calls.open(
        a->rpc, &(struct rpc_opening){.method = rpc_method_at(a->rpc, slice_str(path)),
                                      .ops = &transport_ops,
                                      .transport = e,
                                      .token = client->token,
                                      .name = client->name,
                                      .peer = rpc_call_peer(client),
                                      .origin = (uintptr_t)e,
                                      .internal = true});
    rpc_calls.message(call, &body); /* may free e */
}

void internal_call_cancel(struct internal_call *e)
{
    hang_up(e, GRPC_CANCELED);
    buf_fini(&e->parts);
}

static void forget(struct internal_call *e, const struct internal_answer *answer)
{
    (void)answer;
    free(e);
}

void internal_call_send(struct api *a, const struct rpc_call *client, const char *path,
                        const struct wire_message *m, const void *request)
{
    struct internal_call *e = mem_zalloc(sizeof(*e));
    e->done = forget;
    internal_call_begin(e, a, client, path, m, request);
}
