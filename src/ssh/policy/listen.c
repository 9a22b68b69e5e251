/* Authorizes remote forwards (ssh/policy/reach.h). Decides whether a key may own the requested
 * address, whether the hub binds a real port or socket for it, and whether several sessions may
 * serve it at once. */
#include "core/base/ip.h"
#include "ssh/policy/gate.h"

#include <stdio.h>

#define FIRST_UNPRIVILEGED_PORT 1024

static const struct permit_rule *find_rule(const struct permit_gate *g, enum permit_section section,
                                           const struct address *name)
{
    if (g->hub->strict)
        return NULL;
    return permit_match_section(g->hub->policy->rules[section], g->login->account, name);
}

static bool pass_key(const struct permit_gate *g)
{
    permit_gate_cite_key(g);
    if (permit_gate_key_passes(g) && !permit_gate_is_one_way(g))
        return true;
    if (g->login->is_generated || g->login->is_enrolled)
        return permit_gate_refuse_generated(g);
    return permit_gate_refuse(
        g, PERMIT_BY_RULE,
        "key %s may not listen on %.100s; add permitlisten=\"%s\" to its line in %s",
        g->login->fingerprint, g->shown, g->shown, permit_gate_file(g));
}

static bool pass_reserved(const struct permit_gate *g, const struct permit_listening *l)
{
    const struct permit_rule *r = find_rule(g, PERMIT_RESERVE, &l->name);
    if (r)
        permit_gate_cite(g, r->at, "%s", r->text);
    else if (!g->login->is_enrolled && g->hub->reserves &&
             g->hub->reserves(g->hub->arg, g->login, &l->name))
        permit_gate_cite(g, g->login->at, "an invitation reserves the port for another key");
    else if (l->published && g->login->uid != 0 && l->name.port > 0 &&
             l->name.port < FIRST_UNPRIVILEGED_PORT)
        permit_gate_cite(g, g->login->at, "only root may publish ports below 1024");
    else
        return true;
    return permit_gate_refuse(g, PERMIT_BY_RULE,
                              "%s is reserved on the hub; choose another port or path", g->shown);
}

/* Return the quote to put around an address in a suggested shell command. A socket path needs
 * quotes, because the client chooses it and an administrator may paste the command. */
static const char *quote(const struct address *name)
{
    return name->is_path ? "'" : "";
}

/* Return false if another key already owns this address. A key of the same account conflicts. A key
 * of another account conflicts only if both forwards bind a real port or socket. With
 * --strict-openssh, only Unix sockets are checked. */
static bool pass_others(const struct permit_gate *g, struct permit_listening *l)
{
    const struct permit_hub *hub = g->hub;
    char name[ADDRESS_TEXT_MAX];
    if (hub->strict && !l->name.is_path) /* bind(2) will detect a port conflict */
        return true;
    for (const struct permit_endpoint *e = NULL; (e = hub->next(hub->arg, &l->name, e));) {
        bool same_account = strcmp(e->account, g->login->account) == 0;
        if (same_account && strcmp(e->owner, g->login->fingerprint) == 0) {
            l->held = e;
        } else if (same_account || (e->published && l->published)) {
            l->contested = same_account ? e : NULL;
            permit_gate_cite(g, g->login->at,
                             "a tunnel endpoint belongs to the first key that used it");
            return permit_gate_refuse(
                g, PERMIT_TAKEN,
                "another key owns this endpoint (remote forward address); choose another port or "
                "path, or ask the administrator to run \"moat hub release %s%s%s%s%s\"",
                quote(&l->name), same_account ? e->account : "", same_account ? "/" : "",
                address_format(&l->name, name), quote(&l->name));
        }
    }
    return true;
}

static void bind_to(struct permit_listening *l, const char *address)
{
    snprintf(l->binds[l->bind_count++], ADDRESS_NAME_MAX, "%s", address);
}

/* Choose the bind addresses according to GatewayPorts (sshd_config(5); RFC 4254 section 7.1). */
static void choose_binds(uint32_t gateway, const char *host, struct permit_listening *l)
{
    bool chooses = gateway == SSHCONF_GATEWAY_CLIENT;
    if (gateway == SSHCONF_GATEWAY_YES || (chooses && (!*host || strcmp(host, "*") == 0))) {
        bind_to(l, "0.0.0.0");
        bind_to(l, "::");
    } else if (strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0) {
        bind_to(l, host);
    } else {
        struct address addr = {0};
        snprintf(addr.name, sizeof(addr.name), "%s", host);
        address_tidy(&addr);
        bool loopback = !chooses || strcmp(addr.name, "localhost") == 0;
        bind_to(l, loopback ? "127.0.0.1" : addr.name);
        if (loopback)
            bind_to(l, "::1");
    }
}

/* As in sshd, AddressFamily also limits where a forward listens. */
static bool pass_family(const struct permit_gate *g, struct permit_listening *l)
{
    const struct sshconf_number *family = &g->login->server->address_family;
    size_t n = 0;
    for (size_t i = 0; i < l->bind_count; i++) {
        uint8_t bytes[16];
        size_t size = ip_parse(ip_without_zone(l->binds[i], (char[IP_TEXT_MAX]){0}), bytes);
        if (size == 0 || family->value != (size == 4 ? SSHCONF_IP_6 : SSHCONF_IP_4))
            memmove(l->binds[n++], l->binds[i], sizeof(l->binds[i]));
    }
    while (l->bind_count > n)
        l->binds[--l->bind_count][0] = '\0';
    if (n > 0)
        return true;
    permit_gate_cite(g, family->at, "AddressFamily %s",
                     family->value == SSHCONF_IP_4 ? "inet" : "inet6");
    return permit_gate_refuse(
        g, PERMIT_BY_RULE,
        "the hub does not listen on this address family; listen on localhost instead");
}

static void announce(const struct permit_gate *g, const struct permit_listening *l)
{
    const char *account = g->login->account;
    char name[ADDRESS_TEXT_MAX];
    address_format(&l->name, name);
    if (l->bind_count > 0)
        permit_gate_allow(g, "%s/%s is published as a real port on %s%s%s", account, name,
                          l->binds[0], l->bind_count > 1 ? " and " : "", l->binds[1]);
    else if (l->published)
        permit_gate_allow(g, "%s/%s is published as a real socket", account, name);
    else if (g->login->is_enrolled)
        permit_gate_allow(g, "%s/%s is ready for invited visitors", account, name);
    else
        permit_gate_allow(
            g,
            "%s/%s is virtual (no real socket listens). Connect with -L, -W or -J using this key, "
            "%sa key with permitopen=\"%s\" or a grant; or run \"moat hub connect %s%s/%s%s\" on "
            "the hub. For a real socket, add publish: ['%s/%s'] to the policy",
            account, name, l->invites ? "an unrestricted key of the account, " : "", name,
            quote(&l->name), account, name, quote(&l->name), account, name);
}

void permit_listen(const struct permit_hub *hub, const struct permit_login *login,
                   const struct address *asked, struct permit_listening *out)
{
    const struct sshconf_number *gateway = &login->rules.gateway_ports;
    struct permit_gate g = {hub, login, SSHCONF_TO_LISTEN, *asked, &out->verdict};
    *out = (struct permit_listening){0};
    if (!permit_gate_pass(&g) || !permit_name(&g.asked, &out->name) || !pass_key(&g))
        return;
    out->invites = !hub->strict && g.by_key.fit == PERMIT_NAMES;
    out->pooled = find_rule(&g, PERMIT_POOL, &out->name) != NULL;
    out->published =
        hub->strict ||
        (login->is_enrolled ? login->publishes : gateway->at.file && !out->name.is_path) ||
        find_rule(&g, PERMIT_PUBLISH, &out->name);
    if (!pass_reserved(&g, out) || !pass_others(&g, out))
        return;
    if (out->published && !out->name.is_path) {
        choose_binds(login->publishes ? SSHCONF_GATEWAY_NO : gateway->value, g.asked.name, out);
        if (!pass_family(&g, out))
            return;
    }
    announce(&g, out);
}
