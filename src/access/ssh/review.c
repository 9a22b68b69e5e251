/* Finds the lines of an access file that have no effect on a server, or that sshd cannot
 * enforce. */
#include "access/rights/key_text.h"
#include "access/ssh/inner.h"
#include "core/base/mem.h"

#include <stdarg.h>
#include <stdlib.h>

#define FIRST_UNPRIVILEGED_PORT 1024

static PRINTF(3, 4) void warn(struct access_ssh_rights *r, unsigned line, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *why = mem_vprintf(fmt, args);
    va_end(args);
    const char *text = arena_printf(&r->arena, "%s:%u: warning: %s", r->file->path, line, why);
    buf_append(&r->warnings, &text, sizeof(text));
}

static const char *name_of(struct access_ssh_rights *r, const struct access_ssh_key *key)
{
    return key_text_word_str(&r->arena, key->user->name);
}

static const char *why_not_by_sshd(enum access_forward forward, const struct access_address *p)
{
    if (p->addr.is_path)
        return "sshd cannot limit a key to certain Unix sockets";
    if (forward == ACCESS_LISTEN)
        return "sshd cannot exclude the ports of hub.reserve; list each port instead";
    return p->account ? "sshd does not separate the ports of accounts"
                      : "sshd accepts * only as the whole host";
}

static void review_address(struct access_ssh_rights *r, const struct access_ssh_key *key,
                           enum access_forward forward, const struct access_address *p)
{
    enum access_ssh_means means = access_ssh_means(r, key, forward, p);
    if (means == ACCESS_RESERVED)
        warn(r, p->line, "\"%s\" has no effect, because hub.reserve lists that address", p->rule);
    else if (means == ACCESS_NOT_BY_SSHD)
        warn(r, p->line, "sshd cannot enforce \"%s\", so %s does not get this right: %s", p->rule,
             name_of(r, key), why_not_by_sshd(forward, p));
    else if (forward == ACCESS_LISTEN && access_address_is_literal(&p->addr) &&
             !access_ssh_decide(r, key, forward, &p->addr).allowed)
        warn(r, p->line,
             "\"%s\" has no effect, because only root may open a real port below %d on the server",
             p->rule, FIRST_UNPRIVILEGED_PORT);
}

static void note_grant(void *arg, const struct access_address *target)
{
    (void)target;
    *(bool *)arg = true;
}

static void review_key(struct access_ssh_rights *r, const struct access_ssh_key *key)
{
    bool has_right = key->listed[ACCESS_REACH].n + key->listed[ACCESS_LISTEN].n > 0;
    if (!has_right)
        access_ssh_visit_grants(r, key, note_grant, &has_right);
    if (!has_right)
        warn(r, key->line,
             "this key of %s can log in, but can forward nothing; add reach or listen",
             name_of(r, key));
    for (enum access_forward f = 0; f < ACCESS_FORWARD_COUNT; f++)
        for (size_t i = 0; i < key->listed[f].n; i++)
            review_address(r, key, f, &key->listed[f].v[i]);
}

/* ---- Addresses that several keys listen on ---- */

struct listener {
    const struct access_ssh_key *key;
    const struct access_address *address;
    const char *scope; /* the hub has a set of names for each account, and sshd has one for all */
};

static int by_name(const struct listener *x, const struct listener *y)
{
    int order = strcmp(x->scope, y->scope);
    return order ? order : strcmp(x->address->text, y->address->text);
}

static int by_name_and_key(const void *a, const void *b)
{
    const struct listener *x = a;
    const struct listener *y = b;
    int order = by_name(x, y);
    return order ? order : (x->key > y->key) - (x->key < y->key);
}

static void review_listeners(struct access_ssh_rights *r)
{
    AUTO(buf_fini) struct buf list = {0};
    for (const struct access_ssh_key *key = r->keys; key < r->keys + r->keys_n; key++) {
        for (size_t i = 0; i < key->listed[ACCESS_LISTEN].n; i++) {
            struct listener l = {key, &key->listed[ACCESS_LISTEN].v[i],
                                 r->server == ACCESS_SSH_HUB ? key->account : ""};
            if (access_address_is_literal(&l.address->addr) &&
                access_ssh_means(r, key, ACCESS_LISTEN, l.address) == ACCESS_BY_OPTION)
                buf_append(&list, &l, sizeof(l));
        }
    }
    struct listener *v = (void *)list.p;
    size_t n = list.n / sizeof(*v);
    if (n > 0)
        qsort(v, n, sizeof(*v), by_name_and_key);
    for (size_t i = 1; i < n; i++)
        if (by_name(&v[i - 1], &v[i]) == 0 && v[i - 1].key != v[i].key)
            warn(r, v[i].address->line,
                 "keys of %s (line %u) and %s may both listen on %s; the first to connect gets "
                 "the address",
                 name_of(r, v[i - 1].key), v[i - 1].address->line, name_of(r, v[i].key),
                 v[i].address->text);
}

/* ---- The hub's section on sshd ---- */

static void review_section(struct access_ssh_rights *r)
{
    static const char *const results[PERMIT_SECTION_COUNT] = {
        [PERMIT_GRANTS] = "no key gets this right; list the address under the key's reach",
        [PERMIT_OWNERS] = "clients cannot share their ports with allow=",
        [PERMIT_PUBLISH] = "sshd opens a real port on localhost for every remote forward",
        [PERMIT_POOL] = "only one session at a time can listen on a port",
        [PERMIT_RESERVE] = "no key of this file can listen there, but sshd's other users can",
        [PERMIT_LIMITS] = "the keys have no limits",
    };
    for (enum permit_section s = 0; s < PERMIT_SECTION_COUNT; s++)
        for (const struct permit_rule *g = r->section.rules[s]; g; g = g->next)
            warn(r, g->at.line, "sshd cannot enforce \"%s\" under hub: %s", g->text, results[s]);
}

void access_ssh_review(struct access_ssh_rights *r)
{
    for (size_t i = 0; i < r->keys_n; i++)
        review_key(r, &r->keys[i]);
    review_listeners(r);
    if (r->server == ACCESS_SSH_SSHD)
        review_section(r);
}
