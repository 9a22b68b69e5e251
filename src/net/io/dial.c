#include "net/io/dial.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/os/nss.h"
#include "core/text/outbound.h"
#include "net/io/conn_private.h"
#include "net/io/tunneled.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Maximum retries for a Unix socket whose backlog is full. Each retry waits 1 ms longer than the
 * previous one, about 30 s in total. */
#define KNOCKS 250u

struct target {
    struct io_sockaddr at;
    struct io_conn *conn; /* the attempt in progress, or NULL */
};

struct io_dial {
    struct list in_loop;
    struct io_loop *loop;
    struct io_dial_options opt;
    struct conn_owner owner;
    struct lookup *lookup; /* the name lookup in progress, or NULL */
    void *routed;          /* the attempt in progress through `route`, or NULL */
    /* An optional transport, such as an SSH tunnel, that is used instead of a direct TCP
     * connection. This is a copy of the event loop's route, which may be replaced during the
     * dial. */
    struct io_route route;
    struct io_sockaddr from; /* source address; len is 0 for any */
    struct target *targets;
    size_t count;
    size_t next;       /* index of the next target to try */
    size_t trying;     /* number of attempts in progress */
    struct timer soon; /* starts the next attempt, or reports failure if no target is left */
    struct timer deadline;
    unsigned knocks;
    int errnum; /* errno of the last failed attempt */
    /* The caller may free opt.host and opt.port during a lookup. */
    char *localhost_port; /* a copy of opt.port if opt.host is localhost, and otherwise NULL */
    int name_error;       /* error code of getaddrinfo */
    bool lacks_route;     /* the host is an outbound member, and the loop has no route to it */
};

/* ---- Cancellation and failure ---- */

static void let_go(struct io_dial *d)
{
    if (d->routed)
        d->route.cancel(d->routed);
    if (d->lookup)
        lookup_cancel(d->lookup);
    for (size_t i = 0; i < d->count; i++)
        if (d->targets[i].conn)
            conn_abandon(d->targets[i].conn);
    timer_stop(&d->loop->timers, &d->soon);
    timer_stop(&d->loop->timers, &d->deadline);
    list_remove(&d->in_loop);
    free(d->targets);
    free(d->localhost_port);
    free(d);
}

const char *io_dial_delay(const struct io_dial *d)
{
    if (d->lookup)
        return "the DNS lookup has not finished";
    return d->routed && d->route.delay ? d->route.delay(d->routed) : NULL;
}

void io_dial_cancel(struct io_dial *d)
{
    let_go(d);
}

static void fail(struct io_dial *d, enum rc rc, const char *why)
{
    const struct io_dial_options opt = d->opt;
    let_go(d);
    opt.on_fail(opt.arg, rc, why);
}

void dials_close(struct io_loop *loop)
{
    while (!list_empty(&loop->dials))
        fail(CONTAINER_OF(loop->dials.next, struct io_dial, in_loop), RC_CLOSED,
             rc_text(RC_CLOSED));
}

static void on_deadline(struct timer *t)
{
    struct io_dial *d = CONTAINER_OF(t, struct io_dial, deadline);
    const char *delay = d->routed ? io_dial_delay(d) : NULL;
    char why[128];
    snprintf(why, sizeof(why), "%s%s%s", rc_text(RC_TIMEOUT), delay ? ": " : "",
             delay ? delay : "");
    fail(d, RC_TIMEOUT, why);
}

static void nobody_answers(struct io_dial *d)
{
    char why[128];
    if (d->lacks_route) {
        fail(d, RC_NOT_FOUND,
             "this outbound member accepts no connections; use a reachable member's URL");
    } else if (d->name_error == EAI_SERVICE) {
        fail(d, RC_NOT_FOUND, "Invalid port");
    } else if (d->name_error) {
        snprintf(why, sizeof(why), "%s%s", gai_strerror(d->name_error), nss_host_hint());
        fail(d, RC_NOT_FOUND, why);
    } else {
        fail(d, rc_of_errno(d->errnum), strerror_r(d->errnum, why, sizeof(why)));
    }
}

/* ---- Connection attempts ---- */

static int open_socket(const struct io_dial *d, const struct io_sockaddr *at)
{
    int one = 1;
    int fd = socket(at->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    if (at->any.sa_family != AF_UNIX)
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (d->opt.keepalive)
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
    conn_unpace(fd, at);
    bool bound = d->from.len == 0 || bind(fd, &d->from.any, d->from.len) == 0;
    if (bound && (connect(fd, &at->any, at->len) == 0 || errno == EINPROGRESS))
        return fd;
    int errnum = errno;
    close(fd);
    errno = errnum;
    return -1;
}

static void unmap(struct io_sockaddr *at)
{
    if (at->any.sa_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&at->in6.sin6_addr))
        return;
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = at->in6.sin6_port};
    memcpy(&in.sin_addr, &at->in6.sin6_addr.s6_addr[12], sizeof(in.sin_addr));
    *at = (struct io_sockaddr){.in = in, .len = sizeof(in)};
}

/* Return 0 if the address may be tried, or else an errno value that says why not. */
static int check_target(const struct io_dial *d, const struct io_sockaddr *at)
{
    if (d->opt.family && at->any.sa_family != AF_UNIX && at->any.sa_family != d->opt.family)
        return EAFNOSUPPORT;
    return d->opt.allows && !d->opt.allows(d->opt.arg, at) ? EACCES : 0;
}

/* A refusal says more than an unreachable address of the other family: the host is there. */
static void note_error(struct io_dial *d, int errnum)
{
    if (d->errnum != ECONNREFUSED || d->opt.path)
        d->errnum = errnum;
}

/* Start connecting to a target. Returns false if the attempt fails immediately. */
static bool begin(struct io_dial *d, struct target *t)
{
    unmap(&t->at);
    int errnum = check_target(d, &t->at);
    if (errnum) {
        /* do not overwrite the error of an earlier connect() */
        if (!d->errnum || d->errnum == EAFNOSUPPORT)
            d->errnum = errnum;
        return false;
    }
    int fd = open_socket(d, &t->at);
    t->conn = fd < 0 ? NULL : conn_new(d->loop, fd, &t->at, &d->owner);
    if (fd >= 0 && !t->conn) {
        close(fd);
        errno = EMFILE;
    }
    if (t->conn)
        io_conn_share(t->conn, d->opt.share);
    else
        note_error(d, errno);
    d->trying += t->conn != NULL;
    return t->conn;
}

/* Return true if the dial should be retried because a Unix socket's backlog is full. With a full
 * backlog, connect() waits on TCP, but fails with EAGAIN on a Unix socket.
 *
 * Retry only if the connection has no write timeout. Such a connection typically serves a tunnel,
 * and the tunnel's client would see the failure only as a closed connection. */
static bool is_queued(const struct io_dial *d)
{
    return d->opt.path && d->errnum == EAGAIN && d->opt.stall_ms == IO_STALL_NEVER &&
           d->knocks < KNOCKS;
}

static void try_next(struct io_dial *d)
{
    bool begun = false;
    while (!begun && d->next < d->count)
        begun = begin(d, &d->targets[d->next++]);
    if (d->next < d->count) {
        env_after(&d->loop->env, &d->soon, (uint64_t)IO_DIAL_NEXT_MS * NS_PER_MS);
    } else if (!begun && is_queued(d)) {
        d->next = 0;
        env_after(&d->loop->env, &d->soon, (uint64_t)++d->knocks * NS_PER_MS);
    } else if (d->trying == 0) {
        env_after(&d->loop->env, &d->soon, 0);
    }
}

static void on_soon(struct timer *t)
{
    struct io_dial *d = CONTAINER_OF(t, struct io_dial, soon);
    if (d->next < d->count)
        try_next(d);
    else
        nobody_answers(d);
}

static void on_gone(struct conn_owner *owner, struct io_conn *c)
{
    (void)owner;
    (void)c; /* nothing to do: only this file closes these connections */
}

static void on_connected(struct conn_owner *owner, struct io_conn *c, int errnum)
{
    struct io_dial *d = CONTAINER_OF(owner, struct io_dial, owner);
    for (size_t i = 0; i < d->count; i++)
        if (d->targets[i].conn == c)
            d->targets[i].conn = NULL;
    d->trying--;
    if (errnum) {
        conn_close(c, RC_CLOSED);
        note_error(d, errnum);
        timer_stop(&d->loop->timers, &d->soon);
        try_next(d);
        return;
    }
    const struct io_dial_options opt = d->opt;
    c->owner = NULL;
    let_go(d);
    struct layer *layer = opt.on_connect(opt.arg, c, io_conn_peer(c));
    uint32_t stall_ms = opt.stall_ms ? opt.stall_ms : IO_WRITE_STALL_MS_MAX;
    if (layer)
        conn_start(c, layer, stall_ms == IO_STALL_NEVER ? 0 : stall_ms);
    else
        conn_close(c, RC_CANCELED);
}

/* ---- Name resolution ---- */

/* Search the address list, starting at `at`. If `same` is true, return the first address of
 * `family`. If it is false, return the first address of any other family. */
static const struct addrinfo *of_family(const struct addrinfo *at, int family, bool same)
{
    while (at && (at->ai_family == family) != same)
        at = at->ai_next;
    return at;
}

/* Store the addresses as targets, alternating between the address families and keeping the order
 * within each family (RFC 8305 4). */
static void take_addresses(struct io_dial *d, const struct addrinfo *all)
{
    for (const struct addrinfo *at = all; at; at = at->ai_next)
        d->count += at->ai_addrlen <= sizeof(struct sockaddr_un);
    d->targets = mem_calloc(d->count, sizeof(*d->targets));
    const struct addrinfo *next[] = {all, of_family(all, all->ai_family, false)};
    size_t n = 0;
    for (size_t turn = 0; next[0] || next[1]; turn = !turn) {
        const struct addrinfo *at = next[turn];
        if (!at)
            continue;
        next[turn] = of_family(at->ai_next, all->ai_family, turn == 0);
        if (at->ai_addrlen > sizeof(struct sockaddr_un))
            continue;
        memcpy(&d->targets[n].at.any, at->ai_addr, at->ai_addrlen);
        d->targets[n++].at.len = at->ai_addrlen;
    }
}

static void on_found(void *arg, int error, struct addrinfo *all)
{
    struct io_dial *d = arg;
    d->lookup = NULL;
    /* If localhost does not resolve, use the loopback addresses: a minimal system may have no
     * /etc/hosts. getaddrinfo does not block if the host is NULL. */
    if (error && error != EAI_SERVICE && d->localhost_port)
        error = getaddrinfo(NULL, d->localhost_port, &(struct addrinfo){.ai_socktype = SOCK_STREAM},
                            &all);
    d->name_error = error;
    if (all) {
        take_addresses(d, all);
        freeaddrinfo(all);
    }
    try_next(d);
}

/* Resolve the host. A numeric address is converted immediately, without a resolver thread. */
static void resolve_targets(struct io_dial *d)
{
    const struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *all = NULL;
    bool here = !*d->opt.host || (d->opt.pin_localhost && io_host_is_localhost(d->opt.host));
    const char *host = d->opt.address ? d->opt.address : here ? NULL : d->opt.host;
    resolve_fn *resolve = d->opt.resolve ? d->opt.resolve : getaddrinfo;
    d->localhost_port = io_host_is_localhost(d->opt.host) ? mem_strdup(d->opt.port) : NULL;
    if (strtoul(d->opt.port, NULL, 10) > UINT16_MAX) /* glibc would wrap it modulo 65536 */
        on_found(d, EAI_SERVICE, NULL);
    else if (!d->opt.resolve && getaddrinfo(host, d->opt.port, &hints, &all) == 0)
        on_found(d, 0, all);
    else
        d->lookup = lookup_host_for(d->loop, d->opt.owner, resolve,
                                    (const char *[]){host, d->opt.port}, on_found, d);
}

static void take_path(struct io_dial *d)
{
    struct io_sockaddr at = {.un.sun_family = AF_UNIX, .len = sizeof(at.un)};
    size_t n = strlen(d->opt.path);
    d->errnum = ENAMETOOLONG;
    if (n < sizeof(at.un.sun_path)) {
        memcpy(at.un.sun_path, d->opt.path, n);
        d->targets = mem_calloc(1, sizeof(*d->targets));
        d->targets[d->count++].at = at;
    }
    try_next(d);
}

/* Parse the source address. Returns false if it is invalid. */
static bool take_from(struct io_dial *d)
{
    struct io_address from = {.exact = true};
    struct io_sockaddr all[IO_SOCKADDRS_MAX];
    size_t n = 0;
    snprintf(from.host, sizeof(from.host), "%s", d->opt.from);
    if (io_address_resolve(&from, all, &n, NULL) != RC_OK) {
        d->errnum = EADDRNOTAVAIL;
        return false;
    }
    d->from = all[0];
    d->opt.family = all[0].any.sa_family;
    return true;
}

/* ---- Dialing through a struct io_route ---- */

static struct layer *on_routed(void *arg, struct io_conn *c, struct slice peer)
{
    struct io_dial *d = arg;
    const struct io_dial_options opt = d->opt;
    d->routed = NULL;
    let_go(d);
    return opt.on_connect(opt.arg, c, peer);
}

static void on_unrouted(void *arg, enum rc rc, const char *why)
{
    struct io_dial *d = arg;
    d->routed = NULL;
    fail(d, rc, why);
}

static bool needs_route(const struct io_route *r, const struct io_dial_options *opt)
{
    return r && !opt->direct && !(r->skips && !opt->path && r->skips(opt->host));
}

static void take_route(struct io_dial *d, struct io_route *route)
{
    struct io_dial_options opt = d->opt;
    opt.arg = d;
    opt.on_connect = on_routed;
    opt.on_fail = on_unrouted;
    d->route = *route;
    d->routed = route->dial(route, &opt);
}

static bool is_for_outbound_member(const struct io_dial_options *opt)
{
    return !opt->path && !opt->address && outbound_is_host(slice_str(opt->host));
}

static void take_outbound_route(struct io_dial *d)
{
    d->lacks_route = !d->loop->outbound_route;
    if (d->lacks_route)
        try_next(d);
    else
        take_route(d, d->loop->outbound_route);
}

void io_dial_set_outbound_route(struct io_loop *loop, struct io_route *route)
{
    if (loop->outbound_route)
        loop->outbound_route->free(loop->outbound_route);
    loop->outbound_route = route;
}

bool io_loop_is_tunneled(const struct io_loop *loop)
{
    return loop->route && !loop->route->replaceable;
}

void io_dial_set_route(struct io_loop *loop, struct io_route *route)
{
    must(!loop->route || loop->route->replaceable);
    if (loop->route)
        loop->route->free(loop->route);
    loop->route = route;
}

void io_dial_note_return(struct io_loop *loop, const char *host, bool restarted)
{
    if (loop->route && loop->route->note_return)
        loop->route->note_return(loop->route, host, restarted);
}

struct io_dial *io_dial(struct io_loop *loop, const struct io_dial_options *opt)
{
    struct io_dial *d = mem_zalloc(sizeof(*d));
    d->loop = loop;
    d->opt = *opt;
    d->owner = (struct conn_owner){on_gone, on_connected};
    d->soon.fire = on_soon;
    d->deadline.fire = on_deadline;
    list_add_tail(&loop->dials, &d->in_loop);
    if (opt->timeout_ms)
        env_after(&loop->env, &d->deadline, (uint64_t)opt->timeout_ms * NS_PER_MS);
    if (is_for_outbound_member(opt))
        take_outbound_route(d);
    else if (needs_route(loop->route, opt))
        take_route(d, loop->route);
    else if (opt->path)
        take_path(d);
    else if (opt->from && !take_from(d))
        try_next(d);
    else
        resolve_targets(d);
    return d;
}
