#include "proxy/grpc/upstream_call.h"

#include "core/base/secret.h"

static struct upstream_call *upstream_call_of(struct upstream_stream *l)
{
    return CONTAINER_OF(l, struct upstream_call, stream);
}

static void opened(struct upstream_stream *l)
{
    client_call_send(l->call, upstream_call_of(l)->request);
    client_call_finish(l->call);
}

static void failed(struct upstream_stream *l, const struct client_status *status)
{
    upstream_call_of(l)->done(upstream_call_of(l), status);
}

/* Store the call's outcome in status. Returns false if the call is being retried and so has no
 * outcome yet. */
static bool conclude(struct upstream_call *a, struct client_status *status)
{
    struct upstream_stream *l = &a->stream;
    const struct client_status *said = client_call_status(l->call);
    bool served = client_call_is_served(l->call);
    if (said->code != GRPC_OK &&
        upstream_stream_retry(l, l->method->repeatable && !(a->part && served)))
        return false;
    client_status_copy(status, said);
    if (said->code != GRPC_OK || a->part)
        return true;
    if (!served) {
        client_status_set(status, GRPC_INTERNAL, "grpc-proxy: the cluster sent no response");
    } else if (a->is_fresh && !a->is_fresh(a)) {
        client_status_set(status, GRPC_UNAVAILABLE,
                          "etcdclient: no cluster members have a revision higher than the "
                          "previously received revision");
        return !upstream_stream_next(l);
    }
    return true;
}

static void changed(struct upstream_stream *l)
{
    struct upstream_call *a = upstream_call_of(l);
    AUTO(client_status_fini) struct client_status status = {0};
    enum rc rc = RC_OK;
    while (rc == RC_OK && !a->paused) {
        rc = client_call_next(l->call, &a->answer);
        if (rc == RC_OK && a->part && !a->part(a))
            rc = RC_MALFORMED;
    }
    if (rc == RC_MALFORMED)
        client_status_set(&status, GRPC_INTERNAL,
                          "grpc-proxy: the cluster's response is malformed");
    else if (rc != RC_END && a->affords &&
             !a->affords(a, a->answer.n + client_call_unread(l->call).n))
        client_status_set(
            &status, GRPC_RESOURCE_EXHAUSTED,
            "grpc-proxy: not enough buffer memory: too many large responses are in progress");
    else if (rc != RC_END || !conclude(a, &status))
        return;
    upstream_stream_close(l);
    a->done(a, &status);
}

void upstream_call_begin(struct upstream_call *a)
{
    static const struct upstream_stream_ops ops = {
        .opened = opened, .changed = changed, .failed = failed};
    a->stream.ops = &ops;
    a->stream.failures = 0;
    upstream_stream_open(&a->stream);
}

void upstream_call_own(struct upstream_call *a, struct upstream *up, enum wire_method_id m,
                       const void *request)
{
    a->stream = (struct upstream_stream){.up = up, .method = &wire_methods[m], .who.own = true};
    buf_clear(&a->own);
    wire_encode(wire_methods[m].request, request, &a->own);
    a->request = buf_slice(&a->own);
    upstream_call_begin(a);
}

bool upstream_call_read(const struct upstream_call *a, struct arena *arena, void *out)
{
    return wire_decode(a->stream.method->response, buf_slice(&a->answer), arena, out) == RC_OK;
}

void upstream_call_fini(struct upstream_call *a)
{
    upstream_stream_close(&a->stream);
    /* an Authenticate response contains a token */
    if (a->stream.method && a->stream.method->secret)
        secret_buf_fini(&a->answer);
    buf_fini(&a->answer);
    buf_fini(&a->own);
}
