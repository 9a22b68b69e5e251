/*~ 1. This file assembles, runs and stops the server; docs/internals/architecture.md describes the
 * path of a put. The member and the APIs do no I/O of their own. They use only the struct env that
 * they are given, which src/net/io implements. */
#include "server/run/server.h"

#include "db/lmdb/store.h"
#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "server/audit/log.h"
#include "server/datadir/peer_urls.h"
#include "server/run/inner.h"
#include "server/run/jwt_load.h"

#include <stdlib.h>

#define HTTP_BUDGET (512ull << 20) /* bytes that may wait in connections */

static void on_hangup(void *arg)
{
    struct server *s = arg;
    tls_config_reload(&s->clients);
    tls_config_reload(&s->peers);
    audit_log_reopen(s->audit);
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
    installing_init(&s->installing, s->loop);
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
        examiner_start(&s->examiner, s->env, &s->peer_transport, &s->clients, &s->peers,
                       &s->services);
    if (rc == RC_OK) /* before the ports are open, so that clients use other members meanwhile */
        rc = switching_begin(s, err);
    if (rc == RC_OK && !s->switching.dir)
        rc = first_start_inspect(&s->first_start, err);
    if (rc == RC_OK) /* before data are created: a failed first start leaves nothing behind */
        rc = server_listen(s, err);
    if (rc == RC_OK) /* only a member that can listen takes a place */
        rc = first_start_prepare(&s->first_start, err);
    if (rc == RC_OK)
        rc = *s->conf->members_file ? membership_start(s, err) : server_open_data(s, err);
    if (rc == RC_OK) /* before anybody can know that we run, and stop us */
        rc = daemon_catch_signals(&s->daemon, err);
    if (rc == RC_OK)
        rc = listeners_begin(&s->listeners, err);
    if (rc == RC_OK && s->member)
        server_announce(s);
    s->started = true;
    return rc;
}

/* Another leader may have had the entries that were lacking. What was confirmed to it since must
 * not be lost. */
static bool needs_snapshot(struct server *s, uint64_t index)
{
    if (s->repair.fetching)
        return index >= member_repair_index(s->member);
    return index > state_applied(member_state(s->member));
}

/* Until the server is to stop. */
static enum rc run(void *arg, struct err *err)
{
    struct server *s = arg;
    enum rc rc = RC_OK;
    while (rc == RC_OK && s->fatal == RC_OK && !s->daemon.stopping) {
        s->looping = true;
        if (!s->member || !member_damage(s->member))
            io_loop_run(s->loop);
        s->looping = false;
        if (membership_is_due(s)) {
            rc = membership_change(s, err);
            continue;
        }
        bool damaged = s->member && member_damage(s->member);
        bool reopens = s->switching.reopens || (damaged && s->switching.dir);
        bool replaces = s->repair.rebuilds || s->peer_transport.received;
        if (!(reopens || damaged || replaces) || s->fatal != RC_OK || s->daemon.stopping)
            break;
        if (reopens)
            rc = server_reopen_switching(s, err);
        else if (damaged)
            rc = server_repair(s, err);
        else if (s->repair.rebuilds)
            rc = server_rebuild(s, err);
        else if (needs_snapshot(s, s->peer_transport.received_index))
            rc = server_install(s, err);
        else
            peers_decline(s->peer_transport.peers);
        free(s->peer_transport.received);
        s->peer_transport.received = NULL;
    }
    return rc;
}

/* ---- Stop ---- */

static bool has_no_clients(void *arg)
{
    const struct server *s = arg;
    return !s->conns.open.next || list_empty(&s->conns.open);
}

static void drain_clients(struct server *s)
{
    server_transfer_leadership(s);
    listeners_close(&s->listeners);
    api_end_streams(s->services.api);
    http_conns_shutdown(&s->conns);
    io_loop_run_until(s->loop, IO_DRAIN_MS, has_no_clients, s);
    switching_flush(s);
}

/* Finish what is in flight, so that the next start has nothing to replay. */
static enum rc stop(void *arg, enum rc rc)
{
    struct server *s = arg;
    if (s->services.api && s->fatal == RC_OK)
        drain_clients(s);
    listeners_close(&s->listeners);
    server_disconnect(s);
    free(s->peer_transport.received);
    if (s->member)
        member_stop(s->member);
    services_close(&s->services);
    repair_fini(&s->repair);
    examiner_fini(&s->examiner);
    jwt_free(s->jwt);
    ca_feed_close(&s->ca_feed);
    revocations_close(&s->revocations);
    tls_config_close(&s->clients);
    tls_config_close(&s->peers);
    tls_destroy(s->peer_transport.tls);
    switching_release_member(&s->switching);
    member_free(s->member);
    reconciling_fini(&s->reconciling);
    audit_log_close(s->audit);
    cluster_log_fini(&s->cluster_log);
    storage_close(s->storage);
    switching_fini(&s->switching);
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
