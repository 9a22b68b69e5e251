/* Authorizes local forwards (ssh/policy/reach.h). An address such as localhost:8001 can mean a real
 * service (a program that listens there). It can also mean a tunnel endpoint (a client's remote
 * forward), and each account can have one with that name.
 *
 * First, the configuration files alone decide whether the key may reach the real service. Then the
 * best endpoint that the key may use is chosen. The result never reveals an endpoint that the key
 * may not use. */
#include "ssh/policy/gate.h"

#include <stdio.h>

/* Why a key may reach a tunnel endpoint, in increasing priority. If several accounts have an
 * endpoint with the same name, the highest priority wins. One user therefore cannot capture
 * connections that the administrator meant for another. */
enum claim {
    CLAIM_NONE,
    CLAIM_ALLOWED,      /* the endpoint's owner sent allow= for this key */
    CLAIM_COVERED_AFAR, /* a wildcard grant; the endpoint is in another account */
    CLAIM_NAMED_AFAR,   /* permitopen names a real port bound for another account's endpoint */
    CLAIM_COVERED,      /* a wildcard grant; the endpoint is in the key's account */
    CLAIM_INVITED,      /* the owner's permitlisten names the endpoint */
    CLAIM_NAMED,        /* permitopen, or a grant without an account, names the address */
    CLAIM_GRANTED,      /* a grant names both the account and the address */
    CLAIM_OWN,
};

struct grant {
    enum permit_fit fit;
    const struct permit_rule *rule;
};

struct search {
    struct permit_gate gate;
    struct address name;
    /* whether the key may reach the real service: no, by wildcard, or by exact name */
    enum permit_fit real;
    /* the policy's best grant for a tunnel endpoint of this name, whether or not the endpoint
     * exists */
    struct grant awaited;
    bool is_device; /* the port is reserved for an enrolled device of this account */
};

/* Find the rule in the policy's `grants` that best matches this login and address. If for_endpoint
 * is true, search the grants of the form ACCOUNT/ADDRESS whose ACCOUNT matches `account` (NULL
 * matches all). If it is false, search the grants that have only an ADDRESS. */
static struct grant find_grant(const struct search *s, bool for_endpoint, const char *account)
{
    struct grant best = {0};
    for (const struct permit_rule *r = s->gate.hub->policy->rules[PERMIT_GRANTS]; r; r = r->next) {
        if ((r->account != NULL) != for_endpoint)
            continue;
        enum permit_fit fit = permit_match_rule(r, account, &s->name);
        if (fit > best.fit && permit_match_login(r, s->gate.login))
            best = (struct grant){fit, r};
    }
    return best;
}

static void cite_rule(const struct search *s, const struct permit_rule *r)
{
    permit_gate_cite(&s->gate, r->at, "%s", r->text);
}

/* Restrict the target to exactly what the matching entries of `list` allow. For example, localhost
 * becomes 127.0.0.1 if the entry names 127.0.0.1. If the entries give different results, leave the
 * target unchanged. */
static void narrow(const struct sshconf_permits *list, struct address *target)
{
    struct address agreed = *target;
    bool found = false;
    for (size_t i = 0; (i = permit_match_next(list, i, target)) < list->n; i++) {
        struct address addr = *target;
        address_narrow(&addr, list->entries[i].name);
        if (found && !address_eq(&addr, &agreed))
            return;
        agreed = addr;
        found = true;
    }
    *target = agreed;
}

/* Return whether the key may connect to the real service (not a tunnel endpoint) at this address.
 * Also record which configuration line decided this: the line that gives the permission, or the
 * key's own line if none does. */
static enum permit_fit find_real_right(const struct search *s, struct address *target)
{
    const struct permit_gate *g = &s->gate;
    struct grant grant = find_grant(s, false, NULL);
    if (grant.rule && grant.fit > g->by_key.fit) {
        cite_rule(s, grant.rule);
        address_narrow(target, grant.rule->host);
        return grant.fit;
    }
    narrow(&g->login->options.open, target);
    if (g->login->options.open.n == 0 && g->by_ceiling.fit != PERMIT_MISSES &&
        !permit_gate_is_one_way(g)) {
        permit_gate_cite(g, g->ceiling_at, "%s %s", g->keyword, g->by_ceiling.text);
        /* Report a wildcard match even if the PermitOpen entry is exact. An exact match would also
         * grant access to a tunnel endpoint, which PermitOpen must never do. */
        return PERMIT_COVERS;
    }
    permit_gate_cite_key(g);
    return g->by_key.fit;
}

/* An endpoint's owner can admit other keys with the allow= command, if an `owners` rule in the
 * policy permits that. Return the rule if this login was admitted that way, or else NULL. */
static const struct permit_rule *find_consent(const struct search *s,
                                              const struct permit_endpoint *e)
{
    const struct permit_login *l = s->gate.login;
    bool named = false;
    for (size_t i = 0; e->allowed && i < e->allowed->n; i++)
        named = named || strcmp(e->allowed->keys[i], l->fingerprint) == 0;
    const struct permit_rule *r = named ? s->gate.hub->policy->rules[PERMIT_OWNERS] : NULL;
    while ((r = permit_match_section(r, e->account, &e->name)) && !permit_match_login(r, l))
        r = r->next;
    return r;
}

/* If the permitlisten option of an endpoint's owner names the endpoint, all unrestricted keys of
 * the account may connect to it. Return true if this login has such a key. Return false for an
 * enrolled device's port, which only explicit rules make reachable. */
static bool may_be_invited(const struct search *s)
{
    const struct sshconf_key_options *o = &s->gate.login->options;
    return !s->is_device && !o->restricted && !o->no_port_forwarding && o->open.n == 0;
}

struct candidate {
    enum claim claim;
    const struct permit_rule *rule; /* the policy rule that allows access, or NULL */
};

static struct candidate rank_endpoint(const struct search *s, const struct permit_endpoint *e)
{
    const struct permit_login *l = s->gate.login;
    bool at_home = strcmp(e->account, l->account) == 0;
    if (at_home && strcmp(e->owner, l->fingerprint) == 0)
        return (struct candidate){CLAIM_OWN};
    struct grant grant = s->awaited.rule ? find_grant(s, true, e->account) : s->awaited;
    if (grant.fit == PERMIT_NAMES)
        return (struct candidate){CLAIM_GRANTED, grant.rule};
    if (s->real == PERMIT_NAMES && (at_home || (e->published && !e->name.is_path)))
        return (struct candidate){at_home ? CLAIM_NAMED : CLAIM_NAMED_AFAR};
    if (at_home && e->invites && may_be_invited(s))
        return (struct candidate){CLAIM_INVITED};
    if (grant.rule)
        return (struct candidate){at_home ? CLAIM_COVERED : CLAIM_COVERED_AFAR, grant.rule};
    /* If a rule names this address exactly for this key, ignore allow=, so that an endpoint's owner
     * cannot redirect the key's connections. */
    bool settled = s->real == PERMIT_NAMES || s->awaited.fit == PERMIT_NAMES;
    const struct permit_rule *consent = settled ? NULL : find_consent(s, e);
    return (struct candidate){consent ? CLAIM_ALLOWED : CLAIM_NONE, consent};
}

static void lead_to(const struct search *s, struct candidate c, const struct permit_endpoint *e,
                    struct permit_opening *out)
{
    const struct permit_gate *g = &s->gate;
    bool invited = e->invites && strcmp(e->account, g->login->account) == 0;
    /* By default, the hub tries a real service at the address before the tunnel endpoint. Skip the
     * real service if the key owns the endpoint, or if a rule explicitly names the address as an
     * endpoint. */
    if (c.claim >= CLAIM_GRANTED || invited)
        out->dials = false;
    if (c.rule)
        cite_rule(s, c.rule);
    else if (c.claim == CLAIM_OWN)
        permit_gate_cite(g, g->login->at, "this key owns the tunnel endpoint");
    else if (c.claim == CLAIM_INVITED)
        permit_gate_cite(
            g, e->at.file ? e->at : g->login->at,
            "permitlisten=\"%s\" also lets all unrestricted keys of this account connect",
            g->shown);
    permit_gate_allow(g, "connects to the tunnel endpoint %s/%s%s", e->account, g->shown,
                      out->dials ? ", unless a real service listens on that address" : "");
}

static bool may_be_endpoint(const struct search *s)
{
    return s->name.is_path || address_host_is_localhost(s->name.name);
}

static bool is_own_name(const struct search *s)
{
    const struct sshconf_permits *list = &s->gate.login->options.listen;
    struct address name;
    for (size_t i = 0; i < list->n; i++)
        if (permit_name_of(&list->entries[i], &name) && address_eq(&name, &s->name))
            return true;
    return false;
}

/* Return the account in which the configuration lets this key reach an endpoint of this name,
 * whether or not the endpoint exists yet. Return NULL if there is no such account. */
static const char *find_promise(const struct search *s)
{
    const struct permit_hub *hub = s->gate.hub;
    const struct permit_login *l = s->gate.login;
    if (s->awaited.rule)
        return s->awaited.rule->account;
    if (!may_be_endpoint(s))
        return NULL;
    bool claims = may_be_invited(s) || s->real == PERMIT_NAMES;
    bool expected = s->is_device || (hub->expects && hub->expects(hub->arg, l, &s->name));
    return is_own_name(s) || (claims && expected) ? l->account : NULL;
}

/* Prepare the error text for the case that nothing listens on the address. `account` is the account
 * in which the key may reach an endpoint of this name, or NULL. */
static void explain_absence(const struct search *s, const char *account, struct permit_opening *out)
{
    const struct permit_gate *g = &s->gate;
    if (account)
        snprintf(
            out->if_absent, sizeof(out->if_absent),
            "this key may reach the tunnel endpoint %.60s/%.200s, but its owner is not connected",
            account, g->shown);
    else if (may_be_endpoint(s))
        snprintf(out->if_absent, sizeof(out->if_absent),
                 "no service listens on that address, and this key may reach no tunnel endpoint "
                 "with that name; to reach another account's endpoint, add grants: [{endpoint: "
                 "'*/%.120s', to: 'key:%s'}] to the hub's policy",
                 g->shown, g->login->fingerprint);
}

/* Deny the request and suggest a fix. The client sees this message, so it identifies the key by
 * fingerprint, not by the administrator's comment. The suggested grant must work verbatim, and must
 * not reveal which account has the endpoint. */
static void refuse_open(const struct search *s)
{
    const struct permit_gate *g = &s->gate;
    const char *key = g->login->fingerprint;
    bool local = may_be_endpoint(s);
    AUTO(buf_fini) struct buf fix = {0};
    if (permit_gate_has_line(g))
        buf_printf(&fix, "add permitopen=\"%s\" to its line in %s. %s, ", g->shown,
                   permit_gate_file(g),
                   local ? "For another account's tunnel endpoint" : "Alternatively");
    buf_printf(&fix, "add grants: [{endpoint: '%s%s', to: 'key:%s'}] to the hub's policy",
               local ? "*/" : "", g->shown, key);
    /* Limit the address to 100 bytes, so that the suggested fix is not truncated. */
    permit_gate_refuse(g, PERMIT_BY_RULE, "key %s may not connect to %.100s; %.*s", key, g->shown,
                       (int)fix.n, (const char *)fix.p);
}

static bool sshd_opens(const struct permit_gate *g)
{
    permit_gate_cite_key(g);
    if (permit_gate_key_passes(g))
        return permit_gate_allow(g, "connects to the real network address %s", g->shown);
    if (g->login->is_generated)
        return permit_gate_refuse_generated(g);
    return permit_gate_refuse(
        g, PERMIT_BY_RULE,
        "key %s may not connect to %.100s; add permitopen=\"%s\" to its line in %s",
        g->login->fingerprint, g->shown, g->asked.is_path ? "*:*" : g->shown, permit_gate_file(g));
}

/* Decide the request when no tunnel endpoint with this name exists, or the key may reach none of
 * them. */
static void lead_past_endpoints(const struct search *s, struct permit_opening *out)
{
    const struct permit_gate *g = &s->gate;
    const char *promised = find_promise(s);
    char target[ADDRESS_TEXT_MAX];
    explain_absence(s, promised, out);
    if (s->real != PERMIT_MISSES) {
        permit_gate_allow(g, "connects to the real network address %s",
                          address_format(&out->target, target));
    } else if (promised) {
        if (s->awaited.rule)
            cite_rule(s, s->awaited.rule);
        else
            permit_gate_cite(g, g->login->at, "a key of this account has permitlisten=\"%s\"",
                             g->shown);
        permit_gate_allow(g, "connects to the tunnel endpoint %s/%s once a key listens on it",
                          promised, g->shown);
    } else if (g->login->is_generated || g->login->is_enrolled) {
        permit_gate_refuse_generated(g);
    } else {
        refuse_open(s);
    }
}

void permit_open(const struct permit_hub *hub, const struct permit_login *login,
                 const struct address *asked, struct permit_opening *out)
{
    struct search s = {.gate = {hub, login, SSHCONF_TO_OPEN, *asked, &out->verdict}};
    *out = (struct permit_opening){0};
    if (!permit_gate_pass(&s.gate))
        return;
    out->addr = out->target = s.gate.asked;
    if (hub->strict) {
        out->dials = sshd_opens(&s.gate);
        return;
    }
    address_normalize(&out->addr);
    s.name = out->addr;
    address_tidy(&out->target);
    s.real = find_real_right(&s, &out->target);
    narrow(&login->rules.permit_open, &out->target);
    s.awaited = find_grant(&s, true, NULL);
    s.is_device = hub->reserves && hub->reserves(hub->arg, login, &s.name);
    /* If an enrolled key asks for an enrolled device's port, it may reach only that device. It may
     * not reach another service that has the same port number. */
    bool means_device = login->is_enrolled && s.is_device;
    out->dials = s.real != PERMIT_MISSES && !means_device;
    out->skips_published = s.real == PERMIT_COVERS;

    struct candidate best = {CLAIM_NONE};
    bool published = false;
    for (const struct permit_endpoint *e = NULL; (e = hub->next(hub->arg, &s.name, e));) {
        struct candidate c = rank_endpoint(&s, e);
        if (c.claim > best.claim && !(means_device && c.claim == CLAIM_NAMED_AFAR)) {
            best = c;
            out->endpoint = e;
        }
        published = published || e->published;
    }
    /* If the hub has bound this port for a tunnel endpoint, do not connect to it as a real service:
     * the hub would connect to itself. */
    if (published && (out->endpoint || out->skips_published))
        out->dials = false;
    if (out->endpoint) {
        lead_to(&s, best, out->endpoint, out);
        explain_absence(&s, out->endpoint->account, out);
    } else {
        lead_past_endpoints(&s, out);
    }
}
