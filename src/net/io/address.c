#include "net/io/address.h"

#include "core/base/cc.h"
#include "core/base/ip.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

/* etcd and resolvers treat all spellings of localhost alike (RFC 6761 6.3). */
bool io_host_is_localhost(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || strcasecmp(host, "localhost.") == 0;
}

static struct io_sockaddr sockaddr_v4(struct in_addr addr, uint16_t port)
{
    struct io_sockaddr sa = {.len = sizeof(struct sockaddr_in)};
    sa.in = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = addr};
    return sa;
}

static struct io_sockaddr sockaddr_v6(struct in6_addr addr, uint16_t port)
{
    struct io_sockaddr sa = {.len = sizeof(struct sockaddr_in6)};
    sa.in6 =
        (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(port), .sin6_addr = addr};
    return sa;
}

static bool is_any(const struct io_sockaddr *sa)
{
    return sa->any.sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&sa->in6.sin6_addr);
}

static enum rc resolve_unix(const struct io_address *a, struct io_sockaddr *out, struct err *err)
{
    size_t n = strnlen(a->path, sizeof(a->path));
    if (n == 0 || n == sizeof(a->path))
        return err_set(
            err, RC_INVALID,
            "the path of a Unix socket must be 1 to %zu bytes long; choose a shorter path",
            sizeof(a->path) - 1);
    *out = (struct io_sockaddr){.len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n + 1)};
    out->un.sun_family = AF_UNIX;
    memcpy(out->un.sun_path, a->path, n + 1);
    return RC_OK;
}

/* The zone after the "%" is the name or the index of an interface (RFC 4007 11.2). */
static enum rc resolve_zone(const char *host, struct sockaddr_in6 *out, struct err *err)
{
    const char *zone = strchr(host, '%');
    if (!zone)
        return RC_OK;
    zone++;
    unsigned index = if_nametoindex(zone);
    if (index == 0 && zone[strspn(zone, "0123456789")] == '\0')
        index = (unsigned)strtoul(zone, NULL, 10);
    if (index == 0)
        return err_set(err, RC_INVALID,
                       "cannot listen on %s: this machine has no interface %s; `ip link` lists "
                       "them",
                       host, zone);
    out->sin6_scope_id = index;
    return RC_OK;
}

enum rc io_address_resolve(const struct io_address *a, struct io_sockaddr out[IO_SOCKADDRS_MAX],
                           size_t *count, struct err *err)
{
    if (a->kind == IO_ADDRESS_UNIX) {
        enum rc rc = resolve_unix(a, &out[0], err);
        if (rc == RC_OK)
            *count = 1;
        return rc;
    }
    struct in_addr v4;
    struct in6_addr v6;
    bool is_v4 = inet_pton(AF_INET, a->host, &v4) == 1;
    char address[IP_TEXT_MAX];
    bool is_v6 = inet_pton(AF_INET6, ip_without_zone(a->host, address), &v6) == 1;
    if (is_v6 && IN6_IS_ADDR_V4MAPPED(&v6)) { /* treat an IPv4-mapped address as IPv4 */
        memcpy(&v4, &v6.s6_addr[12], sizeof(v4));
        is_v4 = true;
    }
    *count = 1;
    if (io_host_is_localhost(a->host)) {
        out[0] = sockaddr_v4((struct in_addr){htonl(INADDR_LOOPBACK)}, a->port);
        out[1] = sockaddr_v6(in6addr_loopback, a->port);
        *count = 2;
    } else if (a->host[0] == '\0' || (is_v4 && !a->exact && v4.s_addr == htonl(INADDR_ANY))) {
        out[0] = sockaddr_v6(in6addr_any, a->port);
    } else if (is_v4) {
        out[0] = sockaddr_v4(v4, a->port);
    } else if (is_v6) {
        out[0] = sockaddr_v6(v6, a->port);
        return resolve_zone(a->host, &out[0].in6, err);
    } else {
        *count = 0;
        return err_set(err, RC_INVALID,
                       "cannot listen on %s: host names are not accepted; use an IP address of "
                       "this machine, 0.0.0.0 for all addresses, or localhost",
                       a->host);
    }
    return RC_OK;
}

bool io_address_is_any(const struct io_address *a)
{
    struct io_sockaddr of[IO_SOCKADDRS_MAX] = {0};
    size_t n = 0;
    return a->kind == IO_ADDRESS_TCP && io_address_resolve(a, of, &n, NULL) == RC_OK &&
           is_any(&of[0]);
}

static bool is_same(const struct io_sockaddr *a, const struct io_sockaddr *b)
{
    if (a->any.sa_family != b->any.sa_family)
        return false;
    if (a->any.sa_family == AF_INET)
        return a->in.sin_addr.s_addr == b->in.sin_addr.s_addr;
    return memcmp(&a->in6.sin6_addr, &b->in6.sin6_addr, sizeof(struct in6_addr)) == 0 &&
           a->in6.sin6_scope_id == b->in6.sin6_scope_id;
}

bool io_host_is_own(const char *host)
{
    struct io_address a = {.kind = IO_ADDRESS_TCP};
    struct io_sockaddr wanted[IO_SOCKADDRS_MAX] = {0};
    struct ifaddrs *all = NULL;
    size_t n = 0;
    snprintf(a.host, sizeof(a.host), "%s", host);
    if (io_address_resolve(&a, wanted, &n, NULL) != RC_OK || getifaddrs(&all) != 0)
        return false;
    bool own = io_sockaddr_is_loopback(wanted);
    for (const struct ifaddrs *i = all; i && !own; i = i->ifa_next) {
        struct io_sockaddr has = {0};
        if (!i->ifa_addr || i->ifa_addr->sa_family != wanted->any.sa_family)
            continue;
        memcpy(&has, i->ifa_addr, wanted->len);
        own = is_same(&has, wanted);
    }
    freeifaddrs(all);
    return own;
}

/* Connect a UDP socket to `host`, and look at the source address that the kernel chooses. If `host`
 * is an address of this machine, the source is that same address or a loopback address. This sends
 * no packet. Unlike getifaddrs, it also works where netlink sockets are forbidden. */
bool io_ip_is_own(const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *to;
    struct io_sockaddr from = {.len = sizeof(from.un)};
    char source[IO_PEER_TEXT_MAX] = "";
    if (getaddrinfo(host, "9", &hints, &to) != 0)
        return false;
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
        getsockname(fd, &from.any, &from.len) == 0)
        io_sockaddr_host(&from, source);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(to);
    return *source && (io_sockaddr_is_loopback(&from) || strcmp(source, host) == 0);
}

/* With SO_DONTROUTE, the kernel connects an IPv4 socket only to a directly attached network. IPv6
 * ignores that option, so the address must share its /64 with the chosen source address. */
bool io_ip_is_neighbor(const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
    const int one = 1;
    struct addrinfo *to;
    struct io_sockaddr from = {.len = sizeof(from.un)};
    if (io_ip_is_own(host) || getaddrinfo(host, "9", &hints, &to) != 0)
        return false;
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_near = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_DONTROUTE, &one, sizeof(one)) == 0 &&
                   connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
                   getsockname(fd, &from.any, &from.len) == 0;
    if (is_near && to->ai_family == AF_INET6) {
        struct sockaddr_in6 in6;
        memcpy(&in6, to->ai_addr, sizeof(in6));
        is_near = memcmp(&in6.sin6_addr, &from.in6.sin6_addr, 8) == 0;
    }
    if (fd >= 0)
        close(fd);
    freeaddrinfo(to);
    return is_near;
}

bool io_address_covers(const struct io_address *a, const struct io_address *b)
{
    struct io_sockaddr as[IO_SOCKADDRS_MAX] = {0};
    struct io_sockaddr bs[IO_SOCKADDRS_MAX] = {0};
    size_t an = 0;
    size_t bn = 0;
    if (a->kind != b->kind)
        return false;
    if (a->kind == IO_ADDRESS_UNIX)
        return strcmp(a->path, b->path) == 0;
    if (a->port != b->port || a->port == 0 || io_address_resolve(a, as, &an, NULL) != RC_OK ||
        io_address_resolve(b, bs, &bn, NULL) != RC_OK)
        return false;
    size_t covered = 0;
    for (size_t i = 0; i < an; i++)
        for (size_t j = 0; j < bn; j++)
            covered += is_any(&as[i]) || is_same(&as[i], &bs[j]);
    return covered == bn;
}

void io_address_text(const struct io_address *a, char *out, size_t cap)
{
    if (a->kind == IO_ADDRESS_UNIX)
        snprintf(out, cap, "%s", a->path);
    else if (strchr(a->host, ':'))
        snprintf(out, cap, "[%s]:%u", a->host, (unsigned)a->port);
    else
        snprintf(out, cap, "%s:%u", a->host, (unsigned)a->port);
}

void io_sockaddr_text(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX])
{
    char host[IO_PEER_TEXT_MAX];
    io_sockaddr_host(sa, host);
    if (!*host)
        snprintf(out, IO_PEER_TEXT_MAX, "@");
    else
        snprintf(out, IO_PEER_TEXT_MAX, strchr(host, ':') ? "[%.*s]:%u" : "%.*s:%u",
                 INET6_ADDRSTRLEN, host, io_sockaddr_port(sa));
}

void io_sockaddr_host(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX])
{
    const struct in6_addr *v6 = &sa->in6.sin6_addr;
    *out = '\0';
    if (sa->any.sa_family == AF_INET)
        inet_ntop(AF_INET, &sa->in.sin_addr, out, IO_PEER_TEXT_MAX);
    else if (sa->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(v6))
        inet_ntop(AF_INET, &v6->s6_addr[12], out, IO_PEER_TEXT_MAX);
    else if (sa->any.sa_family == AF_INET6)
        inet_ntop(AF_INET6, v6, out, IO_PEER_TEXT_MAX);
}

void io_sockaddr_host_and_zone(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX])
{
    if (sa->any.sa_family != AF_INET6 || sa->in6.sin6_scope_id == 0 ||
        getnameinfo(&sa->any, sizeof(sa->in6), out, IO_PEER_TEXT_MAX, NULL, 0, NI_NUMERICHOST) != 0)
        io_sockaddr_host(sa, out);
}

bool io_sockaddr_is_loopback(const struct io_sockaddr *sa)
{
    if (sa->any.sa_family == AF_INET)
        return ntohl(sa->in.sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    const struct in6_addr *v6 = &sa->in6.sin6_addr;
    return sa->any.sa_family == AF_INET6 &&
           (IN6_IS_ADDR_LOOPBACK(v6) ||
            (IN6_IS_ADDR_V4MAPPED(v6) && v6->s6_addr[12] == IN_LOOPBACKNET));
}

uint16_t io_sockaddr_port(const struct io_sockaddr *sa)
{
    if (sa->any.sa_family == AF_INET)
        return ntohs(sa->in.sin_port);
    if (sa->any.sa_family == AF_INET6)
        return ntohs(sa->in6.sin6_port);
    return 0;
}

void io_sockaddr_set_port(struct io_sockaddr *sa, uint16_t port)
{
    if (sa->any.sa_family == AF_INET)
        sa->in.sin_port = htons(port);
    else if (sa->any.sa_family == AF_INET6)
        sa->in6.sin6_port = htons(port);
}
