/* Finds accounts that differ only in name, by comparing two hashes per account. The first covers
 * the account's key lines. The second covers its tunnel endpoints and all allowed connections to
 * and from it. The second is a sum of hashes, so that the order of the connections does not
 * matter. */
#include "ssh/policy/equivalents.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"

#include <stdlib.h>

struct equivalent {
    const char *name;
    uint64_t lines, ways;
};

struct permit_equivalents {
    size_t n;
    struct equivalent accounts[];
};

static size_t index_of(const struct permit_equivalents *t, const char *name)
{
    size_t i = name ? 0 : t->n;
    while (i < t->n && strcmp(t->accounts[i].name, name) != 0)
        i++;
    return i;
}

static uint64_t add_text(uint64_t h, const char *text)
{
    return fnv_add(fnv_hash(h, slice_str(text ? text : "")), 0);
}

static uint64_t add_key(uint64_t h, const struct permit_survey_key *k)
{
    return fnv_add(add_text(add_text(h, k->login.fingerprint), k->login.at.file), k->login.at.line);
}

static uint64_t digest_target(const struct permit_survey_target *p)
{
    char name[ADDRESS_TEXT_MAX];
    uint64_t h = add_text(add_text(FNV_SEED, address_format(&p->is.name, name)), p->is.owner);
    return fnv_add(fnv_add(h, p->held), p->is.published);
}

/* Mix the name of account `other` into hash `h`. `other` may connect to, or be reached from, the
 * account with index `own`. If both accounts have the same key lines, hash "/self" or "/twin"
 * instead of the name, so that equivalent accounts get equal hashes. */
static uint64_t add_other(const struct permit_equivalents *t, uint64_t h, size_t own,
                          const char *other)
{
    size_t i = index_of(t, other);
    if (i < t->n && t->accounts[i].lines == t->accounts[own].lines)
        return add_text(h, i == own ? "/self" : "/twin");
    return add_text(h, other);
}

static void add_ways(struct permit_equivalents *t, const struct permit_survey *s,
                     const struct permit_survey_target *p)
{
    uint64_t addr = digest_target(p);
    size_t to = index_of(t, p->is.account);
    if (to < t->n)
        t->accounts[to].ways += addr;
    const struct permit_survey_key *k;
    struct permit_verdict v;
    for (size_t at = 0; (k = permit_survey_visitor(s, p, &at, &v));) {
        uint64_t way = add_text(add_key(addr, k), v.rule);
        size_t from = index_of(t, k->login.account);
        t->accounts[from].ways += add_other(t, add_text(way, "out"), from, p->is.account);
        if (to < t->n)
            t->accounts[to].ways += add_other(t, add_text(way, "in"), to, k->login.account);
    }
}

struct permit_equivalents *permit_equivalents_find(const struct permit_survey *s)
{
    size_t keys = 0;
    for (const struct permit_survey_key *k = s->keys; k; k = k->next)
        keys++;
    struct permit_equivalents *t = mem_zalloc(sizeof(*t) + keys * sizeof(t->accounts[0]));
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        if (k->refusal)
            continue;
        size_t i = index_of(t, k->login.account);
        if (i == t->n)
            t->accounts[t->n++] = (struct equivalent){k->login.account, FNV_SEED};
        t->accounts[i].lines = add_key(t->accounts[i].lines, k);
    }
    for (const struct permit_survey_target *p = s->targets; p; p = p->next)
        add_ways(t, s, p);
    return t;
}

void permit_equivalents_free(struct permit_equivalents *t)
{
    free(t);
}

static bool are_equivalent(const struct equivalent *a, const struct equivalent *b)
{
    return a != b && a->lines == b->lines && a->ways == b->ways;
}

bool permit_equivalents_is_first(const struct permit_equivalents *t, const char *account)
{
    size_t own = index_of(t, account);
    for (size_t i = 0; own < t->n && i < own; i++)
        if (are_equivalent(&t->accounts[i], &t->accounts[own]))
            return false;
    return true;
}

size_t permit_equivalents_list(const struct permit_equivalents *t, const char *account,
                               struct buf *out)
{
    size_t own = index_of(t, account);
    size_t n = 0;
    for (size_t i = 0; own < t->n && i < t->n; i++)
        if (are_equivalent(&t->accounts[i], &t->accounts[own]))
            buf_printf(out, "%s%s", n++ ? ", " : "", t->accounts[i].name);
    return n;
}
