#include "server/v2/record.h"

#include "core/base/compare.h"
#include "core/base/secret.h"
#include "core/text/json_write.h"

#include <stdlib.h>

/* ---- Reading ---- */

struct reader {
    struct json_lex lex;
    struct arena *arena;
    struct buf scratch;
    struct slice member; /* name of the JSON object member that was read last */
};

/* Read a JSON string into *out. As in Go, null leaves *out unchanged. */
static void read_string(struct json_lex *l, struct arena *arena, struct slice *out)
{
    struct buf scratch = {0}; /* may hold a password */
    if (json_take_word(l, "null"))
        return;
    struct slice s = json_text(l, &scratch);
    *out = scratch.n > 0 ? arena_copy(arena, s) : s.n > 0 ? s : (struct slice){0};
    secret_buf_fini(&scratch);
}

/* Replace names->v with a copy that has room for `more` additional names. */
static void make_room(struct v2_names *names, size_t more, struct arena *arena)
{
    struct slice *v = arena_alloc(arena, (names->n + more + 1) * sizeof(*v));
    for (size_t i = 0; i < names->n; i++)
        v[i] = names->v[i];
    names->v = v;
    names->given = true;
}

void v2_names_parse(struct json_lex *l, struct arena *arena, struct v2_names *out)
{
    size_t room = 0;
    *out = (struct v2_names){.given = json_peek(l) == '['};
    for (bool first = true; json_each(l, "[]", &first);) {
        if (out->n == V2_RECORD_NAMES_MAX) {
            json_fail(l, RC_LIMIT, l->at, "a list of roles or key patterns has more than %u names",
                      V2_RECORD_NAMES_MAX);
            return;
        }
        if (out->n == room) {
            room = room * 2 + 2;
            make_room(out, room - out->n, arena);
        }
        out->v[out->n] = (struct slice){0};
        read_string(l, arena, &out->v[out->n++]);
    }
}

static bool next_member(struct reader *r, bool *first)
{
    if (!json_each(&r->lex, "{}", first))
        return false;
    r->member = json_name(&r->lex, &r->scratch);
    return true;
}

static bool member_is(const struct reader *r, const char *name)
{
    return slice_eq_fold(r->member, slice_str(name));
}

static void read_patterns(struct reader *r, struct v2_permissions *out)
{
    for (bool first = true; next_member(r, &first);) {
        if (member_is(r, "read"))
            v2_names_parse(&r->lex, r->arena, &out->read);
        else if (member_is(r, "write"))
            v2_names_parse(&r->lex, r->arena, &out->write);
        else
            json_skip(&r->lex, &r->scratch);
    }
}

static void read_permissions(struct reader *r, struct v2_permissions *out)
{
    out->given |= json_peek(&r->lex) == '{';
    for (bool first = true; next_member(r, &first);) {
        if (member_is(r, "kv"))
            read_patterns(r, out);
        else
            json_skip(&r->lex, &r->scratch);
    }
}

struct json_lex v2_record_lex(struct slice json)
{
    struct slice mark = SLICE_LIT(JSON_MARK);
    return (struct json_lex){.all = json,
                             .at = slice_has_prefix(json, mark) ? mark.n : 0,
                             .failed = json.n > V2_RECORD_BYTES_MAX ? RC_LIMIT : RC_OK};
}

enum rc v2_user_parse(struct slice json, struct arena *arena, struct v2_user *out)
{
    struct reader r = {.lex = v2_record_lex(json), .arena = arena};
    struct v2_user u = {0};
    for (bool first = true; next_member(&r, &first);) {
        if (member_is(&r, "user"))
            read_string(&r.lex, arena, &u.name);
        else if (member_is(&r, "password"))
            read_string(&r.lex, arena, &u.password);
        else if (member_is(&r, "roles"))
            v2_names_parse(&r.lex, arena, &u.roles);
        else if (member_is(&r, "grant"))
            v2_names_parse(&r.lex, arena, &u.grant);
        else if (member_is(&r, "revoke"))
            v2_names_parse(&r.lex, arena, &u.revoke);
        else
            json_skip(&r.lex, &r.scratch);
    }
    buf_fini(&r.scratch);
    if (r.lex.failed == RC_OK)
        *out = u;
    return r.lex.failed;
}

enum rc v2_role_parse(struct slice json, struct arena *arena, struct v2_role *out)
{
    struct reader r = {.lex = v2_record_lex(json), .arena = arena};
    struct v2_role role = {0};
    for (bool first = true; next_member(&r, &first);) {
        if (member_is(&r, "role"))
            read_string(&r.lex, arena, &role.name);
        else if (member_is(&r, "permissions"))
            read_permissions(&r, &role.permissions);
        else if (member_is(&r, "grant"))
            read_permissions(&r, &role.grant);
        else if (member_is(&r, "revoke"))
            read_permissions(&r, &role.revoke);
        else
            json_skip(&r.lex, &r.scratch);
    }
    buf_fini(&r.scratch);
    if (r.lex.failed == RC_OK)
        *out = role;
    return r.lex.failed;
}

/* ---- Writing ---- */

static void put_names(struct json_writer *w, const char *member, const struct v2_names *names)
{
    if (names->given)
        json_put_strings(w, member, names->v, names->n);
    else
        JSON_PUT_RAW(w, member, "null");
}

void v2_user_json(struct buf *out, const struct v2_user *u)
{
    struct json_writer w = json_begin(out, JSON_V2);
    JSON_PUT(&w, "user", BYTES(u->name));
    if (u->password.n > 0)
        JSON_PUT(&w, "password", BYTES(u->password));
    put_names(&w, "roles", &u->roles);
    json_finish(&w);
}

static void put_permissions(struct json_writer *w, const char *member,
                            const struct v2_permissions *p)
{
    json_begin_object(w, member);
    json_begin_object(w, "kv");
    put_names(w, "read", &p->read);
    put_names(w, "write", &p->write);
    json_end(w);
    json_end(w);
}

void v2_role_json(struct buf *out, const struct v2_role *r)
{
    struct json_writer w = json_begin(out, JSON_V2);
    JSON_PUT(&w, "role", BYTES(r->name));
    put_permissions(&w, "permissions", &r->permissions);
    if (r->grant.given)
        put_permissions(&w, "grant", &r->grant);
    if (r->revoke.given)
        put_permissions(&w, "revoke", &r->revoke);
    json_finish(&w);
}

/* ---- Changes ---- */

static size_t place_of(const struct v2_names *names, struct slice name)
{
    size_t at = 0;
    while (at < names->n && !slice_eq(names->v[at], name))
        at++;
    return at;
}

bool v2_names_have(const struct v2_names *names, struct slice name)
{
    return place_of(names, name) < names->n;
}

void v2_user_attach_root(struct v2_user *u, struct arena *arena)
{
    struct slice root = SLICE_LIT("root");
    if (!slice_eq(u->name, root) || v2_names_have(&u->roles, root))
        return;
    make_room(&u->roles, 1, arena);
    u->roles.v[u->roles.n++] = root;
}

void v2_names_sort(struct v2_names *names)
{
    qsort(names->v, names->n, sizeof(*names->v), compare_slices);
}

/* Sort the names and remove duplicates. */
static void make_set(struct v2_names *names)
{
    size_t n = 0;
    v2_names_sort(names);
    for (size_t i = 0; i < names->n; i++)
        if (n == 0 || !slice_eq(names->v[n - 1], names->v[i]))
            names->v[n++] = names->v[i];
    names->n = n;
}

/* Add the names in `more` to `to`. Stop at the first name that is already present and return it.
 * Return NULL on success. */
static const struct slice *add_all(struct v2_names *to, const struct v2_names *more,
                                   struct arena *arena)
{
    make_room(to, more->n, arena);
    for (size_t i = 0; i < more->n; i++) {
        if (v2_names_have(to, more->v[i]))
            return &more->v[i];
        to->v[to->n++] = more->v[i];
    }
    make_set(to);
    return NULL;
}

/* Remove the names in `less` from `from`. Return the first name that was missing, or NULL. */
static const struct slice *remove_all(struct v2_names *from, const struct v2_names *less,
                                      struct arena *arena)
{
    const struct slice *missing = NULL;
    make_room(from, 0, arena);
    make_set(from);
    for (size_t i = 0; i < less->n; i++) {
        size_t at = place_of(from, less->v[i]);
        if (at < from->n)
            from->v[at] = from->v[--from->n];
        else if (!missing)
            missing = &less->v[i];
    }
    make_set(from);
    return missing;
}

bool v2_user_merge(struct v2_user *u, const struct v2_user *request, struct arena *arena,
                   struct buf *why)
{
    const struct slice *twice = add_all(&u->roles, &request->grant, arena);
    const struct slice *role = twice ? twice : remove_all(&u->roles, &request->revoke, arena);
    if (!role)
        return true;
    buf_append_str(why, twice ? "Granting duplicate role " : "Revoking ungranted role ");
    buf_append_slice(why, *role);
    buf_append_str(why, " for user ");
    buf_append_slice(why, u->name);
    return false;
}

static bool grant_patterns(struct v2_names *to, const struct v2_names *more, const char *kind,
                           struct arena *arena, struct buf *why)
{
    const struct slice *twice = add_all(to, more, arena);
    if (twice) {
        buf_printf(why, "Granting duplicate %s permission ", kind);
        buf_append_slice(why, *twice);
    }
    return !twice;
}

bool v2_role_merge(struct v2_role *r, const struct v2_role *request, struct arena *arena,
                   struct buf *why)
{
    struct v2_permissions *p = &r->permissions;
    r->grant = r->revoke = (struct v2_permissions){0};
    if (!grant_patterns(&p->read, &request->grant.read, "read", arena, why) ||
        !grant_patterns(&p->write, &request->grant.write, "write", arena, why))
        return false;
    remove_all(&p->read, &request->revoke.read, arena);
    remove_all(&p->write, &request->revoke.write, arena);
    return true;
}

bool v2_patterns_match(const struct v2_names *patterns, struct slice key, bool recursive)
{
    for (size_t i = 0; i < patterns->n; i++) {
        struct slice p = patterns->v[i];
        if (p.n > 0 && p.p[p.n - 1] == '*' ? slice_has_prefix(key, slice_of(p.p, p.n - 1))
                                           : !recursive && slice_eq(key, p))
            return true;
    }
    return false;
}
