/* Where the hub listens for SSH: Port and ListenAddress. As for sshd, one address is enough. */
#include "base/mem.h"
#include "hub/inner.h"

#include <netdb.h>
#include <stdlib.h>

struct door {
    struct list link;
    struct io_address address;
    struct io_listener *listener;
    bool begun;
};

static void door_close(struct door *d)
{
    io_listener_close(d->listener);
    list_remove(&d->link);
    free(d);
}

static struct door *door_find(const struct list *doors, const struct io_address *a)
{
    list_each (item, doors) {
        struct door *d = CONTAINER_OF(item, struct door, link);
        /* NOLINTNEXTLINE(clang-analyzer-core.Undefined*): it takes the head for a door */
        if (d->address.port == a->port && strcmp(d->address.host, a->host) == 0)
            return d;
    }
    return NULL;
}

static void complain(struct hub *hub, const struct io_address *a, const struct err *err)
{
    HUB_ERROR(&hub->log, "Bind to port %u on %s failed: %s%s", a->port, a->host,
              err->rc == RC_ADDR_IN_USE ? "Address already in use: " : "", err->text);
}

static void want(struct hub *hub, const struct io_address *a, struct list *wanted)
{
    struct io_listener_options opt = {.address = *a, .arg = hub, .on_accept = session_accept};
    struct door *d = door_find(&hub->doors, a);
    struct io_listener *listener;
    struct err err = {0};
    if (door_find(wanted, a))
        return;
    if (d) {
        list_remove(&d->link);
    } else if (io_listener_bind(hub->loop, &opt, &listener, &err) == RC_OK) {
        d = mem_alloc(sizeof(*d));
        *d = (struct door){.address = *a, .listener = listener};
    } else {
        complain(hub, a, &err);
        return;
    }
    list_add_tail(wanted, &d->link);
}

static void want_all(struct hub *hub, const struct sshconf_listen *l, struct list *wanted)
{
    char where[SSHCONF_WHERE_MAX];
    struct addrinfo hints = {.ai_family = hub_family(hub), .ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    int error = getaddrinfo(l->host, NULL, &hints, &all);
    if (error) {
        HUB_ERROR(&hub->log, "%s: bad addr or host: %s (%s)", sshconf_where(l->at, where), l->host,
                  gai_strerror(error));
        return;
    }
    for (const struct addrinfo *i = all; i; i = i->ai_next) {
        struct io_address a = {.port = l->port, .exact = true};
        if (getnameinfo(i->ai_addr, i->ai_addrlen, a.host, IO_HOST_MAX, NULL, 0, NI_NUMERICHOST) ==
            0)
            want(hub, &a, wanted);
    }
    freeaddrinfo(all);
}

static enum rc have_any(const struct list *doors, struct err *err)
{
    return list_empty(doors) ? err_set(err, RC_ADDR_IN_USE, "Cannot bind any address.") : RC_OK;
}

enum rc doors_bind(struct hub *hub, struct err *err)
{
    struct list wanted;
    list_init(&wanted);
    for (size_t i = 0; i < hub->config.server->n_listens; i++)
        want_all(hub, &hub->config.server->listens[i], &wanted);
    enum rc rc = have_any(&wanted, err);
    if (rc == RC_OK)
        doors_close(hub);
    list_move_all(&hub->doors, &wanted);
    return rc;
}

enum rc doors_begin(struct hub *hub, struct err *err)
{
    list_each (item, &hub->doors) {
        struct door *d = CONTAINER_OF(item, struct door, link);
        struct err why = {0};
        if (!d->begun && io_listener_begin(d->listener, &why) != RC_OK) {
            complain(hub, &d->address, &why);
            door_close(d);
        }
    }
    list_each (item, &hub->doors) { /* whoever waits for the first of these lines finds all open */
        struct door *d = CONTAINER_OF(item, struct door, link);
        if (!d->begun)
            HUB_INFO(&hub->log, "Server listening on %s port %u.", d->address.host,
                     io_listener_port(d->listener));
        d->begun = true;
    }
    return have_any(&hub->doors, err);
}

void doors_close(struct hub *hub)
{
    list_each (item, &hub->doors)
        door_close(CONTAINER_OF(item, struct door, link));
}
