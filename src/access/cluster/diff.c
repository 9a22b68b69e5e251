#include "access/cluster/diff.h"

#include "access/file/write.h"
#include "access/rights/key_text.h"
#include "core/text/utf8.h"

#define ALL_USERS      "(all users)" /* a user with this name would be quoted */
#define PADDED_LEN_MAX 32            /* a longer text does not widen its column */

void access_diff_add(struct access_diff *d, struct access_change change)
{
    if ((d->n & (d->n - 1)) == 0) {
        struct access_change *v = arena_alloc(d->arena, (2 * d->n + 1) * sizeof(*v));
        if (d->n > 0)
            memcpy(v, d->v, d->n * sizeof(*v));
        d->v = v;
    }
    d->v[d->n++] = change;
}

/* ---- Keys and administrative rights ---- */

static void add_keys(struct access_diff *d, struct access_change change, const char *right,
                     struct key_set keys)
{
    change.right = right;
    change.keys = keys;
    if (keys.n == 0)
        return;
    change.what = key_text_set_str(d->arena, keys);
    access_diff_add(d, change);
}

/* Add the rights that `more` has and `less` lacks, each as a copy of `like`. */
static void add_surplus(struct access_diff *d, struct access_change like,
                        const struct access_user *more, const struct access_user *less)
{
    struct arena *a = d->arena;
    bool root = more->may[ACCESS_MAY_ROOT];
    for (enum access_may what = 0; what < ACCESS_MAY_COUNT; what++) {
        struct access_change change = like;
        change.right = "may";
        change.what = access_may_name(what);
        if (like.gain && what == ACCESS_MAY_SNAPSHOT)
            change.note = "a snapshot contains every key";
        if (more->may[what] && !access_user_may(less, what) && (!root || what == ACCESS_MAY_ROOT))
            access_diff_add(d, change);
    }
    if (root && (like.gain || less->read.n + less->write.n == 0))
        return; /* "may root" says it all */
    struct key_set read = key_set_subtract(a, more->read, less->read);
    struct key_set write = key_set_subtract(a, more->write, less->write);
    add_keys(d, like, "read", key_set_subtract(a, read, write));
    add_keys(d, like, "write", key_set_intersect(a, write, read));
    add_keys(d, like, "write-only", key_set_subtract(a, write, more->read));
    like.note = like.gain ? "can already read" : "can still read";
    add_keys(d, like, "write",
             key_set_intersect(a, write, key_set_intersect(a, more->read, less->read)));
}

/* ---- Limits and switches ---- */

static void add_switch(struct access_diff *d, struct slice user, const char *name, bool before,
                       bool after)
{
    if (before != after)
        access_diff_add(d,
                        (struct access_change){.gain = before,
                                               .setting = true,
                                               .lifted = before,
                                               .user = user,
                                               .right = name,
                                               .what = before ? "true -> false" : "false -> true"});
}

static void add_limit(struct access_diff *d, struct slice user, enum access_limit limit,
                      uint64_t before, uint64_t after)
{
    AUTO(buf_fini) struct buf text = {0};
    before = before ? before : ACCESS_UNLIMITED;
    after = after ? after : ACCESS_UNLIMITED;
    if (before == after)
        return;
    buf_printf(&text, "%s ", access_limit_name(limit));
    access_write_limit(&text, limit, before);
    buf_append_str(&text, " -> ");
    access_write_limit(&text, limit, after);
    access_diff_add(
        d, (struct access_change){.gain = after > before,
                                  .setting = true,
                                  .lifted = after == ACCESS_UNLIMITED,
                                  .user = user,
                                  .right = "limit",
                                  .what = arena_string(d->arena, buf_slice(&text)),
                                  .note = user.n ? NULL : "limits.default; root users are exempt"});
}

static void add_settings(struct access_diff *d, const struct access_model *before,
                         const struct access_model *after)
{
    const struct slice all = {0};
    for (enum access_limit limit = 0; limit < ACCESS_LIMIT_COUNT; limit++)
        add_limit(d, all, limit, before->defaults.value[limit], after->defaults.value[limit]);
    add_switch(d, all, "enforce", before->defaults.enforce != ACCESS_OFF,
               after->defaults.enforce != ACCESS_OFF);
    add_switch(d, all, "tenants", before->tenants, after->tenants);
    add_switch(d, all, "audit", before->audit, after->audit);
}

/* What follows from a changed default is shown once, and not for each user. */
static void add_user_limits(struct access_diff *d, const struct access_model *before,
                            const struct access_user *old, const struct access_model *after,
                            const struct access_user *u)
{
    const struct access_limits from = access_user_limits(before, old);
    const struct access_limits to = access_user_limits(after, u);
    for (enum access_limit limit = 0; limit < ACCESS_LIMIT_COUNT; limit++)
        if (old->limits.value[limit] != u->limits.value[limit])
            add_limit(d, u->name, limit, from.value[limit], to.value[limit]);
    if (old->limits.enforce != u->limits.enforce)
        add_switch(d, u->name, "enforce", from.enforce == ACCESS_ON, to.enforce == ACCESS_ON);
    if (old->audit != u->audit)
        add_switch(d, u->name, "audit", old->audit || before->audit, u->audit || after->audit);
}

/* ---- Users ---- */

static const struct access_user nobody = {0};

/* Even a user without rights can log in, so such a user gets a line of its own. */
static void add_whole_user(struct access_diff *d, struct access_change like,
                           const struct access_user *u)
{
    size_t n = d->n;
    like.user = u->name;
    add_surplus(d, like, u, &nobody);
    like.right = "user";
    like.what = "without key rights";
    if (d->n == n)
        access_diff_add(d, like);
}

void access_diff_models(struct access_diff *d, const struct access_model *before,
                        const struct access_model *after)
{
    add_settings(d, before, after);
    for (size_t i = 0; i < after->users_n; i++) {
        const struct access_user *u = &after->users[i];
        const struct access_user *old = access_model_find(before, u->name);
        if (old) {
            add_surplus(d, (struct access_change){.gain = true, .user = u->name}, u, old);
            add_surplus(d, (struct access_change){.user = u->name}, old, u);
        } else {
            add_whole_user(d, (struct access_change){.gain = true}, u);
        }
        add_user_limits(d, before, old ? old : &nobody, after, u);
    }
    for (size_t i = 0; i < before->users_n; i++)
        if (!access_model_find(after, before->users[i].name))
            add_whole_user(d,
                           (struct access_change){.note = "not in the file; the user is deleted"},
                           &before->users[i]);
}

void access_diff_withheld(struct access_diff *d, const struct access_user *u)
{
    add_whole_user(d, (struct access_change){.note = ACCESS_DIFF_NEEDS_PRUNE, .withheld = true}, u);
}

size_t access_diff_count(const struct access_diff *d, bool gain)
{
    size_t n = 0;
    for (size_t i = 0; i < d->n; i++)
        n += !d->v[i].withheld && d->v[i].gain == gain;
    return n;
}

/* ---- Output ---- */

static const char *user_text(const struct access_diff *d, const struct access_change *c)
{
    return c->user.n > 0 ? key_text_word_str(d->arena, c->user) : ALL_USERS;
}

static int widen(int width, const char *text)
{
    size_t n = strlen(text);
    return n > (size_t)width && n <= PADDED_LEN_MAX ? (int)n : width;
}

void access_diff_text(const struct access_diff *d, struct buf *out)
{
    int user_width = 0;
    int right_width = (int)strlen("write");
    int what_width = 0;
    bool settings = false;
    for (size_t i = 0; i < d->n; i++) {
        settings = settings || d->v[i].setting;
        user_width = widen(user_width, user_text(d, &d->v[i]));
        right_width = widen(right_width, d->v[i].right);
        what_width = widen(what_width, d->v[i].what);
    }
    for (size_t i = 0; i < d->n; i++) {
        const struct access_change *c = &d->v[i];
        buf_printf(out, "%c %-*s  %-*s  %-*s", c->gain ? '+' : '-', user_width, user_text(d, c),
                   right_width, c->right, c->note ? what_width : 0, c->what);
        if (c->note)
            buf_printf(out, "  (%s)", c->note);
        buf_append_u8(out, '\n');
    }
    if (settings)
        buf_append_str(out, "For limits and switches, + means looser, and - means stricter.\n");
}

static void put_ranges(struct json_writer *w, struct key_set keys)
{
    json_begin_array(w, "ranges");
    for (size_t i = 0; i < keys.n; i++) {
        json_begin_object(w, NULL);
        json_base64(json_next(w, "key"), keys.v[i].from);
        json_base64(json_next(w, "range_end"), key_interval_range_end(keys.v[i]));
        json_end(w);
    }
    json_end(w);
}

void access_diff_json(const struct access_diff *d, struct json_writer *w)
{
    json_begin_array(w, "changes");
    for (size_t i = 0; i < d->n; i++) {
        const struct access_change *c = &d->v[i];
        json_begin_object(w, NULL);
        JSON_PUT(w, "change", STR(c->gain ? "+" : "-"));
        if (c->user.n > 0)
            json_quote(json_next(w, "user"), w->dialect, c->user);
        if (!utf8_valid(c->user))
            json_base64(json_next(w, "user_base64"), c->user);
        JSON_PUT(w, "right", STR(c->right), "what", STR(c->what), "needs_prune", BOOL(c->withheld));
        if (c->note)
            JSON_PUT(w, "note", STR(c->note));
        if (c->keys.n > 0)
            put_ranges(w, c->keys);
        json_end(w);
    }
    json_end(w);
}
