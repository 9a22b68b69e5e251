/* Lists the addresses that the rules name for one login (ssh/policy/reach.h). The list contains
 * nothing about other keys or about the tunnel endpoints that exist. */
#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"
#include "ssh/proto/rights.h"

#include <stdio.h>

struct page {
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

static void add_list(struct page *p, bool listens, const struct sshconf_permits *list)
{
    struct address addr;
    for (size_t i = 0; i < list->n && p->n < SSH_RULES_PAGE_MAX; i++)
        if (permit_address_of(&list->entries[i], &addr))
            add(p, listens, &addr, NULL);
}

/* The lists of sshd_config give rights only to a key without a list of its own. */
static void add_direction(struct page *p, bool listens, const struct permit_login *l)
{
    const struct sshconf_permits *own = listens ? &l->options.listen : &l->options.open;
    const struct sshconf_rules *r = &l->rules;
    add_list(p, listens, own);
    if (own->n > 0)
        return;
    add_list(p, listens, listens ? &r->permit_listen : &r->permit_open);
    add_list(p, listens, listens ? &r->permit_stream_local_listen : &r->permit_stream_local_open);
}

size_t permit_own_rules(const struct permit_hub *hub, const struct permit_login *login, size_t skip,
                        struct ssh_forward *out)
{
    struct page p = {.skip = skip, .out = out};
    if (login->options.no_port_forwarding || login->rules.disable_forwarding.value)
        return 0;
    add_direction(&p, false, login);
    add_direction(&p, true, login);
    const struct permit_rule *r = hub->strict ? NULL : hub->policy->rules[PERMIT_GRANTS];
    for (; r && p.n < SSH_RULES_PAGE_MAX; r = r->next)
        if (permit_match_login(r, login))
            add(&p, false, &r->addr, r->account);
    return p.n;
}
