#include "access/rights/holders.h"

#include "core/base/mem.h"

#include <stdlib.h>

/* The middle element of a run is the root of that run's subtree. */
struct access_holding {
    struct key_interval keys;
    struct slice highest; /* the highest upper bound in the subtree */
    const struct access_user *user;
};

static struct key_set visible_keys(const struct access_user *u, enum access_mode mode)
{
    if (mode == ACCESS_READ && u->may[ACCESS_MAY_SNAPSHOT])
        return key_set_all();
    return access_user_keys(u, mode);
}

/* An interval during the sort. The bytes of its bounds are packed with those of the others: in the
 * model they are scattered over the parsed file, where each comparison would miss the CPU's cache.
 */
struct entry {
    const uint8_t *bounds; /* the lower bound, followed by the upper bound */
    size_t from_n;
    size_t to_n;
    const struct access_user *user;
};

static int compare_entries(const void *a, const void *b)
{
    const struct entry *x = a;
    const struct entry *y = b;
    int c = slice_cmp(slice_of(x->bounds, x->from_n), slice_of(y->bounds, y->from_n));
    return c ? c : (x->user > y->user) - (x->user < y->user); /* the users are sorted by name */
}

static struct entry entry_of(struct arena *a, struct key_interval keys, const struct access_user *u)
{
    uint8_t *bounds = memcpy(arena_alloc(a, keys.from.n + keys.to.n), keys.from.p, keys.from.n);
    if (keys.to.n > 0)
        memcpy(bounds + keys.from.n, keys.to.p, keys.to.n);
    return (struct entry){bounds, keys.from.n, keys.to.n, u};
}

static struct slice higher(struct slice x, struct slice y)
{
    return key_bound_compare(x, y) > 0 ? x : y;
}

/* NOLINTNEXTLINE(misc-no-recursion): each call halves n */
static struct slice compute_highest(struct access_holding *v, size_t n)
{
    struct access_holding *root = &v[n / 2];
    size_t after = n - n / 2 - 1;
    root->highest = root->keys.to;
    if (n / 2 > 0)
        root->highest = higher(root->highest, compute_highest(v, n / 2));
    if (after > 0)
        root->highest = higher(root->highest, compute_highest(root + 1, after));
    return root->highest;
}

struct access_holders access_holders_of(const struct access_model *m, enum access_mode mode,
                                        struct arena *a)
{
    size_t total = 0;
    for (size_t i = 0; i < m->users_n; i++)
        total += visible_keys(&m->users[i], mode).n;
    struct access_holders h = {arena_alloc(a, (total + 1) * sizeof(*h.v))};
    AUTO(mem_free_at) struct entry *entries = mem_alloc((total + 1) * sizeof(*entries));
    for (size_t i = 0; i < m->users_n; i++) {
        struct key_set keys = visible_keys(&m->users[i], mode);
        for (size_t k = 0; k < keys.n; k++)
            entries[h.n++] = entry_of(a, keys.v[k], &m->users[i]);
    }
    qsort(entries, h.n, sizeof(*entries), compare_entries);
    for (size_t i = 0; i < h.n; i++) {
        const struct entry *e = &entries[i];
        h.v[i] = (struct access_holding){
            {slice_of(e->bounds, e->from_n), slice_of(e->bounds + e->from_n, e->to_n)},
            .user = e->user};
    }
    if (h.n > 0)
        compute_highest(h.v, h.n);
    return h;
}

struct search {
    struct key_interval keys;
    bool (*visit)(void *context, const struct access_user *u);
    void *context;
};

/* Returns false once the search is over.
 * NOLINTNEXTLINE(misc-no-recursion): each call halves n */
static bool search(const struct search *s, const struct access_holding *v, size_t n)
{
    const struct access_holding *root = &v[n / 2];
    if (n == 0 || key_bound_compare(root->highest, s->keys.from) <= 0)
        return true;
    if (!search(s, v, n / 2) || key_bound_compare(root->keys.from, s->keys.to) >= 0)
        return false;
    if (key_bound_compare(root->keys.to, s->keys.from) > 0 && !s->visit(s->context, root->user))
        return false;
    return search(s, root + 1, n - n / 2 - 1);
}

void access_holders_visit(const struct access_holders *h, struct key_interval keys,
                          bool (*visit)(void *context, const struct access_user *u), void *context)
{
    search(&(struct search){keys, visit, context}, h->v, h->n);
}
