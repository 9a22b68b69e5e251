/* Gives each accepted connection its protocol layer and request handler. */
#include "etcd/conf/options.h"
#include "etcd/discovery/peer_route.h"
#include "server/peer/probe.h"
#include "server/run/inner.h"

#define REPAIR_IDLE_MS 200u

/* Create the HTTP layer for a connection. During a repair, or while the server waits to join a
 * cluster, requests would fail, and etcd's client does not retry a failed write. In those states,
 * delay the HTTP/2 handshake (deters_grpc), so that gRPC clients use other endpoints. */
static struct layer *serve(struct server *s, struct http_handler *handler,
                           const struct http_peer *peer)
{
    struct http_limits limits = s->http_limits;
    bool deters = s->repair.active || (!handler && reconciling_waits(&s->reconciling));
    if (deters)
        limits.idle_ms = REPAIR_IDLE_MS;
    return http_conn_new(
        &(struct http_options){.env = s->env,
                               .handler = handler ? handler : &s->installing.page.handler,
                               .limits = limits,
                               .deters_grpc = deters,
                               .budget = &s->budget,
                               .conns = &s->conns,
                               .peer = *peer});
}

static struct layer *on_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s,
                 s->open.services.api ? api_handler(s->open.services.api, RPC_PROTOCOLS_ALL) : NULL,
                 peer);
}

static struct layer *on_grpc_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(
        s, s->open.services.api ? api_handler(s->open.services.api, RPC_PROTOCOLS_GRPC) : NULL,
        peer);
}

static struct layer *on_http_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(
        s, s->open.services.api ? api_handler(s->open.services.api, RPC_PROTOCOLS_HTTP) : NULL,
        peer);
}

static struct layer *on_metrics(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    return serve(s, s->open.services.api ? web_metrics_handler(&s->open.services.web) : NULL, peer);
}

static struct layer *on_peer_client(void *arg, const struct http_peer *peer)
{
    struct server *s = arg;
    if (reconciling_waits(&s->reconciling))
        return serve(s, rpc_server_handler(s->reconciling.rpc, RPC_PROTOCOLS_ALL), peer);
    if (s->switching.transport)
        return rafthttp_accept(s->switching.transport, web_peer_handler(&s->open.services.web),
                               peer);
    return serve(s, s->open.services.api ? web_peer_handler(&s->open.services.web) : NULL, peer);
}

static struct layer *on_probe(void *arg)
{
    const struct server *s = arg;
    return s->switching.probes ? probes_accept(s->switching.probes) : NULL;
}

static struct layer *on_peer(void *arg, const struct http_peer *peer)
{
    return peer_transport_accept(&((struct server *)arg)->peer_transport, peer);
}

static const struct members *list_members(void *arg, uint64_t *self)
{
    const struct server *s = arg;
    *self = s->id.member_id;
    return s->open.services.api ? state_members(member_state(s->open.member)) : NULL;
}

static bool expects_call_backs(void *arg)
{
    const struct peers *peers = ((struct server *)arg)->peer_transport.peers;
    return peers && peers_expect_call_backs(peers);
}

static struct layer *on_call_back(void *arg, const struct http_peer *peer)
{
    struct peers *peers = ((struct server *)arg)->peer_transport.peers;
    return peers ? peers_accept_call_back(peers, peer->conn) : NULL;
}

enum rc server_listen(struct server *s, struct err *err)
{
    bool apart = s->conf->listen_client_http_urls.n > 0;
    struct listeners_options opt = conf_options_listeners(s->conf, &s->clients, &s->peers);
    opt.loop = s->loop;
    opt.arg = s;
    opt.roles[LISTENERS_PEER].serve = on_peer;
    opt.roles[LISTENERS_PEER].diversion =
        (struct listeners_diversion){expects_call_backs, PEERS_CALL_BACK_BYTE, on_call_back};
    opt.roles[LISTENERS_METRICS].serve = on_metrics;
    opt.roles[LISTENERS_CLIENT_HTTP].serve = on_http_client;
    opt.roles[LISTENERS_CLIENT].serve = apart ? on_grpc_client : on_client;
    s->peer_transport.arg = s;
    s->peer_transport.listeners = &s->listeners;
    s->peer_transport.serve = on_peer_client;
    s->peer_transport.serve_probe = on_probe;
    outbound_streams_init(&s->streams,
                          &(struct outbound_streams_options){s->loop, s, list_members});
    enum rc rc = listeners_open(&s->listeners, &opt, err);
    return rc == RC_OK ? port_locks_take(&s->port_locks, s->conf->pki, &s->listeners, err) : rc;
}

void server_stop_listening(struct server *s)
{
    own_sshd_watch_stop(&s->sshd);
    port_locks_release(&s->port_locks);
    listeners_close(&s->listeners);
}

struct layer *server_accept_stream(void *server, const struct http_peer *peer,
                                   listen_serve_fn *serve_http)
{
    struct server *s = server;
    return serve_http == on_metrics ? NULL : outbound_streams_accept(&s->streams, peer->name);
}

static void on_sshd_repaired(struct own_sshd_watch *w)
{
    const struct server *s = CONTAINER_OF(w, struct server, sshd);
    if (s->peer_transport.peers)
        peers_wake_absent(s->peer_transport.peers);
}

void server_watch_sshd(struct server *s)
{
    const struct conf *c = s->conf;
    /* A temporary server listens only on Unix sockets. */
    if (!peer_route_is_published(c) || c->advertise_client_urls.n == 0 ||
        c->initial_advertise_peer_urls.n == 0 || c->listen_peer_urls.n == 0 ||
        conf_url_is_socket(c->listen_peer_urls.v))
        return;
    const struct conf_url *peer = c->initial_advertise_peer_urls.v;
    const struct own_sshd_check member = {
        c->pki, peer->host, {c->advertise_client_urls.v[0].port, peer->port}};
    own_sshd_watch_start(&s->sshd, s->loop, &member, on_sshd_repaired);
}

void server_follow_route(void *server)
{
    struct server *s = server;
    struct err why = {0};
    if (port_locks_take(&s->port_locks, s->conf->pki, &s->listeners, &why) != RC_OK)
        log_warn(s->env->log, "ssh.notice", "host", STR("localhost"), "what", STR(why.text));
    peer_transport_follow_route(&s->peer_transport);
    server_watch_sshd(s);
}
