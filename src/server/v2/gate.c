#include "server/v2/gate.h"

#include "server/v2/auth.h"
#include "server/v2/keys.h"
#include "server/v2/members.h"
#include "server/v2/rights.h"
#include "server/v2/stats.h"
#include "server/v2/token.h"

struct v2_route {
    const char *path;
    bool below;          /* the route also matches all paths below `path` */
    const char *methods; /* allowed methods, in the format of the Allow header */
    void (*serve)(struct v2_call *call);
};

static const struct v2_route routes[] = {
    {"/new", false, "GET,PUT,POST", v2_token_serve},
    {"/v2/keys", true, "HEAD,GET,PUT,POST,DELETE", v2_keys_serve},
    {"/v2/machines", false, "GET,HEAD", v2_members_machines},
    {"/v2/members", true, "GET,POST,DELETE,PUT", v2_members_serve},
    {"/v2/stats/leader", false, "GET", v2_stats_leader},
    {"/v2/stats/self", false, "GET", v2_stats_self},
    {"/v2/stats/store", false, "GET", v2_stats_store},
    {"/v2/auth/enable", false, "GET,PUT,DELETE", v2_auth_enable},
    {"/v2/auth/roles", false, "GET", v2_auth_roles},
    {"/v2/auth/roles", true, "GET,PUT,DELETE", v2_auth_roles},
    {"/v2/auth/users", false, "GET", v2_auth_users},
    {"/v2/auth/users", true, "GET,PUT,DELETE", v2_auth_users},
    /* Before etcd 2.1, /v2/auth was called /v2/security. */
    {"/v2/security/enable", false, "GET,PUT,DELETE", v2_auth_enable},
    {"/v2/security/roles", false, "GET", v2_auth_roles},
    {"/v2/security/roles", true, "GET,PUT,DELETE", v2_auth_roles},
    {"/v2/security/users", false, "GET", v2_auth_users},
    {"/v2/security/users", true, "GET,PUT,DELETE", v2_auth_users},
    {NULL},
};

static const struct v2_route *find_route(struct slice path)
{
    for (const struct v2_route *route = routes; route->path; route++) {
        struct slice own = slice_str(route->path);
        if (slice_has_prefix(path, own) &&
            (path.n == own.n || (route->below && path.p[own.n] == '/')))
            return route;
    }
    return NULL;
}

static bool find_method(const struct v2_route *route, struct slice name, enum v2_call_method *out)
{
    static const char *const names[] = {[V2_CALL_HEAD] = "HEAD",
                                        [V2_CALL_GET] = "GET",
                                        [V2_CALL_PUT] = "PUT",
                                        [V2_CALL_POST] = "POST",
                                        [V2_CALL_DELETE] = "DELETE"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (slice_eq_fold(name, slice_str(names[i])) && strstr(route->methods, names[i])) {
            *out = (enum v2_call_method)i;
            return true;
        }
    }
    return false;
}

static bool is_on(const struct v2_api *v2, const struct http_peer *peer)
{
    return v2->listeners & (peer->local ? V2_ON_LOCAL : peer->tls ? V2_ON_TLS : V2_ON_PLAIN);
}

/* Refuse a request because the v2 API is disabled. The status and first line match those of an etcd
 * without v2, because clients recognize them and fall back to v3. */
static void refuse_off(struct v2_call *call)
{
    v2_call_refuse_text(call, 404,
                        call->v2->listeners
                            ? "404 page not found\n"
                              "the v2 API is disabled on this non-loopback address: "
                              "start the server with --enable-v2"
                            : "404 page not found\n"
                              "the v2 API is disabled: start the server with "
                              "--enable-v2 instead of --enable-v2=false",
                        NULL);
}

/* Report whether the request enables v2 authentication. While v3 authentication blocks the v2 API,
 * only this request is accepted, and only from a v3 root user. */
static bool opens(const struct v2_call *call)
{
    return call->route->serve == v2_auth_enable && call->method == V2_CALL_PUT;
}

static void logged_in(struct v2_call *call)
{
    if (call->route->serve == v2_keys_serve && v2_rights_is_closed(call->api))
        v2_keys_refuse(call, (struct v2_refusal){V2_UNAUTHORIZED, "Insufficient credentials",
                                                 V2_RIGHTS_CLOSED});
    else if (v2_rights_admit(call, opens(call)))
        call->route->serve(call);
}

static void admit(struct v2_call *call, const struct v2_route *route)
{
    call->route = route;
    v2_login(call, v2_rights_is_closed(call->api) ? opens(call) : v2_rights_auth_enabled(call->api),
             logged_in);
}

/* ---- Holding requests until a newly started member is ready ---- */

struct held { /* allocated in the call's arena */
    struct readiness_waiter waiter;
    struct v2_call *call;
};

static void released(struct readiness_waiter *w, enum etcd_error e)
{
    struct v2_call *call = CONTAINER_OF(w, struct held, waiter)->call;
    const char *explain = e == ETCD_OK || e == ETCD_STOPPED ? NULL : readiness_explain(call->api);
    call->closed = NULL;
    call->user = NULL;
    if (e == ETCD_OK)
        admit(call, call->route);
    else if (readiness_disconnects(call->api))
        v2_call_end(call, false);
    else if (call->route->serve == v2_keys_serve)
        v2_keys_refuse(call, (struct v2_refusal){V2_RAFT_INTERNAL, etcd_error_text(e), explain});
    else
        v2_call_refuse(call, 500, etcd_error_text(e), explain, true);
}

static void held_closed(struct v2_call *call)
{
    struct held *h = call->user;
    readiness_cancel(&h->waiter);
    v2_call_end(call, false);
}

/* Admit the call now, or hold it until the member is ready. GET and HEAD requests count as local
 * reads, which are admitted earlier, while the permissions may still be stale. That is safe for
 * watches and quorum reads too, because they are authorized again when permissions change. */
static void admit_when_ready(struct v2_call *call, const struct v2_route *route)
{
    bool local = call->method == V2_CALL_GET || call->method == V2_CALL_HEAD;
    if (route->serve == v2_keys_serve && readiness_disconnects(call->api))
        local = false;
    if (readiness_allows(call->api, local)) {
        admit(call, route);
        return;
    }
    struct held *h = arena_alloc(&call->arena, sizeof(*h));
    *h = (struct held){.waiter = {.done = released, .local = local}, .call = call};
    call->route = route;
    call->user = h;
    call->closed = held_closed;
    readiness_wait(call->api, &h->waiter);
}

/* ---- Entry points ---- */

void v2_gate_serve(struct v2_api *v2, struct rpc_http_request *req)
{
    struct v2_call *call = v2_call_new(v2, req);
    const struct v2_route *route = find_route(req->path);
    if (!is_on(v2, req->peer)) {
        refuse_off(call);
    } else if (!route) {
        v2_call_refuse_text(call, 404, "404 page not found", NULL);
    } else if (!find_method(route, req->method, &call->method)) {
        v2_call_refuse_text(call, 405, "Method Not Allowed", route->methods);
    } else if (req->foreign && call->method != V2_CALL_GET && call->method != V2_CALL_HEAD) {
        v2_call_refuse(call, 403, "the request's origin is not allowed by --cors", NULL, false);
    } else {
        call->path = arena_copy(&call->arena, slice_skip(req->path, strlen(route->path)));
        admit_when_ready(call, route);
    }
}

void v2_gate_closed(void *arg, struct rpc_http_request *req)
{
    struct v2_call *call = req->user;
    (void)arg;
    call->http = NULL;
    if (call->closed)
        call->closed(call);
}

void v2_gate_drained(void *arg, struct rpc_http_request *req)
{
    struct v2_call *call = req->user;
    (void)arg;
    if (call->drained)
        call->drained(call);
}

/* ---- Waiting for a lagging member to catch up ---- */

struct catch_up { /* allocated in the call's arena */
    struct member_read read;
    struct v2_call *call;
    void *user; /* saved value of call->user */
    void (*fail)(struct v2_call *call, enum etcd_error e, const char *explain);
};

static void caught_up(struct member_read *read, enum rc rc)
{
    const struct catch_up *c = CONTAINER_OF(read, struct catch_up, read);
    struct v2_call *call = c->call;
    call->closed = NULL;
    call->user = c->user;
    if (rc == RC_OK) {
        call->v2->caught_up = true;
        admit(call, call->route);
    } else if (rc == RC_TIMEOUT) {
        c->fail(call, ETCD_TIMEOUT, api_explain_voters(call->api));
    } else {
        c->fail(call, ETCD_STOPPED, NULL);
    }
}

static void catch_up_closed(struct v2_call *call)
{
    struct catch_up *c = call->user;
    member_read_cancel(&c->read);
    v2_call_end(call, false);
}

void v2_gate_catch_up(struct v2_call *call,
                      void (*fail)(struct v2_call *call, enum etcd_error e, const char *explain))
{
    struct catch_up *c = arena_alloc(&call->arena, sizeof(*c));
    *c = (struct catch_up){.read.done = caught_up, .call = call, .user = call->user, .fail = fail};
    call->user = c;
    call->closed = catch_up_closed;
    member_read(call->api->member, &c->read);
}

bool v2_gate_retry(struct v2_call *call, void *earlier)
{
    if (!call->http || call->returns++ == V2_GATE_RETRIES_MAX)
        return false;
    call->earlier = earlier;
    admit(call, call->route);
    return true;
}
