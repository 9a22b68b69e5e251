/* A guest's life, from the connection that is accepted to the one that is gone: what its SSH
 * session asks is handed to those who know. */
#include "core/base/mem.h"
#include "net/io/transit.h"
#include "ssh/hub/inner.h"
#include "ssh/privsep/signer.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/request.h"
#include "ssh/proto/wire.h"

#define LINGER_NS (2ull * NS_PER_S) /* for a client to read why its session has ended */

/* ---- The host's keys ---- */

static struct slice on_key(void *arg, size_t number)
{
    const struct guest *g = arg;
    return signer_key(g->hub->signer, number);
}

static void on_signed(void *arg, struct slice signature)
{
    struct guest *g = arg;
    g->signing = NULL;
    if (!g->account && ssh_session_facts(g->session)->exchanges == 0)
        lobby_step(&g->hub->lobby, &g->seat);
    if (signature.n > 0)
        ssh_server_signed(g->session, signature);
    else
        guest_end(g, SSH_REASON_KEY_EXCHANGE, "the hub cannot sign with its host key");
}

static void on_sign(void *arg, size_t number, const char *algorithm, struct slice hash)
{
    struct guest *g = arg;
    g->signing = signer_sign(g->hub->signer, number, algorithm, hash, on_signed, g);
}

/* OpenSSH's PROTOCOL 2.5 */
static void announce_keys(struct guest *g)
{
    AUTO(buf_fini) struct buf keys = {0};
    struct slice blob;
    for (size_t i = 0; (blob = on_key(g, i)).n > 0 && !ssh_is_cert(blob); i++)
        ssh_wr_string(&keys, blob);
    ssh_request_send(g->session,
                     &(struct ssh_request){SSH_REQUEST_HOST_KEYS, .keys = buf_slice(&keys)}, NULL,
                     NULL);
}

static void on_proved(void *arg, struct slice signatures)
{
    struct guest *g = arg;
    g->call = NULL;
    ssh_request_answer(g->session, signatures.n > 0, signatures);
}

/* ---- What the session asks ---- */

static void on_user(void *arg, const char *name)
{
    login_begin(arg, name);
}

static void on_login(void *arg, const struct ssh_login *key)
{
    login_try(arg, key);
}

static void on_ready(void *arg)
{
    char where[SSHCONF_WHERE_MAX];
    struct guest *g = arg;
    struct hub *hub = g->hub;
    lobby_leave(&hub->lobby, &g->seat);
    g->ready = true;
    ssh_session_share(g->session, &g->account->share);
    io_conn_share(g->conn, g->account->io);
    g->since_ns = g->used_ns = env_now_ns(hub->env);
    hub->counts.sessions++;
    hub->counts.logins++;
    HUB_INFO(&hub->log, "Accepted publickey for %s from %s port %u ssh2: %s", g->account->name,
             g->from.name, g->from.port, g->login.description);
    guest_audit(g, (struct audit_event){AUDIT_LOGIN, .reason = sshconf_where(g->login.at, where)});
    announce_keys(g);
}

static void on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    static const char backwards[] = "open failed: only the hub may open forwarded channels";
    switch (open->kind) {
    case SSH_CHANNEL_SESSION:
        program_open(arg, c);
        break;
    case SSH_CHANNEL_DIRECT:
        forward_open(arg, c, open);
        break;
    case SSH_CHANNEL_FORWARDED:
        guest_denied(arg, "Refused a channel.", &open->place, backwards);
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, backwards);
        break;
    }
}

static void on_request(void *arg, const struct ssh_request *r)
{
    struct guest *g = arg;
    const struct ssh_facts *facts = ssh_session_facts(g->session);
    if (r->kind == SSH_REQUEST_LISTEN)
        listen_request(g, &r->place);
    else if (r->kind == SSH_REQUEST_CANCEL)
        listen_cancel(g, &r->place);
    else if (r->kind == SSH_REQUEST_PROVE)
        g->call = signer_prove(g->hub->signer, facts->id, facts->host_key, r->keys, on_proved, g);
    else
        ssh_request_answer(g->session, false, (struct slice){0});
}

static struct transit on_transit(void *arg)
{
    return io_conn_transit(((const struct guest *)arg)->conn);
}

static void log_out(struct guest *g, const char *why)
{
    const struct ssh_facts *facts = ssh_session_facts(g->session);
    forwards_leave(g);
    listen_leave(g, why);
    g->hub->counts.sessions--;
    guest_audit(g, (struct audit_event){.kind = AUDIT_LOGOUT,
                                        .reason = why,
                                        .bytes_in = facts->bytes_in,
                                        .bytes_out = facts->bytes_out,
                                        .duration_ms = hub_ms_since(g->hub, g->since_ns)});
    HUB_INFO(&g->hub->log, "Disconnected from user %s %s port %u: %s", g->account->name,
             g->from.name, g->from.port, why);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct guest *g = arg;
    g->ending = true;
    if (g->hub->next_ticked == &g->link)
        g->hub->next_ticked = g->link.next;
    list_remove(&g->link);
    lobby_leave(&g->hub->lobby, &g->seat);
    keeper_cancel(g->signing);
    keeper_cancel(g->call);
    timer_stop(g->hub->env->timers, &g->delay);
    timer_stop(g->hub->env->timers, &g->doubt);
    env_after(g->hub->env, &g->linger, LINGER_NS);
    if (g->tenant)
        g->tenant->sessions--;
    if (g->ready)
        log_out(g, why);
    else
        login_failed(g, rc, why);
}

/* ---- The connection ---- */

static void on_lingered(struct timer *t)
{
    io_conn_cut(CONTAINER_OF(t, struct guest, linger)->conn);
}

static struct layer *above(const struct layer *l)
{
    return ssh_session_layer(((const struct guest *)(const void *)l)->session);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct guest *g = CONTAINER_OF(l, struct guest, layer);
    if (ssh_session_facts(g->session)->bytes_in == 0)
        lobby_step(&g->hub->lobby, &g->seat);
    timer_stop(g->hub->env->timers, &g->doubt);
    return above(l)->ops->feed(above(l), in);
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    return above(l)->ops->emit(above(l), out, max);
}

static bool layer_pending(const struct layer *l)
{
    return above(l)->ops->pending(above(l));
}

static void layer_close(struct layer *l, enum rc why)
{
    struct guest *g = CONTAINER_OF(l, struct guest, layer);
    above(l)->ops->close(above(l), why);
    timer_stop(g->hub->env->timers, &g->linger);
    g->session = NULL;
    guest_drop(g);
}

static struct ssh_session *session_for(struct guest *g)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, on_channel, on_request,
                                               .transit = on_transit};
    static const struct ssh_server_ops server = {
        .key = on_key, .sign = on_sign, .user = on_user, .login = on_login};
    const struct sshconf_server *conf = g->hub->config.server;
    uint64_t grace_ms = conf->login_grace_time_s.value * 1000ull;
    struct ssh_session_options opt = {.env = g->hub->env,
                                      .ops = &ops,
                                      .arg = g,
                                      .offer = conf->offer,
                                      .login_ms = grace_ms < UINT32_MAX ? (uint32_t)grace_ms : 0};
    opt.offer.host_keys = g->hub->host_key_algorithms;
    return ssh_server_new(&opt, &server, conf->rules.max_auth_tries.value);
}

struct layer *session_accept(void *hub, struct io_conn *conn, struct slice peer)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close};
    struct io_sockaddr remote = io_conn_remote(conn);
    struct io_sockaddr local = io_conn_local(conn);
    struct hub *h = hub;
    (void)peer;
    if (remote.any.sa_family == AF_UNSPEC || local.any.sa_family == AF_UNSPEC)
        return NULL;
    struct guest *g = mem_alloc(sizeof(*g));
    *g = (struct guest){.layer.ops = &ops,
                        .hub = h,
                        .refs = 1,
                        .number = ++h->counts.connections,
                        .conn = conn,
                        .from.port = io_sockaddr_port(&remote),
                        .local_port = io_sockaddr_port(&local),
                        .linger.fire = on_lingered};
    io_sockaddr_host_and_zone(&remote, g->from.name);
    io_sockaddr_host_and_zone(&local, g->local_address);
    list_init(&g->claims);
    list_init(&g->sides);
    list_init(&g->programs);
    list_add_tail(&h->guests, &g->link);
    if (!h->config.server->tcp_keep_alive.value)
        (void)setsockopt(io_conn_fd(conn), SOL_SOCKET, SO_KEEPALIVE, &(int){0}, sizeof(int));
    g->session = session_for(g);
    ssh_session_share(g->session, &h->strangers);
    above(&g->layer)->below = io_conn_below(conn);
    HUB_VERBOSE(&h->log, "Connection from %s port %u on %s port %u", g->from.name, g->from.port,
                g->local_address, g->local_port);
    lobby_enter(&h->lobby, &g->seat, g->from.name);
    return &g->layer;
}

void session_evicted(struct lobby_seat *seat, const char *limit)
{
    struct guest *g = CONTAINER_OF(seat, struct guest, seat);
    const struct lobby *lobby = &g->hub->lobby;
    g->hub->counts.evictions++;
    guest_end(g, SSH_REASON_TOO_MANY, "Exceeded %s: too many unauthenticated connections", limit);
    if (lobby->n >= lobby->limits.crowd / 2) /* a goodbye keeps the descriptor for a second */
        io_conn_cut(g->conn);
}

void session_tick(struct guest *g)
{
    uint32_t unused_s = g->login.rules.unused_connection_timeout_s.value;
    if (!g->ready || g->ending)
        return;
    forwards_tick(g);
    programs_tick(g);
    if (g->login.until_s != UINT64_MAX && hub_now_s(g->hub) >= g->login.until_s && g->reviews == 0)
        work_add_urgent(g->account, login_review(g));
    if (unused_s > 0 && list_empty(&g->sides) && list_empty(&g->programs) &&
        hub_ms_since(g->hub, g->used_ns) >= unused_s * 1000ull)
        guest_end(g, SSH_REASON_APPLICATION,
                  "terminating inactive connection: no channel for %u s (UnusedConnectionTimeout)",
                  unused_s);
}
