#include "server/run/reconciling.h"

#include "etcd/conf/peers.h"
#include "server/run/report_exchange.h"
#include "ssh/client/url.h"

/* ---- Reading the members file ---- */

static void read_file(struct job *job)
{
    struct reconciling *g = CONTAINER_OF(job, struct reconciling, read.job);
    const struct conf *conf = g->transport->conf;
    g->read.error = (struct err){0};
    g->read.error.rc = members_file_read(conf->members_file, conf_peers_need_certificates(conf),
                                         &g->read.file, &g->read.error);
}

/* Accept new contents only after two identical reads, because a file that is still being written
 * may be valid but incomplete. */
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

/* A worker thread reads the file, because its file system can hang. */
static void on_read_due(struct timer *t)
{
    struct reconciling *g = CONTAINER_OF(t, struct reconciling, read.timer);
    worker_submit(g->reconciler.env->workers, QUEUE_FILES, &g->read.job);
}

/* ---- Steps ---- */

/* Log why the server cannot yet bring the cluster in line with the members file. The reason changes
 * quickly while the cluster makes progress, so log a new reason only if two samples in a row show
 * it. */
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
    uint64_t cluster = 0;
    enum reconcile_action action = reconciler_step(r, &cluster);
    log_reason(g);
    if (action == RECONCILE_WAIT) {
        env_after(r->env, t,
                  (uint64_t)(r->settled ? CONTACTS_RETRY_MS : RECONCILER_STEP_MS) * NS_PER_MS);
        return;
    }
    g->cluster = action == RECONCILE_JOIN ? cluster : 0;
    events_add(g->transport->events, life_event_of(action));
}

/* ---- Start and stop ---- */

void reconciling_start(struct reconciling *g, const struct peer_transport *transport,
                       struct http_budget *budget)
{
    static const struct rpc_route routes[] = {
        {SERVER_BOOTSTRAP_PATH, report_exchange_serve, "POST"},
        {SERVER_REPORT_PATH, report_exchange_serve, "GET"}};
    const struct conf *conf = transport->conf;
    struct env *env = io_loop_env(transport->loop);
    *g = (struct reconciling){
        .reconciler = {.env = env,
                       .name = conf->name,
                       .path = conf->members_file,
                       .may_create = conf->initial_cluster_state == CONF_CLUSTER_NEW},
        .transport = transport,
        .step.fire = on_step,
        .remind_ns = env_now_ns(env) + (uint64_t)RECONCILING_REMIND_MS * NS_PER_MS,
        .read = {.timer.fire = on_read_due, .job = {read_file, on_file_read}}};
    g->rpc = rpc_server_new(&(struct rpc_options){.env = env,
                                                  .routes = routes,
                                                  .route_count = ARRAY_LEN(routes),
                                                  .arg = g,
                                                  .budget = budget});
    for (size_t i = 0; i < conf->seeds.n; i++) {
        const char *url;
        if (tunnel_seed_url(conf->seeds.v[i], &g->arena, &url, NULL) == RC_OK)
            texts_add(&g->reconciler.seeds, &g->arena, url);
    }
    report_exchange_init(g);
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
    env_after(g->reconciler.env, &g->step, 0);
}

void reconciling_disconnect(struct reconciling *g)
{
    if (!reconciling_is_on(g))
        return;
    timer_stop(g->reconciler.env->timers, &g->step);
    reconciler_set_member(&g->reconciler, NULL);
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
