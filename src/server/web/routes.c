/* The plain HTTP routes of each kind of listener, and the handlers of /version, /members and
 * /debug/vars. The parts that tools parse match etcd 3.7 byte for byte. */
#include "core/text/json_write.h"
#include "db/snapshot/member_json.h"
#include "db/state/members.h"
#include "db/state/v2.h"
#include "net/http/on_behalf.h"
#include "server/reconcile/report.h"
#include "server/v2/gate.h"
#include "server/v2/token.h"
#include "server/web/inner.h"

#include <inttypes.h>
#include <stdio.h>

#define CRL_OFFER_BYTES_MAX (4u << 20) /* more than the two keys with published lists can hold */

static const struct api *api_of(const struct web *w)
{
    return w->api;
}

static void serve_version(void *arg, struct rpc_http_request *req)
{
    const struct api *a = api_of(arg);
    const char *v = a->opt.etcd_version;
    const char *cluster = api_cluster_version(a);
    struct rpc_http_reply out = {.content_type = "application/json"};
    /* Clients parse the first three fields as plain version numbers, so moat's version goes into a
     * separate field. */
    struct json_writer w = json_begin(&out.body, JSON_PROTO);
    JSON_PUT(&w, "etcdserver", STR(v), "etcdcluster", STR(cluster), "storage", STR(cluster), "moat",
             STR(MOAT_VERSION), "moat_cluster", HEX64(a->opt.cluster_id));
    /* A server that is about to bootstrap a cluster asks with ?complete, to learn whether this
     * cluster has ever held keys. */
    if (slice_is(req->query, "complete"))
        JSON_PUT(&w, "moat_has_keys", BOOL(state_had_keys(a->state)));
    if (rpc_http_trusts(req))
        buf_append_str(json_next(&w, NULL), ON_BEHALF_TRUSTED);
    json_finish(&w);
    rpc_http_answer(req, &out);
}

/* Report whether this member may serve its copy of the member list. It must not in two cases:
 * - The copy dates from before this member was added. It would mislead a joining server.
 * - The query is ?complete, and the cluster is new and has not elected a leader. Until then, each
 *   member lists only itself. */
static bool knows_members(const struct api *a, struct slice query)
{
    if (slice_eq(query, SLICE_LIT("complete")) && state_members(a->state)->n == 0 &&
        consensus_quorum(a->consensus).voters > 1)
        return false;
    return member_has_joined(a->member) || readiness_is_founding(a) ||
           members_find(state_members(a->state), a->opt.self.id);
}

static void serve_members(void *arg, struct rpc_http_request *req)
{
    const struct api *a = api_of(arg);
    if (!knows_members(a, req->query)) {
        struct rpc_http_reply no = {.status = 503, .content_type = "text/plain; charset=utf-8"};
        buf_append_str(&no.body, "this member is still joining the cluster; ask another member\n");
        rpc_http_answer(req, &no);
        return;
    }
    struct arena arena = {0};
    size_t n;
    const struct pb_member *members = api_members(a, &arena, &n);
    struct rpc_http_reply out = {.content_type = "application/json",
                                 .extra_name = "x-etcd-cluster-id"};
    snprintf(out.extra_value, sizeof(out.extra_value), "%" PRIx64, a->opt.cluster_id);
    struct json_writer w = {&out.body, JSON_PROTO};
    json_begin_array(&w, NULL);
    for (size_t i = 0; i < n; i++)
        member_json(json_next(&w, NULL), &members[i]);
    json_finish_line(&w);
    arena_fini(&arena);
    rpc_http_answer(req, &out);
}

/* Serve /debug/vars. Of the variables that etcd exports there through Go's expvar, moat provides
 * only the Raft status, which is what users look for. */
static void serve_vars(void *arg, struct rpc_http_request *req)
{
    const struct api *a = api_of(arg);
    struct rpc_http_reply out = {.content_type = "application/json; charset=utf-8"};
    buf_append_str(&out.body, "{\n\"raft.status\": ");
    JSON_WRITE(&out.body, JSON_GO, "id", HEX64(a->opt.self.id), "term",
               U64(consensus_term(a->consensus)), "commit", U64(consensus_committed(a->consensus)),
               "lead", HEX64(consensus_leader(a->consensus)), "raftState", STR(api_raft_state(a)),
               "applied", U64(consensus_applied(a->consensus)));
    buf_append_str(&out.body, "\n}\n");
    rpc_http_answer(req, &out);
}

static void serve_vars_to_users(void *arg, struct rpc_http_request *req)
{
    serve_to_users(arg, req, serve_vars);
}

static void serve_metrics_to_users(void *arg, struct rpc_http_request *req)
{
    serve_to_users(arg, req, serve_metrics);
}

/* Reject an etcd server that tries to connect as a Raft peer. etcd logs the response and retries
 * forever, so warn only once. */
static void serve_etcd(void *arg, struct rpc_http_request *req)
{
    struct web *w = arg;
    struct api *a = w->api;
    struct rpc_http_reply out = {.status = 412, .content_type = "text/plain; charset=utf-8"};
    buf_append_str(&out.body, "incompatible version\n");
    if (!w->etcd_peer_logged)
        log_warn(a->opt.env->log, "peer.etcd", "remote-peer-id",
                 BYTES(http_request_header(req->head, "x-server-from")), "why",
                 STR("an etcd server tried to connect as a peer, but this cluster uses moat's "
                     "protocol: stop it and remove it from the member list; use `moat import "
                     "--from` to copy a running etcd cluster"));
    w->etcd_peer_logged = true;
    rpc_http_answer(req, &out);
}

static void serve_v2(void *arg, struct rpc_http_request *req)
{
    struct web *w = arg;
    v2_gate_serve(w->v2, req);
}

static void serve_report(void *arg, struct rpc_http_request *req)
{
    const struct web *w = arg;
    if (w->opt.serve_report)
        w->opt.serve_report(w->opt.report_arg, req);
    else
        rpc_http_answer(req, &(struct rpc_http_reply){.status = 404});
}

static void serve_crl_offer(void *arg, struct rpc_http_request *req)
{
    const struct web *w = arg;
    if (w->opt.serve_crl_offer)
        w->opt.serve_crl_offer(w->opt.arg, req);
    else
        rpc_http_answer(req, &(struct rpc_http_reply){.status = 404});
}

static const struct rpc_route peer_routes[] = {
    {SERVER_BOOTSTRAP_PATH, serve_report, "POST"},
    {SERVER_REPORT_PATH, serve_report, "GET"},
    {"/members", serve_members, "GET"},
    {"/raft", serve_etcd},
    {"/raft/", serve_etcd},
    {"/version", serve_version, "GET"},
};

/* clang-format off */
#define HEALTH_ROUTES                                                           \
    {"/health", serve_health, "GET", .closed = probe_closed},                   \
    {"/livez", serve_checks, "GET"},                                            \
    {"/livez/serializable_read", serve_checks, "GET"},                          \
    {"/readyz", serve_checks, "GET", .closed = probe_closed},                   \
    {"/readyz/data_corruption", serve_checks, "GET"},                           \
    {"/readyz/linearizable_read", serve_checks, "GET", .closed = probe_closed}, \
    {"/readyz/non_learner", serve_checks, "GET"},                               \
    {"/readyz/serializable_read", serve_checks, "GET"}
/* clang-format on */

/* The routes of --listen-metrics-urls, the same as in etcd. */
static const struct rpc_route metrics_routes[] = {HEALTH_ROUTES, {"/metrics", serve_metrics}};

const struct rpc_route web_routes[] = {
    HEALTH_ROUTES,
    {"/metrics", serve_metrics_to_users, .closed = v2_gate_closed},
    {"/debug/vars", serve_vars_to_users, .closed = v2_gate_closed},
    {"/moat/revocations", serve_crl_offer, "POST", .body_max = CRL_OFFER_BYTES_MAX},
    {"/new", serve_v2, .body_max = V2_TOKEN_BODY_MAX, .closed = v2_gate_closed, .classic = true},
    {"/v2/", serve_v2, .body_max = V2_CALL_BODY_MAX, .closed = v2_gate_closed,
     .drained = v2_gate_drained, .classic = true},
    {"/version", serve_version, "GET"},
};
const size_t web_route_count = ARRAY_LEN(web_routes);

/* ---- The metrics and peer ports, which serve only plain HTTP routes ---- */

void web_init(struct web *w, struct api *api, struct v2_api *v2, const struct web_options *opt)
{
    struct rpc_options rpc = {.env = api->opt.env, .arg = w, .budget = api->opt.budget};
    *w = (struct web){.opt = *opt, .api = api, .v2 = v2};
    rpc.routes = metrics_routes;
    rpc.route_count = ARRAY_LEN(metrics_routes);
    w->metrics_rpc = rpc_server_new(&rpc);
    rpc.routes = peer_routes;
    rpc.route_count = ARRAY_LEN(peer_routes);
    w->peer_rpc = rpc_server_new(&rpc);
}

void web_fini(struct web *w)
{
    rpc_server_free(w->peer_rpc);
    rpc_server_free(w->metrics_rpc);
}

struct http_handler *web_peer_handler(struct web *w)
{
    return rpc_server_handler(w->peer_rpc, RPC_PROTOCOLS_ALL);
}

struct http_handler *web_metrics_handler(struct web *w)
{
    return rpc_server_handler(w->metrics_rpc, RPC_PROTOCOLS_ALL);
}
