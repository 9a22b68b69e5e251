#include "net/io/listener.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/env/log_limit.h"
#include "core/env/metrics.h"
#include "net/io/conn_limit.h"
#include "net/io/conn_private.h"
#include "net/io/loop_private.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#define BACKLOG          4096 /* the kernel caps this at net.core.somaxconn */
#define ACCEPTS_PER_TURN 64   /* maximum accepts per socket in one loop iteration */
#define BACKOFF_MS       100u /* pause when a connection can be neither accepted nor refused */
#define KEEPALIVE_S      30   /* TCP keepalive idle time and probe interval, as in etcd */
#define TEXT_MAX         (IO_HOST_MAX + 16)

struct listen_socket {
    uv_poll_t poll;
    struct io_listener *listener;
    int fd;
    bool bare; /* `poll` has not been initialized yet */
};

struct io_listener {
    struct io_loop *loop;
    struct io_listener_options opt;
    char text[TEXT_MAX];
    struct conn_owner owner;
    struct conn_limit conn_limit;
    struct listen_socket sockets[IO_SOCKADDRS_MAX];
    size_t count;
    /* reference count: one for the open listener, and one for each poll handle and connection */
    size_t refs;
    uint16_t port;
    bool closed;
    /* A spare file descriptor, or -1. When the process runs out of descriptors, shed() closes this
     * one so that it can accept and reject a pending connection. */
    int reserve;
    /* Queued when the listener has used up its time budget (opt.share) for this loop iteration. The
     * sockets are not polled while it is queued. */
    struct share_event event;
    struct timer pause_accepting; /* while this timer runs, no connections are accepted */
    struct log_window over_limit;
    struct log_window no_fds;
    struct log_window made_room;
    dev_t dev; /* with `ino`, identifies the Unix socket file that this listener created */
    ino_t ino;
};

static void unref(struct io_listener *l)
{
    must(l->refs > 0);
    if (--l->refs == 0)
        free(l);
}

/* ---- Binding ---- */

static enum rc listen_fail(const struct io_listener *l, int errnum, struct err *err)
{
    switch (errnum) {
    case EADDRINUSE:
        if (l->opt.address.kind == IO_ADDRESS_UNIX)
            return err_set(err, RC_ADDR_IN_USE,
                           "cannot listen on %s: another program is listening on that socket; stop "
                           "it (ss -lxp shows which), or choose another address",
                           l->text);
        /* The kernel does not say whether a server or an outgoing connection uses the port. */
        return err_set(
            err, RC_ADDR_IN_USE,
            "cannot listen on %s: the port is in use by another program or connection; stop that "
            "program (ss -atnp sport = :%u shows which), or choose another address",
            l->text, l->opt.address.port);
    case EADDRNOTAVAIL:
    case EAFNOSUPPORT:
        return err_set(err, RC_INVALID,
                       "cannot listen on %s: this machine does not have that address; choose one "
                       "that `ip address` shows, or 0.0.0.0",
                       l->text);
    case EACCES:
    case EPERM:
        return err_set(
            err, RC_PERMISSION,
            "cannot listen on %s: permission denied; %s, or choose another address", l->text,
            l->opt.address.kind == IO_ADDRESS_UNIX ? "make its directory writable"
                                                   : "ports below 1024 need CAP_NET_BIND_SERVICE");
    default:
        return err_set(err, rc_of_errno(errnum), "cannot listen on %s: %s; check the address",
                       l->text, uv_strerror(-errnum));
    }
}

static bool set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

static bool is_any_v6(const struct io_sockaddr *sa)
{
    return sa->any.sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&sa->in6.sin6_addr);
}

static bool is_for_both(const struct io_sockaddr *sa, const struct io_listener_options *opt)
{
    return is_any_v6(sa) && !(opt->address.exact && *opt->address.host);
}

/* Set the options that accepted sockets inherit (tcp(7), socket(7)), which saves system calls for
 * each connection. */
static bool set_inherited(int fd)
{
    return set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1) &&
           set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1) &&
           set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_S) &&
           set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_S);
}

static bool set_options(int fd, const struct io_sockaddr *sa, const struct io_listener_options *opt)
{
    /* Linux creates the socket file with the socket's mode, minus the umask. */
    if (sa->any.sa_family == AF_UNIX)
        return !opt->mode || fchmod(fd, opt->mode) == 0;
    if (sa->any.sa_family == AF_INET6 &&
        !set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, !is_for_both(sa, opt)))
        return false;
    if (opt->reuse_port && !set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1))
        return false;
    return set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) && set_inherited(fd);
}

/* Create and bind a socket. Returns the descriptor, or a negative errno. */
static int open_bound(const struct io_sockaddr *sa, const struct io_listener_options *opt)
{
    int fd = socket(sa->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    if (set_options(fd, sa, opt) && bind(fd, &sa->any, sa->len) == 0)
        return fd;
    int errnum = errno;
    close(fd);
    return -errnum;
}

/* Return true if no server is listening on the Unix socket. The socket file remains after its
 * server dies, and may then be replaced. */
static bool is_stale(const struct io_sockaddr *sa)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool stale = connect(fd, &sa->any, sa->len) < 0 && errno == ECONNREFUSED;
    close(fd);
    return stale;
}

static enum rc open_unix(struct io_listener *l, const struct io_sockaddr *sa, struct err *err)
{
    const char *path = sa->un.sun_path;
    struct stat st;
    int fd = open_bound(sa, &l->opt);
    if (fd == -EADDRINUSE) {
        if (lstat(path, &st) == 0 && !S_ISSOCK(st.st_mode))
            return err_set(err, RC_EXISTS,
                           "cannot listen on %s: the path exists and is not a socket; move the "
                           "file away, or choose another path",
                           path);
        if (!l->opt.keep_stale && is_stale(sa) && unlink(path) == 0)
            fd = open_bound(sa, &l->opt);
    }
    if (fd < 0)
        return listen_fail(l, -fd, err);
    if (lstat(path, &st) == 0) {
        l->dev = st.st_dev;
        l->ino = st.st_ino;
    }
    l->sockets[l->count++].fd = fd;
    bool masked = l->ino && (l->opt.mode & ~st.st_mode);
    if (masked && fchmodat(AT_FDCWD, path, l->opt.mode, AT_SYMLINK_NOFOLLOW) < 0)
        return listen_fail(l, errno, err);
    return RC_OK;
}

static bool not_here(int fd)
{
    return fd == -EADDRNOTAVAIL || fd == -EAFNOSUPPORT;
}

/* Bind 0.0.0.0 as the fallback for "::" on a kernel without IPv6. */
static int open_any_v4(const struct io_sockaddr *any_v6, const struct io_listener_options *opt)
{
    struct io_sockaddr sa = {.len = sizeof(sa.in)};
    sa.in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = any_v6->in6.sin6_port};
    return open_bound(&sa, opt);
}

static uint16_t bound_port(int fd)
{
    struct io_sockaddr sa = {.len = sizeof(sa.in6)};
    must(getsockname(fd, &sa.any, &sa.len) == 0);
    return io_sockaddr_port(&sa);
}

/* Bind a socket for each address. localhost has two addresses, and one of them may be unavailable
 * on this machine. */
static enum rc open_tcp(struct io_listener *l, struct io_sockaddr *addrs, size_t n, struct err *err)
{
    int missing = 0;
    for (size_t i = 0; i < n; i++) {
        if (l->count > 0)
            io_sockaddr_set_port(&addrs[i], l->port);
        int fd = open_bound(&addrs[i], &l->opt);
        if (not_here(fd) && is_for_both(&addrs[i], &l->opt))
            fd = open_any_v4(&addrs[i], &l->opt);
        if (not_here(fd)) {
            missing = -fd;
            continue;
        }
        if (fd < 0)
            return listen_fail(l, -fd, err);
        l->sockets[l->count++].fd = fd;
        l->port = bound_port(fd);
    }
    if (l->count == 0)
        return listen_fail(l, missing, err);
    l->opt.address.port = l->port;
    io_address_text(&l->opt.address, l->text, sizeof(l->text));
    return RC_OK;
}

/* ---- Accepting ---- */

static void log_rejection(struct io_listener *l, struct log_window *c, const char *event,
                          const char *reason)
{
    l->loop->stats.refused++;
    uint64_t closed = log_window_due(c, env_now_ns(&l->loop->env));
    if (closed > 0)
        log_warn(l->loop->env.log, event, "address", STR(l->text), "reason", STR(reason), "closed",
                 U64(closed), "open", U64(l->conn_limit.total));
}

static void on_incoming(uv_poll_t *h, int status, int events);

static void poll_sockets(struct io_listener *l, bool on)
{
    for (size_t i = 0; i < l->count; i++) {
        if (on)
            must(uv_poll_start(&l->sockets[i].poll, UV_READABLE, on_incoming) == 0);
        else
            uv_poll_stop(&l->sockets[i].poll);
    }
}

static int open_reserve(void)
{
    return eventfd(0, EFD_CLOEXEC); /* unlike /dev/null, this needs no file system */
}

static void on_rested(struct timer *t)
{
    struct io_listener *l = CONTAINER_OF(t, struct io_listener, pause_accepting);
    if (l->reserve < 0)
        l->reserve = open_reserve();
    poll_sockets(l, true);
}

/* Stop polling the listening sockets for BACKOFF_MS. If polling continued, a connection that cannot
 * be accepted now would wake the event loop again and again. */
static void pause_accepting(struct io_listener *l)
{
    poll_sockets(l, false);
    env_after(&l->loop->env, &l->pause_accepting, (uint64_t)BACKOFF_MS * NS_PER_MS);
}

/* Close the oldest connection that has sent no data. Consider only connections from the client
 * address `s`, or all connections if `s` is NULL. Returns false if there is none. */
static bool make_room(struct io_listener *l, struct conn_limit_source *s)
{
    struct conn_limit_silent *idlest =
        conn_limit_oldest_silent(&l->conn_limit, s, env_now_ns(&l->loop->env));
    if (!idlest)
        return false;
    conn_close(CONTAINER_OF(idlest, struct io_conn, silent), RC_TIMEOUT);
    log_rejection(l, &l->made_room, "io.made_room",
                  "closed a connection that had sent no data, to make room for a new one");
    return true;
}

/* Reject a pending connection when no descriptors are left: close the spare descriptor, accept and
 * close the connection, and reopen the spare. Returns false if there is no spare descriptor. */
static bool shed(struct io_listener *l, int listening)
{
    if (l->reserve < 0)
        return false;
    close(l->reserve);
    int fd = accept4(listening, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0) {
        close(fd);
        log_rejection(l, &l->no_fds, "io.no_descriptors",
                      "too many open files; raise the limit (ulimit -n, LimitNOFILE=)");
    }
    l->reserve = open_reserve();
    return l->reserve >= 0;
}

static void on_gone(struct conn_owner *owner, struct io_conn *c)
{
    struct io_listener *l = CONTAINER_OF(owner, struct io_listener, owner);
    env_count(&l->loop->env, connections, (uint64_t)-1);
    if (c->source)
        conn_limit_leave(&l->conn_limit, c->source);
    unref(l);
}

static void accept_connection(struct io_listener *l, int fd, const struct io_sockaddr *peer)
{
    struct conn_limit_source *source = NULL;
    enum conn_limit_result verdict = conn_limit_enter(&l->conn_limit, peer, &source);
    if (verdict != CONN_LIMIT_OK && make_room(l, source))
        verdict = conn_limit_enter(&l->conn_limit, peer, &source);
    if (verdict != CONN_LIMIT_OK) {
        close(fd);
        log_rejection(l, &l->over_limit, "io.connection_limit",
                      verdict == CONN_LIMIT_TOTAL ? "too many connections on this listener"
                                                  : "too many connections from one address");
        return;
    }
    struct io_conn *c = conn_new(l->loop, fd, peer, &l->owner);
    if (!c) {
        close(fd);
        conn_limit_leave(&l->conn_limit, source);
        log_rejection(l, &l->no_fds, "io.no_descriptors",
                      "the kernel cannot poll more file descriptors");
        return;
    }
    l->refs++;
    env_count(&l->loop->env, connections, 1);
    c->source = source;
    io_conn_share(c, l->opt.share);
    conn_limit_mark_silent(&l->conn_limit, source, &c->silent, env_now_ns(&l->loop->env));
    struct layer *layer = l->opt.on_accept(l->opt.arg, c, io_conn_peer(c));
    if (!layer) {
        l->loop->stats.refused++;
        conn_close(c, RC_CANCELED);
        return;
    }
    l->loop->stats.accepted++;
    conn_start(c, layer, l->opt.limits.write_stall_ms);
}

static void accept_some(const struct listen_socket *s, int max)
{
    struct io_listener *l = s->listener;
    for (int i = 0; i < max && !l->closed; i++) {
        if (l->opt.is_busy && l->opt.is_busy(l->opt.arg)) {
            pause_accepting(l);
            return;
        }
        struct io_sockaddr peer = {.len = sizeof(struct sockaddr_un)};
        int fd = accept4(s->fd, &peer.any, &peer.len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            conn_unpace(fd, &peer);
            accept_connection(l, fd, &peer);
        } else if (errno == EAGAIN) {
            return;
        } else if (errno == ENOMEM || errno == ENOBUFS ||
                   ((errno == EMFILE || errno == ENFILE) && !make_room(l, NULL) &&
                    !shed(l, s->fd))) {
            pause_accepting(l);
            return;
        }
        /* Any other error concerns only that connection (accept(2)): continue with the next. */
    }
}

static void on_share(struct share_event *e)
{
    struct io_listener *l = CONTAINER_OF(e, struct io_listener, event);
    if (!uv_is_active((uv_handle_t *)&l->sockets[0].poll))
        poll_sockets(l, true);
    for (size_t i = 0; i < l->count && !timer_active(&l->pause_accepting); i++)
        accept_some(&l->sockets[i], IO_SHARE_ACCEPTS);
}

static void on_incoming(uv_poll_t *h, int status, int events)
{
    const struct listen_socket *s = h->data;
    struct io_listener *l = s->listener;
    (void)status;
    (void)events;
    if (!l->opt.share)
        accept_some(s, ACCEPTS_PER_TURN);
    else if (share_defers(l->opt.share, &l->event))
        poll_sockets(l, false);
}

/* ---- Opening and closing ---- */

static void on_socket_closed(uv_handle_t *h)
{
    struct listen_socket *s = h->data;
    unref(s->listener);
}

static void close_socket(struct listen_socket *s)
{
    if (!s->bare)
        uv_close((uv_handle_t *)&s->poll, on_socket_closed);
    close(s->fd);
}

static enum rc watch_sockets(struct io_listener *l, struct err *err)
{
    for (size_t i = 0; i < l->count; i++) {
        struct listen_socket *s = &l->sockets[i];
        s->listener = l;
        int r = listen(s->fd, BACKLOG) < 0 ? -errno : uv_poll_init(&l->loop->uv, &s->poll, s->fd);
        if (r < 0)
            return listen_fail(l, -r, err);
        s->poll.data = s;
        s->bare = false;
        l->refs++;
    }
    l->reserve = open_reserve();
    if (l->reserve < 0)
        return listen_fail(l, errno, err);
    poll_sockets(l, true);
    return RC_OK;
}

static struct io_listener *listener_new(struct io_loop *loop, const struct io_listener_options *opt)
{
    must(opt->on_accept);
    struct io_listener *l = mem_zalloc(sizeof(*l));
    l->loop = loop;
    l->opt = *opt;
    l->owner.gone = on_gone;
    l->refs = 1;
    l->reserve = -1;
    l->pause_accepting.fire = on_rested;
    l->event.serve = on_share;
    list_init(&l->event.link);
    share_hold(opt->share);
    for (size_t i = 0; i < IO_SOCKADDRS_MAX; i++)
        l->sockets[i].bare = true;
    io_address_text(&opt->address, l->text, sizeof(l->text));
    conn_limit_init(&l->conn_limit, opt->limits.connections, opt->limits.per_address, &loop->rng);
    loop->listen_count++;
    return l;
}

enum rc io_listener_bind(struct io_loop *loop, const struct io_listener_options *opt,
                         struct io_listener **out, struct err *err)
{
    struct io_sockaddr addrs[IO_SOCKADDRS_MAX];
    size_t n = 0;
    enum rc rc = io_address_resolve(&opt->address, addrs, &n, err);
    if (rc != RC_OK)
        return rc;
    struct io_listener *l = listener_new(loop, opt);
    if (opt->address.kind == IO_ADDRESS_TCP)
        rc = open_tcp(l, addrs, n, err);
    if (rc != RC_OK) {
        io_listener_close(l);
        return rc;
    }
    *out = l;
    return RC_OK;
}

enum rc io_listener_begin(struct io_listener *l, struct err *err)
{
    struct io_sockaddr addrs[IO_SOCKADDRS_MAX];
    size_t n = 0;
    enum rc rc = RC_OK;
    if (l->opt.address.kind == IO_ADDRESS_UNIX) {
        rc = io_address_resolve(&l->opt.address, addrs, &n, err);
        if (rc == RC_OK)
            rc = open_unix(l, &addrs[0], err);
    }
    return rc == RC_OK ? watch_sockets(l, err) : rc;
}

enum rc io_listener_adopt(struct io_loop *loop, const struct io_listener_options *opt, int fd,
                          struct io_listener **out, struct err *err)
{
    struct io_listener *l = listener_new(loop, opt);
    l->sockets[l->count++].fd = fd;
    (void)set_inherited(fd); /* a Unix socket does not support the TCP options */
    enum rc rc = watch_sockets(l, err);
    if (rc != RC_OK) {
        io_listener_close(l);
        return rc;
    }
    l->port = bound_port(fd);
    *out = l;
    return RC_OK;
}

void io_listener_close(struct io_listener *l)
{
    must(!l->closed);
    l->closed = true;
    list_remove(&l->event.link);
    io_share_drop(l->opt.share);
    l->loop->listen_count--;
    timer_stop(&l->loop->timers, &l->pause_accepting);
    if (l->reserve >= 0)
        close(l->reserve);
    struct stat st;
    const char *path = l->opt.address.path;
    if (l->ino && lstat(path, &st) == 0 && st.st_ino == l->ino && st.st_dev == l->dev)
        unlink(path);
    for (size_t i = 0; i < l->count; i++)
        close_socket(&l->sockets[i]);
    unref(l);
}

uint16_t io_listener_port(const struct io_listener *l)
{
    return l->port;
}
