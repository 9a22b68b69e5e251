/* interval_tree - finds, among many ranges of keys, those that contain a given key.
 *
 * A treap ordered by the ranges' beginnings. Each node knows the greatest end below it, so finding
 * all ranges around a key costs O(log n) plus the results, even if all of them are single keys.
 * Equal ranges of one kind share one interval with several users. */
#ifndef MOAT_DB_MVCC_INTERVAL_TREE_H
#define MOAT_DB_MVCC_INTERVAL_TREE_H

#include "core/base/cc.h"
#include "core/base/list.h"
#include "core/base/rng.h"
#include "core/base/slice.h"

struct interval {
    struct list members; /* the users' */
    struct slice from;
    struct slice to; /* not included; empty with open_end and of a single key */
    bool open_end;
    uint8_t kind;        /* the users'; intervals of different kinds are different */
    uint32_t users;      /* how many interval_tree_take minus interval_tree_drop */
    uint32_t slot;       /* the users' */
    int64_t mark;        /* the users'; 0 at first */
    struct {             /* interval_tree.c's own */
        uint64_t weight; /* not above the parent's */
        struct interval *left;
        struct interval *right;
        struct interval *last; /* the interval of this subtree with the greatest end */
    } in;
    uint8_t bytes[]; /* from, to */
};

struct interval_tree {
    struct interval *root;
    size_t n;
    struct rng rng; /* for weights, so that no client can make the tree deep */
};

void interval_tree_init(struct interval_tree *s, uint64_t seed);
void interval_tree_fini(struct interval_tree *s); /* no interval may be left */

/* The interval of [key, range_end) as etcd reads the pair (kv.h), for one more user. */
MUST_USE struct interval *interval_tree_take(struct interval_tree *s, struct slice key,
                                             struct slice range_end, uint8_t kind);
/* One user less; freed with the last. */
void interval_tree_drop(struct interval_tree *s, struct interval *interval);

/* Call fn for each interval that has key, in order of where they begin. fn must not take or drop.
 */
void interval_tree_find(const struct interval_tree *s, struct slice key,
                        void (*fn)(void *arg, struct interval *interval), void *arg);
/* Call fn for each interval, in order of where they begin. */
void interval_tree_each(const struct interval_tree *s,
                        void (*fn)(void *arg, struct interval *interval), void *arg);
/* The first interval that begins behind key, or NULL. */
const struct interval *interval_tree_behind(const struct interval_tree *s, struct slice key);
bool interval_has(const struct interval *interval, struct slice key);

static inline bool interval_is_point(const struct interval *interval)
{
    return interval->to.n == 0 && !interval->open_end;
}

/* Order, ends and weights. For CHECKED(). */
void interval_tree_check(const struct interval_tree *s);

#endif
