/* One forwarded connection. A splice copies data between the incoming connection (the "front") and
 * the target (the "back"). One of the two is a socket and the other an SSH channel. Data that
 * arrives before the target is connected is buffered in the splice. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "net/io/dial.h"
#include "net/stream/socks.h"
#include "net/stream/splice.h"
#include "ssh/client/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { FRONT, BACK };

struct forward_conn {
    struct layer greeter; /* handles the SOCKS handshake on the incoming connection */
    struct socks *socks;
    bool is_asking; /* the SOCKS request is not complete yet */
    struct tunnel *tunnel;
    struct forward *forward;
    struct splice *splice;
    struct ssh_channel *offered; /* incoming channel, accepted only once the target has connected */
    struct address origin;
    struct address target;
    uint64_t number;
    struct list in_forward;
    struct list in_waiting;
    struct timer timeout;
};

static struct layer *end_of(const struct forward_conn *p, unsigned end)
{
    return splice_end(p->splice, end);
}

static void close_end(const struct forward_conn *p, unsigned end)
{
    end_of(p, end)->ops->close(end_of(p, end), RC_CLOSED);
}

static void stop_waiting(struct forward_conn *p)
{
    p->tunnel->n_waiting -= !list_empty(&p->in_waiting);
    list_remove(&p->in_waiting);
    timer_stop(p->tunnel->env->timers, &p->timeout);
    p->is_asking = false;
}

static void reply(const struct forward_conn *p, enum socks_reply how)
{
    AUTO(buf_fini) struct buf bytes = {0};
    if (!p->socks)
        return;
    socks_reply(p->socks, how, &bytes);
    splice_inject(p->splice, FRONT, buf_slice(&bytes));
}

/* Refuse an incoming connection without connecting it to a target. If the incoming side is already
 * closed, this frees `p`. */
PRINTF(3, 4) static void refuse(struct forward_conn *p, enum socks_reply how, const char *fmt, ...)
{
    struct forward_failure failure = tunnel_failure(p->tunnel, "");
    va_list args;
    va_start(args, fmt);
    vsnprintf(failure.text, sizeof(failure.text), fmt, args);
    va_end(args);
    /* Record the failure only while the forward is listening. If it is not, keep the earlier error
     * that explains why. */
    if (p->forward->listens)
        p->forward->failure = failure;
    if (!p->socks)
        p->forward->failing = failure;
    if (!p->tunnel->is_over)
        tunnel_log(p->tunnel, SSHCONF_LOG_INFO, "%s", failure.text);
    if (!p->is_asking)
        reply(p, how);
    stop_waiting(p);
    /* Send a fixed text, because failure.text could reveal the local target's address to the
     * server. */
    if (p->offered) {
        if (how == SOCKS_NOT_ALLOWED)
            ssh_channel_refuse(
                p->offered, SSH_REFUSAL_PROHIBITED,
                "open failed: the client that created the tunnel does not allow this target");
        else
            ssh_channel_refuse(p->offered, SSH_REFUSAL_CONNECT_FAILED,
                               "open failed: the tunnel's client cannot connect to the target");
        close_end(p, FRONT);
    }
    close_end(p, BACK);
}

/* ---- Local forwards: the target is reached through the SSH host ---- */

static bool has_forward(const struct sshconf_host *host, const struct sshconf_forward *f)
{
    for (size_t i = 0; i < host->n_forwards; i++)
        if (sshconf_forward_eq(&host->forwards[i], f))
            return true;
    return false;
}

static struct ssh_session *session_for(const struct forward_conn *p)
{
    const struct server_conn *first = p->forward->server;
    for (const struct server_conn *u = first; u < p->tunnel->servers + p->tunnel->opt.n_hosts; u++)
        if (server_conn_session(u) && (u == first || has_forward(u->host, p->forward->is)))
            return server_conn_session(u);
    return NULL;
}

static void reject_conn(struct forward_conn *p)
{
    char text[ADDRESS_TEXT_MAX];
    const struct server_conn *u = p->forward->server;
    const char *why = u->failure ? u->failure : "the SSH login has not finished yet";
    refuse(p, SOCKS_NO_NETWORK,
           "Rejected a connection to %s because the tunnel to %s is down: %.*s",
           address_format(&p->forward->listen, text), u->host->alias, (int)strcspn(why, "\n"), why);
}

static void wait_for_host(struct forward_conn *p)
{
    struct tunnel *t = p->tunnel;
    if (t->is_over || t->n_waiting == TUNNEL_WAITING_MAX) {
        reject_conn(p);
        return;
    }
    t->n_waiting++;
    list_add_tail(&t->waiting, &p->in_waiting);
    env_after(t->env, &p->timeout, t->opt.wait_ns);
}

static struct layer *on_opened(void *arg, struct ssh_channel *c, const struct address *accepted,
                               const char *note)
{
    struct forward_conn *p = arg;
    (void)c;
    if (note && !address_eq(&p->forward->target, accepted)) {
        tunnel_log(p->tunnel, SSHCONF_LOG_INFO, "%s", note);
        p->forward->target = *accepted;
    }
    p->forward->failing = (struct forward_failure){0};
    reply(p, SOCKS_GRANTED);
    return end_of(p, BACK);
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text, const char *why)
{
    struct forward_conn *p = arg;
    /* The SSH session was lost before any data was sent, so retry with another session. */
    if (refusal == SSH_REFUSAL_LOST) {
        tunnel_changed(p->tunnel);
        wait_for_host(p);
        return;
    }
    tunnel_log(p->tunnel, SSHCONF_LOG_INFO, "channel %" PRIu64 ": open failed: %s: %s", p->number,
               ssh_refusal_text(refusal), text);
    refuse(p,
           refusal == SSH_REFUSAL_PROHIBITED       ? SOCKS_NOT_ALLOWED
           : refusal == SSH_REFUSAL_CONNECT_FAILED ? SOCKS_REFUSED
                                                   : SOCKS_FAILED,
           "%s", why);
}

static void open_channel(struct forward_conn *p)
{
    struct ssh_session *session = session_for(p);
    const struct direct_options opt = {.addr = p->target,
                                       .origin = p->origin,
                                       .names = p->tunnel->opt.names,
                                       .arg = p,
                                       .opened = on_opened,
                                       .refused = on_refused};
    if (session)
        direct_open(session, &opt);
    else
        wait_for_host(p);
}

/* ---- Remote forwards: the target is dialed from this machine ---- */

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct forward_conn *p = arg;
    (void)c;
    (void)peer;
    if (p->offered)
        ssh_channel_accept(p->offered, end_of(p, FRONT));
    p->forward->failing = (struct forward_failure){0};
    reply(p, SOCKS_GRANTED);
    return end_of(p, BACK);
}

static void on_no_connection(void *arg, enum rc rc, const char *why)
{
    struct forward_conn *p = arg;
    (void)rc;
    if (p->target.is_path)
        refuse(p, SOCKS_REFUSED, "connect_to %s: failed. %s", p->target.name, why);
    else
        refuse(p, SOCKS_REFUSED, "connect_to %s port %u: failed. %s", p->target.name,
               p->target.port, why);
}

/* Report whether the PermitRemoteOpen entries allow *addr. This may also change *addr.
 *
 * "localhost" matches an entry for 127.0.0.1, but a connection to "localhost" could reach ::1
 * instead. To prevent that, *addr is replaced with the exact address of the matching entries, if
 * they all name the same address. */
static bool permits(const struct sshconf_texts *permissions, struct address *addr)
{
    struct address agreed = *addr;
    bool found = false;
    for (size_t i = 0; i < permissions->n; i++) {
        struct address narrowed = *addr;
        if (!sshconf_forward_permits(permissions->at[i], addr))
            continue;
        sshconf_forward_narrow(permissions->at[i], &narrowed);
        if (found && !address_eq(&narrowed, &agreed)) {
            address_tidy(addr);
            return true;
        }
        agreed = narrowed;
        found = true;
    }
    *addr = agreed;
    return found || permissions->n == 0;
}

static void dial(struct forward_conn *p)
{
    char text[ADDRESS_TEXT_MAX];
    char port[sizeof("65535")];
    bool by_option = permits(&p->tunnel->opt.permitted, &p->target);
    if (!by_option ||
        (p->socks && !permits(&p->forward->server->host->permit_remote_open, &p->target))) {
        refuse(p, SOCKS_NOT_ALLOWED, "Rejected a connection from %s; to allow it, add %s to %s",
               p->forward->server->host->alias, address_format(&p->target, text),
               by_option ? "PermitRemoteOpen" : "--permit-remote-open");
        return;
    }
    snprintf(port, sizeof(port), "%u", p->target.port);
    const struct io_dial_options opt = {.path = p->target.is_path ? p->target.name : NULL,
                                        .host = p->target.name,
                                        .port = port,
                                        .timeout_ms = TUNNEL_STEP_MS,
                                        .stall_ms = IO_STALL_NEVER,
                                        .pin_localhost = true,
                                        .keepalive = true,
                                        .arg = p,
                                        .on_connect = on_connect,
                                        .on_fail = on_no_connection};
    io_dial(p->tunnel->loop, &opt);
}

static void connect_target(struct forward_conn *p)
{
    stop_waiting(p);
    if (p->forward->is->remote)
        dial(p);
    else
        open_channel(p);
}

/* ---- The SOCKS handshake ---- */

static struct forward_conn *forward_conn_of(struct layer *l)
{
    return CONTAINER_OF(l, struct forward_conn, greeter);
}

static struct layer *front_of(struct layer *l)
{
    struct layer *front = end_of(forward_conn_of(l), FRONT);
    front->below = l->below;
    return front;
}

static void refuse_request(struct forward_conn *p)
{
    char text[ADDRESS_TEXT_MAX];
    refuse(p, SOCKS_FAILED,
           "Rejected a connection to %s: expected a SOCKS4 or SOCKS5 CONNECT request without "
           "authentication",
           address_format(&p->forward->listen, text));
}

static enum rc greeter_feed(struct layer *l, struct slice in)
{
    struct forward_conn *p = forward_conn_of(l);
    struct layer *front = front_of(l);
    if (p->is_asking) {
        AUTO(buf_fini) struct buf answer = {0};
        enum rc rc = socks_read(p->socks, &in, &answer, &p->target);
        splice_inject(p->splice, FRONT, buf_slice(&answer));
        if (rc == RC_OK)
            connect_target(p);
        else if (rc != RC_AGAIN)
            refuse_request(p);
    }
    return front->ops->feed(front, in);
}

static enum rc greeter_emit(struct layer *l, struct buf *out, size_t max)
{
    return front_of(l)->ops->emit(front_of(l), out, max);
}

static bool greeter_pending(const struct layer *l)
{
    const struct layer *front = end_of((const void *)l, FRONT);
    return front->ops->pending(front);
}

static void give_up_asking(struct forward_conn *p)
{
    if (!p->is_asking)
        return;
    stop_waiting(p);
    close_end(p, BACK);
}

static void greeter_ended(struct layer *l)
{
    front_of(l)->ops->ended(front_of(l));
    give_up_asking(forward_conn_of(l));
}

static void greeter_close(struct layer *l, enum rc why)
{
    (void)why;
    end_of(forward_conn_of(l), FRONT)->below = NULL;
    give_up_asking(forward_conn_of(l));
    close_end(forward_conn_of(l), FRONT);
}

/* ---- Creating and freeing connections ---- */

static void on_timeout(struct timer *t)
{
    struct forward_conn *p = CONTAINER_OF(t, struct forward_conn, timeout);
    if (p->is_asking) {
        /* Attach the incoming connection to the splice. That has not happened yet if the SOCKS
         * client has sent nothing. */
        (void)front_of(&p->greeter);
        refuse_request(p);
    } else {
        reject_conn(p);
    }
}

static void on_done(void *arg, const struct splice *s, enum rc why)
{
    struct forward_conn *p = arg;
    (void)why;
    p->forward->bytes[FRONT] += splice_received(s, FRONT);
    p->forward->bytes[BACK] += splice_received(s, BACK);
    list_remove(&p->in_forward);
    if (--p->tunnel->n_conns == 0 && p->tunnel->is_done)
        tunnel_changed(p->tunnel);
    free(p->socks);
    free(p);
}

/* Send a PROXY protocol version 2 header to the target (HAProxy's "The PROXY protocol", section
 * 2.2). An origin that is not an IP address is sent as unknown. */
static void announce(const struct forward_conn *p, const struct address *entrance)
{
    enum { VERSION_2_PROXY = 0x21, UNKNOWN = 0, TCP_4 = 0x11, TCP_6 = 0x21 };
    AUTO(buf_fini) struct buf header = {0};
    uint8_t from[16];
    uint8_t to[16];
    size_t n = ip_parse(p->origin.name, from);
    buf_append_slice(&header, SLICE_LIT("\r\n\r\n\0\r\nQUIT\n"));
    buf_append(&header,
               (uint8_t[]){VERSION_2_PROXY,
                           n == 4 ? TCP_4
                           : n    ? TCP_6
                                  : UNKNOWN,
                           0, (uint8_t)(n ? 2 * n + 4 : 0)},
               4);
    if (n > 0) {
        const char *loopback = n == 4 ? "127.0.0.1" : "::1";
        if (ip_parse(address_host_is_localhost(entrance->name) ? loopback : entrance->name, to) !=
            n)
            memset(to, 0, sizeof(to));
        buf_append(&header, from, n);
        buf_append(&header, to, n);
        buf_append_u32_big(&header, (uint32_t)p->origin.port << 16 | entrance->port);
    }
    splice_inject(p->splice, BACK, buf_slice(&header));
}

static struct forward_conn *forward_conn_new(struct forward *f, const struct ssh_open *open)
{
    static const struct layer_ops ops = {greeter_feed, greeter_emit, greeter_pending, greeter_close,
                                         greeter_ended};
    struct tunnel *t = f->server->tunnel;
    struct forward_conn *p = mem_alloc(sizeof(*p));
    *p = (struct forward_conn){.greeter.ops = &ops,
                               .tunnel = t,
                               .forward = f,
                               .origin = open->origin,
                               .target = f->target,
                               .number = f->connections++,
                               .timeout.fire = on_timeout};
    p->splice = splice_new(&(struct splice_options){.env = t->env, .arg = p, .done = on_done});
    list_init(&p->in_waiting);
    list_add_tail(&f->conns, &p->in_forward);
    t->n_conns++;
    if (f->is->socks) {
        p->socks = mem_zalloc(sizeof(*p->socks));
        p->is_asking = true;
        env_after(t->env, &p->timeout, (uint64_t)TUNNEL_STEP_MS * NS_PER_MS);
    } else if (t->opt.proxy_protocol) {
        announce(p, &open->addr);
    }
    return p;
}

static struct address address_from(struct io_sockaddr address)
{
    struct address addr = {.port = io_sockaddr_port(&address)};
    io_sockaddr_host(&address, addr.name);
    return addr;
}

struct layer *forward_conn_from_socket(void *forward, struct io_conn *c, struct slice peer)
{
    const struct ssh_open open = {.addr = address_from(io_conn_local(c)),
                                  .origin = address_from(io_conn_remote(c))};
    struct forward_conn *p = forward_conn_new(forward, &open);
    (void)peer;
    if (p->socks)
        return &p->greeter;
    connect_target(p);
    return end_of(p, FRONT);
}

void forward_conn_from_channel(struct forward *f, struct ssh_channel *c,
                               const struct ssh_open *open)
{
    struct forward_conn *p = forward_conn_new(f, open);
    if (p->socks) {
        ssh_channel_accept(c, &p->greeter);
        return;
    }
    p->offered = c;
    connect_target(p);
}

void forward_conns_resume(struct tunnel *t)
{
    list_each (item, &t->waiting) {
        struct forward_conn *p = CONTAINER_OF(item, struct forward_conn, in_waiting);
        if (t->is_over || session_for(p))
            connect_target(p);
    }
}

size_t forward_conns_count(const struct forward *f, uint64_t bytes[2])
{
    size_t n = 0;
    memcpy(bytes, f->bytes, sizeof(f->bytes));
    list_each (item, &f->conns) {
        const struct splice *s = CONTAINER_OF(item, struct forward_conn, in_forward)->splice;
        bytes[FRONT] += splice_received(s, FRONT);
        bytes[BACK] += splice_received(s, BACK);
        n++;
    }
    return n;
}
