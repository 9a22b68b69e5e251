/* interval_tree - finds the key ranges that contain a given key.
 *
 * The tree is a treap ordered by the start of each range. Each node records the greatest range end
 * in its subtree, so a search costs O(log n) plus the number of results, even if all ranges are
 * single keys. Equal ranges of the same kind share one reference-counted interval. */
#ifndef MOAT_DB_MVCC_INTERVAL_TREE_H
#define MOAT_DB_MVCC_INTERVAL_TREE_H

#include "core/base/cc.h"
#include "core/base/list.h"
#include "core/base/rng.h"
#include "core/base/slice.h"

struct interval {
    struct list members; /* a list for the caller's use */
    struct slice from;
    struct slice to; /* exclusive end; empty for an open-ended range or a single key */
    bool open_end;
    uint8_t kind;        /* set by the caller; equal ranges of different kinds are not shared */
    uint32_t users;      /* reference count */
    uint32_t slot;       /* for the caller's use */
    int64_t mark;        /* for the caller's use; initially 0 */
    struct {             /* private to interval_tree.c */
        uint64_t weight; /* treap priority, never greater than the parent's */
        struct interval *left;
        struct interval *right;
        struct interval *last; /* the interval of this subtree with the greatest end */
    } in;
    uint8_t bytes[]; /* the bytes of `from`, followed by those of `to` */
};

struct interval_tree {
    struct interval *root;
    size_t n;
    struct rng rng; /* Source of random priorities, so that no client can unbalance the tree. */
};

void interval_tree_init(struct interval_tree *s, uint64_t seed);
void interval_tree_fini(struct interval_tree *s); /* The tree must be empty. */

/* Find or create the interval for key and range_end, which have etcd's meaning (db/mvcc/kv.h), and
 * take a reference to it. */
MUST_USE struct interval *interval_tree_take(struct interval_tree *s, struct slice key,
                                             struct slice range_end, uint8_t kind);
/* Release a reference. The interval is freed with its last reference. */
void interval_tree_drop(struct interval_tree *s, struct interval *interval);

/* Call fn for each interval that contains key, ordered by start. fn must not take or drop
 * intervals. */
void interval_tree_find(const struct interval_tree *s, struct slice key,
                        void (*fn)(void *arg, struct interval *interval), void *arg);
/* Call fn for each interval, ordered by start. */
void interval_tree_each(const struct interval_tree *s,
                        void (*fn)(void *arg, struct interval *interval), void *arg);
/* Return the first interval that starts after key, or NULL. */
const struct interval *interval_tree_after(const struct interval_tree *s, struct slice key);
bool interval_has(const struct interval *interval, struct slice key);

static inline bool interval_is_point(const struct interval *interval)
{
    return interval->to.n == 0 && !interval->open_end;
}

/* Verify the order, the recorded ends and the priorities of the tree. Intended for CHECKED(). */
void interval_tree_check(const struct interval_tree *s);

#endif
