/* If the `tenants` setting is on (db/state/limits.h), /metrics and /debug/vars on a client listener
 * require authentication. A caller logs in as in the v2 API: by certificate, password or token. */
#include "server/v2/call.h"
#include "server/v2/rights.h"
#include "server/web/inner.h"

static void refuse(struct v2_call *call)
{
    struct rpc_http_request *req = call->http;
    struct rpc_http_reply out = {.status = 401,
                                 .content_type = "text/plain; charset=utf-8",
                                 .extra_name = "www-authenticate",
                                 .extra_value = "Basic realm=\"moat\""};
    call->http = NULL;
    v2_call_end(call, false);
    buf_append_str(&out.body, "this cluster serves only its users: send a user's certificate, "
                              "password or token, or use a listener of --listen-metrics-urls\n");
    rpc_http_answer(req, &out);
}

struct guarded { /* allocated in the call's arena */
    struct web *web;
    void (*serve)(void *arg, struct rpc_http_request *req);
};

static void logged_in(struct v2_call *call)
{
    struct rpc_http_request *req = call->http;
    if (!v2_rights_in_v3(call, AUTH_LOGIN)) {
        refuse(call);
        return;
    }
    const struct guarded g = *(const struct guarded *)call->earlier;
    call->http = NULL;
    v2_call_end(call, false);
    g.serve(g.web, req);
}

void serve_to_users(struct web *w, struct rpc_http_request *req,
                    void (*serve)(void *arg, struct rpc_http_request *req))
{
    if (!limits_has_tenants(w->api->state)) {
        serve(w, req);
        return;
    }
    struct v2_call *call = v2_call_new(w->v2, req);
    struct guarded *g = arena_alloc(&call->arena, sizeof(*g));
    *g = (struct guarded){w, serve};
    call->earlier = g; /* Keep g in call->earlier, because v2_login overwrites call->user. */
    v2_login(call, true, logged_in);
}
