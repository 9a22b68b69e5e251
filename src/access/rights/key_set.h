/* key_set - sets of keys, as sorted intervals in etcd's byte order.
 *
 * etcd has no empty key, so the lowest key is "\0". Sets are immutable values. They live in the
 * arena of the call that made them, and borrow the bytes of the intervals that they were made from.
 * The server's own check (db/authz/range_set.h) answers only whether one request is covered. */
#ifndef MOAT_ACCESS_RIGHTS_KEY_SET_H
#define MOAT_ACCESS_RIGHTS_KEY_SET_H

#include "core/base/arena.h"
#include "core/base/compare.h"

/* The keys k with from <= k < to. An interval always contains at least one key. */
struct key_interval {
    struct slice from; /* never empty */
    struct slice to;   /* empty if there is no upper bound */
};

/* The intervals are sorted, and neither overlap nor touch. {0} is the empty set. */
struct key_set {
    const struct key_interval *v;
    size_t n;
};

/* ---- intervals; the constructors copy their arguments into the arena ---- */

struct key_interval key_interval_all(void);
struct key_interval key_interval_of_key(struct arena *a, struct slice key); /* key is not empty */
/* The empty prefix gives all keys. */
struct key_interval key_interval_of_prefix(struct arena *a, struct slice prefix);
/* Convert etcd's notation: no range_end is one key, and "\0" is no upper bound. Returns false if
 * the range contains no key. */
MUST_USE bool key_interval_of_range(struct arena *a, struct slice key, struct slice range_end,
                                    struct key_interval *out);
/* Return the range_end that etcd uses for the interval; the key is i.from. */
struct slice key_interval_range_end(struct key_interval i);

bool key_interval_is_key(struct key_interval i); /* it contains only i.from */
/* Return true if the interval is exactly the keys with a prefix, which is empty for all keys. */
bool key_interval_is_prefix(struct key_interval i, struct slice *prefix);
bool key_interval_has(struct key_interval i, struct slice key);
bool key_interval_equal(struct key_interval x, struct key_interval y);
/* Return true if the intervals have a key in common. `both` may be NULL. */
bool key_interval_intersect(struct key_interval x, struct key_interval y,
                            struct key_interval *both);
/* Return a key of the interval, and a printable one if possible. */
struct slice key_interval_example(struct arena *a, struct key_interval i);

/* ---- sets ---- */

struct key_set key_set_all(void);
/* The union of n intervals in any order. Takes O(n log n) time. */
struct key_set key_set_of(struct arena *a, const struct key_interval *v, size_t n);
/* These three take linear time. */
struct key_set key_set_union(struct arena *a, struct key_set x, struct key_set y);
struct key_set key_set_intersect(struct arena *a, struct key_set x, struct key_set y);
struct key_set key_set_subtract(struct arena *a, struct key_set x, struct key_set y);

bool key_set_equal(struct key_set x, struct key_set y);
/* These three take O(log n) time. */
bool key_set_has(struct key_set s, struct slice key);
bool key_set_covers(struct key_set s, struct key_interval i);   /* s has every key of i */
bool key_set_overlaps(struct key_set s, struct key_interval i); /* s has some key of i */
/* Return the keys of i that are in s. The time depends on the size of the result. */
struct key_set key_set_within(struct arena *a, struct key_set s, struct key_interval i);
/* Return a key of a set that is not empty, and a printable one if possible. */
struct slice key_set_example(struct arena *a, struct key_set s);

/* Cut the whole key space at both bounds of n intervals. Each resulting cell is either inside or
 * outside each of the intervals. Returns the sorted cells; there is at least one. */
struct key_interval *key_cells(struct arena *a, const struct key_interval *v, size_t n,
                               size_t *cells_n);

#endif
