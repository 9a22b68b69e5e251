/* Parses the destination and canonicalizes its host name (ssh_config(5), CanonicalizeHostname).
 * Also looks up the addresses of local interfaces. */
#include "core/base/text.h"
#include "core/text/percent.h"
#include "ssh/config/client_draft.h"
#include "ssh/proto/pattern.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <strings.h>

#define DOMAIN_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789.-_"

/* ---- The destination ---- */

static void url_decode(char *text)
{
    size_t n = percent_decode(slice_str(text), PERCENT_PLUS_IS_SPACE, (uint8_t *)text, NULL).n;
    text[n] = '\0';
    for (size_t i = strlen(text); i < n; i += strlen(text + i))
        text[i] = '\n'; /* turn a decoded %00 into a newline, which validation rejects */
}

static void cut_last(char *text, char letter)
{
    size_t n = strlen(text);
    if (n > 0 && text[n - 1] == letter)
        text[n - 1] = '\0';
}

struct client_destination client_destination_split(const struct client_draft *d, const char *text,
                                                   bool has_port)
{
    struct client_destination parts = {0};
    bool is_url = strncmp(text, "ssh://", 6) == 0;
    char *user = arena_printf(d->arena, "%s", text + (is_url ? 6 : 0));
    char *at = strrchr(user, '@');
    char *host = at ? at + 1 : user;
    if (at) {
        *at = '\0';
        parts.user = user;
    }
    if (is_url)
        cut_last(host, '/');
    if (is_url && at) {
        user[strcspn(user, ";")] = '\0'; /* ssh ignores URI parameters after ';' */
        url_decode(user);
    }
    char *colon = is_url || has_port ? strrchr(host, ':') : NULL;
    if (colon && (colon == strchr(host, ':') || colon[-1] == ']')) {
        *colon = '\0';
        parts.port = colon[1] ? colon + 1 : NULL;
    }
    if ((is_url || has_port) && host[0] == '[' && host[strlen(host) - 1] == ']')
        cut_last(host++, ']');
    if (is_url)
        cut_last(host, '.');
    parts.host = is_url && strchr(host, '/') ? "" : host;
    return parts;
}

/* Return true if a host or user name is safe to pass to a shell. Names are substituted into
 * ProxyCommand and Match exec, so they must not allow command injection (CVE-2023-51385,
 * CVE-2025-61984). */
static bool is_harmless(const char *name, const char *forbidden)
{
    size_t n = strlen(name);
    return n > 0 && n < ADDRESS_NAME_MAX && name[0] != '-' && name[n - 1] != '\\' &&
           !strpbrk(name, "'`\";&<>|(){}\t") && !strpbrk(name, forbidden) && !strstr(name, " -") &&
           !text_hidden(slice_str(name));
}

bool client_host_is_harmless(const char *name)
{
    return is_harmless(name, " $\\,");
}

enum rc client_user_check(const char *name, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (is_harmless(name, ""))
        return RC_OK;
    return err_set(err, RC_INVALID, "remote username contains invalid characters: %s",
                   text_quote(slice_str(name), quoted));
}

/* ---- The canonical name ---- */

static struct addrinfo *look_up(const struct client_draft *d, const char *name, int flags)
{
    static const int families[] = {
        [SSHCONF_FAMILY_INET] = AF_INET, [SSHCONF_FAMILY_INET6] = AF_INET6};
    const struct addrinfo hints = {
        .ai_flags = flags, .ai_family = families[d->host.family], .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    return getaddrinfo(name, NULL, &hints, &found) == 0 ? found : NULL;
}

/* Return the canonical form of a numeric address, as used in known_hosts: "127.1" becomes
 * "127.0.0.1". Return NULL if the name is not a numeric address. */
static const char *as_address(const struct client_draft *d, const char *name)
{
    char text[NI_MAXHOST];
    struct addrinfo *found = look_up(d, name, AI_NUMERICHOST);
    if (!found)
        return NULL;
    if (getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof(text), NULL, 0,
                    NI_NUMERICHOST) == 0 &&
        strcasecmp(text, name) != 0)
        name = arena_printf(d->arena, "%s", text);
    freeaddrinfo(found);
    return name;
}

/* Check a CNAME against CanonicalizePermittedCNAMEs. The CNAME comes from DNS and may be
 * substituted into shell commands, so it must also be a plain domain name. */
static bool is_permitted_cname(const struct client_draft *d, const char *name, const char *cname)
{
    if (cname[strspn(cname, DOMAIN_LETTERS)] || strchr(".-", *cname))
        return false;
    for (size_t i = 0; i < d->permitted_cnames.n; i++) {
        char *targets = arena_printf(d->arena, "%s", d->permitted_cnames.at[i]);
        const char *sources = strsep(&targets, ":");
        if (client_word_is(name, sources) && client_word_is(cname, targets ? targets : "*"))
            return true;
    }
    return false;
}

/* Look up a host name in DNS. `asked` is `name` in the form that is sent to the resolver. If it
 * resolves, set the host name to `name`, or to its CNAME if that is permitted. The connection is
 * later made to `asked`, so that the resolver's search domains cannot lead to another host. */
static bool try_name(struct client_draft *d, const char *asked, const char *name)
{
    struct addrinfo *found = look_up(d, asked, AI_CANONNAME);
    if (!found)
        return false;
    char *cname = client_draft_lower(d, found->ai_canonname ? found->ai_canonname : name);
    freeaddrinfo(found);
    cut_last(cname, '.');
    bool follows = d->canonicalize != CANONICALIZE_NO && is_permitted_cname(d, name, cname);
    d->host.hostname = follows ? cname : name;
    d->host.dial_name = asked;
    return true;
}

/* Try to canonicalize the name with each of the CanonicalDomains. Return false if a lookup was
 * required and found nothing. */
static bool try_domains(struct client_draft *d, const char *name)
{
    size_t n = strlen(name);
    size_t dots = 0;
    if (name[n - 1] == '.')
        return try_name(d, name, arena_printf(d->arena, "%.*s", (int)n - 1, name));
    for (size_t i = 0; i < n; i++)
        dots += name[i] == '.';
    if (dots > d->max_dots)
        return true;
    for (size_t i = 0; i < d->canonical_domains.n; i++) {
        const char *full = arena_printf(d->arena, "%s.%s", name, d->canonical_domains.at[i]);
        if (try_name(d, arena_printf(d->arena, "%s.", full), full))
            return true;
    }
    return false;
}

enum rc client_draft_canonicalize(struct client_draft *d, struct err *err)
{
    struct sshconf_host *h = &d->host;
    const char *name = client_draft_hostname(d);
    bool is_name = strpbrk(name, "%:") == NULL && name[strspn(name, "0123456789.")];
    const char *address = as_address(d, name);
    bool is_direct = !h->jumps && !h->proxy_command && !h->proxy_url;
    d->is_final = true;
    d->wants_final |= d->canonicalize != CANONICALIZE_NO;
    h->hostname = address ? address : name;
    if (address || !is_name)
        return RC_OK;
    h->hostname = name = client_draft_lower(d, name);
    if (d->is_dry || d->canonicalize == CANONICALIZE_NO ||
        (!is_direct && d->canonicalize != CANONICALIZE_ALWAYS))
        return RC_OK;
    if (!try_domains(d, name) && !d->fallback_local)
        return err_set(err, RC_NOT_FOUND,
                       "ssh: Could not resolve host \"%s\" in any of CanonicalDomains, and "
                       "CanonicalizeFallbackLocal is off",
                       name);
    if (!h->dial_name && d->permitted_cnames.n > 0)
        (void)try_name(d, name, name);
    return RC_OK;
}

/* ---- Local interfaces ---- */

/* Format the interface's IP address. Return false if the interface is down or the address is not
 * IPv4 or IPv6. */
static bool address_of(const struct ifaddrs *i, char out[ADDRESS_NAME_MAX])
{
    int family = i->ifa_addr && i->ifa_flags & IFF_UP ? i->ifa_addr->sa_family : AF_UNSPEC;
    socklen_t size = family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    return (family == AF_INET || family == AF_INET6) &&
           getnameinfo(i->ifa_addr, size, out, ADDRESS_NAME_MAX, NULL, 0, NI_NUMERICHOST) == 0;
}

bool client_is_in_network(struct slice networks)
{
    struct ifaddrs *all = NULL;
    char address[ADDRESS_NAME_MAX];
    bool found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
        if (!address_of(i, address))
            continue;
        address[strcspn(address, "%")] = '\0';
        found = ssh_patterns_match_address(networks, address) == SSH_MATCH_YES;
    }
    freeifaddrs(all);
    return found;
}

bool sshconf_interface_address(const struct sshconf_host *host, const char *to,
                               char out[ADDRESS_NAME_MAX])
{
    struct ifaddrs *all = NULL;
    char address[ADDRESS_NAME_MAX];
    bool no_ipv4 = host->family == SSHCONF_FAMILY_INET6 || strchr(to, ':');
    bool no_ipv6 = host->family == SSHCONF_FAMILY_INET || !to[strspn(to, "0123456789.")];
    int best = 0;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        if (!address_of(i, address) || strcmp(i->ifa_name, host->bind_interface) != 0)
            continue;
        bool is_ipv6 = strchr(address, ':');
        int rank = !is_ipv6 ? 3 : strchr(address, '%') ? 1 : 2; /* link-local addresses last */
        if (rank <= best || (is_ipv6 ? no_ipv6 : no_ipv4))
            continue;
        best = rank;
        memcpy(out, address, strlen(address) + 1);
    }
    freeifaddrs(all);
    return best > 0;
}
