/*~ 1. This file assembles, runs and stops the server; docs/internals/architecture.md describes the
 * path of a put. The member and the APIs do no I/O of their own. They use only the struct env that
 * they are given, which src/net/io implements. */
#include "server/run/server.h"

#include "core/base/mem.h"
#include "core/env/metrics.h"
#include "core/os/process.h"
#include "core/os/random.h"
#include "daemon/life/daemon.h"
#include "daemon/listen/listeners.h"
#include "db/lmdb/store.h"
#include "db/member/serving.h"
#include "db/state/members.h"
#include "etcd/conf/durations.h"
#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "server/audit/log.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/datadir.h"
#include "server/datadir/identity.h"
#include "server/datadir/install.h"
#include "server/datadir/pairing.h"
#include "server/datadir/peer_urls.h"
#include "server/datadir/resident.h"
#include "server/run/announce.h"
#include "server/run/api_options.h"
#include "server/run/cluster_log.h"
#include "server/run/conflict.h"
#include "server/run/examiner.h"
#include "server/run/first_start.h"
#include "server/run/installing.h"
#include "server/run/jwt_load.h"
#include "server/run/peer_transport.h"
#include "server/run/revocations.h"

#include <stdlib.h>

#define REMOVED_MS  500u           /* for the answer to who has removed this member */
#define HTTP_BUDGET (512ull << 20) /* bytes that may wait in connections */

struct server {
    struct conf *conf;
    struct daemon daemon;
    struct io_loop *loop;
    struct env *env;
    struct datadir dir;
    struct identity id;
    struct first_start first_start;
    struct storage *storage;
    uint64_t pairing; /* of the storage and the log */
    struct member *member;
    struct audit_log *audit; /* NULL without --audit-log */
    struct peer_transport peer_transport;
    struct cluster_log cluster_log;
    struct examiner examiner;
    struct services services;     /* closed while a snapshot is installed */
    struct installing installing; /* answers clients while the services are closed */
    struct jwt *jwt;              /* NULL: tokens are simple ones */
    struct http_budget budget;
    struct http_conns conns;
    struct metrics metrics;
    struct http_limits http_limits;
    struct tls_config clients; /* TLS */
    struct tls_config peers;
    struct revocations revocations;
    struct listeners listeners;
    struct timer removed;     /* runs when this member was removed from the cluster */
    const char **client_urls; /* texts, for the member list */
    struct resident resident;
    const char *program; /* server_run's */
    bool published;      /* the log says so */
    bool ready;          /* likewise */
    enum rc fatal;
    struct err *err; /* server_run's */
};

/* Nothing can be written safely any more: log why, and stop. What was acknowledged is on disk. */
static void on_stop(void *arg, enum rc rc, const char *sentence)
{
    struct server *s = arg;
    s->fatal = rc;
    err_set(s->err, rc, "%s", sentence);
    log_error(s->env->log, "server.stopping", "why", STR(sentence));
    io_loop_stop(s->loop);
}

static void on_hangup(void *arg)
{
    struct server *s = arg;
    tls_config_reload(&s->clients);
    tls_config_reload(&s->peers);
    audit_log_reopen(s->audit);
}

/* ---- The loop ---- */

/* Programs wait for these lines, so each is logged when it has become true, and only once. */
static void announce_progress(struct server *s)
{
    if ((s->published && s->ready) || member_service(s->member) != MEMBER_SERVES_ALL)
        return;
    const struct announce a = {s->conf,       s->id.member_id, s->id.cluster_id,
                               &s->listeners, s->dir.root,     s->program};
    if (!s->published && member_is_published(s->member)) {
        s->published = true;
        announce_published(&a, s->env->log);
    }
    if (!s->ready) {
        audit_log_advise(s->audit, member_state(s->member));
        announce_ready(&a, s->env->log);
    }
    s->ready = true;
}

/* After this io flushes every connection that has something to send, once. */
static void on_turn(void *arg)
{
    struct server *s = arg;
    services_turn(&s->services);
    if (member_turn(s->member))
        io_loop_again(s->loop);
    peers_turn(s->peer_transport.peers);
    cluster_log_turn(&s->cluster_log);
    revocations_turn(&s->revocations);
    resident_turn(&s->resident, state_flushed(member_state(s->member)));
    announce_progress(s);
}

static struct layer *serve(struct server *s, struct http_handler *handler,
                           const struct http_peer *peer)
{
    return http_conn_new(
        &(struct http_options){.env = s->env,
                               .handler = handler ? handler : &s->installing.page.handler,
                               .limits = s->http_limits,
                               .budget = &s->budget,
                               .conns = &s->conns,
                               .peer = *peer});
}

static struct layer *on_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->services.api ? api_handler(s->services.api, RPC_PROTOCOLS_ALL) : NULL, peer);
}

static struct layer *on_grpc_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->services.api ? api_handler(s->services.api, RPC_PROTOCOLS_GRPC) : NULL,
                 peer);
}

static struct layer *on_http_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->services.api ? api_handler(s->services.api, RPC_PROTOCOLS_HTTP) : NULL,
                 peer);
}

static struct layer *on_metrics(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->services.api ? web_metrics_handler(&s->services.web) : NULL, peer);
}

/* ---- Other members ---- */

static struct layer *on_peer_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->services.api ? web_peer_handler(&s->services.web) : NULL, peer);
}

static struct layer *on_peer(void *arg, const struct http_peer *peer)
{
    return peer_transport_accept(&((struct server *)arg)->peer_transport, peer);
}

static void on_peer_output(void *arg, uint64_t to)
{
    struct server *s = arg;
    if (s->peer_transport.peers)
        peers_wake(s->peer_transport.peers, to);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct server *s = arg;
    if (s->peer_transport.peers)
        peers_fetch(s->peer_transport.peers, leader, index);
}

/* Nothing has failed: so, as an etcd, it ends with status 0, and is not started again. */
static void stop_removed(struct timer *t)
{
    struct server *s = CONTAINER_OF(t, struct server, removed);
    log_warn(s->env->log, "server.stopping", "why",
             STR("the member has been permanently removed from the cluster, and its data cannot be "
                 "used again: to rejoin, run `member add` and start with an empty data directory"));
    io_loop_stop(s->loop);
}

static void on_removed(void *arg)
{
    struct server *s = arg;
    s->removed.fire = stop_removed;
    if (!timer_active(&s->removed))
        env_after(s->env, &s->removed, REMOVED_MS * (uint64_t)NS_PER_MS);
}

/* ---- Start ---- */

static enum rc open_store(struct server *s, struct err *err)
{
    int64_t quota = s->conf->quota_backend_bytes;
    enum rc rc =
        store_open(&(struct store_options){.path = s->dir.db,
                                           .cluster_id = s->id.cluster_id,
                                           .member_id = s->id.member_id,
                                           .quota_bytes = quota > 0 ? (uint64_t)quota : 0,
                                           .defers_read_ahead = !s->peer_transport.received,
                                           .log = s->env->log,
                                           .faults = s->env->faults},
                   &s->storage, err);
    if (rc == RC_CORRUPT)
        datadir_advise_damaged(&s->dir, s->env->disk, err);
    return rc;
}

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    struct server *s = arg;
    enum rc rc = s->storage ? RC_OK : open_store(s, err);
    *out = s->storage;
    if (rc != RC_OK)
        return rc;
    store_owner(s->storage, &id->cluster, &id->member);
    return pairing_check(s->env, &s->dir, s->storage, &s->pairing, err);
}

static enum rc loaded(void *arg, enum rc rc, uint64_t index, struct err *err)
{
    struct server *s = arg;
    store_on_row(s->storage, NULL, NULL); /* from here on the member has timers */
    if (rc == RC_CORRUPT)
        datadir_advise_damaged(&s->dir, s->env->disk, err);
    /* Loading the revisions has mapped their pages. */
    if (rc == RC_OK && !s->conf->memory_mlock)
        store_trim_resident(s->storage);
    return rc == RC_OK ? datadir_check_log(&s->dir, s->env->disk, index, err) : rc;
}

static enum rc open_member(struct server *s, struct err *err)
{
    struct bootstrap plan;
    bootstrap_plan(s->conf, &plan);
    struct member_options opt = {.env = s->env,
                                 .address = s->id.address,
                                 .log_dir = s->dir.wal,
                                 .checkpoints.path = s->dir.index,
                                 .alone = s->conf->force_new_cluster &&
                                          !s->peer_transport.received, /* not at an install */
                                 .raises_new_cluster = true,
                                 .changes = audit_log_observer(s->audit),
                                 .storage_name = s->dir.db,
                                 .client_urls = s->client_urls,
                                 .beginning = plan.servers ? &plan.beginning : NULL,
                                 .joins = plan.joins || s->first_start.undiscovered,
                                 .arg = s,
                                 .open_storage = open_storage,
                                 .loaded = loaded,
                                 .wake = on_peer_output,
                                 .on_snapshot = on_snapshot,
                                 .on_removed = on_removed,
                                 .on_stop = on_stop};
    member_options_from_conf(s->conf, &opt);
    enum rc rc = member_open(&opt, &s->member, err);
    bootstrap_fini(&plan);
    return rc;
}

/* The stored data decide who this member is, whatever the flags say. */
static void resolve_identity(struct server *s)
{
    const struct consensus *q = member_consensus(s->member);
    struct member_identity id = member_identity(s->member);
    struct consensus_server voters[MEMBERS_MAX];
    size_t noted = state_members(member_state(s->member))->n;
    s->id.cluster_id = id.cluster;
    s->id.member_id = id.member;
    identity_set_address(&s->id, id.address);
    identity_compare(&s->id, consensus_address(q, id.member),
                     noted ? noted : consensus_servers(q, voters, MEMBERS_MAX), s->conf,
                     s->env->log);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct server *s = arg;
    tls_config_metrics(&s->clients, &s->peers, out);
    revocations_metrics(&s->revocations, out);
    if (s->peer_transport.peers)
        peers_metrics(s->peer_transport.peers, out);
    learner_lag_metrics(&s->services.lag, out);
    process_write_metrics(out);
}

/* For /health: a member that gets the leader's state serves old data meanwhile. */
static const char *unhealthy_reason(void *arg)
{
    const struct server *s = arg;
    if (conflict_is_split(&s->first_start, s->member))
        return CONFLICT_REASON;
    return s->peer_transport.peers && peers_is_fetching(s->peer_transport.peers)
               ? "MEMBER LAGS BEHIND"
               : NULL;
}

static void make_api(struct server *s)
{
    const struct conf *c = s->conf;
    s->http_limits.streams = c->max_concurrent_streams;
    s->http_limits.keepalive_ms = durations_ms(c->grpc_keepalive_interval_ns);
    s->http_limits.keepalive_timeout_ms = durations_ms(c->grpc_keepalive_timeout_ns);
    s->http_limits.ping_min_ms = durations_ms(c->grpc_keepalive_min_time_ns);
    struct services_options opt = {
        .api = {.env = s->env,
                .member = s->member,
                .cluster_id = s->id.cluster_id,
                .storage = s->storage,
                .self = {.id = s->id.member_id,
                         .name = c->name,
                         .peer_urls = (const char *const *)s->id.peer_urls,
                         .peer_url_count = s->id.peer_url_count,
                         .client_urls = s->client_urls,
                         .client_url_count = c->advertise_client_urls.n},
                .budget = &s->budget,
                .examiner = &s->examiner.api,
                .spool_path = s->dir.spool,
                .backups_path = s->dir.backups,
                .jwt = s->jwt,
                .random = os_random},
        .web = {.more_metrics = write_metrics, .unhealthy_reason = unhealthy_reason, .arg = s}};
    api_options_from_conf(c, &opt);
    services_open(&s->services, &opt);
}

static enum rc take_addresses(struct server *s, struct err *err)
{
    bool apart = s->conf->listen_client_http_urls.n > 0;
    struct listeners_options opt = conf_options_listeners(s->conf, &s->clients, &s->peers);
    opt.loop = s->loop;
    opt.arg = s;
    opt.roles[LISTENERS_PEER].serve = on_peer;
    opt.roles[LISTENERS_METRICS].serve = on_metrics;
    opt.roles[LISTENERS_CLIENT_HTTP].serve = on_http_client;
    opt.roles[LISTENERS_CLIENT].serve = apart ? on_grpc_client : on_client;
    return listeners_open(&s->listeners, &opt, err);
}

static enum rc reopen_member(struct server *s, struct err *err)
{
    struct member_identity was = member_identity(s->member);
    member_free(s->member);
    s->member = NULL;
    enum rc rc = first_start_resume(&s->first_start, was, err);
    return rc == RC_OK ? open_member(s, err) : rc;
}

static void open_others(struct server *s)
{
    s->peer_transport.id = &s->id;
    s->peer_transport.dir = &s->dir;
    s->peer_transport.storage = s->storage;
    s->peer_transport.member = s->member;
    s->peer_transport.arg = s;
    s->peer_transport.serve = on_peer_client;
    s->peer_transport.on_removed = on_removed;
    s->peer_transport.on_stop = on_stop;
    peer_transport_open(&s->peer_transport);
}

static enum rc open_data(struct server *s, struct err *err)
{
    enum rc rc = datadir_make(&s->dir, s->env->disk, err);
    /* After the data directory exists, because the audit log may be in it. */
    if (rc == RC_OK && !s->audit && s->conf->audit_log[0] &&
        (rc = audit_log_open(s->env, s->conf->audit_log, &s->audit, err)) != RC_OK)
        return rc;
    if (rc == RC_OK)
        rc = open_member(s, err);
    if (rc == RC_OK && first_start_was_interrupted(&s->first_start, s->member))
        rc = reopen_member(s, err);
    if (rc != RC_OK) {
        datadir_advise(err);
        return rc;
    }
    pairing_mark_log(s->env, &s->dir, s->pairing);
    resolve_identity(s);
    make_api(s);
    rc = peer_transport_load_tls(&s->peer_transport, &s->peers, err);
    if (rc == RC_OK && !s->peer_transport.received) /* not at an install */
        rc = conflict_check(&s->first_start, s->member, err);
    if (rc == RC_OK)
        rc = audit_log_opened(s->audit, s->member, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&s->clients, err);
    if (rc != RC_OK)
        return rc;
    revocations_follow(&s->revocations, state_kv(member_state(s->member)), &s->clients, &s->peers);
    open_others(s);
    cluster_log_follow(&s->cluster_log, s->member, s->env->log);
    io_loop_on_turn(s->loop, on_turn, s);
    if (!s->conf->memory_mlock)
        resident_begin(&s->resident, s->env, s->storage, RESIDENT_MAX);
    return RC_OK;
}

/* Does not wait for a quorum: `systemctl start` of a cluster's first member must return. */
static enum rc start(void *arg, struct err *err)
{
    struct server *s = arg;
    /* Under the name etcd, accept world-readable keys, because Kubernetes mounts them that way. */
    bool strict = s->program && !s->conf->allow_loose_keys;
    const struct tls_config_options clients = conf_options_client_tls(s->conf, strict);
    const struct tls_config_options peers = conf_options_peer_tls(s->conf, strict);
    s->loop = s->daemon.loop;
    s->env = s->daemon.env;
    metrics_init(&s->metrics);
    s->env->metrics = &s->metrics;
    conf_notes_log(&s->conf->notes, s->env->log);
    enum rc rc = jwt_load(&s->conf->jwt, &s->jwt, err);
    s->first_start =
        (struct first_start){s->conf, s->env, &s->dir, &s->id, &s->peer_transport, &s->peers};
    s->client_urls = peer_urls_texts(&s->conf->advertise_client_urls);
    if (rc == RC_OK)
        rc = tls_config_open(&s->clients, s->loop, &clients, err);
    if (rc == RC_OK)
        rc = tls_config_open(&s->peers, s->loop, &peers, err);
    if (rc == RC_OK)
        rc = peer_transport_init(&s->peer_transport, s->loop, s->conf, err);
    if (rc == RC_OK)
        examiner_start(&s->examiner, s->env, &s->peer_transport, &s->peers, &s->services);
    if (rc == RC_OK)
        rc = first_start_inspect(&s->first_start, err);
    if (rc == RC_OK) /* before data are created: a failed first start leaves nothing behind */
        rc = take_addresses(s, err);
    if (rc == RC_OK) /* only a member that can listen takes a place */
        rc = first_start_prepare(&s->first_start, err);
    if (rc == RC_OK)
        rc = open_data(s, err);
    if (rc == RC_OK) /* before anybody can know that we run, and stop us */
        rc = daemon_catch_signals(&s->daemon, err);
    if (rc == RC_OK)
        rc = listeners_begin(&s->listeners, err);
    if (rc == RC_OK)
        announce_progress(s);
    return rc;
}

/* ---- The leader's state in the place of ours ---- */

static void disconnect(struct server *s)
{
    standalone_end(&s->first_start.standalone);
    peers_free(s->peer_transport.peers);
    s->peer_transport.peers = NULL; /* the member may still have something to say */
    io_loop_close_conns(s->loop);   /* a client that leaves the queue for a lock deletes its key */
    resident_end(&s->resident);
    revocations_pause(&s->revocations);
}

/* In a worker: it takes long to remove a large file. */
static enum rc replace_store(void *arg, struct err *err)
{
    struct server *s = arg;
    storage_close(s->storage);
    s->storage = NULL;
    enum rc rc = install_replace_db(s->peer_transport.received, s->env->disk, &s->dir, err);
    return rc == RC_OK ? open_store(s, err) : rc;
}

static enum rc install(struct server *s, struct err *err)
{
    disconnect(s);
    io_loop_on_turn(s->loop, NULL, NULL);
    member_refuse_all(s->member); /* calls outlive their connections */
    services_close(&s->services);
    audit_log_pause(s->audit, state_applied(member_state(s->member)));
    member_free(s->member);
    s->member = NULL;
    installing_init(&s->installing, s->loop);
    enum rc rc = installing_await(&s->installing, replace_store, s, err);
    if (rc != RC_OK)
        return rc;
    store_on_row(s->storage, installing_yield, &s->installing);
    rc = open_data(s, err);
    http_conns_shutdown(&s->conns); /* opened during the installation */
    if (rc == RC_OK)
        log_info(s->env->log, "server.state_installed", "revision",
                 I64(kv_revision(state_kv(member_state(s->member)))), "what",
                 STR("applied snapshot"));
    return rc;
}

/* Until the server is to stop. */
static enum rc run(void *arg, struct err *err)
{
    struct server *s = arg;
    enum rc rc = RC_OK;
    while (rc == RC_OK && s->fatal == RC_OK && !s->daemon.stopping) {
        io_loop_run(s->loop);
        if (!s->peer_transport.received || s->fatal != RC_OK || s->daemon.stopping)
            break;
        /* Another leader may have had the entries that were lacking. What was confirmed to it since
         * must not be lost. */
        if (s->peer_transport.received_index > state_applied(member_state(s->member)))
            rc = install(s, err);
        else
            peers_decline(s->peer_transport.peers);
        free(s->peer_transport.received);
        s->peer_transport.received = NULL;
    }
    return rc;
}

/* ---- Stop ---- */

static bool follows(void *arg)
{
    return !consensus_is_leader(member_consensus(((const struct server *)arg)->member));
}

static bool has_no_clients(void *arg)
{
    const struct server *s = arg;
    return !s->conns.open.next || list_empty(&s->conns.open);
}

/* First let another member lead: nobody has to find out that this one is gone. */
static void drain_clients(struct server *s)
{
    if (member_transfer(s->member, 0) == RC_OK)
        io_loop_run_until(s->loop, (uint32_t)s->conf->election_timeout_ms, follows, s);
    listeners_close(&s->listeners);
    api_end_streams(s->services.api);
    http_conns_shutdown(&s->conns);
    io_loop_run_until(s->loop, IO_DRAIN_MS, has_no_clients, s);
}

/* Finish what is in flight, so that the next start has nothing to replay. */
static enum rc stop(void *arg, enum rc rc)
{
    struct server *s = arg;
    if (s->services.api && s->fatal == RC_OK)
        drain_clients(s);
    listeners_close(&s->listeners);
    disconnect(s);
    free(s->peer_transport.received);
    if (s->member)
        member_stop(s->member);
    services_close(&s->services);
    examiner_fini(&s->examiner);
    jwt_free(s->jwt);
    revocations_close(&s->revocations);
    tls_config_close(&s->clients);
    tls_config_close(&s->peers);
    tls_free(s->peer_transport.tls);
    member_free(s->member);
    audit_log_close(s->audit);
    cluster_log_fini(&s->cluster_log);
    storage_close(s->storage);
    first_start_fini(&s->first_start);
    datadir_fini(&s->dir);
    identity_fini(&s->id);
    free(s->client_urls);
    if (rc == RC_OK) /* finishing what is in flight may fail, too */
        rc = s->fatal;
    if (rc == RC_OK)
        log_info(s->env->log, "server.stopped");
    return rc;
}

enum rc server_run(struct conf *conf, const char *program, struct err *err)
{
    struct server s = {.conf = conf, .program = program, .err = err, .budget.max = HTTP_BUDGET};
    const struct logger_options log = conf_options_log(conf);
    const struct daemon_options opt = {.log = &log,
                                       .lock_memory = conf->memory_mlock,
                                       .arg = &s,
                                       .start = start,
                                       .run = run,
                                       .stop = stop,
                                       .reload = on_hangup};
    store_catch_sigbus();
    return daemon_run(&s.daemon, &opt, err);
}
