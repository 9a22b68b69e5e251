/* An endpoint as a real port or socket. It stays bound while its owner is away, so that no other
 * program takes its place, and hangs up on whoever comes then. */
#include "base/mem.h"
#include "hub/inner.h"

#include <stdio.h>
#include <stdlib.h>

#define SOCKETS 4 /* that it costs: two listeners, each with a spare descriptor */

struct publication {
    char *how; /* the addresses, or the mask */
    struct io_listener *listeners[2];
    struct keeper_call *call;
    struct err failure; /* of that call */
};

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct endpoint *e = arg;
    struct io_sockaddr remote = io_conn_remote(c);
    struct ssh_place from = {.port = io_sockaddr_port(&remote)};
    (void)peer;
    if (list_empty(&e->claims) || tenant_has_room(e->owner, TENANT_CHANNEL, NULL) != RC_OK)
        return NULL;
    io_sockaddr_host(&remote, from.name);
    return forward_accept(e, &from);
}

static enum rc bind_port(struct endpoint *e, const char *host, struct io_listener **out,
                         struct err *err)
{
    struct io_listener *l;
    struct io_listener_options opt = {
        .address = {.port = e->is.name.port, .exact = true}, .arg = e, .on_accept = on_accept};
    snprintf(opt.address.host, sizeof(opt.address.host), "%s", host);
    enum rc rc = io_listener_bind(e->hub->loop, &opt, &l, err);
    if (rc == RC_OK && (rc = io_listener_begin(l, err)) != RC_OK)
        io_listener_close(l);
    if (rc == RC_OK)
        *out = l;
    return rc;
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

/* One family is enough, as for sshd. But not if a program has the other: the endpoint would get a
 * part of that program's visitors. */
static enum rc bind_ports(struct endpoint *e, const struct permit_listening *l, struct err *err)
{
    struct io_listener **listeners = e->publication->listeners;
    struct err why = {0};
    /* Whichever address it binds, keys that open localhost would be led to it. */
    if (l->bind_count == 1 && !e->hub->permit.strict &&
        (is_in_use(e, "127.0.0.1") || is_in_use(e, "::1")))
        return err_set(err, RC_ADDR_IN_USE,
                       "bind [localhost]:%u: Address already in use; choose another port",
                       l->name.port);
    for (size_t i = 0; i < l->bind_count; i++)
        if (bind_port(e, l->binds[i], &listeners[i], &why) == RC_ADDR_IN_USE &&
            !e->hub->permit.strict)
            return err_set(err, RC_ADDR_IN_USE,
                           "bind [%s]:%u: Address already in use; choose another port", l->binds[i],
                           l->name.port);
    return listeners[0] || listeners[1] ? RC_OK : err_set(err, why.rc, "%s", why.text);
}

static void on_bound(void *arg, int fd, const struct err *err)
{
    struct endpoint *e = arg;
    struct publication *p = e->publication;
    struct io_listener_options opt = {
        .address.kind = IO_ADDRESS_UNIX, .arg = e, .on_accept = on_accept};
    snprintf(opt.address.path, IO_PATH_MAX, "%.*s", IO_PATH_MAX - 1, e->is.name.name);
    p->call = NULL;
    p->failure = *err;
    if (err->rc == RC_OK &&
        io_listener_adopt(e->hub->loop, &opt, fd, &p->listeners[0], &p->failure) != RC_OK)
        keeper_unbind(e->hub->keeper, e->is.name.name);
    if (p->failure.rc != RC_OK && e->line.n > 0) /* else a request waits to hear it */
        HUB_ERROR(&e->hub->log, "Cannot publish %s: %s", e->is.name.name, p->failure.text);
}

static char *describe(const struct permit_listening *l, const struct sshconf_rules *rules)
{
    if (l->name.is_path)
        return mem_printf("%o", rules->stream_local_bind_mask.value);
    return mem_printf("%s %s", l->binds[0], l->bind_count > 1 ? l->binds[1] : "");
}

static void begin(struct endpoint *e, const struct permit_listening *l,
                  const struct sshconf_rules *rules, struct sshconf_connection from)
{
    struct keeper_socket s = {e->is.account, e->is.name.name, rules->stream_local_bind_mask.value,
                              rules->stream_local_bind_unlink.value, from};
    struct publication *p = e->publication = mem_zalloc(sizeof(*p));
    p->how = describe(l, rules);
    e->is.published = true;
    e->owner->sockets += SOCKETS;
    if (l->name.is_path)
        p->call = keeper_bind(e->hub->keeper, &s, on_bound, e);
    else
        (void)bind_ports(e, l, &p->failure);
}

enum rc publish(struct endpoint *e, const struct permit_listening *listening,
                const struct sshconf_rules *rules, struct sshconf_connection from, struct err *err)
{
    AUTO(mem_free_at) char *how = listening->published ? describe(listening, rules) : NULL;
    if (!how || (e->publication && strcmp(e->publication->how, how) != 0))
        unpublish(e);
    if (!how)
        return RC_OK;
    if (!e->publication)
        begin(e, listening, rules, from);
    const struct publication *p = e->publication;
    if (p->failure.rc == RC_OK)
        return p->call ? RC_AGAIN : RC_OK;
    enum rc rc =
        err_set(err, p->failure.rc == RC_AGAIN ? RC_LIMIT : p->failure.rc, "%s", p->failure.text);
    unpublish(e);
    return rc;
}

void unpublish(struct endpoint *e)
{
    struct publication *p = e->publication;
    if (!p)
        return;
    keeper_cancel(p->call);
    if (e->is.name.is_path && p->listeners[0])
        keeper_unbind(e->hub->keeper, e->is.name.name);
    for (size_t i = 0; i < ARRAY_LEN(p->listeners); i++)
        if (p->listeners[i])
            io_listener_close(p->listeners[i]);
    e->owner->sockets -= SOCKETS;
    e->is.published = false;
    e->publication = NULL;
    free(p->how);
    free(p);
}
