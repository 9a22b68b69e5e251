#include "server/run/reconciling.h"

#include "core/base/mem.h"
#include "etcd/conf/peers.h"
#include "ssh/client/url.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- The file ---- */

static void read_file(struct job *job)
{
    struct reconciling *g = CONTAINER_OF(job, struct reconciling, read.job);
    const struct conf *conf = g->transport->conf;
    g->read.error = (struct err){0};
    g->read.error.rc = members_file_read(conf->members_file, conf_peers_need_certificates(conf),
                                         &g->read.file, &g->read.error);
}

/* A file that is being written may be valid but incomplete, so a change must be read twice. */
static void on_file_read(struct job *job)
{
    struct reconciling *g = CONTAINER_OF(job, struct reconciling, read.job);
    bool stable = g->read.file.digest == g->read.digest;
    g->read.digest = g->read.file.digest;
    if (stable)
        reconciler_set_file(&g->reconciler, &g->read.file, &g->read.error);
    members_file_fini(&g->read.file);
    env_after(g->reconciler.env, &g->read.timer, (uint64_t)RECONCILING_READ_MS * NS_PER_MS);
}

/* A worker reads the file, because its mount can hang. */
static void on_read_due(struct timer *t)
{
    struct reconciling *g = CONTAINER_OF(t, struct reconciling, read.timer);
    worker_submit(g->reconciler.env->workers, QUEUE_FILES, &g->read.job);
}

/* ---- Reports ---- */

enum rc reconciling_outcome(const struct fetch_request *x, struct slice *text)
{
    *text = x->rc == RC_OK ? buf_slice(&x->body) : slice_str(x->why.text);
    if (x->rc != RC_OK)
        return x->unreachable ? RC_CLOSED : RC_PROTOCOL;
    if (x->status == 200)
        return RC_OK;
    *text =
        slice_str(x->status == 503 ? "the server is replacing its database"
                                   : "that is not the peer URL of a server with --members-file");
    return RC_NOT_FOUND;
}

static void on_response(void *contact)
{
    struct server_contact *c = contact;
    const struct fetch_request *x = c->request;
    struct slice text;
    if (x->rc == RC_AGAIN)
        return;
    enum rc rc = reconciling_outcome(x, &text);
    contacts_answer(c, rc, text);
}

static void *ask(struct server_contact *c)
{
    struct reconciling *g = CONTAINER_OF(c->all, struct reconciling, reconciler.contacts);
    const struct server_query q = g->reconciler.query;
    AUTO(mem_free_at)
    char *report = mem_printf(SERVER_REPORT_PATH "?cluster=%" PRIx64 "&member=%" PRIx64
                                                 "&added=%" PRIx64 "&removed=%" PRIx64,
                              q.cluster, q.member, q.added, q.removed);
    /* A connection to the wrong server must not be reused, or its name is never resolved again. */
    bool reuses = c->outcome.rc == RC_OK && members_file_url(&g->reconciler.file, c->report.name) &&
                  strcmp(members_file_url(&g->reconciler.file, c->report.name), c->url) == 0;
    const struct fetch_request_options opt = {.method = "GET",
                                              .target = slice_str(c->seed ? "/version" : report),
                                              .response_max = SERVER_REPORT_BYTES_MAX,
                                              .tls = g->transport->tls,
                                              .kept = reuses ? &g->idle : NULL,
                                              .changed = on_response,
                                              .arg = c};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    fetch_endpoint_parse(slice_str(c->url), &at);
    return fetch_request_new(g->transport->loop, &at, &opt);
}

static void release(void *request)
{
    fetch_request_free(request);
}

static uint64_t id_in(const struct rpc_http_request *req, const char *name)
{
    AUTO(arena_fini) struct arena arena = {0};
    return strtoull(arena_string(&arena, form_value(&req->form, name)), NULL, 16);
}

void reconciling_serve(void *reconciling, struct rpc_http_request *req)
{
    struct reconciling *g = reconciling;
    const struct server_query q = {id_in(req, "cluster"), id_in(req, "member"), id_in(req, "added"),
                                   id_in(req, "removed")};
    struct rpc_http_reply out = {.content_type = "application/json"};
    if (slice_is(req->path, SERVER_BOOTSTRAP_PATH) && !req->foreign)
        reconciler_permit(&g->reconciler);
    if (g->action == RECONCILE_WAIT)
        reconciler_report(&g->reconciler, q, &out.body);
    else /* the report would be false in a moment */
        out.status = 503;
    rpc_http_answer(req, &out);
}

/* ---- Steps ---- */

/* Reasons change quickly while the cluster makes progress, so log only one that is seen twice. */
static void log_reason(struct reconciling *g)
{
    const struct reconciler *r = &g->reconciler;
    uint64_t now_ns = env_now_ns(r->env);
    if (now_ns < g->sample_ns)
        return;
    bool lasts = strcmp(r->reason.text, g->sampled.text) == 0;
    bool is_new = strcmp(r->reason.text, g->logged.text) != 0;
    g->sampled = r->reason;
    g->sample_ns = now_ns + (uint64_t)RECONCILING_QUIET_MS * NS_PER_MS;
    if (!(lasts && is_new) && now_ns < g->remind_ns)
        return;
    if (r->reason.rc != RC_OK)
        log_warn(r->env->log, "members.waiting", "why", STR(r->reason.text));
    else if (is_new)
        log_info(r->env->log, "members.converged", "members", U64(r->file.n));
    g->logged = r->reason;
    g->remind_ns = now_ns + (uint64_t)RECONCILING_REMIND_MS * NS_PER_MS;
}

static void on_step(struct timer *t)
{
    struct reconciling *g = CONTAINER_OF(t, struct reconciling, step);
    struct reconciler *r = &g->reconciler;
    if (g->action == RECONCILE_WAIT)
        g->action = reconciler_step(r, &g->cluster);
    if (g->action != RECONCILE_WAIT)
        io_loop_stop(g->transport->loop);
    if (r->settled)
        fetch_request_close_idle(&g->idle);
    log_reason(g);
    env_after(r->env, t,
              (uint64_t)(r->settled ? CONTACTS_RETRY_MS : RECONCILER_STEP_MS) * NS_PER_MS);
}

/* ---- Start and stop ---- */

void reconciling_start(struct reconciling *g, const struct peer_transport *transport,
                       struct http_budget *budget)
{
    static const struct rpc_route routes[] = {{SERVER_BOOTSTRAP_PATH, reconciling_serve, "POST"},
                                              {SERVER_REPORT_PATH, reconciling_serve, "GET"}};
    const struct conf *conf = transport->conf;
    struct env *env = io_loop_env(transport->loop);
    *g = (struct reconciling){
        .reconciler = {.env = env,
                       .name = conf->name,
                       .path = conf->members_file,
                       .may_create = conf->initial_cluster_state == CONF_CLUSTER_NEW,
                       .contacts = {.ask = ask, .release = release}},
        .transport = transport,
        .step.fire = on_step,
        .remind_ns = env_now_ns(env) + (uint64_t)RECONCILING_REMIND_MS * NS_PER_MS,
        .read = {.timer.fire = on_read_due, .job = {read_file, on_file_read}}};
    g->rpc = rpc_server_new(&(struct rpc_options){.env = env,
                                                  .routes = routes,
                                                  .route_count = ARRAY_LEN(routes),
                                                  .arg = g,
                                                  .budget = budget});
    list_init(&g->idle);
    for (size_t i = 0; i < conf->seeds.n; i++) {
        const char *url;
        if (tunnel_seed_url(conf->seeds.v[i], &g->arena, &url, NULL) == RC_OK)
            texts_add(&g->reconciler.seeds, &g->arena, url);
    }
    reconciler_init(&g->reconciler);
    read_file(&g->read.job);
    g->read.digest = g->read.file.digest;
    on_file_read(&g->read.job);
    if (g->reconciler.may_create && !g->reconciler.file.has_deadline)
        log_warn(env->log, "members.may_create", "why",
                 STR("whenever no listed server has data, they create a new, empty cluster"), "do",
                 STR("once the cluster exists, set --initial-cluster-state=existing"));
}

void reconciling_resume(struct reconciling *g)
{
    g->action = RECONCILE_WAIT;
    env_after(g->reconciler.env, &g->step, 0);
}

void reconciling_disconnect(struct reconciling *g)
{
    if (!reconciling_is_on(g))
        return;
    timer_stop(g->reconciler.env->timers, &g->step);
    reconciler_set_member(&g->reconciler, NULL);
    fetch_request_close_idle(&g->idle);
}

void reconciling_fini(struct reconciling *g)
{
    if (!reconciling_is_on(g))
        return;
    if (!timer_active(&g->read.timer))
        worker_drain(g->reconciler.env->workers, QUEUE_FILES);
    timer_stop(g->reconciler.env->timers, &g->read.timer);
    reconciler_fini(&g->reconciler);
    rpc_server_free(g->rpc);
    arena_fini(&g->arena);
}
