/* The hub's SSH listeners (Port and ListenAddress). As in sshd, it is enough if one address can be
 * bound.
 *
 * After dropping its privileges, the hub may be unable to bind a port below 1024. If a reload then
 * narrows a wildcard address to specific addresses, the hub keeps the wildcard socket. It closes
 * each connection that arrives on an address that is no longer configured. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

struct hub_listener {
    struct list link;
    struct hub *hub;
    struct io_address address;
    struct io_listener *listener;
    /* Accept only connections to these local addresses, each a NUL-terminated string. If empty,
     * accept all. */
    struct buf only;
    bool begun;
};

static void listener_close(struct hub_listener *d)
{
    io_listener_close(d->listener);
    list_remove(&d->link);
    buf_fini(&d->only);
    free(d);
}

static struct hub_listener *listener_find(const struct list *listeners, const struct io_address *a)
{
    list_each (item, listeners) {
        struct hub_listener *d = CONTAINER_OF(item, struct hub_listener, link);
        /* NOLINTNEXTLINE(clang-analyzer-core.Undefined*): false positive on the list head */
        if (d->address.port == a->port && strcmp(d->address.host, a->host) == 0)
            return d;
    }
    return NULL;
}

static void add_unbound(struct hub *hub, struct unbound failed)
{
    struct unbound *u = mem_alloc(sizeof(*u));
    *u = failed;
    list_add_tail(&hub->unbound, &u->link);
}

static void clear_unbound(struct hub *hub)
{
    for (struct list *item; (item = list_pop(&hub->unbound));)
        free(CONTAINER_OF(item, struct unbound, link));
}

static void complain(struct hub *hub, const struct io_address *a, const struct err *err)
{
    HUB_ERROR(&hub->log, "Bind to port %u on %s failed: %s%s", a->port, a->host,
              err->rc == RC_ADDR_IN_USE ? "Address already in use: " : "", err->text);
    /* Remember the address for a later retry, unless it is "::" and the machine has no IPv6. */
    if (err->rc != RC_INVALID || strcmp(a->host, "::") != 0)
        add_unbound(hub, (struct unbound){.address = *a, .why = *err});
}

static bool serves(const struct hub_listener *d, const struct io_conn *conn)
{
    char host[IO_PEER_TEXT_MAX];
    struct io_sockaddr local = io_conn_local(conn);
    io_sockaddr_host_and_zone(&local, host);
    for (size_t at = 0; at < d->only.n; at += strlen((const char *)d->only.p + at) + 1)
        if (strcmp((const char *)d->only.p + at, host) == 0)
            return true;
    return false;
}

static struct layer *on_accept(void *arg, struct io_conn *conn, struct slice peer)
{
    const struct hub_listener *d = arg;
    if (d->only.n == 0 || serves(d, conn))
        return session_accept(d->hub, conn, peer);
    if (hub_log_allow(&d->hub->log, &d->hub->ratelimit))
        HUB_INFO(&d->hub->log,
                 "Refused a connection from %.*s: its destination address matches no ListenAddress",
                 (int)peer.n, (const char *)peer.p);
    return NULL;
}

static bool is_busy(void *arg)
{
    const struct hub_listener *d = arg;
    return preauth_is_full(&d->hub->preauth);
}

static enum rc listener_open(struct hub *hub, const struct io_address *a, struct list *listeners,
                             struct err *err)
{
    struct hub_listener *d = mem_alloc(sizeof(*d));
    struct io_listener_options opt = {
        .address = *a, .arg = d, .on_accept = on_accept, .is_busy = is_busy};
    *d = (struct hub_listener){.hub = hub, .address = *a};
    enum rc rc = io_listener_bind(hub->loop, &opt, &d->listener, err);
    if (rc == RC_OK)
        list_add_tail(listeners, &d->link);
    else
        free(d);
    return rc;
}

static bool covers(const struct io_address *all, const struct io_address *a)
{
    return all->port == a->port && strcmp(all->host, strchr(a->host, ':') ? "::" : "0.0.0.0") == 0;
}

/* Move the listeners whose addresses conflict with `a` to the list `to`. */
static void take_overlapping(struct list *listeners, const struct io_address *a, struct list *to)
{
    list_each (item, listeners) {
        struct hub_listener *d = CONTAINER_OF(item, struct hub_listener, link);
        if (covers(&d->address, a) || covers(a, &d->address)) {
            list_remove(&d->link);
            list_add_tail(to, &d->link);
        }
    }
}

static void close_all(struct list *listeners)
{
    list_each (item, listeners)
        listener_close(CONTAINER_OF(item, struct hub_listener, link));
}

/* Serve this address through an existing wildcard socket on the same port. Return false if there is
 * no such socket. */
static bool serve_by_wider(struct hub *hub, const struct io_address *a, struct list *wanted)
{
    struct io_address all = {.port = a->port};
    snprintf(all.host, sizeof(all.host), "%s", strchr(a->host, ':') ? "::" : "0.0.0.0");
    struct hub_listener *d = listener_find(&hub->listeners, &all);
    if (d) {
        list_remove(&d->link);
        list_add_tail(wanted, &d->link);
        buf_clear(&d->only);
    } else if (!(d = listener_find(wanted, &all))) {
        return false;
    } else if (d->only.n == 0) {
        return true; /* the socket already accepts all addresses, as configured */
    }
    buf_append(&d->only, a->host, strlen(a->host) + 1);
    HUB_INFO(&hub->log,
             "Server listening on %s port %u. Until the hub restarts, the socket stays bound to %s "
             "and closes connections to addresses that no ListenAddress lists.",
             a->host, a->port, all.host);
    return true;
}

static void want_address(struct hub *hub, const struct io_address *a, struct list *wanted)
{
    struct hub_listener *d = listener_find(wanted, a);
    struct list in_the_way;
    struct err err = {0};
    if (!d && (d = listener_find(&hub->listeners, a))) {
        list_remove(&d->link);
        list_add_tail(wanted, &d->link);
    }
    if (d) {
        buf_clear(&d->only);
        return;
    }
    enum rc rc = listener_open(hub, a, wanted, &err);
    list_init(&in_the_way);
    if (rc == RC_ADDR_IN_USE)
        take_overlapping(&hub->listeners, a, &in_the_way);
    if (!list_empty(&in_the_way)) {
        close_all(&in_the_way);
        err = (struct err){0};
        rc = listener_open(hub, a, wanted, &err);
    }
    if (rc == RC_OK || serve_by_wider(hub, a, wanted))
        return;
    complain(hub, a, &err);
    /* `a` cannot be bound, so keep the old listeners that overlap it */
    take_overlapping(&hub->listeners, a, wanted);
}

static void want_all(struct hub *hub, const struct sshconf_listen *l, struct list *wanted)
{
    char where[SSHCONF_WHERE_MAX];
    struct addrinfo hints = {.ai_family = hub_family(hub), .ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    /* Pass the dummy port "0", because glibc accepts the host "*" only together with a port. */
    int error = getaddrinfo(l->host, "0", &hints, &all);
    if (error) {
        HUB_ERROR(&hub->log, "%s: bad addr or host: %s (%s)", sshconf_where(l->at, where), l->host,
                  gai_strerror(error));
        struct unbound name = {0};
        err_set(&name.why, RC_NOT_FOUND, "cannot listen on %s: %s; correct the name or send SIGHUP",
                l->host, gai_strerror(error));
        add_unbound(hub, name);
        return;
    }
    for (const struct addrinfo *i = all; i; i = i->ai_next) {
        struct io_address a = {.port = l->port, .exact = true};
        if (getnameinfo(i->ai_addr, i->ai_addrlen, a.host, IO_HOST_MAX, NULL, 0, NI_NUMERICHOST) ==
            0)
            want_address(hub, &a, wanted);
    }
    freeaddrinfo(all);
}

static enum rc have_any(const struct list *listeners, struct err *err)
{
    return list_empty(listeners) ? err_set(err, RC_ADDR_IN_USE, "Cannot bind any address.") : RC_OK;
}

enum rc hub_listeners_bind(struct hub *hub, struct err *err)
{
    struct list wanted;
    list_init(&wanted);
    clear_unbound(hub);
    for (size_t i = 0; i < hub->config.server->n_listens; i++)
        want_all(hub, &hub->config.server->listens[i], &wanted);
    enum rc rc = have_any(&wanted, err);
    if (rc == RC_OK)
        close_all(&hub->listeners);
    list_move_all(&hub->listeners, &wanted);
    return rc;
}

enum rc hub_listeners_start(struct hub *hub, struct err *err)
{
    list_each (item, &hub->listeners) {
        struct hub_listener *d = CONTAINER_OF(item, struct hub_listener, link);
        struct err why = {0};
        if (!d->begun && io_listener_begin(d->listener, &why) != RC_OK) {
            complain(hub, &d->address, &why);
            listener_close(d);
        }
    }
    list_each (item,
               /* Log in a separate loop, so that all sockets are listening when the first "Server
                * listening" line appears. */
               &hub->listeners) {
        struct hub_listener *d = CONTAINER_OF(item, struct hub_listener, link);
        if (!d->begun)
            HUB_INFO(&hub->log, "Server listening on %s port %u.", d->address.host,
                     io_listener_port(d->listener));
        d->begun = true;
    }
    return have_any(&hub->listeners, err);
}

/* Retry the addresses that could not be bound. Host names are not retried, because a slow DNS
 * lookup would stall every session. */
void hub_listeners_retry(struct hub *hub)
{
    bool opened = false;
    list_each (item, &hub->unbound) {
        struct unbound *u = CONTAINER_OF(item, struct unbound, link);
        if (u->address.exact && listener_open(hub, &u->address, &hub->listeners, NULL) == RC_OK) {
            opened = true;
            list_remove(item);
            free(u);
        }
    }
    if (opened)
        (void)!hub_listeners_start(hub, NULL);
}

void hub_listeners_close(struct hub *hub)
{
    clear_unbound(hub);
    close_all(&hub->listeners);
}
