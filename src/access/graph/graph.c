#include "access/graph/graph.h"

#include "access/rights/key_text.h"
#include "core/base/mem.h"
#include "core/text/json_write.h"

/* ---- Building ---- */

struct builder {
    struct arena *arena;
    struct buf edges; /* of the list that is being built */
};

static const char *copy(const struct builder *b, const char *text)
{
    return arena_string(b->arena, slice_str(text));
}

static void add_edge(struct builder *b, struct access_graph_edge e)
{
    AUTO(mem_free_at)
    char *source = e.role.n ? mem_printf("role %s", key_text_word_str(b->arena, e.role))
                            : mem_printf("line %u", e.line);
    e.source = e.role.n || e.line ? copy(b, source) : "";
    e.role = arena_copy(b->arena, e.role);
    e.keys =
        (struct key_interval){arena_copy(b->arena, e.keys.from), arena_copy(b->arena, e.keys.to)};
    buf_append(&b->edges, &e, sizeof(e));
}

static struct access_graph_edges take_edges(struct builder *b)
{
    size_t size = b->edges.n;
    void *v = size ? memcpy(arena_alloc(b->arena, size), b->edges.p, size) : NULL;
    buf_clear(&b->edges);
    return (struct access_graph_edges){v, size / sizeof(struct access_graph_edge)};
}

static struct access_graph_edges rights_of(struct builder *b, const struct access_user *u)
{
    static const char *const effects[ACCESS_MAY_COUNT] = {
        [ACCESS_MAY_ROOT] = "every key and operation",
        [ACCESS_MAY_SNAPSHOT] = "reads every key",
        [ACCESS_MAY_COMPACT] = "discards history",
        [ACCESS_MAY_INSPECT] = "sees load and usage",
    };
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++)
        if (u->may[what])
            add_edge(b, (struct access_graph_edge){"may", access_may_name(what),
                                                   what == ACCESS_MAY_ROOT && u->root_as_proxy
                                                       ? "acts as any user (--trusted-proxy)"
                                                       : effects[what],
                                                   .line = u->may_line[what]});
    for (const struct access_grant *g = u->grants; u->grants_n && g < u->grants + u->grants_n; g++)
        add_edge(b, (struct access_graph_edge){access_mode_name(g->mode),
                                               key_text_interval_str(b->arena, g->keys),
                                               .line = g->line, .role = g->role, .keys = g->keys});
    return take_edges(b);
}

static void add_granted(void *arg, const struct access_address *p)
{
    add_edge(arg, (struct access_graph_edge){"reach", copy(arg, p->text), .line = p->line});
}

static struct access_graph_key key_of(struct builder *b, const struct access_ssh_rights *ssh,
                                      const struct access_ssh_key *key)
{
    for (enum access_forward f = 0; f < ACCESS_FORWARD_COUNT; f++) {
        for (size_t i = 0; i < key->listed[f].n; i++) {
            const struct access_address *p = &key->listed[f].v[i];
            if (access_ssh_has_effect(ssh, key, f, p))
                add_edge(b, (struct access_graph_edge){access_forward_name(f), copy(b, p->text),
                                                       .line = p->line});
        }
    }
    access_ssh_visit_grants(ssh, key, add_granted, b);
    return (struct access_graph_key){copy(b, key->account), copy(b, key->fingerprint),
                                     take_edges(b)};
}

static void add_ssh_keys(struct builder *b, const struct access_ssh_rights *ssh,
                         const struct access_user *owner, struct access_graph_user *u)
{
    const struct access_ssh_key *keys = access_ssh_keys_of(ssh, owner, &u->ssh_keys_n);
    struct access_graph_key *v = arena_alloc(b->arena, u->ssh_keys_n * sizeof(*v));
    for (size_t i = 0; i < u->ssh_keys_n; i++)
        v[i] = key_of(b, ssh, &keys[i]);
    u->ssh_keys = v;
}

struct access_graph access_graph_of(const struct access_model *m,
                                    const struct access_ssh_rights *ssh, bool is_open)
{
    struct access_graph g = {.is_open = is_open};
    struct builder b = {&g.arena};
    size_t users_n = m ? m->users_n : 0;
    size_t keys_n = 0;
    const struct access_ssh_key *keys = ssh ? access_ssh_keys(ssh, &keys_n) : NULL;
    g.users = arena_zalloc(&g.arena, (users_n + keys_n + 1) * sizeof(*g.users));
    /* Both lists are sorted by the user's name. */
    for (size_t i = 0, k = 0; i < users_n || k < keys_n;) {
        int order = k == keys_n    ? -1
                    : i == users_n ? 1
                                   : slice_cmp(m->users[i].name, keys[k].user->name);
        struct access_graph_user *u = &g.users[g.users_n++];
        u->name = arena_copy(&g.arena, order <= 0 ? m->users[i].name : keys[k].user->name);
        u->label = key_text_word_str(&g.arena, u->name);
        u->has_login = order <= 0;
        if (order <= 0)
            u->rights = rights_of(&b, &m->users[i++]);
        if (order >= 0)
            add_ssh_keys(&b, ssh, keys[k].user, u);
        k += u->ssh_keys_n;
    }
    buf_fini(&b.edges);
    return g;
}

void access_graph_fini(struct access_graph *g)
{
    arena_fini(&g->arena);
    *g = (struct access_graph){0};
}

/* ---- Text ---- */

static void print_edges(struct access_graph_edges edges, const char *if_empty, struct buf *out)
{
    for (size_t i = 0; i < edges.n; i++) {
        const struct access_graph_edge *e = &edges.v[i];
        buf_printf(out, "    -> %-10s %s", e->verb, e->target);
        if (e->effect)
            buf_printf(out, ": %s", e->effect);
        if (*e->source)
            buf_printf(out, "  (%s)", e->source);
        buf_append_u8(out, '\n');
    }
    if (edges.n == 0)
        buf_printf(out, "    -> %s\n", if_empty);
}

void access_graph_user_text(const struct access_graph_user *u, struct buf *out)
{
    buf_printf(out, "%s\n", u->label);
    for (size_t k = 0; k < u->ssh_keys_n; k++) {
        buf_printf(out, "  SSH key %s in account %s\n", u->ssh_keys[k].fingerprint,
                   u->ssh_keys[k].account);
        print_edges(u->ssh_keys[k].addresses, "no address", out);
    }
    if (u->has_login) {
        buf_append_str(out, "  certificate or password -> client API\n");
        print_edges(u->rights, "no key", out);
    }
}

void access_graph_text(const struct access_graph *g, struct buf *out)
{
    if (g->is_open)
        buf_printf(out, ACCESS_GRAPH_OPEN "%s\n",
                   g->users_n ? "\nThe rights below apply after \"moat ctl auth enable\".\n" : "");
    else if (g->users_n == 0)
        buf_append_str(out, "There are no users.\n");
    for (size_t i = 0; i < g->users_n; i++)
        access_graph_user_text(&g->users[i], out);
}

/* ---- JSON ---- */

static void put_edges(struct json_writer *w, struct access_graph_edges edges)
{
    json_begin_array(w, "rights");
    for (size_t i = 0; i < edges.n; i++) {
        const struct access_graph_edge *e = &edges.v[i];
        json_begin_object(w, NULL);
        JSON_PUT(w, "action", STR(e->verb), "target", STR(e->target));
        if (e->keys.from.n > 0) {
            json_base64(json_next(w, "key"), e->keys.from);
            json_base64(json_next(w, "range_end"), key_interval_range_end(e->keys));
        }
        if (e->line)
            JSON_PUT(w, "line", U64(e->line));
        if (e->role.n > 0)
            JSON_PUT(w, "role", BYTES(e->role));
        json_end(w);
    }
    json_end(w);
}

void access_graph_json(const struct access_graph *g, struct buf *out)
{
    struct json_writer w = json_begin(out, JSON_GO);
    JSON_PUT(&w, "auth_enabled", BOOL(!g->is_open));
    json_begin_array(&w, "users");
    for (size_t i = 0; i < g->users_n; i++) {
        const struct access_graph_user *u = &g->users[i];
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "name", BYTES(u->name));
        put_edges(&w, u->rights);
        json_begin_array(&w, "ssh_keys");
        for (size_t k = 0; k < u->ssh_keys_n; k++) {
            json_begin_object(&w, NULL);
            JSON_PUT(&w, "account", STR(u->ssh_keys[k].account), "fingerprint",
                     STR(u->ssh_keys[k].fingerprint));
            put_edges(&w, u->ssh_keys[k].addresses);
            json_end(&w);
        }
        json_end(&w);
        json_end(&w);
    }
    json_finish_line(&w);
}
