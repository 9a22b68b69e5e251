/* Local forwards (permit/reach.h). One name can mean a real service and an endpoint in each
 * account. So the key's right to the real place is found first, from the files alone, and then its
 * best claim to an endpoint. An endpoint to which it has no claim leaves no trace in the verdict.
 */
#include "permit/gate.h"

/* Where several endpoints have the name, the later of these wins: a stranger cannot draw to itself
 * what the administrator meant for another. */
enum claim {
    CLAIM_NONE,
    CLAIM_ALLOWED,      /* by its owner's allow= */
    CLAIM_COVERED_AFAR, /* by a grant with a wildcard, in another account */
    CLAIM_NAMED_AFAR,   /* by permitopen, as a port that another account has published */
    CLAIM_COVERED,      /* by a grant with a wildcard */
    CLAIM_INVITED,      /* by its owner's permitlisten */
    CLAIM_NAMED,        /* by permitopen, or by a grant without an account */
    CLAIM_GRANTED,      /* by a grant with its account and its name */
    CLAIM_OWN,
};

struct grant {
    enum permit_fit fit;
    const struct permit_rule *rule;
};

struct search {
    struct permit_gate gate;
    struct ssh_place name;
    enum permit_fit real; /* the right to the real place */
    struct grant awaited; /* for an endpoint of this name, whether there is one or not */
};

/* The best for this login and name: among rules with an account (NULL: any), or those without. */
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

/* Cites the line that gives the right, or the key's, which lacks it. */
static enum permit_fit find_real_right(const struct search *s)
{
    const struct permit_gate *g = &s->gate;
    struct grant grant = find_grant(s, false, NULL);
    if (grant.rule && grant.fit > g->by_key.fit) {
        cite_rule(s, grant.rule);
        return grant.fit;
    }
    if (g->login->options.open.n == 0 && g->by_ceiling.fit != PERMIT_MISSES &&
        !permit_gate_is_one_way(g)) {
        permit_gate_cite(g, g->ceiling_at, "%s %s", g->keyword, g->by_ceiling.text);
        return PERMIT_COVERS; /* a line for all keys opens nobody's endpoint */
    }
    permit_gate_cite_key(g);
    return g->by_key.fit;
}

/* The rule by which the owner's allow= counts for this login; NULL: it does not. */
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

static bool is_plain(const struct sshconf_key_options *o)
{
    return !o->restricted && !o->no_port_forwarding && o->open.n == 0;
}

struct candidate {
    enum claim claim;
    const struct permit_rule *rule; /* if the claim is the policy's */
};

static struct candidate weigh(const struct search *s, const struct permit_endpoint *e)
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
    if (at_home && e->invites && is_plain(&l->options))
        return (struct candidate){CLAIM_INVITED};
    if (grant.rule)
        return (struct candidate){at_home ? CLAIM_COVERED : CLAIM_COVERED_AFAR, grant.rule};
    /* Where the files say what the name means to this key, no owner can make it mean more. */
    bool settled = s->real == PERMIT_NAMES || s->awaited.fit == PERMIT_NAMES;
    const struct permit_rule *consent = settled ? NULL : find_consent(s, e);
    return (struct candidate){consent ? CLAIM_ALLOWED : CLAIM_NONE, consent};
}

static void lead_to(const struct search *s, struct candidate c, const struct permit_endpoint *e,
                    struct permit_opening *out)
{
    const struct permit_gate *g = &s->gate;
    bool invited = e->invites && strcmp(e->account, g->login->account) == 0;
    /* Unless a line says that this name is an endpoint's, a real service has it first. */
    if (c.claim >= CLAIM_GRANTED || invited)
        out->dials = false;
    if (c.rule)
        cite_rule(s, c.rule);
    else if (c.claim == CLAIM_OWN)
        permit_gate_cite(g, g->login->at, "its own endpoint");
    else if (c.claim == CLAIM_INVITED)
        permit_gate_cite(g, e->at.file ? e->at : g->login->at,
                         "permitlisten=\"%s\" invites plain keys", g->shown);
    permit_gate_allow(g, "it leads to the endpoint %s/%s%s", e->account, g->shown,
                      out->dials ? ", unless a real service listens there" : "");
}

/* The grant must work as it stands, and must not tell which account has the name. */
static void refuse(const struct search *s)
{
    const struct permit_gate *g = &s->gate;
    bool may_be_endpoint = s->name.is_path || ssh_host_is_localhost(s->name.name);
    permit_gate_refuse(g, PERMIT_BY_RULE,
                       "this key may not open that: add permitopen=\"%s\" to its line, or "
                       "grants: [{endpoint: '%s%s', to: 'key:%s'}] to the hub's policy%s",
                       g->shown, may_be_endpoint ? "*/" : "", g->shown, g->login->fingerprint,
                       may_be_endpoint ? "; another account's endpoint needs the grant, which is "
                                         "safer with that account's name for the *"
                                       : "");
}

static bool sshd_opens(const struct permit_gate *g)
{
    permit_gate_cite_key(g);
    if (permit_gate_key_passes(g))
        return permit_gate_allow(g, "it leads to the real %s", g->shown);
    return permit_gate_refuse(g, PERMIT_BY_RULE,
                              "this key may not open that: add permitopen=\"%s\" to its line",
                              g->asked.is_path ? "*:*" : g->shown);
}

void permit_open(const struct permit_hub *hub, const struct permit_login *login,
                 const struct ssh_place *asked, struct permit_opening *out)
{
    struct search s = {.gate = {hub, login, SSHCONF_TO_OPEN, *asked, &out->verdict}};
    *out = (struct permit_opening){0};
    if (!permit_gate_pass(&s.gate))
        return;
    out->place = s.gate.asked;
    if (hub->strict) {
        out->dials = sshd_opens(&s.gate);
        return;
    }
    ssh_place_normalize(&out->place);
    s.name = out->place;
    s.real = find_real_right(&s);
    s.awaited = find_grant(&s, true, NULL);
    out->dials = s.real != PERMIT_MISSES;
    out->shuns_published = s.real == PERMIT_COVERS;

    struct candidate best = {CLAIM_NONE};
    bool published = false;
    for (const struct permit_endpoint *e = NULL; (e = hub->next(hub->arg, &s.name, e));) {
        struct candidate c = weigh(&s, e);
        if (c.claim > best.claim) {
            best = c;
            out->endpoint = e;
        }
        published = published || e->published;
    }
    /* What is published is the hub's own listener, and no real service. */
    if (published && (out->endpoint || out->shuns_published))
        out->dials = false;
    if (out->endpoint) {
        lead_to(&s, best, out->endpoint, out);
    } else if (s.real != PERMIT_MISSES) {
        permit_gate_allow(&s.gate, "it leads to the real %s", s.gate.shown);
    } else if (s.awaited.rule) {
        cite_rule(&s, s.awaited.rule);
        permit_gate_allow(&s.gate, "it leads to the endpoint %s/%s, once a key listens there",
                          s.awaited.rule->account, s.gate.shown);
    } else {
        refuse(&s);
    }
}
