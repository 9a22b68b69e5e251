#include "setup/node/host.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/os/nss.h"
#include "core/text/outbound.h"
#include "net/io/address.h"
#include "pki/ca/names.h"
#include "setup/authority/authority.h"
#include "setup/authority/member_url.h"
#include "setup/command/setup.h"

#include <ctype.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <unistd.h>

#define OWN_ADDRESSES_MAX 32 /* further addresses are not offered */

/* ---- Names ---- */

/* "ca" is the CA directory beside an ordinary user's members. */
static enum rc check_name(const char *name, struct err *err)
{
    if (strcmp(name, "ca") == 0)
        return err_set(err, RC_INVALID, "the name \"ca\" is reserved");
    return authority_check_name(TOKEN_MEMBER, name, err);
}

const char *host_member_name(struct setup *s, const char *host_name)
{
    char name[HOST_NAME_BYTES_MAX + 1];
    size_t n = 0;
    bool numeric = ip_is_address(host_name);
    for (const char *at = host_name; *at && (numeric || *at != '.') && n < sizeof(name) - 1; at++) {
        unsigned char c = (unsigned char)*at;
        if (c < 0x80 && isalnum(c))
            name[n++] = (char)(c | 0x20); /* lower case; digits already have this bit */
        else if (n > 0 && name[n - 1] != '-')
            name[n++] = '-';
    }
    n -= n > 0 && name[n - 1] == '-';
    name[n] = '\0';
    if (n == 0)
        return "member";
    return setup_text(s, "%s%s", check_name(name, &(struct err){0}) == RC_OK ? "" : "m-", name);
}

enum rc host_choose_name(struct setup *s, const char **out)
{
    char host_name[IO_HOST_MAX] = "";
    const char *given = s->options.name;
    if (!given) {
        (void)gethostname(host_name, sizeof(host_name) - 1);
        *out = host_member_name(s, host_name);
        return RC_OK;
    }
    if (check_name(given, &s->err) == RC_OK) {
        *out = given;
        return RC_OK;
    }
    setup_advise(s, "Use another name:");
    setup_advise(s, "  %s", setup_command(s, "name", host_member_name(s, given)));
    return RC_INVALID;
}

/* ---- This machine's addresses ---- */

struct own_address {
    char text[IO_PEER_TEXT_MAX];
    char device[IF_NAMESIZE];
    int rank; /* only the addresses of the lowest rank are offered */
};

struct own_addresses {
    struct own_address v[OWN_ADDRESSES_MAX];
    size_t n;
};

static struct io_sockaddr sockaddr_of(const struct sockaddr *sa)
{
    struct io_sockaddr copy = {.len =
                                   sa->sa_family == AF_INET ? sizeof(copy.in) : sizeof(copy.in6)};
    memcpy(&copy.in6, sa, copy.len);
    return copy;
}

/* These bridges lead only to the containers and virtual machines of this machine. */
static bool is_guest_bridge(const char *device)
{
    static const char *const prefixes[] = {"docker", "br-",    "virbr",   "lxcbr",   "lxdbr",
                                           "podman", "cni",    "flannel", "cilium_", "kube-",
                                           "tunl",   "vxlan.", "vboxnet", "vmnet",   "incusbr"};
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (slice_has_prefix(slice_str(device), slice_str(prefixes[i])))
            return true;
    return false;
}

static bool is_link_local(const struct io_sockaddr *sa)
{
    return sa->any.sa_family == AF_INET ? ntohl(sa->in.sin_addr.s_addr) >> 16 == 0xa9fe
                                        : IN6_IS_ADDR_LINKLOCAL(&sa->in6.sin6_addr);
}

static void list_own(struct own_addresses *out)
{
    struct ifaddrs *all = NULL;
    out->n = 0;
    if (getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *i = all; i && out->n < OWN_ADDRESSES_MAX; i = i->ifa_next) {
        int family = i->ifa_addr ? i->ifa_addr->sa_family : AF_UNSPEC;
        if ((family != AF_INET && family != AF_INET6) || !(i->ifa_flags & IFF_UP))
            continue;
        struct io_sockaddr sa = sockaddr_of(i->ifa_addr);
        if (io_sockaddr_is_loopback(&sa) || is_link_local(&sa))
            continue;
        struct own_address *a = &out->v[out->n++];
        io_sockaddr_host(&sa, a->text);
        snprintf(a->device, sizeof(a->device), "%s", i->ifa_name);
        bool secondary = is_guest_bridge(i->ifa_name) || (i->ifa_flags & IFF_LOOPBACK);
        a->rank = (secondary ? 2 : 0) + (family == AF_INET6);
    }
    freeifaddrs(all);
}

/* Keep the addresses that other machines most probably use. */
static void list_best(struct own_addresses *out)
{
    int best = 1;
    size_t kept = 0;
    list_own(out);
    for (size_t i = 0; i < out->n; i++)
        best = out->v[i].rank < best ? out->v[i].rank : best;
    for (size_t i = 0; i < out->n; i++)
        if (out->v[i].rank == best)
            out->v[kept++] = out->v[i];
    out->n = kept;
}

static void offer(struct setup *s, const struct own_addresses *own)
{
    if (s->token && *s->token->host) {
        setup_advise(s,
                     "This token is only for the host %s. Use it there, or create a token for "
                     "any host where the CA is:",
                     s->token->host);
        setup_advise(s, "  moat invite --member");
        return;
    }
    if (own->n == 0 && s->has_remote_members) {
        setup_advise(
            s, "This machine has no address that other machines can reach. Check its network.");
        return;
    }
    setup_advise(s, "Choose the address that the other members and the clients can reach:");
    for (size_t i = 0; i < own->n; i++)
        setup_advise(s, "  %s    # %s", setup_command(s, "address", own->v[i].text),
                     own->v[i].device);
    if (!s->has_remote_members)
        setup_advise(s, "  %s    # only this machine", setup_command(s, "address", "127.0.0.1"));
}

enum rc host_check_reachable(struct setup *s, const char *address)
{
    struct own_addresses own;
    if (!s->has_remote_members || !host_is_loopback(address))
        return RC_OK;
    list_best(&own);
    offer(s, &own);
    return err_set(&s->err, RC_INVALID,
                   "%s is a loopback address, which the members on other machines cannot reach",
                   address);
}

enum rc host_choose_address(struct setup *s, const char **out)
{
    struct own_addresses own;
    list_best(&own);
    if (own.n > 1) {
        offer(s, &own);
        return err_set(&s->err, RC_INVALID, "this machine has several addresses");
    }
    *out = setup_text(s, "%s", own.n == 1 ? own.v[0].text : "127.0.0.1");
    return RC_OK;
}

const char *host_suggest_address(struct arena *arena)
{
    struct own_addresses own;
    list_best(&own);
    return own.n == 1 ? arena_string(arena, slice_str(own.v[0].text)) : "ADDRESS";
}

/* ---- Given addresses ---- */

/* Returns getaddrinfo's error code. */
static int resolves_to_own(const char *host, bool *own)
{
    struct addrinfo *all = NULL;
    *own = false;
    if (outbound_is_host(slice_str(host)))
        return EAI_NONAME;
    int error = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    for (const struct addrinfo *i = error ? NULL : all; i && !*own; i = i->ai_next) {
        char text[IO_PEER_TEXT_MAX];
        struct io_sockaddr sa = sockaddr_of(i->ai_addr);
        io_sockaddr_host(&sa, text);
        *own = io_sockaddr_is_loopback(&sa) || io_host_is_own(text);
    }
    if (!error)
        freeaddrinfo(all);
    return error;
}

static const char *canonical(struct setup *s, const char *given)
{
    struct slice text = text_trim(slice_str(given));
    uint8_t bytes[16];
    char ip[IP_TEXT_MAX];
    if (text.n > 2 && text.p[0] == '[' && text.p[text.n - 1] == ']')
        text = slice_of(text.p + 1, text.n - 2);
    text.n -= text.n > 1 && text.p[text.n - 1] == '.';
    char *host = arena_string(&s->arena, text);
    for (char *at = host; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return ip_write(slice_of(bytes, ip_parse(host, bytes)), ip) ? setup_text(s, "%s", ip) : host;
}

static enum rc check_address(struct setup *s, const char *host, bool forwarded)
{
    bool own;
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        return err_set(
            &s->err, RC_INVALID,
            "--address %s is a wildcard address; members and clients need a specific one", host);
    if (!ip_is_address(host) && (!names_is_domain(host) || *host == '*'))
        return err_set(&s->err, RC_INVALID,
                       "--address \"%s\" is neither an IP address nor a host name. Give it without "
                       "a scheme, port or zone; --client-port and --peer-port set the ports",
                       host);
    if (member_url_is_reserved(host))
        return err_set(&s->err, RC_INVALID,
                       "--address %s is reserved for outbound members. A member becomes outbound "
                       "if it joins without --address, and the cluster cannot reach it",
                       host);
    int error = resolves_to_own(host, &own);
    if (error)
        return err_set(&s->err, RC_NOT_FOUND, "cannot resolve --address %s: %s%s", host,
                       gai_strerror(error), nss_host_hint());
    if (own || forwarded)
        return RC_OK;
    setup_advise(s,
                 "If %s is forwarded to this machine (NAT, published container ports), run:", host);
    setup_advise(s, "  %s", setup_command(s, "behind-nat", NULL));
    return err_set(&s->err, RC_INVALID, "%s is not an address of this machine", host);
}

enum rc host_check_address(struct setup *s, const char *given, bool forwarded, const char **out)
{
    struct own_addresses own;
    const char *host = canonical(s, given);
    enum rc rc = check_address(s, host, forwarded);
    if (rc == RC_OK) {
        *out = host;
        return RC_OK;
    }
    list_best(&own);
    offer(s, &own);
    return rc;
}

/* Connecting a datagram socket selects a route, and sends nothing. */
static bool find_source(const struct addrinfo *to, char out[IO_PEER_TEXT_MAX])
{
    struct io_sockaddr sa = {.len = sizeof(sa.in6)};
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool found =
        connect(fd, to->ai_addr, to->ai_addrlen) == 0 && getsockname(fd, &sa.any, &sa.len) == 0;
    close(fd);
    if (found)
        io_sockaddr_host(&sa, out);
    return found && !is_link_local(&sa);
}

const char *host_address_towards(struct setup *s, const char *host)
{
    struct addrinfo *all = NULL;
    char source[IO_PEER_TEXT_MAX];
    bool found = false;
    if (host_is_own(host))
        return host;
    if (getaddrinfo(host, "2380", &(struct addrinfo){.ai_socktype = SOCK_DGRAM}, &all) != 0)
        return NULL;
    for (const struct addrinfo *i = all; i && !found; i = i->ai_next)
        found = find_source(i, source);
    freeaddrinfo(all);
    return found ? setup_text(s, "%s", source) : NULL;
}

bool host_is_own(const char *host)
{
    bool own;
    return resolves_to_own(host, &own) == 0 && own;
}

bool host_is_loopback(const char *address)
{
    uint8_t bytes[16];
    return io_host_is_localhost(address) || strcmp(address, "::1") == 0 ||
           (ip_parse(address, bytes) == 4 && bytes[0] == 127);
}

bool host_resolves_to_loopback(const char *name)
{
    struct addrinfo *all = NULL;
    if (outbound_is_host(slice_str(name)) ||
        getaddrinfo(name, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return false;
    const struct io_sockaddr first = sockaddr_of(all->ai_addr);
    freeaddrinfo(all);
    return io_sockaddr_is_loopback(&first);
}

struct texts host_resolve(const char *host, struct arena *arena)
{
    struct texts addresses = {0};
    struct addrinfo *all = NULL;
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return addresses;
    for (const struct addrinfo *i = all; i; i = i->ai_next) {
        char text[IO_PEER_TEXT_MAX];
        const struct io_sockaddr sa = sockaddr_of(i->ai_addr);
        io_sockaddr_host(&sa, text);
        texts_add(&addresses, arena, text);
    }
    freeaddrinfo(all);
    return addresses;
}

static const uint8_t *bytes_of(const struct io_sockaddr *sa)
{
    return sa->any.sa_family == AF_INET ? (const uint8_t *)&sa->in.sin_addr
                                        : sa->in6.sin6_addr.s6_addr;
}

bool host_is_on_link(const char *address)
{
    uint8_t ip[16];
    const size_t n = ip_parse(address, ip);
    struct ifaddrs *all = NULL;
    bool found = false;
    if (n == 0 || getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
        if (!i->ifa_addr || !i->ifa_netmask ||
            i->ifa_addr->sa_family != (n == 4 ? AF_INET : AF_INET6))
            continue;
        const struct io_sockaddr own = sockaddr_of(i->ifa_addr);
        const struct io_sockaddr mask = sockaddr_of(i->ifa_netmask);
        found = true;
        for (size_t k = 0; k < n; k++)
            found = found && ((bytes_of(&own)[k] ^ ip[k]) & bytes_of(&mask)[k]) == 0;
    }
    freeifaddrs(all);
    return found;
}

bool host_is_private(const char *address)
{
    uint8_t ip[16];
    const size_t n = ip_parse(address, ip);
    if (n != 4)
        return n == 16 && (ip[0] & 0xfe) == 0xfc;
    return ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) ||
           (ip[0] == 192 && ip[1] == 168) || (ip[0] == 100 && (ip[1] & 0xc0) == 64);
}

const char *host_and_port(struct setup *s, const char *host, unsigned port)
{
    return strchr(host, ':') ? setup_text(s, "[%s]:%u", host, port)
                             : setup_text(s, "%s:%u", host, port);
}
