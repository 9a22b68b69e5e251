/* Publishes a tunnel endpoint, that is, binds a real port or Unix socket for it. The socket stays
 * bound while the endpoint's owner is not connected, so that no other program can take it. Incoming
 * connections are closed immediately during that time. */
#include "core/base/mem.h"
#include "ssh/hub/inner.h"

#include <stdio.h>
#include <stdlib.h>

#define SOCKETS 2 /* file descriptors per listener: the socket and one spare */

struct binding {
    struct list link;
    struct endpoint *endpoint;
    struct io_listener *listener;
    char address[]; /* "" for a Unix socket */
};

struct publication {
    struct list bindings;
    size_t n_bindings;
    uint32_t mask; /* StreamLocalBindMask of a Unix socket */
    struct monitor_call *call;
    struct err failure; /* the error from `call` */
};

static bool is_claimed(const struct binding *b)
{
    list_each (item, &b->endpoint->claims)
        if (!*b->address || claim_binds(CONTAINER_OF(item, struct claim, in_endpoint), b->address))
            return true;
    return false;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    const struct binding *b = arg;
    struct io_sockaddr remote = io_conn_remote(c);
    struct address from = {.port = io_sockaddr_port(&remote)};
    (void)peer;
    if (!is_claimed(b) || tenant_has_room(b->endpoint->owner, TENANT_CHANNEL, NULL) != RC_OK) {
        b->endpoint->hub->counts.failures++;
        return NULL;
    }
    io_sockaddr_host(&remote, from.name);
    return forward_accept(b->endpoint, &from, b->address);
}

static struct binding *binding_new(struct endpoint *e, const char *address)
{
    struct binding *b = mem_zalloc(sizeof(*b) + strlen(address) + 1);
    b->endpoint = e;
    memcpy(b->address, address, strlen(address) + 1);
    list_add_tail(&e->publication->bindings, &b->link);
    e->publication->n_bindings++;
    e->owner->sockets += SOCKETS;
    return b;
}

static void binding_free(struct binding *b)
{
    if (b->listener)
        io_listener_close(b->listener);
    list_remove(&b->link);
    b->endpoint->publication->n_bindings--;
    b->endpoint->owner->sockets -= SOCKETS;
    free(b);
}

/* ---- TCP ports ---- */

static enum rc bind_port(struct endpoint *e, const char *host, struct err *err)
{
    list_each (item, &e->publication->bindings)
        if (strcmp(CONTAINER_OF(item, struct binding, link)->address, host) == 0)
            return RC_OK;
    if (e->publication->n_bindings == HUB_ADDRESSES_MAX)
        return err_set(err, RC_LIMIT,
                       "port %u is already published on %u addresses of the hub, which is the "
                       "limit; choose another port",
                       e->is.name.port, HUB_ADDRESSES_MAX);
    if (e->publication->n_bindings >= 2 && tenant_has_room(e->owner, TENANT_CHANNEL, err) != RC_OK)
        return RC_LIMIT;
    struct binding *b = binding_new(e, host);
    struct io_listener_options opt = {.address = {.port = e->is.name.port, .exact = true},
                                      .share = e->owner->account->io,
                                      .arg = b,
                                      .on_accept = on_accept};
    snprintf(opt.address.host, sizeof(opt.address.host), "%s", host);
    enum rc rc = io_listener_bind(e->hub->loop, &opt, &b->listener, err);
    if (rc == RC_OK)
        rc = io_listener_begin(b->listener, err);
    if (rc != RC_OK)
        binding_free(b);
    return rc;
}

/* Unbind the addresses that none of the endpoint's remote forwards uses, except those in l->binds.
 * `l` may be NULL. */
static void trim(struct endpoint *e, const struct permit_listening *l)
{
    list_each (item, &e->publication->bindings) {
        struct binding *b = CONTAINER_OF(item, struct binding, link);
        bool wanted =
            l && (strcmp(b->address, l->binds[0]) == 0 || strcmp(b->address, l->binds[1]) == 0);
        if (!wanted && !is_claimed(b))
            binding_free(b);
    }
}

static bool is_in_use(const struct endpoint *e, const char *host)
{
    struct io_listener *l;
    struct io_listener_options opt = {.address = {.port = e->is.name.port, .exact = true},
                                      .on_accept = on_accept};
    snprintf(opt.address.host, sizeof(opt.address.host), "%s", host);
    enum rc rc = io_listener_bind(e->hub->loop, &opt, &l, NULL);
    if (rc == RC_OK)
        io_listener_close(l);
    return rc == RC_ADDR_IN_USE;
}

/* Bind the port on the addresses in `l`. As in sshd, one successful bind (IPv4 or IPv6) is enough.
 * But fail if another program already uses the port on either address, because the endpoint would
 * receive some connections meant for that program. --strict-openssh disables this check. */
static enum rc bind_ports(struct endpoint *e, const struct permit_listening *l, struct err *err)
{
    struct err why = {0};
    bool bound = false;
    trim(e, l);
    /* Refuse the port if another program listens on it on loopback, even if we bind a different
     * address. Otherwise, clients that ask the hub for localhost:PORT would reach this endpoint
     * instead of that program. */
    if (l->bind_count == 1 && e->publication->n_bindings == 0 && !e->hub->permit.strict &&
        (is_in_use(e, "127.0.0.1") || is_in_use(e, "::1")))
        return err_set(err, RC_ADDR_IN_USE,
                       "bind [localhost]:%u: Address already in use; choose another port",
                       l->name.port);
    size_t before = e->publication->n_bindings;
    for (size_t i = 0; i < l->bind_count; i++) {
        enum rc rc = bind_port(e, l->binds[i], &why);
        if (rc == RC_ADDR_IN_USE && !e->hub->permit.strict) {
            /* If the first address (IPv4 or IPv6) was just bound, unbind it. */
            if (e->publication->n_bindings > before)
                binding_free(CONTAINER_OF(e->publication->bindings.prev, struct binding, link));
            return err_set(err, RC_ADDR_IN_USE,
                           "bind [%s]:%u: Address already in use; choose another port", l->binds[i],
                           l->name.port);
        }
        bound = bound || rc == RC_OK;
    }
    return bound ? RC_OK : err_set(err, why.rc, "%s", why.text);
}

/* ---- Unix sockets ---- */

static void on_bound(void *arg, int fd, const struct err *err)
{
    struct binding *b = arg;
    struct endpoint *e = b->endpoint;
    struct publication *p = e->publication;
    struct io_listener_options opt = {.address.kind = IO_ADDRESS_UNIX,
                                      .share = e->owner->account->io,
                                      .arg = b,
                                      .on_accept = on_accept};
    snprintf(opt.address.path, IO_PATH_MAX, "%.*s", IO_PATH_MAX - 1, e->is.name.name);
    p->call = NULL;
    p->failure = *err;
    if (err->rc == RC_OK &&
        io_listener_adopt(e->hub->loop, &opt, fd, &b->listener, &p->failure) != RC_OK)
        monitor_unbind(e->hub->monitor, e->is.name.name);
    /* Report a failed bind, unless the endpoint is new (e->line is empty). For a new endpoint, the
     * client's listen request is still pending, and its handler reports the error. */
    if (p->failure.rc != RC_OK && e->line.n > 0)
        publish_report(e, p->failure.text);
}

static enum rc bind_socket(struct endpoint *e, const struct sshconf_rules *rules,
                           struct sshconf_connection from, struct err *err)
{
    struct publication *p = e->publication;
    struct monitor_socket s = {e->is.account, e->is.name.name, p->mask,
                               rules->stream_local_bind_unlink.value, from};
    if (p->n_bindings == 0)
        p->call = monitor_bind(e->hub->monitor, &s, on_bound, binding_new(e, ""));
    if (p->failure.rc == RC_OK)
        return p->call ? RC_AGAIN : RC_OK;
    return err_set(err, p->failure.rc == RC_AGAIN ? RC_LIMIT : p->failure.rc, "%s",
                   p->failure.text);
}

/* ---- Entry points ---- */

enum rc publish(struct endpoint *e, const struct permit_listening *listening,
                const struct sshconf_rules *rules, struct sshconf_connection from, struct err *err)
{
    bool is_path = listening->name.is_path;
    uint32_t mask = is_path ? rules->stream_local_bind_mask.value : 0;
    if (!listening->published || (e->publication && e->publication->mask != mask))
        unpublish(e);
    if (!listening->published)
        return RC_OK;
    if (!e->publication) {
        e->publication = mem_zalloc(sizeof(*e->publication));
        e->publication->mask = mask;
        list_init(&e->publication->bindings);
        e->is.published = true;
    }
    enum rc rc = is_path ? bind_socket(e, rules, from, err) : bind_ports(e, listening, err);
    if (rc == RC_OK || rc == RC_AGAIN)
        return rc;
    /* The bind failed. Unbind the port's addresses, except those that other forwards use. */
    if (!is_path)
        trim(e, NULL);
    if (is_path || e->publication->n_bindings == 0)
        unpublish(e);
    return rc;
}

void publish_trim(struct endpoint *e)
{
    if (e->publication && !list_empty(&e->claims))
        trim(e, NULL);
}

void unpublish(struct endpoint *e)
{
    struct publication *p = e->publication;
    if (!p)
        return;
    monitor_cancel(p->call);
    list_each (item, &p->bindings) {
        struct binding *b = CONTAINER_OF(item, struct binding, link);
        if (e->is.name.is_path && b->listener)
            monitor_unbind(e->hub->monitor, e->is.name.name);
        binding_free(b);
    }
    e->is.published = false;
    e->publication = NULL;
    free(p);
}

void publish_report(struct endpoint *e, const char *failure)
{
    char name[ADDRESS_TEXT_MAX];
    if (failure && (!e->publish_failure || strcmp(failure, e->publish_failure) != 0))
        HUB_ERROR(&e->hub->log, "Cannot publish tunnel endpoint %s: %s",
                  address_format(&e->is.name, name), failure);
    free(e->publish_failure);
    e->publish_failure = failure ? mem_strdup(failure) : NULL;
}
