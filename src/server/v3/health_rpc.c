/* The standard gRPC health service, which etcd gets from grpc-go. It reports only on the whole
 * server (the empty service name), which is SERVING while the process runs. That holds even without
 * a leader: serializable reads still work, and a liveness probe that restarted the member would
 * interrupt them. Use /readyz to learn whether a linearizable read succeeds. */
#include "server/v3/inner.h"

void serve_health_check(void *arg, struct rpc_call *call, struct slice message)
{
    (void)arg;
    struct pb_health_check_request r;
    if (!api_decode(call, &wire_health_check_request, message, &r))
        return;
    if (r.service.n != 0) {
        rpc_fail(call, GRPC_NOT_FOUND, "unknown service", NULL);
        return;
    }
    const struct pb_health_check_response out = {.status = PB_SERVING_STATUS_SERVING};
    api_reply(call, &wire_health_check_response, &out);
}

void serve_health_list(void *arg, struct rpc_call *call, struct slice message)
{
    (void)arg;
    struct pb_health_list_request r;
    if (!api_decode(call, &wire_health_list_request, message, &r))
        return;
    struct pb_health_check_response status = {.status = PB_SERVING_STATUS_SERVING};
    struct pb_health_list_entry whole = {.value = &status};
    const struct pb_health_list_response out = {.statuses = &whole, .statuses_n = 1};
    api_reply(call, &wire_health_list_response, &out);
}

/* Send the status once: it does not change while the process runs. */
void serve_health_watch(void *arg, struct rpc_call *call, struct slice message)
{
    (void)arg;
    struct pb_health_check_request r;
    if (!api_decode(call, &wire_health_check_request, message, &r))
        return;
    const struct pb_health_check_response out = {
        .status = r.service.n == 0 ? PB_SERVING_STATUS_SERVING : PB_SERVING_STATUS_SERVICE_UNKNOWN};
    struct buf body = {0};
    rpc_message_done(call);
    rpc_body_begin(&body);
    wire_encode(&wire_health_check_response, &out, &body);
    rpc_send(call, &body);
}

static void watch_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    (void)call; /* no state to free */
}

const struct rpc_stream_ops health_watch_ops = {.closed = watch_closed};
