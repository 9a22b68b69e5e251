/* Loads the generated files into the hub's decision code, and asks that code about one address.
 *
 * The question is what a key can ever do. So no other key holds an address that the key wants to
 * listen on, and every owner who may share a tunnel endpoint with the key has done so. */
#include "access/ssh/directory.h"
#include "access/ssh/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"

#include <stdio.h>

#define DIR          "/generated" /* these files exist only in memory */
#define ORDINARY_UID 1000

/* ---- Loading ---- */

static enum rc compile_config(struct access_ssh_rights *r, struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {.replays = true};
    AUTO(buf_fini) struct buf text = {0};
    bool is_sshd = r->server == ACCESS_SSH_SSHD;
    const struct sshconf_server_args args = {DIR "/" ACCESS_SSH_CONFIG,
                                             (const char *[]){"StrictModes=no"}, 1,
                                             .strict = is_sshd, .for_sshd = is_sshd};
    access_ssh_generate_config(r, DIR, &text);
    sshconf_files_put(&files, args.file, buf_slice(&text));
    return sshconf_server_read(&args, &files, &r->config, err);
}

static enum rc compile_policy(struct access_ssh_rights *r, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    access_ssh_generate_policy(r, &text, &r->origins);
    return text.n ? permit_policy_parse(ACCESS_SSH_POLICY, buf_slice(&text), &r->policy, err)
                  : RC_OK;
}

static const struct permit_rule *prepend(struct arena *a, const struct permit_rule *rule,
                                         const struct permit_rule *list)
{
    struct permit_rule *copy = arena_alloc(a, sizeof(*copy));
    *copy = *rule;
    copy->next = list;
    return copy;
}

/* The hub searches all grants for each decision, so a test of all users would take quadratic time.
 * Leave out the grants that were generated for other keys. */
static void select_grants(struct access_ssh_rights *r)
{
    const struct permit_rule *g = r->policy.rules[PERMIT_GRANTS];
    const struct permit_rule *common = NULL;
    for (const struct permit_rule *s = r->section.rules[PERMIT_GRANTS]; s && g; s = s->next) {
        common = prepend(&r->arena, g, common);
        g = g->next;
    }
    r->grants = arena_alloc(&r->arena, (r->keys_n + 1) * sizeof(void *));
    for (size_t i = 0; i < r->keys_n; i++) {
        r->grants[i] = common;
        for (; g && permit_rule_is_for(g, r->keys[i].account, r->keys[i].fingerprint); g = g->next)
            r->grants[i] = prepend(&r->arena, g, r->grants[i]);
    }
    must(!g);
}

static enum rc compile_account(struct access_ssh_rights *r, const struct access_ssh_account *a,
                               struct err *err)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {.replays = true};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *path = mem_printf(DIR "/%s" ACCESS_SSH_KEYS_SUFFIX, a->name);
    const struct permit_account account = {a->name, "/", "",
                                           strcmp(a->name, "root") == 0 ? 0 : ORDINARY_UID};
    enum rc rc = RC_OK;
    access_ssh_generate_keys(r, a, &text);
    if (text.n > SSHCONF_FILE_MAX || a->n > PERMIT_LINES_MAX)
        return err_set(err, RC_LIMIT,
                       "%s:%u: the keys of account %s do not fit into one authorized_keys file; "
                       "distribute them over several accounts",
                       r->file->path, a->keys[0]->line, a->name);
    sshconf_files_put(&files, path, buf_slice(&text));
    struct permit_keys *keys = permit_keys_new(r->config, &account, &files);
    for (size_t i = 0; rc == RC_OK && i < a->n; i++) {
        const struct access_ssh_key *key = a->keys[i];
        struct permit_refusal refusal = {0};
        rc = permit_login_authorize(keys, &(struct permit_attempt){.key.blob = key->blob},
                                    &r->logins[key - r->keys], &refusal);
        if (rc != RC_OK)
            rc = err_set(err, RC_INVALID, "%s:%u: this key could not log in: %s", r->file->path,
                         key->line, refusal.why.text);
    }
    permit_keys_free(keys);
    return rc;
}

enum rc access_ssh_compile(struct access_ssh_rights *r, struct err *err)
{
    struct err why = {0};
    enum rc rc = compile_config(r, &why);
    if (rc == RC_OK && r->server == ACCESS_SSH_HUB)
        rc = compile_policy(r, &why);
    if (rc != RC_OK)
        return err_set(err, rc, "%s: the server would reject the generated files: %s",
                       r->file->path, why.text);
    select_grants(r);
    r->logins = arena_zalloc(&r->arena, (r->keys_n + 1) * sizeof(*r->logins));
    for (size_t i = 0; rc == RC_OK && i < r->accounts_n; i++)
        rc = compile_account(r, &r->accounts[i], err);
    return rc;
}

/* ---- Asking ---- */

struct inquiry {
    const struct access_ssh_rights *rights;
    const struct access_ssh_key *key;
    const struct permit_login *login;
    struct address asked;
    struct address name;         /* normalized */
    struct permit_policy policy; /* borrowed; with only this key's grants */
    const char *account; /* the question is about this account's tunnel endpoint; may be NULL */
};

static struct inquiry inquiry_of(const struct access_ssh_rights *r,
                                 const struct access_ssh_key *key, const struct address *asked)
{
    struct inquiry q = {r, key, &r->logins[key - r->keys], *asked, *asked, r->policy};
    q.policy.rules[PERMIT_GRANTS] = r->grants[key - r->keys];
    address_normalize(&q.name);
    if (asked->is_path && !permit_name(asked, &q.name))
        q.name = *asked;
    return q;
}

/* The hub has at most one tunnel endpoint, which is `arg`. */
static const struct permit_endpoint *next_endpoint(void *arg, const struct address *name,
                                                   const struct permit_endpoint *after)
{
    const struct permit_endpoint *e = arg;
    return e && !after && address_eq(&e->name, name) ? e : NULL;
}

static struct permit_hub hub_of(const struct inquiry *q, struct permit_endpoint *e)
{
    return (struct permit_hub){&q->policy, q->rights->server == ACCESS_SSH_SSHD, next_endpoint, e};
}

static struct access_ssh_decision by_entry(const struct inquiry *q, enum access_forward forward)
{
    for (size_t i = 0; i < q->key->listed[forward].n; i++) {
        const struct access_address *p = &q->key->listed[forward].v[i];
        if (access_address_covers(&p->addr, &q->name) &&
            (!p->account || !q->account || strcmp(p->account, q->account) == 0) &&
            access_ssh_has_effect(q->rights, q->key, forward, p))
            return (struct access_ssh_decision){true, p->line, p->rule};
    }
    return (struct access_ssh_decision){true, q->key->line, "ssh"};
}

static struct access_ssh_decision by_policy(const struct inquiry *q, struct sshconf_at at,
                                            const char *text)
{
    const struct access_ssh_rights *r = q->rights;
    const unsigned *origins = (const void *)r->origins.p;
    for (enum permit_section s = PERMIT_GRANTS; s <= PERMIT_OWNERS; s++)
        for (const struct permit_rule *g = r->section.rules[s]; g; g = g->next)
            if (g->at.line == origins[at.line - 1] && strcmp(g->text, text) == 0)
                return (struct access_ssh_decision){true, g->at.line, g->text};
    return by_entry(q, ACCESS_REACH);
}

static bool may_listen(const struct inquiry *q)
{
    const struct permit_hub hub = hub_of(q, NULL);
    struct permit_listening l;
    permit_listen(&hub, q->login, &q->asked, &l);
    return l.verdict.allowed;
}

static struct access_ssh_decision try_open(const struct inquiry *q, struct permit_endpoint *e)
{
    const struct permit_hub hub = hub_of(q, e);
    struct permit_opening o;
    permit_open(&hub, q->login, &q->asked, &o);
    if (!o.verdict.allowed || (e && !o.endpoint))
        return (struct access_ssh_decision){0};
    bool granted = o.verdict.at.file && o.verdict.at.file == q->rights->policy.path;
    bool as_owner = !granted && (e ? strcmp(e->owner, q->key->fingerprint) == 0 : !o.dials);
    struct access_ssh_decision d = granted ? by_policy(q, o.verdict.at, o.verdict.rule)
                                           : by_entry(q, as_owner ? ACCESS_LISTEN : ACCESS_REACH);
    d.as_owner = as_owner;
    d.dials = o.dials;
    return d;
}

static struct access_ssh_decision try_foreign(const struct inquiry *q, const char *account)
{
    struct permit_allowed shared = {.n = 1};
    const struct permit_rule *published = q->rights->policy.rules[PERMIT_PUBLISH];
    snprintf(shared.keys[0], sizeof(shared.keys[0]), "%s", q->key->fingerprint);
    return try_open(q, &(struct permit_endpoint){
                           account, "", q->name,
                           .published = permit_match_section(published, account, &q->name) != NULL,
                           .allowed = &shared});
}

static struct access_ssh_decision try_own(const struct inquiry *q)
{
    if (q->rights->server != ACCESS_SSH_HUB || q->key->listed[ACCESS_LISTEN].n == 0 ||
        !may_listen(q))
        return (struct access_ssh_decision){0};
    return try_open(q, &(struct permit_endpoint){q->key->account, q->key->fingerprint, q->name});
}

static struct access_ssh_decision try_shared(const struct inquiry *q)
{
    const struct access_ssh_rights *r = q->rights;
    for (const struct permit_rule *g = r->policy.rules[PERMIT_OWNERS]; g; g = g->next) {
        for (size_t i = 0; permit_match_login(g, q->login) && i < r->accounts_n; i++)
            if (permit_match_rule(g, r->accounts[i].name, &q->name) != PERMIT_MISSES)
                return try_foreign(q, r->accounts[i].name);
    }
    return (struct access_ssh_decision){0};
}

struct access_ssh_decision access_ssh_decide(struct access_ssh_rights *r,
                                             const struct access_ssh_key *key,
                                             enum access_forward forward,
                                             const struct address *asked)
{
    const struct inquiry q = inquiry_of(r, key, asked);
    if (forward == ACCESS_LISTEN)
        return may_listen(&q) ? by_entry(&q, ACCESS_LISTEN) : (struct access_ssh_decision){0};
    struct access_ssh_decision d = try_open(&q, NULL);
    if (!d.allowed)
        d = try_own(&q);
    return d.allowed ? d : try_shared(&q);
}

struct access_ssh_decision access_ssh_decide_endpoint(struct access_ssh_rights *r,
                                                      const struct access_ssh_key *key,
                                                      const char *account,
                                                      const struct address *asked)
{
    struct inquiry q = inquiry_of(r, key, asked);
    q.account = account;
    struct access_ssh_decision d = try_foreign(&q, account);
    return d.allowed || strcmp(account, key->account) != 0 ? d : try_own(&q);
}
