#include "db/mvcc/interval_tree.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

void interval_tree_init(struct interval_tree *s, uint64_t seed)
{
    *s = (struct interval_tree){0};
    rng_seed(&s->rng, seed);
}

void interval_tree_fini(struct interval_tree *s)
{
    must(!s->root && s->n == 0);
}

/* ---- Ranges ---- */

/* Return true if key sorts before the interval's end. */
static bool before_end(struct slice key, const struct interval *interval)
{
    if (interval->open_end)
        return true;
    return interval_is_point(interval) ? slice_cmp(key, interval->from) <= 0
                                       : slice_cmp(key, interval->to) < 0;
}

bool interval_has(const struct interval *interval, struct slice key)
{
    return slice_cmp(interval->from, key) <= 0 && before_end(key, interval);
}

/* Compare the ends of two intervals. A single-key interval ends just after its key. */
static int compare_ends(const struct interval *a, const struct interval *b)
{
    if (a->open_end || b->open_end)
        return a->open_end - b->open_end;
    struct slice x = interval_is_point(a) ? a->from : a->to;
    struct slice y = interval_is_point(b) ? b->from : b->to;
    int c = slice_cmp(x, y);
    return c ? c : interval_is_point(a) - interval_is_point(b);
}

static int compare(const struct interval *a, const struct interval *b)
{
    int c = slice_cmp(a->from, b->from);
    if (c == 0)
        c = compare_ends(a, b);
    return c ? c : a->kind - b->kind;
}

/* ---- The tree ---- */

static struct interval *later(struct interval *a, struct interval *b)
{
    return !b || (a && compare_ends(a, b) >= 0) ? a : b;
}

static void update(struct interval *n)
{
    n->in.last = later(n, later(n->in.left ? n->in.left->in.last : NULL,
                                n->in.right ? n->in.right->in.last : NULL));
}

/* Split subtree n into the intervals before x and those after x. x must not be in the tree. */
static void split(struct interval *n, const struct interval *x, struct interval **left,
                  struct interval **right)
{
    if (!n) {
        *left = *right = NULL;
        return;
    }
    if (compare(n, x) < 0) {
        split(n->in.right, x, &n->in.right, right);
        *left = n;
    } else {
        split(n->in.left, x, left, &n->in.left);
        *right = n;
    }
    update(n);
}

static struct interval *merge(struct interval *left, struct interval *right)
{
    if (!left || !right)
        return left ? left : right;
    struct interval *root = left->in.weight >= right->in.weight ? left : right;
    if (root == left)
        left->in.right = merge(left->in.right, right);
    else
        right->in.left = merge(left, right->in.left);
    update(root);
    return root;
}

static struct interval *insert(struct interval *n, struct interval *x)
{
    if (!n || x->in.weight > n->in.weight) {
        split(n, x, &x->in.left, &x->in.right);
        update(x);
        return x;
    }
    if (compare(x, n) < 0)
        n->in.left = insert(n->in.left, x);
    else
        n->in.right = insert(n->in.right, x);
    update(n);
    return n;
}

static struct interval *erase(struct interval *n, const struct interval *x)
{
    if (n == x)
        return merge(n->in.left, n->in.right);
    if (compare(x, n) < 0)
        n->in.left = erase(n->in.left, x);
    else
        n->in.right = erase(n->in.right, x);
    update(n);
    return n;
}

struct interval *interval_tree_take(struct interval_tree *s, struct slice key,
                                    struct slice range_end, uint8_t kind)
{
    bool open_end = range_end.n == 1 && range_end.p[0] == 0;
    struct slice to = open_end ? (struct slice){0} : range_end;
    struct interval probe = {.from = key, .to = to, .open_end = open_end, .kind = kind};
    struct interval *n = s->root;
    while (n) {
        int c = compare(&probe, n);
        if (c == 0) {
            n->users++;
            return n;
        }
        n = c < 0 ? n->in.left : n->in.right;
    }
    struct interval *interval = mem_alloc(sizeof(*interval) + key.n + to.n);
    *interval = probe;
    memcpy(interval->bytes, key.p, key.n);
    if (to.n)
        memcpy(interval->bytes + key.n, to.p, to.n);
    interval->from = slice_of(interval->bytes, key.n);
    interval->to = slice_of(interval->bytes + key.n, to.n);
    interval->users = 1;
    interval->in.weight = rng_u64(&s->rng);
    list_init(&interval->members);
    s->root = insert(s->root, interval);
    s->n++;
    return interval;
}

void interval_tree_drop(struct interval_tree *s, struct interval *interval)
{
    must(interval->users > 0);
    if (--interval->users > 0)
        return;
    must(list_empty(&interval->members));
    s->root = erase(s->root, interval);
    s->n--;
    free(interval);
}

static void find_containing(struct interval *n, struct slice key,
                            void (*fn)(void *arg, struct interval *interval), void *arg)
{
    while (n && before_end(key, n->in.last)) {
        find_containing(n->in.left, key, fn, arg);
        if (slice_cmp(n->from, key) > 0)
            return;
        if (before_end(key, n))
            fn(arg, n);
        n = n->in.right;
    }
}

void interval_tree_find(const struct interval_tree *s, struct slice key,
                        void (*fn)(void *arg, struct interval *interval), void *arg)
{
    find_containing(s->root, key, fn, arg);
}

static void each(struct interval *n, void (*fn)(void *arg, struct interval *interval), void *arg)
{
    for (; n; n = n->in.right) {
        each(n->in.left, fn, arg);
        fn(arg, n);
    }
}

void interval_tree_each(const struct interval_tree *s,
                        void (*fn)(void *arg, struct interval *interval), void *arg)
{
    each(s->root, fn, arg);
}

const struct interval *interval_tree_after(const struct interval_tree *s, struct slice key)
{
    const struct interval *found = NULL;
    for (const struct interval *n = s->root; n;) {
        bool behind = slice_cmp(n->from, key) > 0;
        found = behind ? n : found;
        n = behind ? n->in.left : n->in.right;
    }
    return found;
}

static size_t check(const struct interval *n, const struct interval *after,
                    const struct interval *before)
{
    if (!n)
        return 0;
    must(!after || compare(after, n) < 0);
    must(!before || compare(n, before) < 0);
    const struct interval *last = n;
    const struct interval *below[] = {n->in.left, n->in.right};
    for (size_t i = 0; i < ARRAY_LEN(below); i++) {
        if (!below[i])
            continue;
        must(below[i]->in.weight <= n->in.weight);
        if (compare_ends(below[i]->in.last, last) > 0)
            last = below[i]->in.last;
    }
    must(compare_ends(n->in.last, last) == 0);
    must(n->users > 0);
    return 1 + check(n->in.left, after, n) + check(n->in.right, n, before);
}

void interval_tree_check(const struct interval_tree *s)
{
    must(check(s->root, NULL, NULL) == s->n);
}
