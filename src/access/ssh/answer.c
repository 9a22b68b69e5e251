/* Answers a `reach` or `listen` question, which may have wildcards, for all keys of a user.
 *
 * The decision for an address depends only on which rules match it. So it is enough to ask about
 * one address inside each rule, and about one that only wildcards match. Rules that forbid exist
 * only for listening, where the host is fixed. If the question and a rule both have a wildcard
 * inside the host or the path, these addresses may miss their intersection. Unless the addresses
 * already prove the answer, the question is then refused. */
#include "access/ssh/inner.h"

#include <stdio.h>

#define FIRST_UNPRIVILEGED_PORT 1024
#define OCTETS                  256

struct search {
    struct access_ssh_rights *rights;
    const struct access_ssh_key *keys;
    size_t keys_n;
    enum access_forward forward;
    struct access_address question;
    bool everything;      /* the question is "*", so an allowed socket is an example too */
    struct buf rules;     /* of struct address: the user's rights, and then those that forbid */
    uint16_t unlisted[2]; /* a high and a low port that no rule names */
    struct access_answer answer;
    bool asked; /* at least one address matched the question */
    struct arena *arena;
};

/* ---- One address ---- */

static struct slice example(const struct search *s, const struct address *p)
{
    char text[ADDRESS_TEXT_MAX];
    const char *account = s->question.account;
    return slice_str(arena_printf(s->arena, "%s%s%s", account ? account : "", account ? "/" : "",
                                  address_format(p, text)));
}

static struct access_ssh_decision decide(const struct search *s, const struct address *p)
{
    struct access_ssh_decision d = {0};
    for (size_t i = 0; i < s->keys_n && !d.allowed; i++)
        d = s->question.account
                ? access_ssh_decide_endpoint(s->rights, &s->keys[i], s->question.account, p)
                : access_ssh_decide(s->rights, &s->keys[i], s->forward, p);
    return d;
}

enum outcome { OUTSIDE, REFUSED, ALLOWED };

static enum outcome try_address(struct search *s, const struct address *p)
{
    struct access_answer *a = &s->answer;
    bool is_inside = access_address_covers(&s->question.addr, p);
    if (!is_inside && !(s->everything && p->is_path))
        return OUTSIDE;
    struct access_ssh_decision d = decide(s, p);
    s->asked = true;
    if (d.allowed && !a->some) {
        const char *note = d.as_owner ? "; a key can connect to its own tunnel endpoint" : "";
        a->some = true;
        a->allowed = example(s, p);
        a->line = d.line;
        a->rule = arena_printf(s->arena, "%s%s", d.rule, note);
    } else if (!d.allowed && a->all && is_inside) {
        a->all = false;
        a->refused = example(s, p);
    }
    return d.allowed ? ALLOWED : REFUSED;
}

/* ---- The addresses of a pattern ---- */

/* Replace the first "*" with `fill`, and each other wildcard with a digit. */
static enum outcome try_instance(struct search *s, const struct address *pattern, const char *fill)
{
    AUTO(buf_fini) struct buf name = {0};
    struct address p;
    const char *first = strchr(pattern->name, '*');
    for (const char *c = pattern->name; *c; c++) {
        if (c == first)
            buf_append_str(&name, fill);
        else
            buf_append_u8(&name, *c == '*' || *c == '?' ? '2' : (uint8_t)*c);
    }
    if (name.n == 0 || !address_set(buf_slice(&name), pattern->port, pattern->is_path, &p) ||
        !access_address_covers(pattern, &p))
        return OUTSIDE;
    return try_address(s, &p);
}

/* Try instances of the pattern until one has the wanted outcome. A numeric pattern matches only IP
 * addresses, of which a file can list many, so all values of one octet are tried. */
static void try_instances(struct search *s, const struct address *pattern, enum outcome wanted)
{
    static const char *const words[] = {"unlisted.invalid", "x", "%"};
    static const char *const networks[] = {"", "201.", "201.202.", ":"};
    char fill[16];
    bool matched = false;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        enum outcome got = try_instance(s, pattern, words[i]);
        matched = matched || got != OUTSIDE;
        if (got == wanted || !strpbrk(pattern->name, "*?"))
            return;
    }
    for (size_t i = 0; !matched && i < OCTETS * ARRAY_LEN(networks); i++) {
        snprintf(fill, sizeof(fill), "%s%zu", networks[i % ARRAY_LEN(networks)],
                 i / ARRAY_LEN(networks));
        enum outcome got = try_instance(s, pattern, fill);
        if (got == wanted || (wanted == ALLOWED && i >= 4 * ARRAY_LEN(networks)))
            break;
    }
    if (!matched)
        try_instance(s, pattern, "");
}

static void try_names(struct search *s, struct address rule, uint16_t port, enum outcome wanted)
{
    struct address question = s->question.addr;
    rule.port = question.port = port;
    if (rule.is_path && strcmp(rule.name, "any") == 0)
        snprintf(rule.name, sizeof(rule.name), "/*");
    if (strpbrk(question.name, "*?") && !address_eq(&rule, &question))
        try_instances(s, &rule, wanted);
    if (rule.is_path == question.is_path)
        try_instances(s, &question, wanted);
    if (!rule.is_path && access_address_is_partial(&question)) { /* other names of localhost */
        try_address(s, &(struct address){"127.0.0.1", port});
        try_address(s, &(struct address){"::1", port});
    }
}

static void try_rule(struct search *s, const struct address *rule, enum outcome wanted)
{
    uint16_t port = s->question.addr.port ? s->question.addr.port : rule->port;
    if (rule->is_path || port) {
        try_names(s, *rule, rule->is_path ? 0 : port, wanted);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(s->unlisted); i++)
        try_names(s, *rule, s->unlisted[i], wanted);
}

/* ---- The rules ---- */

static void add_rule(void *arg, const struct access_address *target)
{
    struct search *s = arg;
    buf_append(&s->rules, &target->addr, sizeof(target->addr));
}

static void add_rights(struct search *s)
{
    for (const struct access_ssh_key *key = s->keys; key < s->keys + s->keys_n; key++) {
        /* `listen` also matters for `reach`, because a key reaches its own tunnel endpoints. */
        for (enum access_forward f = s->forward; f < ACCESS_FORWARD_COUNT; f++)
            for (size_t i = 0; i < key->listed[f].n; i++)
                add_rule(s, &key->listed[f].v[i]);
        if (s->forward == ACCESS_REACH)
            access_ssh_visit_grants(s->rights, key, add_rule, s);
    }
}

static void add_section(struct search *s, enum permit_section section)
{
    for (const struct permit_rule *g = s->rights->section.rules[section]; g; g = g->next)
        buf_append(&s->rules, &g->addr, sizeof(g->addr));
}

static void find_unlisted_ports(struct search *s, const struct address *rules, size_t n)
{
    uint8_t named[(UINT16_MAX + 1) / 8] = {0};
    for (size_t i = 0; i < n; i++)
        named[rules[i].port / 8] |= (uint8_t)(1u << rules[i].port % 8);
    for (size_t i = 0; i < ARRAY_LEN(s->unlisted); i++) {
        uint16_t port = i == 0 ? FIRST_UNPRIVILEGED_PORT : 1;
        while (port < UINT16_MAX && named[port / 8] & 1u << port % 8)
            port++;
        s->unlisted[i] = port;
    }
}

/* Return a rule whose intersection with the question the search may have missed, or NULL. */
static const struct address *search_rules(struct search *s)
{
    const struct address *question = &s->question.addr;
    add_rights(s);
    size_t rights_n = s->rules.n / sizeof(struct address);
    if (rights_n > 0) {
        add_section(s, PERMIT_RESERVE);
        add_section(s, PERMIT_PUBLISH); /* only root may publish a low port */
    }
    const struct address *rules = (const void *)s->rules.p;
    size_t n = s->rules.n / sizeof(*rules);
    find_unlisted_ports(s, rules, n);
    for (size_t i = 0; i < rights_n && !s->answer.some; i++)
        try_rule(s, &rules[i], ALLOWED);
    try_rule(s, question, REFUSED);
    for (size_t i = rights_n; i < n && s->answer.all; i++)
        try_rule(s, &rules[i], REFUSED);
    for (size_t i = 0; i < n && access_address_is_partial(question); i++)
        if ((i < rights_n ? !s->answer.some : s->answer.all && s->forward == ACCESS_LISTEN) &&
            access_address_is_partial(&rules[i]) && strcmp(rules[i].name, question->name) != 0 &&
            access_address_may_overlap(&rules[i], question))
            return &rules[i];
    return NULL;
}

static enum rc answer(void *context, const struct access_user *u, const struct access_question *q,
                      struct arena *a, struct access_answer *out, struct err *err)
{
    struct search s = {context,
                       .forward = q->kind == ACCESS_ASK_REACH ? ACCESS_REACH : ACCESS_LISTEN,
                       .everything = slice_is(q->address, "*"), .answer.all = true, .arena = a};
    const struct address *doubtful = NULL;
    char text[ADDRESS_TEXT_MAX];
    enum rc rc = access_address_parse(a, q->address, s.forward, &s.question, err);
    if (rc != RC_OK)
        return rc;
    if (u)
        s.keys = access_ssh_keys_of(s.rights, u, &s.keys_n);
    else
        s.keys = s.rights->keys;
    if (access_address_is_literal(&s.question.addr) && !s.everything)
        try_address(&s, &s.question.addr);
    else
        doubtful = search_rules(&s);
    if (doubtful)
        rc = err_set(err, RC_UNSUPPORTED,
                     "cannot decide whether the patterns %s and %s have an address in common; ask "
                     "about one address, about the second pattern, or about *",
                     s.question.text, access_address_format(doubtful, text));
    else if (!s.asked)
        rc = err_set(err, RC_INVALID, "no address matches %s", s.question.text);
    else
        *out = s.answer;
    buf_fini(&s.rules);
    return rc;
}

struct access_ssh_decider access_ssh_decider(struct access_ssh_rights *r)
{
    return (struct access_ssh_decider){answer, r};
}
