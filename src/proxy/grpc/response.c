/* Sends responses to the proxy's clients, and accounts for the memory held for them. */
#include "proxy/grpc/inner.h"

#include "core/base/mem.h"

void grpcproxy_charge(struct grpcproxy *p, size_t *charged, size_t n)
{
    p->opt.budget->used += n - *charged;
    *charged = n;
}

bool grpcproxy_is_full(const struct grpcproxy *p)
{
    return p->opt.budget->used > p->opt.budget->max;
}

static char *text_of(const struct buf *b)
{
    return mem_printf("%.*s", (int)b->n, b->n ? (const char *)b->p : "");
}

void grpcproxy_fail(struct rpc_call *call, const struct client_status *status)
{
    AUTO(mem_free_at) char *text = text_of(&status->text);
    AUTO(mem_free_at) char *explain = text_of(&status->explain);
    enum grpc_code code = grpc_code_name(status->code) ? status->code : GRPC_UNKNOWN;
    rpc_fail(call, code, text, *explain ? explain : NULL);
}

void grpcproxy_bad_message(struct rpc_call *call)
{
    rpc_fail(
        call, GRPC_INTERNAL,
        rpc_method_streams(call->method)
            ? "grpc: failed to unmarshal the received message: proto: cannot parse invalid "
              "wire-format data"
            : "grpc: error unmarshalling request: proto: cannot parse invalid wire-format data",
        NULL);
}

void grpcproxy_send(struct rpc_call *call, const void *response)
{
    struct buf body = {0};
    rpc_body_begin(&body);
    wire_encode(call->method->spec->response, response, &body);
    if (rpc_method_streams(call->method))
        rpc_send(call, &body);
    else
        rpc_reply(call, &body);
}
