#include "setup/profile/local_ports.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "net/fetch/endpoint.h"

#include <netdb.h>
#include <stdio.h>

static bool parse_address(const char *prefix, struct slice word, struct io_address *out)
{
    AUTO(mem_free_at) char *full = mem_printf("%s%.*s", prefix, (int)word.n, (const char *)word.p);
    struct address parsed;
    if (address_parse(full, &parsed, NULL) != RC_OK || parsed.is_path || parsed.port == 0)
        return false;
    *out = (struct io_address){.port = parsed.port};
    snprintf(out->host, sizeof(out->host), "%.*s", IO_HOST_MAX - 1, parsed.name);
    return *out->host;
}

enum rc local_ports_parse(const char *text, struct local_ports *out, struct err *err)
{
    out->n = 0;
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        struct slice word = text_trim(slice_take_until(&rest, ','));
        struct slice remote = word;
        struct slice local = slice_take_until(&remote, '=');
        struct io_address a;
        struct io_address member = {0};
        if (!parse_address(slice_has_byte(local, ':') ? "" : "localhost:", local, &a) ||
            !(io_host_is_localhost(a.host) || ip_is_address(a.host)))
            return err_set(err, RC_INVALID,
                           "invalid --listen \"%.*s\": expected a port number or IP-ADDRESS:PORT",
                           (int)word.n, (const char *)word.p);
        if (local.n < word.n &&
            !(slice_has_byte(remote, ':') && parse_address("", remote, &member)))
            return err_set(err, RC_INVALID,
                           "invalid --listen \"%.*s\": expected a member's HOST:PORT after \"=\"",
                           (int)word.n, (const char *)word.p);
        if (local_ports_contain(out, &a))
            return err_set(err, RC_INVALID, "--listen names the port %u twice", a.port);
        if (out->n == LOCAL_PORTS_MAX)
            return err_set(err, RC_LIMIT, "--listen accepts at most %u ports", LOCAL_PORTS_MAX);
        out->member[out->n] = member;
        out->v[out->n++] = a;
    }
    return RC_OK;
}

bool local_ports_contain(const struct local_ports *ports, const struct io_address *a)
{
    for (size_t i = 0; i < ports->n; i++)
        if (io_address_covers(&ports->v[i], a) || io_address_covers(a, &ports->v[i]))
            return true;
    return false;
}

struct url_list local_ports_urls(const struct profile *p, struct arena *arena)
{
    struct url_list urls = {arena_alloc(arena, PROFILE_ENDPOINTS_MAX * sizeof(struct slice)), 0};
    struct local_ports ports;
    (void)!local_ports_parse(p->listen, &ports, NULL);
    for (struct io_address *a = ports.v; a < ports.v + ports.n; a++) {
        char text[IO_HOST_MAX + 16];
        if (io_address_is_any(a) || io_host_is_localhost(a->host))
            snprintf(a->host, sizeof(a->host), "127.0.0.1"); /* every member's certificate has it */
        io_address_text(a, text, sizeof(text));
        urls.v[urls.n++] = slice_str(arena_printf(arena, "https://%s", text));
    }
    for (size_t i = 0; p->routed && ports.n == 0 && i < p->settings.endpoints_n; i++)
        if (local_ports_is_own_url(p->settings.endpoints[i]))
            urls.v[urls.n++] = p->settings.endpoints[i];
    return urls;
}

bool local_ports_is_own_url(struct slice url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    struct addrinfo *all = NULL;
    bool own = false;
    fetch_endpoint_parse(url, &at);
    if (getaddrinfo(at.host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return false;
    for (const struct addrinfo *a = all; a && !own; a = a->ai_next) {
        char ip[IO_HOST_MAX];
        own =
            getnameinfo(a->ai_addr, a->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) == 0 &&
            io_ip_is_own(ip);
    }
    freeaddrinfo(all);
    return own;
}

const char *local_ports_member(const struct profile *p, struct arena *arena)
{
    for (size_t i = 0; i < p->settings.endpoints_n; i++) {
        const struct slice url = p->settings.endpoints[i];
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(url, &at);
        if (!local_ports_is_own_url(url))
            continue;
        /* The route would use SSH for a host name, even for this machine's. */
        return ip_is_address(at.host) ? arena_string(arena, url)
                                      : arena_printf(arena, "https://127.0.0.1:%s", at.port);
    }
    return NULL;
}

/* A port that leads to all members is preferred. The members' certificates are valid for 127.0.0.1,
 * but not for the other addresses of this machine. */
static const char *find_local_port(const struct profile *p, struct arena *arena)
{
    struct local_ports ports;
    const char *url = NULL;
    (void)!local_ports_parse(p->listen, &ports, NULL);
    for (size_t i = 0; i < ports.n; i++) {
        const struct io_address *a = &ports.v[i];
        if (!io_address_is_any(a) && strcmp(a->host, "localhost") != 0 &&
            strcmp(a->host, "127.0.0.1") != 0)
            continue;
        url = arena_printf(arena, "https://127.0.0.1:%u", a->port);
        if (ports.member[i].port == 0)
            break;
    }
    return url;
}

const char *local_ports_shortcut(const struct profile *p, struct arena *arena)
{
    if (!p->routed)
        return NULL;
    const char *member = local_ports_member(p, arena);
    return member ? member : find_local_port(p, arena);
}

struct url_list local_ports_dial_order(const struct profile *p, struct arena *arena)
{
    const struct profile_settings *s = &p->settings;
    struct url_list urls = {arena_alloc(arena, (s->endpoints_n + 1) * sizeof(struct slice)), 0};
    const char *shortcut = local_ports_shortcut(p, arena);
    if (shortcut)
        urls.v[urls.n++] = slice_str(shortcut);
    for (size_t i = 0; i < s->endpoints_n; i++)
        if (!shortcut || !slice_is(s->endpoints[i], shortcut))
            urls.v[urls.n++] = slice_str(arena_string(arena, s->endpoints[i]));
    return urls;
}
