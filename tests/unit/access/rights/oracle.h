/* oracle - random patterns over a few bytes, whose keys can be enumerated.
 *
 * Every bound that these patterns produce is one of the ORACLE_KEYS keys. A statement that holds
 * for those keys therefore holds for the whole key space. */
#ifndef MOAT_TESTS_UNIT_ACCESS_RIGHTS_ORACLE_H
#define MOAT_TESTS_UNIT_ACCESS_RIGHTS_ORACLE_H

#include "access/rights/key_set.h"
#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ORACLE_KEYS (7 + 7 * 7 + 7 * 7 * 7)

static inline struct slice oracle_key(size_t i, uint8_t out[3])
{
    static const uint8_t bytes[7] = {0, 1, 2, 'a', 'b', 'c', 0xff};
    size_t n = 0;
    for (i++; i > 0; i = (i - 1) / 7)
        out[n++] = bytes[(i - 1) % 7];
    return slice_of(out, n);
}

/* A number below `bound`, in a type that converts to an enum. */
static inline unsigned pick(struct rng *rng, unsigned bound)
{
    return (unsigned)rng_below(rng, bound);
}

struct pattern {
    enum { PATTERN_KEY, PATTERN_PREFIX, PATTERN_RANGE, PATTERN_FROM } kind;
    struct slice first;
    struct slice second;
};

static inline struct slice random_key(struct rng *rng, struct arena *a)
{
    static const uint8_t bytes[] = {0, 1, 'a', 'b', 0xff};
    uint8_t key[2] = {bytes[rng_below(rng, 5)], bytes[rng_below(rng, 5)]};
    return arena_copy(a, slice_of(key, rng_below(rng, 3) ? 2 : 1));
}

static inline struct pattern random_pattern(struct rng *rng, struct arena *a)
{
    struct pattern p = {pick(rng, 3), random_key(rng, a), random_key(rng, a)};
    if (p.kind == PATTERN_RANGE && slice_cmp(p.first, p.second) >= 0)
        p.kind = rng_below(rng, 4) ? PATTERN_PREFIX : PATTERN_FROM;
    if (p.kind == PATTERN_PREFIX && rng_below(rng, 20) == 0)
        p.first.n = 0;
    return p;
}

/* The meaning of a pattern, without intervals. */
static inline bool pattern_has(struct pattern p, struct slice key)
{
    if (p.kind == PATTERN_KEY)
        return slice_eq(key, p.first);
    if (p.kind == PATTERN_PREFIX)
        return slice_has_prefix(key, p.first);
    return slice_cmp(key, p.first) >= 0 && (p.kind == PATTERN_FROM || slice_cmp(key, p.second) < 0);
}

static inline struct key_interval pattern_interval(struct pattern p, struct arena *a)
{
    struct key_interval i;
    if (p.kind == PATTERN_PREFIX)
        return key_interval_of_prefix(a, p.first);
    struct slice end = p.kind == PATTERN_FROM ? SLICE_LIT("\0") : p.second;
    assert_true(key_interval_of_range(a, p.first, p.kind == PATTERN_KEY ? SLICE_LIT("") : end, &i));
    return i;
}

struct patterns {
    struct pattern v[6];
    struct key_interval intervals[6];
    size_t n;
    struct key_set set;
};

static inline struct patterns random_patterns(struct rng *rng, struct arena *a)
{
    struct patterns all = {.n = rng_below(rng, ARRAY_LEN(all.v) + 1)};
    for (size_t i = 0; i < all.n; i++) {
        all.v[i] = random_pattern(rng, a);
        all.intervals[i] = pattern_interval(all.v[i], a);
    }
    all.set = key_set_of(a, all.intervals, all.n);
    return all;
}

static inline bool patterns_have(const struct patterns *all, struct slice key)
{
    for (size_t i = 0; i < all->n; i++)
        if (pattern_has(all->v[i], key))
            return true;
    return false;
}

#endif
