/* Lists the addresses that the rules name for one login (ssh/policy/reach.h). The list contains
 * nothing about other keys or about the tunnel endpoints that exist. */
#include "ssh/policy/gate.h"
#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"
#include "ssh/proto/rights.h"

#include <stdio.h>

struct page {
    const struct sshconf_rules *rules;
    size_t skip;
    size_t n;
    struct ssh_forward *out;
};

static void add(struct page *p, bool listens, const struct address *addr, const char *account)
{
    if (p->skip > 0) {
        p->skip--;
        return;
    }
    struct ssh_forward *f = &p->out[p->n++];
    *f = (struct ssh_forward){listens, *addr};
    snprintf(f->account, sizeof(f->account), "%s", account ? account : "");
}

static const struct sshconf_permits *ceiling_of(const struct sshconf_rules *r, bool listens,
                                                bool is_path)
{
    if (is_path)
        return listens ? &r->permit_stream_local_listen : &r->permit_stream_local_open;
    return listens ? &r->permit_listen : &r->permit_open;
}

static bool is_any(const struct address *addr)
{
    return strcmp(addr->name, addr->is_path ? "any" : "*") == 0;
}

/* Narrow `entry`, an address from a list such as PermitOpen, to the addresses that also match
 * `pattern`. For example, db:* and *:5432 give db:5432. Return false if the two do not overlap. */
static bool intersect(const struct address *pattern, struct address *entry)
{
    struct permit_rule rule = {.addr = *pattern};
    if (pattern->is_path != entry->is_path)
        return false;
    entry->port = entry->port ? entry->port : pattern->port;
    if (is_any(entry))
        memcpy(entry->name, pattern->name, sizeof(entry->name));
    struct address name = *entry;
    address_normalize(&name);
    address_normalize(&rule.addr);
    return permit_match_rule(&rule, NULL, &name) != PERMIT_MISSES;
}

/* Add a rule's address to the output. For a wildcard rule, also add the matching entries of
 * PermitOpen or PermitListen. These settings may limit the wildcard to a few addresses, and the
 * client has no other way to learn them. */
static void add_rule(struct page *p, bool listens, const struct address *addr, const char *account)
{
    const struct sshconf_permits *ceiling = ceiling_of(p->rules, listens, addr->is_path);
    struct address part;
    add(p, listens, addr, account);
    if (!is_any(addr) && !strpbrk(addr->name, "*?") && (addr->is_path || addr->port))
        return;
    for (size_t i = 0; i < ceiling->n && p->n < SSH_RULES_PAGE_MAX; i++)
        if (permit_address_of(&ceiling->entries[i], &part) && intersect(addr, &part) &&
            !address_eq(&part, addr))
            add(p, listens, &part, account);
}

static void add_list(struct page *p, bool listens, const struct sshconf_permits *list, bool is_own)
{
    struct address addr;
    for (size_t i = 0; i < list->n && p->n < SSH_RULES_PAGE_MAX; i++)
        if (permit_address_of(&list->entries[i], &addr))
            (is_own ? add_rule : add)(p, listens, &addr, NULL);
}

/* List the addresses for one direction, -L or -R. Add the entries of PermitOpen or PermitListen
 * only if the key has no list of its own and may forward in this direction. Other keys must not see
 * those entries, which can name other users' addresses. */
static void add_direction(struct page *p, bool listens, const struct permit_hub *hub,
                          const struct permit_login *l)
{
    const struct permit_gate gate = {hub, l, listens ? SSHCONF_TO_LISTEN : SSHCONF_TO_OPEN};
    const struct sshconf_permits *own = listens ? &l->options.listen : &l->options.open;
    const struct sshconf_rules *r = &l->rules;
    add_list(p, listens, own, true);
    if (own->n > 0 || permit_gate_is_one_way(&gate) ||
        !(r->allow_tcp_forwarding.value & (listens ? SSHCONF_ALLOW_REMOTE : SSHCONF_ALLOW_LOCAL)))
        return;
    add_list(p, listens, ceiling_of(r, listens, false), false);
    add_list(p, listens, ceiling_of(r, listens, true), false);
}

size_t permit_own_rules(const struct permit_hub *hub, const struct permit_login *login, size_t skip,
                        struct ssh_forward *out)
{
    struct page p = {&login->rules, .skip = skip, .out = out};
    if (login->options.no_port_forwarding || login->rules.disable_forwarding.value)
        return 0;
    add_direction(&p, false, hub, login);
    add_direction(&p, true, hub, login);
    const struct permit_rule *r = hub->strict ? NULL : hub->policy->rules[PERMIT_GRANTS];
    for (; r && p.n < SSH_RULES_PAGE_MAX; r = r->next)
        if (permit_match_login(r, login))
            add_rule(&p, false, &r->addr, r->account);
    return p.n;
}
