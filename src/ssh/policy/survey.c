#include "ssh/policy/survey.h"

#include "core/base/mem.h"
#include "ssh/policy/keys.h"
#include "ssh/policy/match.h"
#include "ssh/proto/cert.h"

#include <stdio.h>

#define ANY_PORT (-1)

/* A key and a port that the key might reach. Only these pairs get the full access check, because
 * checking every key of a large fleet against every address would take minutes. */
struct candidate {
    const struct permit_survey_key *key;
    int port;
};

static uint64_t hash_of(const struct permit_survey *s, const struct address *name)
{
    return map_hash(&s->by_name, slice_str(name->name)) + name->port;
}

struct permit_survey_target *permit_survey_alike(const struct permit_survey *s,
                                                 const struct address *name)
{
    struct map_node *n = map_find(&s->by_name, hash_of(s, name));
    return n ? CONTAINER_OF(n, struct permit_survey_target, node) : NULL;
}

static const struct permit_endpoint *next_endpoint(void *arg, const struct address *name,
                                                   const struct permit_endpoint *after)
{
    const struct permit_survey *s = arg;
    const struct permit_survey_target *p = (const void *)after;
    /* The hash map is empty only in the temporary survey that permit_survey_reaches builds. That
     * survey has a single target, in s->targets. */
    const struct permit_survey_target *first =
        s->by_name.n ? permit_survey_alike(s, name) : s->targets;
    for (p = p ? p->alike : first; p; p = p->alike)
        if (p->is.account && (p->held || s->predicts) && address_eq(&p->is.name, name))
            return &p->is;
    return NULL;
}

static bool reserves(void *arg, const struct permit_login *login, const struct address *name)
{
    const struct permit_keys *k = ((const struct permit_survey *)arg)->enrolled;
    return k && strcmp(k->account.name, login->account) == 0 && permit_keys_reserve(k, name);
}

void permit_survey_init(struct permit_survey *s, const struct permit_policy *policy, bool strict)
{
    *s = (struct permit_survey){.hub = {policy, strict, next_endpoint, s, .reserves = reserves}};
}

/* ---- Keys ---- */

static bool is_key(const struct permit_login *l, const char *account, const char *fingerprint)
{
    return strcmp(l->fingerprint, fingerprint) == 0 && strcmp(l->account, account) == 0;
}

struct permit_survey_key *permit_survey_keys_like(const struct permit_survey *s,
                                                  const char *fingerprint)
{
    const struct map *m = &s->by_fingerprint;
    struct map_node *n = map_find(m, map_hash(m, slice_str(fingerprint)));
    return n ? CONTAINER_OF(n, struct permit_survey_key, node) : NULL;
}

static void add_key(void *arg, struct permit_login *login, const struct permit_refusal *refusal)
{
    struct permit_survey *s = arg;
    struct permit_survey_key *alike = permit_survey_keys_like(s, login->fingerprint);
    struct permit_survey_key **end = &alike;
    for (; *end; end = &(*end)->alike) {
        const struct permit_login *first = &(*end)->login;
        if (is_key(first, login->account, login->fingerprint) && !(*end)->refusal &&
            !first->options.from && !first->ca_fingerprint[0] && !login->ca_fingerprint[0])
            return; /* an earlier line already admits this key */
    }
    struct permit_survey_key *key = *end = arena_zalloc(&s->arena, sizeof(*key));
    if (key == alike)
        map_add(&s->by_fingerprint, &key->node,
                map_hash(&s->by_fingerprint, slice_str(login->fingerprint)));
    *(s->last_key ? &s->last_key->next : &s->keys) = key;
    key->number = s->last_key ? s->last_key->number + 1 : 0;
    s->last_key = key;
    key->login = *login;
    key->name = login->comment && *login->comment ? login->comment : key->login.fingerprint;
    if (login->is_enrolled)
        key->record = enrol_find(&s->records,
                                 arena_string(&s->arena, slice_before(slice_str(key->name), ' ')));
    if (refusal) {
        key->refusal = arena_string(&s->arena, slice_str(refusal->why.text));
        key->refused_at = refusal->at.file ? refusal->at : login->at;
        key->refused_at.file = arena_string(&s->arena, slice_str(key->refused_at.file));
    }
    *login = (struct permit_login){0};
}

static void add_offered(struct permit_survey *s, const struct permit_keys *keys,
                        const char *account, const struct permit_attempt *attempt)
{
    AUTO(permit_login_fini) struct permit_login login = {0};
    struct permit_refusal refusal = {0};
    struct ssh_key key;
    enum rc rc = permit_login_authorize(keys, attempt, &login, &refusal);
    if (rc == RC_NOT_FOUND)
        return;
    if (rc != RC_OK) {
        login = (struct permit_login){arena_string(&s->arena, slice_str(account)),
                                      .fingerprint = "-", .ca_fingerprint = "-",
                                      .comment = "certificate", .at = {"certificate"}};
        if (ssh_key_within(attempt->key.blob, &key, NULL) == RC_OK)
            ssh_key_fingerprint(&key, login.fingerprint);
    }
    add_key(s, &login, rc == RC_OK ? NULL : &refusal);
    s->last_key->offered = true;
}

void permit_survey_add_keys(struct permit_survey *s, struct permit_keys *keys, const char *account,
                            const struct permit_attempt *attempt)
{
    for (const struct sshconf_note *n = permit_keys_notes(keys)->first; n; n = n->next)
        sshconf_note(&s->notes, n->severity, n->at, "%s", n->text);
    if (keys->enrolled_ports && !s->enrolled) {
        s->enrolled = keys;
        enrol_records_parse(permit_file_find(keys->files, PERMIT_KEYS, PERMIT_ENROLLED)->text,
                            &s->records);
    }
    permit_keys_walk(keys, attempt, add_key, s);
    if (attempt->key.blob.n > 0)
        add_offered(s, keys, account, attempt);
    if (keys != s->enrolled)
        permit_keys_free(keys);
}

/* ---- Targets ---- */

/* Find or add a target, that is, an address that keys may connect to. If several keys are
 * configured to listen on the same address, each gets its own target. */
static struct permit_survey_target *add_target(struct permit_survey *s, struct permit_endpoint e)
{
    char name[ADDRESS_TEXT_MAX];
    address_format(&e.name, name);
    if (!e.name.is_path && e.name.port == 0)
        name[strlen(name) - 1] = '*';
    AUTO(mem_free_at)
    char *label = e.account ? mem_printf("%s/%s", e.account, name) : mem_strdup(name);
    if (e.name.is_path && strcmp(e.name.name, "any") == 0)
        snprintf(e.name.name, sizeof(e.name.name), "/*");
    for (char *wild = e.name.name; (wild = strpbrk(wild, "*?"));)
        *wild = '%';
    struct permit_survey_target *alike = permit_survey_alike(s, &e.name);
    struct permit_survey_target **end = &alike;
    for (; *end; end = &(*end)->alike)
        if (strcmp((*end)->label, label) == 0 &&
            (!*e.owner || strcmp((*end)->is.owner, e.owner) == 0))
            return *end;
    e.account = e.account ? arena_string(&s->arena, slice_str(e.account)) : NULL;
    e.owner = arena_string(&s->arena, slice_str(e.owner));
    *end = arena_alloc(&s->arena, sizeof(**end));
    **end = (struct permit_survey_target){e, .label = arena_string(&s->arena, slice_str(label))};
    if (*end == alike)
        map_add(&s->by_name, &alike->node, hash_of(s, &e.name));
    *(s->last_target ? &s->last_target->next : &s->targets) = *end;
    return s->last_target = *end;
}

void permit_survey_add_held(struct permit_survey *s, const struct permit_endpoint *e)
{
    const struct permit_survey_key *owner = permit_survey_owner(s, e);
    struct permit_survey_target *p = add_target(s, *e);
    size_t size = sizeof(*e->allowed);
    p->held = true;
    p->is.at = owner ? owner->login.at : (struct sshconf_at){0};
    if (e->allowed)
        p->is.allowed = memcpy(arena_alloc(&s->arena, size), e->allowed, size);
}

/* Return true if the endpoint's owner is no longer allowed to listen on it. The hub would then
 * transfer the endpoint to a key whose authorized_keys line names it. */
static bool has_lapsed(const struct permit_survey *s, const struct permit_endpoint *e,
                       const struct address *asked)
{
    const struct permit_survey_key *owner = e ? permit_survey_owner(s, e) : NULL;
    struct permit_listening l = {0};
    if (owner && !owner->refusal)
        permit_listen(&s->hub, &owner->login, asked, &l);
    return owner && !l.verdict.allowed;
}

static void predict_endpoints(struct permit_survey *s, const struct permit_login *login)
{
    for (size_t i = 0; i < login->options.listen.n; i++) {
        const struct sshconf_permit *p = &login->options.listen.entries[i];
        struct permit_listening l;
        struct address addr;
        if (!p->literal || !permit_address_of(p, &addr))
            continue;
        if (strpbrk(addr.name, "*?"))
            snprintf(addr.name, sizeof(addr.name), "localhost");
        permit_listen(&s->hub, login, &addr, &l);
        if (l.verdict.allowed || has_lapsed(s, l.contested, &addr))
            add_target(s, (struct permit_endpoint){login->account, login->fingerprint, l.name,
                                                   l.published, l.invites, login->at});
        else if (strcmp(p->name, "*") == 0 || !strpbrk(p->name, "*?"))
            sshconf_note(&s->notes, SSHCONF_WARNING, login->at,
                         "permitlisten=\"%s\" has no effect: %s", p->text, l.verdict.text);
    }
}

static void predict_real(struct permit_survey *s, const struct sshconf_permits *list)
{
    for (size_t i = 0; i < list->n; i++) {
        struct address addr;
        if (!permit_address_of(&list->entries[i], &addr))
            continue;
        if (!s->hub.strict)
            address_normalize(&addr);
        permit_survey_target(s, NULL, &addr);
    }
}

static void add_candidate(struct permit_survey *s, const struct permit_survey_key *k, int port)
{
    buf_append(&s->candidates, &(struct candidate){k, port}, sizeof(struct candidate));
}

/* Record the ports that this key might reach. An ordinary key might reach any port. An enrolled
 * key's ports can be listed, because it has no wildcards and inherits nothing from sshd_config. */
static void predict_ports(struct permit_survey *s, const struct permit_survey_key *k)
{
    add_candidate(s, k, k->record ? (int)k->record->listen : ANY_PORT);
    if (!k->record)
        return;
    for (size_t i = 0; i < k->login.options.open.n; i++)
        add_candidate(s, k, k->login.options.open.entries[i].port);
    for (const struct permit_rule *r = s->hub.policy->rules[PERMIT_GRANTS]; r; r = r->next)
        if (permit_match_login(r, &k->login))
            add_candidate(s, k, r->addr.port || r->addr.is_path ? r->addr.port : ANY_PORT);
}

void permit_survey_predict(struct permit_survey *s)
{
    for (const struct permit_survey_key *k = s->keys; k; k = k->next)
        if (!k->refusal)
            predict_endpoints(s, &k->login);
    if (s->hub.strict) {
        permit_survey_target(s, NULL, &(struct address){"*"});
        permit_survey_target(s, NULL, &(struct address){"any", .is_path = true});
    } else {
        for (const struct permit_rule *r = s->hub.policy->rules[PERMIT_GRANTS]; r; r = r->next)
            permit_survey_target(s, r->account, &r->addr);
    }
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        predict_ports(s, k);
        predict_real(s, &k->login.options.open);
        predict_real(s, &k->login.rules.permit_open);
        predict_real(s, &k->login.rules.permit_stream_local_open);
    }
    s->predicts = true;
}

void permit_survey_fini(struct permit_survey *s)
{
    for (struct permit_survey_key *k = s->keys; k; k = k->next)
        permit_login_fini(&k->login);
    buf_fini(&s->candidates);
    permit_keys_free(s->enrolled);
    enrol_records_fini(&s->records);
    sshconf_notes_fini(&s->notes);
    map_fini(&s->by_fingerprint);
    map_fini(&s->by_name);
    arena_fini(&s->arena);
}

/* ---- Queries ---- */

const struct permit_survey_target *
permit_survey_target(struct permit_survey *s, const char *account, const struct address *name)
{
    struct permit_endpoint e = {account, "", *name};
    for (const struct permit_survey_key *k = s->keys; account && k && !e.published; k = k->next) {
        struct permit_listening l;
        if (k->refusal || strcmp(k->login.account, account) != 0)
            continue;
        permit_listen(&s->hub, &k->login, name, &l);
        e.published = l.verdict.allowed && l.published;
    }
    return add_target(s, e);
}

const struct permit_survey_key *permit_survey_owner(const struct permit_survey *s,
                                                    const struct permit_endpoint *e)
{
    const struct permit_survey_key *k = e->account ? permit_survey_keys_like(s, e->owner) : NULL;
    while (k && !is_key(&k->login, e->account, e->owner))
        k = k->alike;
    return k;
}

void permit_survey_open(const struct permit_survey *s, const struct permit_survey_key *key,
                        const struct address *asked, struct permit_opening *out)
{
    if (!key->refusal) {
        permit_open(&s->hub, &key->login, asked, out);
        return;
    }
    *out = (struct permit_opening){.verdict = {.at = key->refused_at, .rule = "login denied"}};
    snprintf(out->verdict.text, sizeof(out->verdict.text), "%s", key->refusal);
}

bool permit_survey_reaches(const struct permit_survey *s, const struct permit_survey_key *key,
                           const struct permit_survey_target *addr, struct permit_verdict *out)
{
    struct permit_survey_target only = {addr->is, .held = true};
    struct permit_survey alone;
    struct permit_opening o;
    permit_survey_init(&alone, s->hub.policy, s->hub.strict);
    alone.targets = &only;
    alone.enrolled = s->enrolled;
    permit_survey_open(addr->is.account ? &alone : s, key, &addr->is.name, &o);
    *out = o.verdict;
    return addr->is.account && !s->hub.strict ? o.endpoint != NULL : o.dials;
}

const struct permit_survey_key *permit_survey_visitor(const struct permit_survey *s,
                                                      const struct permit_survey_target *p,
                                                      size_t *cursor, struct permit_verdict *out)
{
    const struct candidate *v = (const void *)s->candidates.p;
    const struct permit_survey_key *previous = *cursor > 0 ? v[*cursor - 1].key : NULL;
    bool names_keys = p->is.allowed && p->is.allowed->n > 0;
    for (size_t i = *cursor; i < s->candidates.n / sizeof(*v); i++) {
        if ((names_keys || v[i].port == ANY_PORT || v[i].port == p->is.name.port) &&
            v[i].key != previous && permit_survey_reaches(s, v[i].key, p, out)) {
            *cursor = i + 1;
            return v[i].key;
        }
    }
    return NULL;
}
