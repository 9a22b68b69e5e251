/* The life cycle of a client connection, from accept to close. Routes the SSH session's callbacks
 * to the parts of the hub that handle them. */
#include "core/base/mem.h"
#include "net/io/transit.h"
#include "ssh/hub/inner.h"
#include "ssh/privsep/signer.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/request.h"
#include "ssh/proto/wire.h"

#include <poll.h>

#define LINGER_NS (2ull * NS_PER_S) /* time for a client to read the disconnect reason */

/* ---- Host keys ---- */

static struct slice on_key(void *arg, size_t number)
{
    const struct client_conn *cc = arg;
    return signer_key(cc->hub->signer, number);
}

static void on_signed(void *arg, struct slice signature)
{
    struct client_conn *cc = arg;
    cc->signing = NULL;
    if (signature.n > 0)
        ssh_server_signed(cc->session, signature);
    else
        client_conn_disconnect(cc, SSH_REASON_KEY_EXCHANGE,
                               "the hub cannot sign with its host key");
}

static void on_sign(void *arg, size_t number, const char *algorithm, struct slice hash)
{
    struct client_conn *cc = arg;
    cc->signing = signer_sign(cc->hub->signer, number, algorithm, hash, on_signed, cc);
}

/* Send the hub's host keys to the client, for UpdateHostKeys (OpenSSH PROTOCOL, section 2.5). */
static void announce_keys(struct client_conn *cc)
{
    AUTO(buf_fini) struct buf keys = {0};
    struct slice blob;
    for (size_t i = 0; (blob = on_key(cc, i)).n > 0 && !ssh_is_cert(blob); i++)
        ssh_wr_string(&keys, blob);
    ssh_request_send(cc->session,
                     &(struct ssh_request){SSH_REQUEST_HOST_KEYS, .keys = buf_slice(&keys)}, NULL,
                     NULL);
}

static void on_proved(void *arg, struct slice signatures)
{
    struct client_conn *cc = arg;
    cc->call = NULL;
    ssh_request_answer(cc->session, signatures.n > 0, signatures);
}

/* ---- SSH session callbacks ---- */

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
    struct client_conn *cc = arg;
    struct hub *hub = cc->hub;
    preauth_leave(&hub->preauth, &cc->slot);
    cc->ready = true;
    ssh_session_share(cc->session, &cc->account->share);
    io_conn_share(cc->conn, cc->account->io);
    /* Read the usual bytes per loop iteration in one call. A packet that spans two reads is
     * copied, and each read may send a TCP acknowledgement. */
    io_conn_read_in_bulk(cc->conn, IO_READS_PER_TURN * IO_READ_MAX);
    cc->since_ns = cc->used_ns = env_now_ns(hub->env);
    hub->counts.sessions++;
    hub->counts.logins++;
    HUB_INFO(&hub->log, "Accepted publickey for %s from %s port %u ssh2: %s", cc->account->name,
             cc->from.name, cc->from.port, cc->login.description);
    client_conn_audit(cc, (struct audit_event){AUDIT_LOGIN,
                                               .reason = sshconf_where(cc->login.at, where),
                                               .comment = cc->login.comment});
    announce_keys(cc);
    duplicate_check(cc);
}

static void on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    static const char backwards[] =
        "open failed: only the hub may open channels for remote forwards";
    switch (open->kind) {
    case SSH_CHANNEL_SESSION:
        program_open(arg, c);
        break;
    case SSH_CHANNEL_DIRECT:
        forward_open(arg, c, open);
        break;
    case SSH_CHANNEL_FORWARDED:
        client_conn_denied(arg, "Refused a channel.", &open->addr, backwards);
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, backwards);
        break;
    }
}

static void on_request(void *arg, const struct ssh_request *r)
{
    struct client_conn *cc = arg;
    const struct ssh_facts *facts = ssh_session_facts(cc->session);
    if (r->kind == SSH_REQUEST_LISTEN)
        listen_request(cc, &r->addr);
    else if (r->kind == SSH_REQUEST_CANCEL)
        listen_cancel(cc, &r->addr);
    else if (r->kind == SSH_REQUEST_CHECK)
        rights_check(cc, r->body);
    else if (r->kind == SSH_REQUEST_RULES)
        rights_list(cc, r->body);
    else if (r->kind == SSH_REQUEST_ENROL)
        enrolment_request(cc, r->body);
    else if (r->kind == SSH_REQUEST_PROVE)
        cc->call =
            signer_prove(cc->hub->signer, facts->id, facts->host_key, r->keys, on_proved, cc);
    else
        ssh_request_answer(cc->session, false, (struct slice){0});
}

static struct transit on_transit(void *arg)
{
    return io_conn_transit(((const struct client_conn *)arg)->conn);
}

static void log_out(struct client_conn *cc, const char *why)
{
    const struct ssh_facts *facts = ssh_session_facts(cc->session);
    forwards_leave(cc);
    listen_leave(cc, why);
    cc->hub->counts.sessions--;
    client_conn_audit(cc, (struct audit_event){.kind = AUDIT_LOGOUT,
                                               .reason = why,
                                               .bytes_in = facts->bytes_in,
                                               .bytes_out = facts->bytes_out,
                                               .duration_ms = hub_ms_since(cc->hub, cc->since_ns)});
    HUB_INFO(&cc->hub->log, "Disconnected from user %s %s port %u: %s", cc->account->name,
             cc->from.name, cc->from.port, why);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct client_conn *cc = arg;
    cc->ending = true;
    if (cc->hub->next_ticked == &cc->link)
        cc->hub->next_ticked = cc->link.next;
    list_remove(&cc->link);
    preauth_leave(&cc->hub->preauth, &cc->slot);
    monitor_cancel(cc->signing);
    monitor_cancel(cc->call);
    timer_stop(cc->hub->env->timers, &cc->delay);
    timer_stop(cc->hub->env->timers, &cc->probe_timer);
    /* During a connection flood, do not linger: close the socket as soon as the disconnect reason
     * has been sent. */
    bool is_flood = !cc->ready && cc->hub->preauth.n >= cc->hub->preauth.limits.hard_max / 2;
    env_after(cc->hub->env, &cc->linger, is_flood ? 0 : LINGER_NS);
    if (cc->tenant)
        cc->tenant->sessions--;
    if (cc->ready)
        log_out(cc, why);
    else
        login_failed(cc, rc, why);
}

/* ---- The TCP connection ---- */

static void on_lingered(struct timer *t)
{
    io_conn_abort(CONTAINER_OF(t, struct client_conn, linger)->conn);
}

static struct layer *session_layer_of(const struct layer *l)
{
    return ssh_session_layer(((const struct client_conn *)(const void *)l)->session);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct client_conn *cc = CONTAINER_OF(l, struct client_conn, layer);
    if (ssh_session_facts(cc->session)->bytes_in == 0)
        preauth_step(&cc->hub->preauth, &cc->slot);
    timer_stop(cc->hub->env->timers, &cc->probe_timer);
    return session_layer_of(l)->ops->feed(session_layer_of(l), in);
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct client_conn *cc = CONTAINER_OF(l, struct client_conn, layer);
    size_t before = out->n;
    enum rc rc = session_layer_of(l)->ops->emit(session_layer_of(l), out, max);
    /* When MaxStartups is exceeded, the hub drops clients that stall before login. After the key
     * exchange, extend the client's deadline whenever the hub sends it a reply. The client cannot
     * do this forever, because the number of replies before login is limited. */
    if (!cc->ready && out->n > before && ssh_session_facts(cc->session)->id.n > 0)
        preauth_step(&cc->hub->preauth, &cc->slot);
    return rc;
}

static bool layer_pending(const struct layer *l)
{
    return session_layer_of(l)->ops->pending(session_layer_of(l));
}

static void layer_close(struct layer *l, enum rc why)
{
    struct client_conn *cc = CONTAINER_OF(l, struct client_conn, layer);
    session_layer_of(l)->ops->close(session_layer_of(l), why);
    timer_stop(cc->hub->env->timers, &cc->linger);
    cc->session = NULL;
    client_conn_unref(cc);
}

static struct ssh_session *session_for(struct client_conn *cc)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, on_channel, on_request,
                                               .transit = on_transit};
    static const struct ssh_server_ops server = {
        .key = on_key, .sign = on_sign, .user = on_user, .login = on_login};
    const struct sshconf_server *conf = cc->hub->config.server;
    uint64_t grace_ms = conf->login_grace_time_s.value * 1000ull;
    struct ssh_session_options opt = {.env = cc->hub->env,
                                      .ops = &ops,
                                      .arg = cc,
                                      .offer = conf->offer,
                                      .login_ms = grace_ms < UINT32_MAX ? (uint32_t)grace_ms : 0};
    opt.offer.host_keys = cc->hub->host_key_algorithms;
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
    struct client_conn *cc = mem_alloc(sizeof(*cc));
    *cc = (struct client_conn){.layer.ops = &ops,
                               .hub = h,
                               .refs = 1,
                               .number = ++h->counts.connections,
                               .conn = conn,
                               .from.port = io_sockaddr_port(&remote),
                               .local_port = io_sockaddr_port(&local),
                               .linger.fire = on_lingered};
    io_sockaddr_host_and_zone(&remote, cc->from.name);
    io_sockaddr_host_and_zone(&local, cc->local_address);
    list_init(&cc->claims);
    list_init(&cc->withdrawn);
    list_init(&cc->sides);
    list_init(&cc->programs);
    list_add_tail(&h->clients, &cc->link);
    if (!h->config.server->tcp_keep_alive.value)
        (void)setsockopt(io_conn_fd(conn), SOL_SOCKET, SO_KEEPALIVE, &(int){0}, sizeof(int));
    cc->session = session_for(cc);
    ssh_session_share(cc->session, &h->unauthenticated);
    session_layer_of(&cc->layer)->below = io_conn_below(conn);
    HUB_VERBOSE(&h->log, "Connection from %s port %u on %s port %u", cc->from.name, cc->from.port,
                cc->local_address, cc->local_port);
    preauth_enter(&h->preauth, &cc->slot, cc->from.name);
    return &cc->layer;
}

void session_evicted(struct preauth_slot *slot, const char *limit)
{
    struct client_conn *cc = CONTAINER_OF(slot, struct client_conn, slot);
    cc->hub->counts.evictions++;
    client_conn_disconnect(cc, SSH_REASON_TOO_MANY,
                           "Exceeded %s: too many unauthenticated connections", limit);
}

enum preauth_wait session_waits(struct preauth_slot *slot)
{
    const struct client_conn *cc = CONTAINER_OF(slot, struct client_conn, slot);
    /* Poll the socket directly, because a busy hub may not yet have read pending input or noticed
     * that the client has disconnected. */
    struct pollfd socket = {.fd = io_conn_fd(cc->conn), .events = POLLIN | POLLRDHUP};
    bool has_unread = poll(&socket, 1, 0) > 0;
    if (socket.revents & POLLRDHUP || !ssh_session_delays_login(cc->session, has_unread))
        return PREAUTH_FOR_CLIENT;
    return cc->account ? PREAUTH_FOR_ACCOUNT : PREAUTH_FOR_HUB;
}

void session_tick(struct client_conn *cc)
{
    uint32_t unused_s = cc->login.rules.unused_connection_timeout_s.value;
    if (!cc->ready || cc->ending)
        return;
    forwards_tick(cc);
    programs_tick(cc);
    if (cc->login.until_s != UINT64_MAX && hub_now_s(cc->hub) >= cc->login.until_s &&
        cc->reviews == 0)
        work_add_urgent(cc->account, login_review(cc));
    if (unused_s > 0 && list_empty(&cc->sides) && list_empty(&cc->programs) &&
        hub_ms_since(cc->hub, cc->used_ns) >= unused_s * 1000ull)
        client_conn_disconnect(
            cc, SSH_REASON_APPLICATION,
            "terminating inactive connection: no channel for %u s (UnusedConnectionTimeout)",
            unused_s);
}
