/* Reads the `hub:` section, and generates the hub's policy from that section and the `ssh:`
 * entries.
 *
 * In the access file, `reach` means whatever listens on an address, as on sshd. On the hub,
 * permitopen reaches another key's tunnel endpoint only in the same account and without wildcards,
 * so the other cases need a grant. */
#include "access/file/write.h"
#include "access/ssh/inner.h"
#include "core/base/mem.h"
#include "ssh/policy/match.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- The section ---- */

static bool is_empty(const struct yml_node *node)
{
    if (node->kind != YML_SCALAR)
        return node->n == 0;
    return node->text.n == 0 ||
           (node->plain && (slice_is(node->text, "~") || slice_is(node->text, "null")));
}

/* The hub accepts empty values, but in an access file they are mistakes. The file's reader has
 * limited the depth. */
static const struct yml_node *
find_empty(const struct yml_node *node) /* NOLINT(misc-no-recursion) */
{
    const struct yml_node *found = NULL;
    if (is_empty(node))
        return node;
    for (size_t i = 0; !found && i < node->n; i++)
        found = find_empty(node->values[i]);
    return found;
}

enum rc access_ssh_read_section(struct access_ssh_rights *r, struct err *err)
{
    const struct yml_node *hub = r->file->hub;
    const struct yml_node *empty = hub ? find_empty(hub) : NULL;
    if (empty)
        return err_set(err, RC_INVALID,
                       "%s:%u:%u: a value under hub is empty; fill it in, or remove its key",
                       r->file->path, empty->at.line, empty->at.column);
    struct err why = {0};
    enum rc rc = hub ? permit_policy_of_yaml(r->file->path, hub, &r->section, err) : RC_OK;
    for (const struct permit_rule *g = r->section.rules[PERMIT_GRANTS]; g; g = g->next)
        if (access_address_check_reach(&g->addr, &why) != RC_OK)
            return err_set(err, RC_INVALID, "%s:%u: %s", r->file->path, g->at.line, why.text);
    return rc;
}

void access_ssh_visit_grants(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                             void (*visit)(void *arg, const struct access_address *target),
                             void *arg)
{
    char text[ADDRESS_TEXT_MAX];
    for (enum permit_section s = PERMIT_GRANTS; s <= PERMIT_OWNERS; s++) {
        for (const struct permit_rule *g = r->section.rules[s]; g; g = g->next) {
            if (r->server != ACCESS_SSH_HUB ||
                !permit_rule_is_for(g, key->account, key->fingerprint))
                continue;
            AUTO(mem_free_at)
            char *whole = mem_printf("%s%s%s", g->account ? g->account : "", g->account ? "/" : "",
                                     access_address_format(&g->addr, text));
            visit(arg, &(struct access_address){g->account, g->addr, g->host, whole, g->text,
                                                g->at.line});
        }
    }
}

/* ---- The generated policy; each rule is one line ---- */

struct writer {
    const struct access_ssh_rights *rights;
    struct buf *out;
    struct buf *origins;
    const char *section; /* the last heading written */
};

static void end_line(const struct writer *w, unsigned origin)
{
    buf_append_u8(w->out, '\n');
    buf_append(w->origins, &origin, sizeof(origin));
}

static void begin_rule(struct writer *w, const char *section)
{
    if (strcmp(section, w->section) != 0) {
        buf_printf(w->out, "%s:", section);
        end_line(w, 0);
    }
    w->section = section;
    buf_append_str(w->out, "  - ");
}

static void write_node(const struct yml_node *node, struct buf *out) /* NOLINT(misc-no-recursion) */
{
    if (node->kind == YML_SCALAR) {
        access_write_name(out, node->text);
        return;
    }
    bool is_mapping = node->kind == YML_MAPPING;
    buf_append_u8(out, is_mapping ? '{' : '[');
    for (size_t i = 0; i < node->n; i++) {
        buf_append_str(out, i > 0 ? ", " : "");
        if (is_mapping) /* the policy's parser has accepted the key */
            buf_printf(out, "%s: ", (const char *)node->keys[i]->text.p);
        write_node(node->values[i], out);
    }
    buf_append_u8(out, is_mapping ? '}' : ']');
}

static void write_sections(struct writer *w, bool grants)
{
    const struct yml_node *hub = w->rights->file->hub;
    for (size_t i = 0; hub && i < hub->n; i++) {
        const struct yml_node *list = hub->values[i];
        bool is_list = list->kind == YML_SEQUENCE;
        if (slice_is(hub->keys[i]->text, "grants") != grants)
            continue;
        for (size_t j = 0; j < (is_list ? list->n : 1); j++) {
            const struct yml_node *item = is_list ? list->values[j] : list;
            begin_rule(w, (const char *)hub->keys[i]->text.p);
            write_node(item, w->out);
            end_line(w, item->at.line);
        }
    }
}

static void write_grant(struct writer *w, const struct access_ssh_key *key, const char *account,
                        const struct address *addr, unsigned origin)
{
    char text[ADDRESS_TEXT_MAX];
    begin_rule(w, "grants");
    buf_printf(w->out, "{endpoint: '%s%s%s', to: '%s/key:%s'}", account ? account : "",
               account ? "/" : "", access_address_format(addr, text), key->account,
               key->fingerprint);
    end_line(w, origin);
}

struct listener {
    uint16_t port; /* 0 for a path or a wildcard */
    const char *account;
    const struct address *addr;
};

static int by_port(const void *a, const void *b)
{
    const struct listener *x = a;
    const struct listener *y = b;
    return x->port != y->port ? x->port - y->port : strcmp(x->account, y->account);
}

/* Append the listeners, sorted by port and account. */
static void list_listeners(const struct access_ssh_rights *r, struct buf *out)
{
    for (size_t i = 0; i < r->keys_n; i++) {
        const struct access_ssh_key *key = &r->keys[i];
        for (size_t j = 0; j < key->listed[ACCESS_LISTEN].n; j++) {
            const struct access_address *p = &key->listed[ACCESS_LISTEN].v[j];
            struct listener l = {p->addr.port, key->account, &p->addr};
            if (access_ssh_means(r, key, ACCESS_LISTEN, p) == ACCESS_BY_OPTION)
                buf_append(out, &l, sizeof(l));
        }
    }
    if (out->n > 0)
        qsort(out->p, out->n / sizeof(struct listener), sizeof(struct listener), by_port);
}

/* Return the index of the first listener from i on that may have this port, or n. */
static size_t next_listener(const struct listener *v, size_t n, size_t i, uint16_t port)
{
    if (i == n || port == 0 || v[i].port == 0)
        return i;
    for (size_t end = n; i < end;) {
        size_t middle = i + (end - i) / 2;
        if (v[middle].port < port)
            i = middle + 1;
        else
            end = middle;
    }
    return i < n && v[i].port == port ? i : n;
}

/* A grant with an exact account makes the hub prefer the tunnel endpoint to a real service. A key
 * that may listen on any port could then intercept a service's connections. So the account is named
 * only if both entries name the address; otherwise it is "*", and a real service comes first. */
static void write_tunnel_grants(struct writer *w, const struct access_ssh_key *key,
                                const struct access_address *p, const struct buf *listeners)
{
    const struct listener *v = (const void *)listeners->p;
    const struct permit_rule *reserved = w->rights->section.rules[PERMIT_RESERVE];
    struct address name = p->addr;
    const char *granted = "";
    bool any_account = false;
    if (strcmp(name.name, "*") == 0)
        snprintf(name.name, sizeof(name.name), "localhost");
    bool is_literal = access_address_is_literal(&p->addr);
    size_t n = listeners->n / sizeof(*v);
    for (size_t i = 0; (i = next_listener(v, n, i, name.port)) < n; i++) {
        if (!access_address_may_overlap(v[i].addr, &name))
            continue;
        if (is_literal && (strcmp(v[i].account, key->account) == 0 ||
                           permit_match_section(reserved, v[i].account, &name)))
            continue;
        if (!is_literal || !access_address_is_literal(v[i].addr))
            any_account = true;
        else if (strcmp(granted, v[i].account) != 0)
            write_grant(w, key, granted = v[i].account, &name, p->line);
        if (!is_literal)
            break;
    }
    if (any_account)
        write_grant(w, key, "*", &name, p->line);
}

void access_ssh_generate_policy(const struct access_ssh_rights *r, struct buf *out,
                                struct buf *origins)
{
    AUTO(buf_fini) struct buf listeners = {0};
    struct writer w = {r, out, origins, ""};
    list_listeners(r, &listeners);
    write_sections(&w, true);
    for (size_t i = 0; i < r->keys_n; i++) {
        const struct access_ssh_key *key = &r->keys[i];
        for (size_t j = 0; j < key->listed[ACCESS_REACH].n; j++) {
            const struct access_address *p = &key->listed[ACCESS_REACH].v[j];
            if (access_ssh_means(r, key, ACCESS_REACH, p) == ACCESS_BY_GRANT)
                write_grant(&w, key, p->account, &p->addr, p->line);
            if (!p->account)
                write_tunnel_grants(&w, key, p, &listeners);
        }
    }
    write_sections(&w, false);
}
