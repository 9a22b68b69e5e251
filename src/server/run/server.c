/*~ 1. This file assembles, runs and stops the server; docs/internals/architecture.md describes the
 * path of a put. The member and the APIs do no I/O of their own. They use only the struct env that
 * they are given, which src/net/io implements. */
#include "server/run/server.h"

#include "db/lmdb/store.h"
#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "net/stream/outbound_message.h"
#include "server/audit/log.h"
#include "server/datadir/peer_urls.h"
#include "server/run/inner.h"
#include "server/run/jwt_load.h"

#include <stdlib.h>

#define HTTP_BUDGET (512ull << 20) /* total bytes that connections may buffer */

static void on_hangup(void *arg)
{
    struct server *s = arg;
    tls_config_reload(&s->clients);
    tls_config_reload(&s->peers);
    audit_log_reopen(s->audit);
    own_sshd_watch_hurry(&s->sshd);
    if (s->peer_transport.peers)
        peers_wake_absent(s->peer_transport.peers);
}

/* Start the server without waiting for a quorum, because `systemctl start` must return on a
 * cluster's first member. */
static enum rc start(void *arg, struct err *err)
{
    struct server *s = arg;
    /* When invoked as "etcd", accept world-readable keys, because Kubernetes mounts keys that
     * way. */
    bool strict = s->program && !s->conf->allow_loose_keys;
    struct tls_config_options clients = conf_options_client_tls(s->conf, strict);
    const struct tls_config_options peers = conf_options_peer_tls(s->conf, strict);
    clients.protocol = OUTBOUND_STREAM_ALPN;
    clients.serve_protocol = server_accept_stream;
    s->loop = s->daemon.loop;
    s->env = s->daemon.env;
    metrics_init(&s->metrics);
    s->env->metrics = &s->metrics;
    installing_init(&s->installing, s->loop);
    s->peer_transport.events = &s->events;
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
                       &s->open.services);
    /* Prepare a switch from etcd to moat before listening, so that clients use other members in the
     * meantime. */
    if (rc == RC_OK)
        rc = switching_begin(s, err);
    if (rc == RC_OK && !s->switching.dir)
        rc = first_start_inspect(&s->first_start, err);
    /* Listen before creating data, so that a failed first start leaves no files. */
    if (rc == RC_OK)
        rc = server_listen(s, err);
    /* Run discovery after listening, so that a member that cannot listen does not register. */
    if (rc == RC_OK)
        rc = first_start_prepare(&s->first_start, err);
    if (rc == RC_OK && *s->conf->members_file)
        rc = membership_start(s, err);
    if (rc == RC_OK && !s->first_start.empty)
        server_adopt_data(s);
    if (rc == RC_OK)
        rc = server_advance(s);
    /* Catch signals before announcing readiness, because a stop signal may follow at once. */
    if (rc == RC_OK)
        rc = daemon_catch_signals(&s->daemon, err);
    if (rc == RC_OK)
        rc = listeners_begin(&s->listeners, err);
    if (rc == RC_OK && s->open.services.api)
        server_announce(s);
    if (rc == RC_OK)
        server_watch_sshd(s);
    s->started = true;
    return rc;
}

static enum rc run(void *arg, struct err *err)
{
    (void)err; /* errors go to s->err, which is the same pointer */
    return server_advance(arg);
}

/* Finish the writes in progress, so that the next start has no WAL entries to replay. */
static enum rc stop(void *arg, enum rc rc)
{
    struct server *s = arg;
    server_stop(s, rc);
    free(s->peer_transport.received);
    free(s->damage);
    repair_fini(&s->repair);
    examiner_fini(&s->examiner);
    jwt_free(s->jwt);
    ca_feed_close(&s->ca_feed);
    own_sshd_watch_stop(&s->sshd); /* the feed may have started it during the shutdown */
    revocations_close(&s->revocations);
    tls_config_close(&s->clients);
    tls_config_close(&s->peers);
    tls_destroy(s->peer_transport.tls);
    buf_fini(&s->peer_transport.first_contacts);
    reconciling_fini(&s->reconciling);
    audit_log_close(s->audit);
    cluster_log_fini(&s->cluster_log);
    switching_fini(&s->switching);
    first_start_fini(&s->first_start);
    datadir_fini(&s->dir);
    identity_fini(&s->id);
    free(s->client_urls);
    if (rc == RC_OK && s->failure != RC_CANCELED) /* the shutdown itself may have failed */
        rc = s->failure;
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
