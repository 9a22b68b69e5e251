#include "net/io/source_address.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "net/io/dial.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct origin {
    struct io_route route;
    struct io_loop *loop;
    struct io_address address;
};

static bool is_local(const struct io_address *address)
{
    struct io_sockaddr all[IO_SOCKADDRS_MAX];
    size_t n = 0;
    if (io_address_resolve(address, all, &n, NULL) != RC_OK)
        return false;
    int fd = socket(all[0].any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool bound = bind(fd, &all[0].any, all[0].len) == 0;
    close(fd);
    return bound;
}

static bool can_reach(const struct io_address *from, const char *host)
{
    uint8_t unused[16];
    size_t bytes = ip_parse(host, unused);
    return bytes == 0 || bytes == ip_parse(from->host, unused);
}

static void *dial(struct io_route *route, const struct io_dial_options *given)
{
    struct origin *o = CONTAINER_OF(route, struct origin, route);
    struct io_dial_options opt = *given;
    opt.direct = true;
    if (!opt.path && can_reach(&o->address, opt.host) && is_local(&o->address))
        opt.from = o->address.host;
    return io_dial(o->loop, &opt);
}

static void cancel(void *attempt)
{
    io_dial_cancel(attempt);
}

static void drain(struct io_route *route)
{
    (void)route; /* nothing to do: these are ordinary sockets, which the loop shuts down itself */
}

static void release(struct io_route *route)
{
    free(CONTAINER_OF(route, struct origin, route));
}

void io_dial_from(struct io_loop *loop, const char *address)
{
    struct origin *o = mem_alloc(sizeof(*o));
    *o = (struct origin){.route = {dial, cancel, drain, release, .replaceable = true},
                         .loop = loop,
                         .address.exact = true};
    snprintf(o->address.host, sizeof(o->address.host), "%s", address);
    io_dial_set_route(loop, &o->route);
}
