/* One forwarded connection through the hub. Its near side is the initiator: a client's channel or
 * an accepted socket. Its far side is the target: a socket that the hub dials, or a client that
 * serves a tunnel endpoint. The hub connects the far side before it confirms the near side's
 * channel. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/dial.h"
#include "ssh/hub/inner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The error when nothing listens on the target. A client gets the same error if it may not use the
 * tunnel endpoint there, or if the endpoint's owner is not connected. */
#define NOTHING_LISTENS "Connection refused"

enum { NEAR, FAR }; /* initiator and target; they index forward.sides and splice_end() */

struct side {
    struct list link;
    struct forward *forward;
    struct client_conn *client_conn; /* NULL if this side is a socket */
    /* The SSH channel. Once open, it may be freed at any time. Use this pointer only while the
     * channel is attached to the data relay: splice_end(...)->below is not NULL for this side. */
    struct ssh_channel *channel;
    uint64_t fed; /* bytes received from this side, as of the last count() */
};

struct forward {
    struct hub *hub;
    struct side sides[2];
    struct address addr, origin;
    struct address target; /* `addr` before normalization, or an accepted socket's bind address */
    char *rule;
    char *if_absent; /* hint to append to "Connection refused", or NULL */
    bool for_admin;
    struct endpoint *endpoint;
    struct tenant *payer; /* the key whose descriptor limit this forward counts towards */
    struct io_dial *dial;
    struct monitor_call *call;
    struct ssh_mark asked;     /* position of our channel open request in the outgoing stream */
    unsigned waits;            /* number of times that open_timeout has expired */
    struct timer open_timeout; /* limits the wait for the target client to open the channel */
    size_t tries;              /* number of the endpoint's clients not yet tried */
    struct splice *splice;
    bool joined;
    const char *cut; /* why the hub closed the connection, or NULL */
    size_t held;     /* buffered bytes that count towards the key's memory limit */
    uint64_t since_ns, active_ns;
};

static void ask_next(struct forward *f, const char *why);

/* ---- Creation and destruction ---- */

static void side_take(struct forward *f, unsigned which, struct client_conn *cc,
                      struct ssh_channel *c)
{
    f->sides[which] = (struct side){.forward = f, .client_conn = cc, .channel = c};
    list_add_tail(&cc->sides, &f->sides[which].link);
    cc->refs++;
    cc->tenant->channels++;
    cc->used_ns = cc->active_ns = env_now_ns(f->hub->env);
}

static void side_clear(struct side *s)
{
    if (!s->client_conn)
        return;
    list_remove(&s->link);
    s->client_conn->tenant->channels--;
    s->client_conn->used_ns = env_now_ns(s->client_conn->hub->env);
    client_conn_unref(s->client_conn);
    *s = (struct side){0};
}

static void charge_socket(struct forward *f, struct tenant *payer)
{
    if (f->payer)
        f->payer->sockets--;
    f->payer = payer;
    if (payer)
        payer->sockets++;
}

static void stop_trying(struct forward *f)
{
    if (f->dial)
        io_dial_cancel(f->dial);
    if (f->sides[FAR].channel && !f->joined)
        ssh_channel_cancel(f->sides[FAR].channel);
    monitor_cancel(f->call);
    f->dial = NULL;
    f->call = NULL;
    side_clear(&f->sides[FAR]);
    timer_stop(f->hub->env->timers, &f->open_timeout);
}

/* The target client has not answered our channel open request in time. Return true to wait longer
 * if its link is slow but delivers data: the request or reply may be queued after that data. */
static bool is_delayed(struct forward *f)
{
    const struct ssh_session *s = f->sides[FAR].client_conn->session;
    uint64_t moving_ns = ssh_session_transit(s).moving_ns;
    return f->waits++ < SSH_BACKLOG_S * 1000 / HUB_CONNECT_MS &&
           (ssh_session_mark_advanced(s, &f->asked) ||
            (moving_ns > 0 && hub_ms_since(f->hub, moving_ns) < HUB_CONNECT_MS / 2));
}

static void on_open_timeout(struct timer *t)
{
    struct forward *f = CONTAINER_OF(t, struct forward, open_timeout);
    if (f->tries == 0 && f->sides[FAR].channel && is_delayed(f)) {
        env_after(f->hub->env, t, (uint64_t)HUB_CONNECT_MS * NS_PER_MS);
        return;
    }
    if (f->tries > 0)
        client_conn_probe(f->sides[FAR].client_conn);
    ask_next(f, "Connection timed out");
}

static struct forward *forward_new(struct hub *hub, struct endpoint *e, const char *rule)
{
    struct forward *f = mem_alloc(sizeof(*f));
    *f = (struct forward){
        .hub = hub, .endpoint = e, .rule = mem_strdup(rule), .open_timeout.fire = on_open_timeout};
    if (e)
        e->refs++;
    return f;
}

static void forward_free(struct forward *f)
{
    charge_socket(f, NULL);
    stop_trying(f);
    side_clear(&f->sides[NEAR]);
    endpoint_drop(f->endpoint);
    free(f->rule);
    free(f->if_absent);
    free(f);
}

/* ---- Established connections ---- */

static void count(struct forward *f)
{
    for (unsigned i = NEAR; f->joined && i <= FAR; i++) {
        uint64_t more = splice_received(f->splice, i) - f->sides[i].fed;
        f->sides[i].fed += more;
        f->hub->counts.bytes += more;
        if (f->sides[FAR].client_conn)
            *(i == FAR ? &f->endpoint->bytes_in : &f->endpoint->bytes_out) += more;
        if (more > 0)
            f->active_ns = env_now_ns(f->hub->env);
    }
    for (unsigned i = NEAR; i <= FAR; i++)
        if (f->sides[i].client_conn && f->sides[i].client_conn->active_ns < f->active_ns)
            f->sides[i].client_conn->active_ns = f->active_ns;
}

/* Return the client whose limits this forward counts towards: the initiator, or the target if the
 * initiator is a plain socket. */
static struct client_conn *holder(const struct forward *f)
{
    return f->sides[f->sides[NEAR].client_conn ? NEAR : FAR].client_conn;
}

static void hold(struct forward *f, size_t bytes)
{
    struct tenant *t = holder(f)->tenant;
    t->held = t->held - f->held + bytes;
    f->held = bytes;
}

static void cut(struct forward *f, const char *why)
{
    f->cut = why;
    hold(f, 0);
    splice_cut(f->splice);
    /* Abort the sockets. Otherwise a socket with a stalled reader would keep its descriptor and its
     * unsent data forever. */
    for (unsigned i = NEAR; i <= FAR; i++)
        if (!f->sides[i].client_conn && splice_end(f->splice, i)->below)
            io_conn_abort(io_conn_of(splice_end(f->splice, i)->below));
}

/* Close this forward if its key has too much buffered data in total. SSH windows limit each
 * channel, but a key may have thousands of channels. */
static void limit_memory(struct forward *f)
{
    const struct tenant *t = holder(f)->tenant;
    size_t bytes = splice_waiting(f->splice);
    for (unsigned i = NEAR; i <= FAR; i++)
        if (f->sides[i].channel && splice_end(f->splice, i)->below)
            bytes += ssh_channel_backlog(f->sides[i].channel);
    hold(f, bytes);
    if (bytes == 0 || t->held + t->kept <= (t->limits.memory ? t->limits.memory : HUB_MEMORY_MAX))
        return;
    client_conn_denied(
        holder(f), "Closed a forwarded connection.", &f->addr,
        "too much data is buffered for slow readers on this key's connections; raise "
        "\"memory:\" under \"limits:\" in the hub's policy");
    cut(f, "the connections of this SSH key exceeded their memory limit on the hub");
}

static void audit(const struct forward *f, enum audit_kind kind, const char *reason)
{
    char addr[ADDRESS_TEXT_MAX];
    char from[ADDRESS_TEXT_MAX];
    struct audit_event event = {.kind = kind,
                                .from =
                                    f->origin.port > 0 ? address_format(&f->origin, from) : "local",
                                .addr = address_format(&f->addr, addr),
                                .reason = reason,
                                .bytes_in = f->sides[NEAR].fed,
                                .bytes_out = f->sides[FAR].fed,
                                .duration_ms = hub_ms_since(f->hub, f->since_ns)};
    if (kind == AUDIT_CLOSE)
        client_conn_audit_paced(holder(f), event);
    else
        client_conn_audit(holder(f), event);
}

static void on_done(void *arg, const struct splice *s, enum rc why)
{
    struct forward *f = arg;
    (void)s;
    count(f);
    if (f->joined) {
        f->hub->counts.channels--;
        audit(f, AUDIT_CLOSE, f->cut ? f->cut : rc_text(why));
        hold(f, 0);
    }
    forward_free(f);
}

/* Create the data relay with the bandwidth limits of both sides' keys. Either key may be NULL. */
static void make_splice(struct forward *f, struct tenant *near, struct tenant *far)
{
    f->splice = splice_new(&(struct splice_options){
        .env = f->hub->env,
        .rates = {near ? &near->rate : NULL, far && far != near ? &far->rate : NULL},
        .arg = f,
        .done = on_done});
}

static void set_failure(struct endpoint *e, const char *why)
{
    must(e); /* the target is an SSH client here, so there is always a tunnel endpoint */
    free(e->failure);
    e->failure = why ? mem_strdup(why) : NULL;
    e->failed_s = why ? hub_now_s(e->hub) : 0;
}

/* The target has connected: accept the initiator's channel and start relaying. Returns the protocol
 * layer to attach to the target's socket or channel. */
static struct layer *join(struct forward *f)
{
    struct side *near = &f->sides[NEAR];
    struct side *far = &f->sides[FAR];
    timer_stop(f->hub->env->timers, &f->open_timeout);
    if (near->client_conn) {
        make_splice(f, near->client_conn->tenant,
                    far->client_conn ? far->client_conn->tenant : NULL);
        ssh_channel_accept(near->channel, splice_end(f->splice, NEAR));
    }
    if (f->for_admin)
        splice_inject(f->splice, NEAR, SLICE_LIT("ok\n"));
    if (far->client_conn)
        set_failure(f->endpoint, NULL);
    f->joined = true;
    f->since_ns = f->active_ns = env_now_ns(f->hub->env);
    f->hub->counts.forwards++;
    f->hub->counts.channels++;
    audit(f, AUDIT_FORWARD, f->rule);
    return splice_end(f->splice, FAR);
}

static void fail(struct forward *f, enum ssh_refusal refusal, const char *why)
{
    char addr[ADDRESS_TEXT_MAX];
    const struct side *near = &f->sides[NEAR];
    AUTO(mem_free_at)
    char *text = mem_printf("open failed: %s: %.600s",
                            address_format(near->client_conn ? &f->target : &f->addr, addr), why);
    f->hub->counts.failures++;
    if (f->sides[FAR].client_conn) {
        set_failure(f->endpoint, why);
        if (!near->client_conn)
            audit(f, AUDIT_DENIED, text);
    }
    stop_trying(f);
    if (near->client_conn) {
        AUTO(mem_free_at)
        char *headline = mem_printf("connect_to %s port %u: failed.", f->target.name, f->addr.port);
        bool bare = f->hub->permit.strict && refusal == SSH_REFUSAL_CONNECT_FAILED;
        client_conn_denied(near->client_conn, headline, &f->addr, text);
        ssh_channel_refuse(near->channel, refusal, bare ? why : text);
        forward_free(f);
        return;
    }
    if (hub_log_allow(&f->hub->log, &f->endpoint->owner->ratelimit))
        HUB_INFO(&f->hub->log, "[%s %s] %s", f->endpoint->is.account, f->endpoint->is.owner, text);
    if (f->for_admin)
        splice_inject(f->splice, NEAR, slice_str(text));
    struct layer *far = splice_end(f->splice, FAR);
    far->ops->close(far, RC_CLOSED);
}

/* ---- Connecting to a tunnel endpoint ---- */

static struct layer *on_opened(void *arg, struct ssh_channel *c)
{
    (void)c;
    return join(arg);
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    struct forward *f = arg;
    AUTO(mem_free_at)
    char *why = mem_printf("the client that serves the tunnel endpoint reported: %s", text);
    f->sides[FAR].channel = NULL;
    ask_next(f, refusal == SSH_REFUSAL_LOST ? NOTHING_LISTENS : why);
}

/* Return true if remote forward `c` covers `address`, that is, if a socket bound to the forward's
 * listen address would accept a connection to `address`. */
static bool listens_at(const struct claim *c, const char *address)
{
    struct address asked = c->asked;
    if (c->binds[0][0])
        return claim_binds(c, address) || claim_binds(c, strchr(address, ':') ? "::" : "0.0.0.0");
    address_tidy(&asked);
    return strcmp(asked.name, address) == 0;
}

/* Return true if remote forward `c` should receive the connection. The address matters because a
 * session may forward one port on several addresses, each to a different target. */
static bool serves(const struct claim *c, const struct forward *f)
{
    const char *address = f->target.name;
    if (f->addr.is_path || !ip_is_address(address))
        return true;
    if (!f->sides[NEAR].client_conn)
        return claim_binds(c, address);
    if (listens_at(c, address))
        return true;
    list_each (item, &f->endpoint->claims) {
        const struct claim *other = CONTAINER_OF(item, struct claim, in_endpoint);
        if (other->client_conn == c->client_conn && listens_at(other, address))
            return false;
    }
    return true;
}

/* Find the endpoint's next remote forward that can receive this connection, unlink it from the
 * endpoint's list, and return it. Return NULL if there is none or all have been tried. */
static struct list *take_claim(const struct forward *f)
{
    if (!f->endpoint || f->tries == 0)
        return NULL;
    list_each (item, &f->endpoint->claims) {
        if (serves(CONTAINER_OF(item, struct claim, in_endpoint), f)) {
            list_remove(item);
            return item;
        }
    }
    return NULL;
}

/* Ask the next client that serves the endpoint to open a channel, or fail with `why` if none is
 * left. If several clients serve the endpoint, they are used round-robin; a client that refuses or
 * answers slowly is skipped. */
static void ask_next(struct forward *f, const char *why)
{
    static const struct ssh_opener opener = {on_opened, on_refused};
    struct list *item = take_claim(f);
    if (!item) {
        fail(f, SSH_REFUSAL_CONNECT_FAILED, why);
        return;
    }
    const struct claim *c = CONTAINER_OF(item, struct claim, in_endpoint);
    struct ssh_open open = {SSH_CHANNEL_FORWARDED, c->asked, f->origin};
    list_add_tail(&f->endpoint->claims, item);
    stop_trying(f);
    side_take(f, FAR, c->client_conn, ssh_channel_open(c->client_conn->session, &open, &opener, f));
    f->asked = ssh_session_mark(c->client_conn->session);
    uint64_t wait_ms = --f->tries > 0 ? HUB_PROBE_MS : HUB_CONNECT_MS;
    env_after(f->hub->env, &f->open_timeout, wait_ms * NS_PER_MS);
}

static void ask_endpoint(struct forward *f)
{
    struct err err = {0};
    const struct client_conn *asker = f->sides[NEAR].client_conn;
    struct endpoint *e = f->endpoint;
    if (e && (!asker || asker->tenant != e->owner) &&
        tenant_has_room(e->owner, TENANT_CHANNEL, &err) != RC_OK) {
        AUTO(mem_free_at)
        char *why = mem_printf(
            "the client that serves the tunnel endpoint cannot accept more connections: %s",
            err.text);
        fail(f, SSH_REFUSAL_SHORTAGE, why);
        return;
    }
    if (e) {
        charge_socket(f, asker ? NULL : e->owner);
        list_each (item, &e->claims)
            f->tries += serves(CONTAINER_OF(item, struct claim, in_endpoint), f);
    }
    AUTO(mem_free_at)
    char *why = f->if_absent ? mem_printf(NOTHING_LISTENS " (%s)", f->if_absent) : NULL;
    ask_next(f, why ? why : NOTHING_LISTENS);
}

/* ---- Connecting to a real port or socket ---- */

/* Return true if the address belongs to this machine, which is tested by binding to it. If the test
 * is inconclusive, assume that it does. */
static bool is_this_machine(struct io_sockaddr at)
{
    int fd = socket(at.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return true;
    io_sockaddr_set_port(&at, 0);
    bool foreign = bind(fd, &at.any, at.len) != 0 && errno == EADDRNOTAVAIL;
    close(fd);
    return !foreign;
}

static bool is_not_published(void *arg, const struct io_sockaddr *at)
{
    const struct forward *f = arg;
    struct address name = {"localhost", io_sockaddr_port(at)};
    for (const struct permit_endpoint *e = NULL; (e = endpoints_next(f->hub, &name, e));)
        if (e->published)
            return !is_this_machine(*at);
    return true;
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct forward *f = arg;
    (void)c;
    (void)peer;
    f->dial = NULL;
    return join(f);
}

static void on_dial_failed(void *arg, enum rc rc, const char *why)
{
    struct forward *f = arg;
    bool unknown = rc == RC_TIMEOUT || rc == RC_NO_FDS; /* unknown whether a real service listens */
    f->dial = NULL;
    if (rc == RC_PERMISSION || (address_host_is_localhost(f->addr.name) && !unknown))
        ask_endpoint(f);
    else
        fail(f, SSH_REFUSAL_CONNECT_FAILED, why);
}

static void dial(struct forward *f, bool skips_published)
{
    char port[sizeof("65535")];
    const struct tenant *t = f->sides[NEAR].client_conn->tenant;
    snprintf(port, sizeof(port), "%u", f->addr.port);
    f->dial = io_dial(f->hub->loop,
                      &(struct io_dial_options){.host = f->target.name,
                                                .port = port,
                                                .timeout_ms = HUB_CONNECT_MS,
                                                .stall_ms = IO_STALL_NEVER,
                                                .family = hub_family(f->hub),
                                                .pin_localhost = true,
                                                .keepalive = true,
                                                .owner = {t->account->node.hash, t->node.hash},
                                                .share = t->account->io,
                                                .arg = f,
                                                .allows = skips_published ? is_not_published : NULL,
                                                .on_connect = on_connect,
                                                .on_fail = on_dial_failed});
}

static void on_socket(void *arg, int fd, const struct err *err)
{
    struct forward *f = arg;
    f->call = NULL;
    if (err->rc == RC_OK) {
        struct layer *far = join(f);
        struct io_conn *c = io_conn_adopt(f->hub->loop, fd, far);
        if (c)
            io_conn_share(c, holder(f)->account->io);
        else
            far->ops->close(far, RC_NO_FDS);
    } else if (err->rc == RC_NOT_FOUND || (f->endpoint && err->rc != RC_AGAIN)) {
        ask_endpoint(f);
    } else {
        fail(f, err->rc == RC_PERMISSION ? SSH_REFUSAL_PROHIBITED : SSH_REFUSAL_CONNECT_FAILED,
             err->text);
    }
}

/* ---- Entry points ---- */

void forward_open(struct client_conn *cc, struct ssh_channel *c, const struct ssh_open *open)
{
    char headline[PERMIT_TEXT_MAX];
    struct permit_opening o;
    struct err err = {0};
    permit_open(&cc->hub->permit, &cc->login, &open->addr, &o);
    if (!o.verdict.allowed) {
        permit_open_log(&o.verdict, &open->addr, &cc->from, &open->origin, headline);
        client_conn_denied(cc, headline, &open->addr, o.verdict.text);
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, o.verdict.text);
        return;
    }
    enum rc room = tenant_has_room(cc->tenant, TENANT_CHANNEL, &err);
    struct forward *f = forward_new(cc->hub, endpoint_of(o.endpoint), o.verdict.rule);
    f->addr = o.addr;
    f->target = o.target;
    f->if_absent = o.if_absent[0] ? mem_strdup(o.if_absent) : NULL;
    f->origin = cc->from; /* use the real peer address, not the origin that the client claims */
    side_take(f, NEAR, cc, c);
    charge_socket(f, cc->tenant);
    if (room != RC_OK)
        fail(f, SSH_REFUSAL_SHORTAGE, err.text);
    else if (!o.dials)
        ask_endpoint(f);
    else if (!o.addr.is_path)
        dial(f, o.skips_published);
    else
        f->call = monitor_connect(cc->hub->monitor,
                                  &(struct monitor_socket){cc->account->name, f->addr.name,
                                                           .from = client_conn_addresses(cc)},
                                  on_socket, f);
}

struct layer *forward_accept(struct endpoint *e, const struct address *from, const char *bound)
{
    struct forward *f = forward_new(e->hub, e, from ? "published" : "moat hub connect");
    f->addr = e->is.name;
    snprintf(f->target.name, sizeof(f->target.name), "%s", bound);
    f->origin = from ? *from : (struct address){0};
    f->for_admin = !from;
    make_splice(f, NULL, e->owner);
    struct layer *near = splice_end(f->splice, NEAR);
    ask_endpoint(f);
    return near;
}

void forwards_tick(struct client_conn *cc)
{
    static const char *const types[2][2] = {
        [NEAR] = {"direct-tcpip", "direct-streamlocal@openssh.com"},
        [FAR] = {"forwarded-tcpip", "forwarded-streamlocal@openssh.com"}};
    list_each (item, &cc->sides)
        count(CONTAINER_OF(item, struct side, link)->forward);
    list_each (item, &cc->sides) {
        const struct side *s = CONTAINER_OF(item, struct side, link);
        struct forward *f = s->forward;
        if (!f->joined || f->cut)
            continue;
        if (cc->login.rules.channel_timeout.n > 0 &&
            client_conn_is_idle(cc, types[s - f->sides][f->addr.is_path], f->active_ns))
            cut(f, "ChannelTimeout");
        else
            limit_memory(f);
    }
}

void forwards_tick_left(struct hub *hub)
{
    list_each (item, &hub->left_sides) {
        const struct side *s = CONTAINER_OF(item, struct side, link);
        if (s->forward->cut)
            continue;
        if (s->client_conn->revoked)
            cut(s->forward, "the key is no longer authorized");
        else
            limit_memory(s->forward);
    }
}

/* Handle the forwards of a closing session. Pending forwards are refused. Established ones move to
 * hub.left_sides, and close by themselves once the other side has received the remaining data. */
void forwards_leave(struct client_conn *cc)
{
    for (struct list *item; (item = list_pop(&cc->sides));) {
        const struct side *s = CONTAINER_OF(item, struct side, link);
        count(s->forward);
        if (s->forward->joined) {
            list_add_tail(&cc->hub->left_sides, item);
            continue;
        }
        ssh_channel_refuse(s->channel, SSH_REFUSAL_LOST, "");
        forward_free(s->forward);
    }
}
