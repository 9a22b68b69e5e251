/* The listening side of forwards: local sockets, and remote listeners that the client requests from
 * the server (RFC 4254 7.1). */
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/text.h"
#include "ssh/client/inner.h"
#include "ssh/proto/request.h"

#include <netdb.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static struct forward *forward_of(struct list *item)
{
    return CONTAINER_OF(item, struct forward, item);
}

/* ---- Local listeners ---- */

static enum rc listen_at(struct forward *f, struct io_listener_options *opt, struct err *err)
{
    struct io_listener *l;
    opt->limits.connections = IO_CONNECTIONS_MAX;
    opt->arg = f;
    opt->on_accept = forward_conn_from_socket;
    enum rc rc = io_listener_bind(f->server->tunnel->loop, opt, &l, err);
    if (rc != RC_OK)
        return rc;
    rc = io_listener_begin(l, err);
    if (rc == RC_OK)
        f->listeners[f->n_listeners++] = l;
    else
        io_listener_close(l);
    return rc;
}

static void listen_on_path(struct forward *f, struct err *err)
{
    const struct sshconf_host *host = f->server->host;
    struct io_listener_options opt = {.address.kind = IO_ADDRESS_UNIX,
                                      .mode = S_IRUSR | (0777 & ~host->bind_mask)};
    const char *path = f->listen.name;
    struct stat st;
    if (!memccpy(opt.address.path, path, '\0', IO_PATH_MAX)) {
        (void)err_set(err, RC_LIMIT,
                      "cannot listen on %s: a socket path must be at most %d bytes long", path,
                      IO_PATH_MAX - 1);
        return;
    }
    if (host->bind_unlink && lstat(path, &st) == 0 && S_ISSOCK(st.st_mode))
        (void)unlink(path);
    if (listen_at(f, &opt, err) == RC_OK)
        tunnel_log(f->server->tunnel, SSHCONF_LOG_DEBUG, "Local forwarding listening on path %s.",
                   path);
}

/* Listen on the addresses of the forward's host name. As in ssh, it is enough if one address can be
 * bound. If another program already uses one of the addresses, report that, because that program
 * would receive some of the forward's connections. When called again, bind only the address family
 * (IPv4 or IPv6) that is still missing. */
static void listen_on_port(struct forward *f, enum sshconf_log level, struct err *err)
{
    static const int families[] = {AF_UNSPEC, AF_INET, AF_INET6};
    const struct tunnel *t = f->server->tunnel;
    const char *name = f->listen.name;
    bool is_any = strcmp(name, "*") == 0;
    struct addrinfo hints = {.ai_flags = is_any ? AI_PASSIVE : 0,
                             .ai_family = families[f->server->host->family],
                             .ai_socktype = SOCK_STREAM};
    const bool had_family[] = {f->has_family[0], f->has_family[1]};
    struct addrinfo *all;
    int error = getaddrinfo(is_any || io_host_is_localhost(name) ? NULL : name, "0", &hints, &all);
    if (error) {
        (void)err_set(err, RC_NOT_FOUND, "cannot listen on %s: %s", name, gai_strerror(error));
        return;
    }
    for (const struct addrinfo *a = all; a && f->n_listeners < FORWARD_LISTENERS; a = a->ai_next) {
        struct io_listener_options opt = {.address = {.port = f->listen.port, .exact = true}};
        const char *host = opt.address.host;
        struct err why = {0};
        bool is_6 = a->ai_family == AF_INET6;
        if (had_family[is_6] || getnameinfo(a->ai_addr, a->ai_addrlen, opt.address.host,
                                            IO_HOST_MAX, NULL, 0, NI_NUMERICHOST) != 0)
            continue;
        if (listen_at(f, &opt, &why) == RC_OK)
            tunnel_log(t, SSHCONF_LOG_DEBUG, "Local forwarding listening on %s port %u.", host,
                       f->listen.port);
        else if (err->rc == RC_OK || err->rc == RC_INVALID)
            /* Keep the first error, unless it is RC_INVALID ("IPv6 is unavailable"). Any other
             * error is more useful. */
            *err = why;
        f->has_family[is_6] |= why.rc == RC_OK;
        if (why.rc == RC_ADDR_IN_USE)
            tunnel_log(t, level, "bind [%s]:%u: Address already in use", host, f->listen.port);
    }
    freeaddrinfo(all);
}

static void listen_here(struct timer *retry)
{
    struct forward *f = CONTAINER_OF(retry, struct forward, retry);
    enum sshconf_log level = f->backoff.last_ms ? SSHCONF_LOG_DEBUG : SSHCONF_LOG_ERROR;
    struct tunnel *t = f->server->tunnel;
    bool is_fatal = f->server->host->exit_on_forward_failure;
    struct err err = {0};
    if (t->is_over)
        return;
    if (f->listen.is_path)
        listen_on_path(f, &err);
    else
        listen_on_port(f, level, &err);
    f->listens = f->n_listeners > 0;
    bool is_complete = f->listens && err.rc != RC_ADDR_IN_USE;
    f->failure = is_complete ? f->failing : tunnel_failure(t, err.text);
    if (!is_complete && t->opt.reconnect)
        tunnel_back_off(t, retry, &f->backoff, TUNNEL_BACKOFF_MS_MAX);
    if (f->listens)
        return;
    if (!f->listen.is_path)
        tunnel_log(t, level, "cannot listen to port: %u", f->listen.port);
    tunnel_log(t, level, "Could not request local forwarding.\n%s: %s",
               is_fatal ? "Error" : "Warning", err.text);
    if (is_fatal)
        tunnel_end(t, TUNNEL_FAILED);
}

/* ---- Remote listeners ---- */

static struct address on_the_wire(const struct forward *f)
{
    return strcmp(f->listen.name, "*") == 0 ? (struct address){"", f->listen.port} : f->listen;
}

static void log_pending_notice(struct server_conn *u)
{
    if (*u->notice)
        tunnel_log(u->tunnel, u->said_shows ? SSHCONF_LOG_INFO : SSHCONF_LOG_DEBUG, "Remote: %s",
                   u->notice);
    *u->notice = '\0';
}

static void take_grant(struct forward *f, struct slice body)
{
    char listen[ADDRESS_TEXT_MAX];
    char text[ADDRESS_TEXT_MAX];
    const struct tunnel *t = f->server->tunnel;
    const char *target = f->is->socks ? "socks:0" : address_format(&f->target, text);
    if (!f->listen.is_path && f->listen.port == 0) {
        f->listen.port = (uint16_t)rd_u32_big(&(struct rd){.in = body});
        tunnel_log(t, SSHCONF_LOG_INFO, "Allocated port %u for remote forward to %s",
                   f->listen.port, target);
    }
    tunnel_log(t, f->backoff.last_ms ? SSHCONF_LOG_INFO : SSHCONF_LOG_DEBUG,
               "remote forward success for: listen %s, connect %s",
               address_format(&f->listen, listen), target);
    f->server->said_shows &= !f->has_listened;
    log_pending_notice(f->server);
    f->listens = f->has_listened = true;
    f->failure = f->failing;
}

static const char *reason_for_refusal(const struct forward *f)
{
    if (*f->server->notice)
        return f->server->notice;
    if (f->listen.is_path)
        return "The server gave no reason for rejecting the forward. An old socket file may exist "
               "(set StreamLocalBindUnlink yes in the server's sshd_config to replace it), or the "
               "account may not create a socket at that path.";
    return "The server gave no reason for rejecting the forward. The port may be in use, possibly "
           "by an earlier session that has not timed out yet; ports below 1024 require root; or "
           "this key may not listen on the port (permitlisten, or PermitListen in sshd_config).";
}

/* Handle a refused remote forward. If the forward worked before, this tunnel's previous session
 * probably still holds the port and will time out soon, so retry quickly. */
static void take_refusal(struct forward *f)
{
    struct server_conn *u = f->server;
    struct tunnel *t = u->tunnel;
    bool is_fatal = u->host->exit_on_forward_failure && !f->has_listened;
    bool is_near =
        f->has_listened && env_now_ns(t->env) - u->since_ns < (uint64_t)TUNNEL_EARLY_S * NS_PER_S;
    AUTO(mem_free_at)
    char *where = f->listen.is_path ? mem_printf("path %s", f->listen.name)
                                    : mem_printf("port %u", f->listen.port);
    f->failure = tunnel_failure(t, reason_for_refusal(f));
    *u->notice = '\0';
    tunnel_log(t,
               is_fatal             ? SSHCONF_LOG_ERROR
               : f->backoff.last_ms ? SSHCONF_LOG_DEBUG
                                    : SSHCONF_LOG_INFO,
               "%s: remote port forwarding failed for listen %s\n%s: %s",
               is_fatal ? "Error" : "Warning", where, u->host->alias, f->failure.text);
    /* Restore the configured port. If that is 0, the server may allocate a different port next
     * time. */
    f->listen.port = f->is->listen.port;
    if (!f->has_listened)
        f->backoff.last_ms = TUNNEL_BACKOFF_MS_MAX;
    if (is_fatal)
        tunnel_end(t, TUNNEL_FAILED);
    else if (t->opt.reconnect)
        tunnel_back_off(t, &f->retry, &f->backoff,
                        is_near ? TUNNEL_BACKOFF_MS_EARLY : TUNNEL_BACKOFF_MS_MAX);
}

static void on_answer(void *arg, enum rc rc, struct slice body)
{
    struct forward *f = arg;
    if (rc == RC_CLOSED)
        return;
    f->server->asked--;
    if (rc == RC_OK)
        take_grant(f, body);
    else
        take_refusal(f);
    tunnel_changed(f->server->tunnel);
}

static void on_caught_up(void *arg, enum rc rc, struct slice body)
{
    (void)rc;
    (void)body;
    log_pending_notice(arg);
}

static void request_remote_forward(struct timer *retry)
{
    struct forward *f = CONTAINER_OF(retry, struct forward, retry);
    struct ssh_session *s = server_conn_session(f->server);
    if (!s)
        return;
    /* The server's debug messages may explain why a forward is refused, but its earliest messages
     * are about the login. To tell them apart, send a keepalive probe before the first forward
     * request. Messages that arrive before the probe's reply are about the login. */
    if (f->server->asked++ == 0)
        ssh_request_send(s, &(struct ssh_request){SSH_REQUEST_PROBE}, on_caught_up, f->server);
    ssh_request_send(s, &(struct ssh_request){SSH_REQUEST_LISTEN, on_the_wire(f)}, on_answer, f);
}

/* ---- Operations on all forwards ---- */

static bool listens_already(struct tunnel *t, const struct sshconf_forward *is)
{
    list_each (item, &t->forwards)
        if (!is->remote && sshconf_forward_eq(forward_of(item)->is, is))
            return true;
    return false;
}

void forwards_open(struct server_conn *u)
{
    struct tunnel *t = u->tunnel;
    for (size_t i = 0; i < u->host->n_forwards && !t->is_over; i++) {
        const struct sshconf_forward *is = &u->host->forwards[i];
        if (listens_already(t, is))
            continue;
        struct forward *f = mem_alloc(sizeof(*f));
        *f = (struct forward){.is = is,
                              .server = u,
                              .listen = is->listen,
                              .target = is->target,
                              .retry.fire = is->remote ? request_remote_forward : listen_here};
        list_init(&f->conns);
        list_add_tail(&t->forwards, &f->item);
        if (!*f->listen.name)
            snprintf(f->listen.name, sizeof(f->listen.name), "%s",
                     !is->remote && u->host->gateway_ports ? "*" : "localhost");
        if (!is->remote)
            listen_here(&f->retry);
    }
}

void forwards_close(struct tunnel *t)
{
    list_each (item, &t->forwards)
        while (forward_of(item)->n_listeners > 0)
            io_listener_close(forward_of(item)->listeners[--forward_of(item)->n_listeners]);
}

void forwards_request(struct server_conn *u)
{
    list_each (item, &u->tunnel->forwards)
        if (forward_of(item)->server == u && forward_of(item)->is->remote)
            request_remote_forward(&forward_of(item)->retry);
}

void forwards_disconnected(struct server_conn *u)
{
    log_pending_notice(u);
    u->asked = 0;
    list_each (item, &u->tunnel->forwards) {
        struct forward *f = forward_of(item);
        if (f->server != u || !f->is->remote)
            continue;
        f->listens = false;
        backoff_reset(&f->backoff);
        timer_stop(u->tunnel->env->timers, &f->retry);
    }
}

/* Handle a notice from moat's SSH server (the hub) that it has stopped or resumed a remote forward.
 * `text` is "ADDRESS: CAUSE", escaped for display. */
static void take_change(struct server_conn *u, const char *text, bool resumed)
{
    char name[ADDRESS_TEXT_MAX];
    char shown[SSH_TEXT_MAX];
    list_each (item, &u->tunnel->forwards) {
        struct forward *f = forward_of(item);
        if (f->server != u || !f->has_listened)
            continue;
        const struct address asked = on_the_wire(f);
        text_show(slice_str(address_format(&asked, name)), shown, sizeof(shown));
        size_t n = strlen(shown);
        if (strncmp(text, shown, n) == 0 && strncmp(text + n, ": ", 2) == 0) {
            f->listens = resumed;
            f->failure = resumed ? f->failing : tunnel_failure(u->tunnel, text + n + 2);
        }
    }
}

void forwards_on_notice(void *arg, const char *line, bool show)
{
    struct server_conn *u = arg;
    bool resumed = slice_has_prefix(slice_str(line), SLICE_LIT(SSH_NOTICE_RESUMED));
    bool is_change = resumed || slice_has_prefix(slice_str(line), SLICE_LIT(SSH_NOTICE_STOPPED));
    if (is_change && u->is_up)
        take_change(u, line + strlen(resumed ? SSH_NOTICE_RESUMED : SSH_NOTICE_STOPPED), resumed);
    log_pending_notice(u);
    u->said_shows = show;
    if (u->asked > 0 && !is_change)
        snprintf(u->notice, sizeof(u->notice), "%s", line);
    else
        tunnel_log(u->tunnel, show ? SSHCONF_LOG_INFO : SSHCONF_LOG_DEBUG, "%s", line);
}

/* Find the remote forward for an incoming channel. Fall back to matching only the port, because
 * some servers report the bound address instead of the requested one. */
static struct forward *find_granted(const struct server_conn *u, const struct address *addr)
{
    struct forward *by_port = NULL;
    list_each (item, &u->tunnel->forwards) {
        struct forward *f = forward_of(item);
        if (f->server != u || !f->is->remote || !f->listens || f->listen.port != addr->port)
            continue;
        const struct address asked = on_the_wire(f);
        if (address_eq(&asked, addr))
            return f;
        if (!by_port && addr->port > 0)
            by_port = f;
    }
    return by_port;
}

void forwards_on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    struct server_conn *u = arg;
    struct forward *f = open->kind == SSH_CHANNEL_FORWARDED ? find_granted(u, &open->addr) : NULL;
    char text[ADDRESS_TEXT_MAX];
    if (f) {
        forward_conn_from_channel(f, c, open);
        return;
    }
    tunnel_log(u->tunnel, SSHCONF_LOG_ERROR,
               "WARNING: Server requests forwarding for unknown %s; the request was rejected",
               open->kind == SSH_CHANNEL_SESSION ? "program" : address_format(&open->addr, text));
    ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED,
                       "open failed: the client did not request this forwarding");
}
