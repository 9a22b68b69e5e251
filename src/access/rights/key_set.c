#include "access/rights/key_set.h"

#include "access/rights/key_text.h"
#include "core/base/must.h"

#include <stdlib.h>

#define LOWEST_KEY SLICE_LIT("\0")
/* how many bytes an example may drop from the printable start of an interval */
#define EXAMPLE_DROPS_MAX 4

/* ---- intervals ---- */

struct key_interval key_interval_all(void)
{
    return (struct key_interval){LOWEST_KEY};
}

struct key_interval key_interval_of_key(struct arena *a, struct slice key)
{
    must(key.n > 0);
    /* The next key is this key followed by a zero byte, which arena_string appends. */
    const char *copy = arena_string(a, key);
    return (struct key_interval){slice_of(copy, key.n), slice_of(copy, key.n + 1)};
}

/* A prefix's upper bound drops the final 0xff bytes, and increments the last remaining byte. */
static size_t prefix_bound_len(struct slice prefix)
{
    size_t n = prefix.n;
    while (n > 0 && prefix.p[n - 1] == 0xff)
        n--;
    return n;
}

struct key_interval key_interval_of_prefix(struct arena *a, struct slice prefix)
{
    if (prefix.n == 0)
        return key_interval_all();
    struct key_interval i = {arena_copy(a, prefix)};
    size_t n = prefix_bound_len(prefix);
    if (n > 0) {
        uint8_t *bound = memcpy(arena_alloc(a, n), prefix.p, n);
        bound[n - 1]++;
        i.to = slice_of(bound, n);
    }
    return i;
}

bool key_interval_of_range(struct arena *a, struct slice key, struct slice range_end,
                           struct key_interval *out)
{
    struct slice from = key.n > 0 ? key : LOWEST_KEY;
    if (range_end.n == 0 && key.n > 0)
        *out = key_interval_of_key(a, key);
    else if (slice_eq(range_end, LOWEST_KEY))
        *out = (struct key_interval){arena_copy(a, from)};
    else if (slice_cmp(from, range_end) < 0)
        *out = (struct key_interval){arena_copy(a, from), arena_copy(a, range_end)};
    else
        return false;
    return true;
}

struct slice key_interval_range_end(struct key_interval i)
{
    if (key_interval_is_key(i))
        return (struct slice){0};
    return i.to.n > 0 ? i.to : LOWEST_KEY;
}

bool key_interval_is_key(struct key_interval i)
{
    return i.to.n == i.from.n + 1 && i.to.p[i.from.n] == 0 && slice_has_prefix(i.to, i.from);
}

bool key_interval_is_prefix(struct key_interval i, struct slice *prefix)
{
    if (key_interval_equal(i, key_interval_all())) {
        *prefix = SLICE_LIT("");
        return true;
    }
    size_t n = prefix_bound_len(i.from);
    if (i.to.n != n)
        return false;
    if (n > 0 && (memcmp(i.from.p, i.to.p, n - 1) != 0 || i.to.p[n - 1] != i.from.p[n - 1] + 1))
        return false;
    *prefix = i.from;
    return true;
}

static bool is_below(struct slice key, struct slice bound)
{
    return bound.n == 0 || slice_cmp(key, bound) < 0;
}

bool key_interval_has(struct key_interval i, struct slice key)
{
    return slice_cmp(i.from, key) <= 0 && is_below(key, i.to);
}

bool key_interval_equal(struct key_interval x, struct key_interval y)
{
    return slice_eq(x.from, y.from) && slice_eq(x.to, y.to);
}

bool key_interval_intersect(struct key_interval x, struct key_interval y, struct key_interval *both)
{
    struct key_interval i = {slice_cmp(x.from, y.from) > 0 ? x.from : y.from,
                             key_bound_compare(x.to, y.to) < 0 ? x.to : y.to};
    if (!is_below(i.from, i.to))
        return false;
    if (both)
        *both = i;
    return true;
}

/* Find a last byte that makes the n bytes of `key` a printable key of the interval. */
static bool complete_example(struct key_interval i, uint8_t *key, size_t n)
{
    static const uint8_t runs[][2] = {{'a', 'z'}, {'0', '9'}, {'!', '~'}};
    for (size_t r = 0; r < ARRAY_LEN(runs); r++) {
        for (key[n - 1] = runs[r][0]; key[n - 1] <= runs[r][1]; key[n - 1]++)
            if (key_interval_has(i, slice_of(key, n)))
                return key_text_printable_len(slice_of(key, n)) == n;
    }
    return false;
}

struct slice key_interval_example(struct arena *a, struct key_interval i)
{
    size_t printable = key_text_printable_len(i.from);
    if (printable == i.from.n)
        return i.from;
    uint8_t *key = memcpy(arena_alloc(a, printable + 1), i.from.p, printable);
    for (size_t dropped = 0; dropped <= printable && dropped <= EXAMPLE_DROPS_MAX; dropped++)
        if (complete_example(i, key, printable + 1 - dropped))
            return slice_of(key, printable + 1 - dropped);
    return i.from;
}

/* ---- sets ---- */

struct key_set key_set_all(void)
{
    static const struct key_interval all = {SLICE_INIT("\0")};
    return (struct key_set){&all, 1};
}

/* A set under construction, which receives intervals in the order of their lower bounds. */
struct builder {
    struct key_interval *v;
    size_t n;
};

static struct builder builder_of(struct arena *a, size_t cap)
{
    return (struct builder){arena_alloc(a, (cap > 0 ? cap : 1) * sizeof(struct key_interval))};
}

static void append(struct builder *b, struct key_interval i)
{
    struct key_interval *last = b->n > 0 ? &b->v[b->n - 1] : NULL;
    if (!last || key_bound_compare(last->to, i.from) < 0)
        b->v[b->n++] = i;
    else if (key_bound_compare(last->to, i.to) < 0)
        last->to = i.to;
}

static int compare_starts(const void *x, const void *y)
{
    const struct key_interval *i = x;
    const struct key_interval *j = y;
    return slice_cmp(i->from, j->from);
}

struct key_set key_set_of(struct arena *a, const struct key_interval *v, size_t n)
{
    if (n == 0)
        return (struct key_set){0};
    struct builder b = builder_of(a, n);
    memcpy(b.v, v, n * sizeof(*v));
    qsort(b.v, n, sizeof(*v), compare_starts);
    for (size_t i = 0; i < n; i++)
        append(&b, b.v[i]);
    return (struct key_set){b.v, b.n};
}

struct key_set key_set_union(struct arena *a, struct key_set x, struct key_set y)
{
    struct builder b = builder_of(a, x.n + y.n);
    for (size_t i = 0, j = 0; i < x.n || j < y.n;) {
        bool x_first = j == y.n || (i < x.n && slice_cmp(x.v[i].from, y.v[j].from) <= 0);
        append(&b, x_first ? x.v[i++] : y.v[j++]);
    }
    return (struct key_set){b.v, b.n};
}

struct key_set key_set_intersect(struct arena *a, struct key_set x, struct key_set y)
{
    struct builder b = builder_of(a, x.n + y.n);
    for (size_t i = 0, j = 0; i < x.n && j < y.n;) {
        struct key_interval both;
        if (key_interval_intersect(x.v[i], y.v[j], &both))
            append(&b, both);
        if (key_bound_compare(x.v[i].to, y.v[j].to) < 0)
            i++;
        else
            j++;
    }
    return (struct key_set){b.v, b.n};
}

static struct key_set complement(struct arena *a, struct key_set s)
{
    struct builder b = builder_of(a, s.n + 1);
    struct slice from = LOWEST_KEY;
    for (size_t i = 0; i < s.n; from = s.v[i++].to)
        if (!slice_eq(from, s.v[i].from))
            append(&b, (struct key_interval){from, s.v[i].from});
    if (from.n > 0)
        append(&b, (struct key_interval){from});
    return (struct key_set){b.v, b.n};
}

struct key_set key_set_subtract(struct arena *a, struct key_set x, struct key_set y)
{
    return key_set_intersect(a, x, complement(a, y));
}

bool key_set_equal(struct key_set x, struct key_set y)
{
    for (size_t i = 0; x.n == y.n && i < x.n; i++)
        if (!key_interval_equal(x.v[i], y.v[i]))
            return false;
    return x.n == y.n;
}

/* Return the index of the first interval that ends after the key, or s.n. */
static size_t find(struct key_set s, struct slice key)
{
    size_t low = 0;
    for (size_t high = s.n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (is_below(key, s.v[middle].to))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

bool key_set_has(struct key_set s, struct slice key)
{
    size_t at = find(s, key);
    return at < s.n && key_interval_has(s.v[at], key);
}

bool key_set_covers(struct key_set s, struct key_interval i)
{
    size_t at = find(s, i.from);
    return at < s.n && key_interval_has(s.v[at], i.from) &&
           key_bound_compare(i.to, s.v[at].to) <= 0;
}

bool key_set_overlaps(struct key_set s, struct key_interval i)
{
    size_t at = find(s, i.from);
    return at < s.n && is_below(s.v[at].from, i.to);
}

struct key_set key_set_within(struct arena *a, struct key_set s, struct key_interval i)
{
    size_t first = find(s, i.from);
    size_t end = first;
    while (end < s.n && is_below(s.v[end].from, i.to))
        end++;
    if (end == first)
        return (struct key_set){0};
    return key_set_intersect(a, (struct key_set){s.v + first, end - first},
                             (struct key_set){&i, 1});
}

struct slice key_set_example(struct arena *a, struct key_set s)
{
    must(s.n > 0);
    /* A key that somebody wrote down says more than a made-up one. */
    for (size_t i = 0; i < s.n; i++)
        if (key_text_printable_len(s.v[i].from) == s.v[i].from.n)
            return s.v[i].from;
    for (size_t i = 0; i < s.n; i++) {
        struct slice key = key_interval_example(a, s.v[i]);
        if (key_text_printable_len(key) == key.n)
            return key;
    }
    return s.v[0].from;
}

struct key_interval *key_cells(struct arena *a, const struct key_interval *v, size_t n,
                               size_t *cells_n)
{
    struct key_interval *cells = builder_of(a, 2 * n + 1).v;
    size_t bounds = 0;
    cells[bounds++] = key_interval_all();
    for (size_t i = 0; i < n; i++) {
        cells[bounds++] = (struct key_interval){v[i].from};
        if (v[i].to.n > 0)
            cells[bounds++] = (struct key_interval){v[i].to};
    }
    qsort(cells, bounds, sizeof(*cells), compare_starts);
    size_t last = 0;
    for (size_t i = 1; i < bounds; i++) {
        if (slice_eq(cells[i].from, cells[last].from))
            continue;
        cells[last].to = cells[i].from;
        cells[++last] = cells[i];
    }
    *cells_n = last + 1;
    return cells;
}
