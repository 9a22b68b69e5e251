/* Opens the server's data, and connects the member to the APIs and to its peers. All of this is
 * closed and opened again when a snapshot or a repair replaces the database. */
#include "core/base/mem.h"
#include "core/os/process.h"
#include "core/os/random.h"
#include "db/lmdb/store.h"
#include "db/member/clone.h"
#include "db/member/delegate.h"
#include "db/member/serving.h"
#include "db/mvcc/map_storage.h"
#include "db/state/members.h"
#include "etcd/conf/durations.h"
#include "server/audit/log.h"
#include "server/datadir/bootstrap.h"
#include "server/datadir/datadir.h"
#include "server/datadir/identity.h"
#include "server/datadir/install.h"
#include "server/datadir/pairing.h"
#include "server/run/announce.h"
#include "server/run/api_options.h"
#include "server/run/conflict.h"
#include "server/run/crl_offer.h"
#include "server/run/inner.h"
#include "server/run/report_exchange.h"
#include "ssh/client/pause.h"

#include <stdlib.h>

/* ---- Event loop ---- */

/* Log that the server is ready. Other programs wait for these log lines, so each line is logged
 * only once, and not before the server has reached that state. */
void server_announce(struct server *s)
{
    if ((s->published && s->ready) || member_service(s->open.member) != MEMBER_SERVES_ALL)
        return;
    const struct announce a = {s->conf,       s->id.member_id, s->id.cluster_id,
                               &s->listeners, s->dir.root,     s->program};
    if (!s->published && member_is_published(s->open.member)) {
        s->published = true;
        announce_published(&a, s->env->log);
    }
    if (!s->ready) {
        audit_log_advise(s->audit, member_state(s->open.member));
        announce_ready(&a, s->env->log);
    }
    s->ready = true;
}

/* Runs once per event loop iteration. Afterwards, the loop flushes each connection that has pending
 * output. */
static void on_turn(void *arg)
{
    struct server *s = arg;
    services_turn(&s->open.services);
    if (!switching_before_turn(s))
        return;
    if (member_turn(s->open.member))
        io_loop_again(s->loop);
    switching_after_turn(s);
    if (s->peer_transport.peers)
        peers_turn(s->peer_transport.peers);
    cluster_log_turn(&s->cluster_log);
    revocations_turn(&s->revocations);
    ca_feed_turn(&s->ca_feed);
    repair_turn(&s->repair, s->open.member);
    resident_turn(&s->open.resident, state_flushed(member_state(s->open.member)));
    const struct kv *kv = state_kv(member_state(s->open.member));
    if (!kv_swept(kv, kv_compacted(kv)) && !kv_sweep_waits(kv))
        resident_compacting(&s->open.resident);
    server_announce(s);
}

/* ---- Other members ---- */

static void on_peer_output(void *arg, uint64_t to)
{
    struct server *s = arg;
    if (s->peer_transport.peers)
        peers_wake(s->peer_transport.peers, to);
}

static bool between_sites(void *arg, uint64_t peer)
{
    const struct peers *peers = ((const struct server *)arg)->peer_transport.peers;
    struct peers_link link;
    for (size_t i = 0; peers && peers_link_at(peers, i, &link); i++)
        if (link.id == peer)
            return link.between_sites;
    return false;
}

static bool send_back(void *arg, uint64_t to, struct slice message)
{
    struct server *s = arg;
    return s->peer_transport.peers && peers_send_back(s->peer_transport.peers, to, message);
}

static void reconnect(void *arg, uint64_t to)
{
    struct server *s = arg;
    if (s->peer_transport.peers)
        peers_reconnect_to(s->peer_transport.peers, to);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct server *s = arg;
    if (s->peer_transport.peers)
        peers_fetch(s->peer_transport.peers, leader, index);
}

/* ---- Startup ---- */

static enum rc open_store(struct server *s, struct err *err)
{
    int64_t quota = s->conf->quota_backend_bytes;
    return store_open(&(struct store_options){.path = s->dir.db,
                                              .cluster_id = s->id.cluster_id,
                                              .member_id = s->id.member_id,
                                              .quota_bytes = quota > 0 ? (uint64_t)quota : 0,
                                              .request_bytes = s->conf->max_request_bytes,
                                              .defers_read_ahead = s->state != LIFE_INSTALLING,
                                              .log = s->env->log,
                                              .faults = s->env->faults},
                      &s->open.storage, err);
}

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    struct server *s = arg;
    enum rc rc = s->open.storage ? RC_OK : open_store(s, err);
    *out = s->open.storage;
    if (rc != RC_OK)
        return rc;
    store_owner(s->open.storage, &id->cluster, &id->member);
    /* during a switch from etcd, skip the check that the WAL belongs to this database */
    if (s->switching.dir)
        return RC_OK;
    return pairing_check(s->env, &s->dir, s->open.storage, &s->open.pairing, err);
}

static enum rc loaded(void *arg, enum rc rc, uint64_t index, struct err *err)
{
    struct server *s = arg;
    /* During loading, a callback ran the event loop between database rows. Remove that callback,
     * because it would now fire the member's timers in the middle of a read. */
    store_on_row(s->open.storage, NULL, NULL);
    /* Loading the revisions made their pages resident. Release that memory. */
    if (rc == RC_OK && !s->conf->memory_mlock)
        store_trim_resident(s->open.storage);
    return rc == RC_OK && !s->switching.dir ? datadir_check_log(&s->dir, s->env->disk, index, err)
                                            : rc;
}

/* A static pod of kubeadm also has the variable, but no members file. */
static bool is_in_helm_chart(const struct conf *conf)
{
    return *conf->members_file && secure_getenv("KUBERNETES_SERVICE_HOST");
}

static enum rc open_member(struct server *s, struct err *err)
{
    struct bootstrap plan;
    bootstrap_plan(s->conf, &plan);
    struct member_options opt = {.env = s->env,
                                 .address = s->id.address,
                                 .log_dir = s->dir.wal,
                                 .checkpoints.path = s->dir.index,
                                 .alone = s->conf->force_new_cluster && !s->started,
                                 .repaired = s->repair.outdated,
                                 .in_helm_chart = is_in_helm_chart(s->conf),
                                 .raises_new_cluster = true,
                                 .changes = audit_log_observer(s->audit),
                                 .delegate = switching_new_delegate(s),
                                 .storage_name = s->dir.db,
                                 .client_urls = s->client_urls,
                                 .beginning = plan.servers ? &plan.beginning : NULL,
                                 .joins = plan.joins || s->first_start.undiscovered,
                                 .arg = s,
                                 .open_storage = open_storage,
                                 .loaded = loaded,
                                 .wake = on_peer_output,
                                 .send_back = send_back,
                                 .reconnect = reconnect,
                                 .between_sites = between_sites,
                                 .on_snapshot = on_snapshot,
                                 .on_removed = server_on_removed,
                                 .on_damage = server_on_damage,
                                 .on_stop = server_fail};
    member_options_from_conf(s->conf, &opt);
    enum rc rc = member_open(&opt, &s->open.member, err);
    bootstrap_fini(&plan);
    return rc;
}

/* Set s->id from the stored data, which takes precedence over the flags. */
static void resolve_identity(struct server *s)
{
    const struct consensus *q = member_consensus(s->open.member);
    struct member_identity id = member_identity(s->open.member);
    struct consensus_server voters[MEMBERS_MAX];
    const struct members *members = state_members(member_state(s->open.member));
    size_t count = members->n ? members->n : consensus_servers(q, voters, MEMBERS_MAX);
    if (members->n && !members_find(members, id.member))
        /* The stored member list is from before this member joined, so the cluster size is
         * unknown. */
        count = 0;
    s->id.cluster_id = id.cluster;
    s->id.member_id = id.member;
    identity_set_address(&s->id, id.address);
    identity_compare(&s->id, consensus_address(q, id.member), count, s->conf, s->env->log);
}

static void write_metrics(void *arg, struct buf *out)
{
    const struct server *s = arg;
    tls_config_metrics(&s->clients, &s->peers, out);
    revocations_metrics(&s->revocations, out);
    ca_feed_metrics(&s->ca_feed, out);
    if (s->peer_transport.peers)
        peers_metrics(s->peer_transport.peers, out);
    if (s->switching.transport)
        rafthttp_metrics(s->switching.transport, out);
    own_sshd_watch_metrics(&s->sshd, out);
    pause_metrics(out);
    learner_lag_metrics(&s->open.services.lag, out);
    logger_metrics(&s->daemon.logger, out);
    process_write_metrics(out);
}

/* Return the reason why /health must fail, or NULL. A member that is fetching a snapshot is
 * unhealthy because it serves stale data in the meantime. */
static const char *unhealthy_reason(void *arg)
{
    const struct server *s = arg;
    if (conflict_is_split(&s->first_start, s->open.member))
        return CONFLICT_REASON;
    return s->peer_transport.peers && peers_is_fetching(s->peer_transport.peers)
               ? "MEMBER LAGS BEHIND"
               : NULL;
}

static void serve_crl_offer(void *arg, struct rpc_http_request *req)
{
    struct server *s = arg;
    crl_offer_serve(&s->revocations, req);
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
                .member = s->open.member,
                .cluster_id = s->id.cluster_id,
                .storage = s->open.storage,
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
                .has_route = &s->peer_transport.has_route,
                .jwt = s->jwt,
                .random = os_random},
        .web = {.more_metrics = write_metrics,
                .unhealthy_reason = unhealthy_reason,
                .serve_crl_offer = serve_crl_offer,
                .arg = s}};
    api_options_from_conf(c, &opt);
    if (reconciling_is_on(&s->reconciling)) {
        opt.api.members_file = c->members_file;
        opt.web.serve_report = report_exchange_serve;
        opt.web.report_arg = &s->reconciling;
    }
    services_open(&s->open.services, &opt);
}

static enum rc reopen_member(struct server *s, struct err *err)
{
    struct member_identity was = member_identity(s->open.member);
    member_free(s->open.member);
    s->open.member = NULL;
    enum rc rc = first_start_resume(&s->first_start, was, err);
    return rc == RC_OK ? open_member(s, err) : rc;
}

void server_open_peers(struct server *s)
{
    s->peer_transport.id = &s->id;
    s->peer_transport.dir = &s->dir;
    s->peer_transport.storage = s->open.storage;
    s->peer_transport.member = s->open.member;
    s->peer_transport.repairs = s->state == LIFE_REPAIRING;
    s->peer_transport.on_removed = server_on_removed;
    s->peer_transport.on_stop = server_fail;
    peer_transport_open(&s->peer_transport);
}

static enum rc open_with_database(struct server *s, bool reconciles, struct err *err)
{
    s->dir.request_bytes = s->conf->max_request_bytes;
    enum rc rc = s->switching.dir ? RC_OK : datadir_make(&s->dir, s->env->disk, err);
    /* Open the audit log after creating the data directory, because the log may be inside it. */
    if (rc == RC_OK && !s->audit && s->conf->audit_log[0] &&
        (rc = audit_log_open(s->env, s->conf->audit_log, &s->audit, err)) != RC_OK)
        return rc;
    if (rc == RC_OK)
        rc = open_member(s, err);
    if (rc == RC_OK && first_start_was_interrupted(&s->first_start, s->open.member))
        rc = reopen_member(s, err);
    if (rc != RC_OK) {
        datadir_advise(err);
        return rc;
    }
    if (!s->switching.dir)
        pairing_mark_log(s->env, &s->dir, s->open.pairing);
    resolve_identity(s);
    make_api(s);
    rc = peer_transport_load_tls(&s->peer_transport, &s->peers, err);
    if (rc == RC_OK && reconciles)
        rc = membership_check(s, err);
    else if (rc == RC_OK && !s->started)
        rc = conflict_check(&s->first_start, s->open.member, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&s->clients, err);
    if (rc == RC_OK)
        rc = switching_start(s, err);
    if (rc == RC_OK) /* must come after switching_start, which may open the WAL */
        rc = audit_log_opened(s->audit, s->open.member, err);
    if (rc != RC_OK)
        return rc;
    revocations_follow(&s->revocations, state_kv(member_state(s->open.member)), &s->clients,
                       &s->peers);
    ca_feed_open(&s->ca_feed, s->conf, &s->revocations, server_follow_route, s);
    if (!member_delegate(s->open.member))
        server_open_peers(s);
    cluster_log_follow(&s->cluster_log, s->open.member, s->env->log);
    io_loop_on_turn(s->loop, on_turn, s);
    if (!s->conf->memory_mlock)
        resident_begin(&s->open.resident, s->env, s->open.storage, RESIDENT_MAX);
    repair_end(&s->repair);
    return RC_OK;
}

/* ---- A damaged or missing database ---- */

static enum rc open_placeholder(void *arg, struct member_identity *id, struct storage **out,
                                struct err *err)
{
    struct server *s = arg;
    enum rc rc = identity_of_log(&s->id, s->env, &s->dir, err);
    *id = (struct member_identity){.cluster = s->id.cluster_id, .member = s->id.member_id};
    *out = s->open.storage = map_storage_new();
    return rc;
}

static enum rc open_wal(struct server *s, struct err *err)
{
    const struct member_options opt = {.env = s->env,
                                       .address = s->id.address,
                                       .log_dir = s->dir.wal,
                                       .alone = s->conf->force_new_cluster && !s->started,
                                       .repairs = true,
                                       .storage_name = s->dir.db,
                                       .arg = s,
                                       .open_storage = open_placeholder,
                                       .wake = on_peer_output,
                                       .send_back = send_back,
                                       .reconnect = reconnect,
                                       .on_stop = server_fail};
    enum rc rc = datadir_make(&s->dir, s->env->disk, err);
    return rc == RC_OK ? member_open(&opt, &s->open.member, err) : rc;
}

static void on_fetching_turn(void *arg)
{
    peers_turn(((struct server *)arg)->peer_transport.peers);
}

static enum rc open_for_repair(struct server *s, bool reconciles, struct err *err)
{
    enum repair_source source = REPAIR_IMPOSSIBLE;
    enum rc rc = datadir_has_log(&s->dir, s->env->disk) ? open_wal(s, err) : RC_OK;
    if (rc == RC_OK)
        rc = repair_prepare(&s->repair, s->open.member, &source, err);
    if (rc == RC_OK && source == REPAIR_FROM_WAL) {
        events_add(&s->events, LIFE_REBUILD);
        return RC_OK;
    }
    if (rc == RC_OK)
        rc = peer_transport_load_tls(&s->peer_transport, &s->peers, err);
    if (rc == RC_OK)
        rc = tls_config_begin(&s->clients, err);
    if (rc != RC_OK)
        return rc;
    revocations_open(&s->revocations, &s->clients, &s->peers);
    server_open_peers(s);
    io_loop_on_turn(s->loop, on_fetching_turn, s);
    return reconciles ? membership_check(s, err) : RC_OK;
}

/* ---- A snapshot from a peer ---- */

/* Runs on a worker thread, because removing a large file is slow. */
static enum rc replace_store(void *arg, struct err *err)
{
    struct server *s = arg;
    storage_close(s->open.storage);
    s->open.storage = NULL;
    enum rc rc = install_replace_db(s->peer_transport.received, s->env->disk, &s->dir, err);
    return rc == RC_OK ? open_store(s, err) : rc;
}

enum rc server_install(struct server *s, struct err *err)
{
    enum rc rc = installing_await(&s->installing, replace_store, s, err);
    if (rc == RC_OK)
        store_on_row(s->open.storage, installing_yield, &s->installing);
    return rc;
}

/* ---- Opening and closing ---- */

enum rc server_open(struct server *s, const struct life_step *step, struct err *err)
{
    if (step->action == LIFE_REPAIR)
        return open_for_repair(s, step->reconciles, err);
    bool installed = s->open.storage;
    enum rc rc = open_with_database(s, step->reconciles, err);
    /* Shut down the connections that were accepted while the database was closed. They were only
     * told that a snapshot is being installed. */
    http_conns_shutdown(&s->conns);
    if (rc == RC_OK && installed)
        log_info(s->env->log, "server.state_installed", "revision",
                 I64(kv_revision(state_kv(member_state(s->open.member)))), "what",
                 STR("applied snapshot"));
    return rc;
}

void server_disconnect(struct server *s)
{
    repair_stop_fetching(&s->repair);
    reconciling_disconnect(&s->reconciling);
    standalone_end(&s->first_start.standalone);
    switching_disconnect(&s->switching);
    if (s->peer_transport.peers)
        s->peer_transport.has_started = !clone_is_starting(s->peer_transport.member);
    peers_free(s->peer_transport.peers);
    s->peer_transport.peers = NULL; /* the member's callbacks may still try to send */
    io_loop_close_conns(s->loop);   /* cancels the waiting Lock calls, which delete their keys */
    resident_end(&s->open.resident);
    revocations_pause(&s->revocations);
}

void server_close(struct server *s, const struct life_step *step)
{
    server_disconnect(s);
    if (s->open.member && step->close == LIFE_CLOSE_FLUSH)
        member_stop(s->open.member);
    io_loop_on_turn(s->loop, NULL, NULL);
    if (s->open.services.api) {
        /* Fail the pending proposals, which can remain after their connections have closed. */
        member_refuse_all(s->open.member);
        services_close(&s->open.services);
        audit_log_pause(s->audit, consensus_applied(member_consensus(s->open.member)));
    }
    switching_release_member(&s->switching);
    member_free(s->open.member);
    s->conns.muted = false;
    /* for a snapshot installation, replace_store closes the database later */
    bool installs = step->action == LIFE_INSTALL;
    if (!installs)
        storage_close(s->open.storage);
    s->open = (struct open_member){.storage = installs ? s->open.storage : NULL};
}
