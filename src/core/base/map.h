/* map - an intrusive hash table for keys that clients choose.
 *
 * The hash is keyed (SipHash-1-3: Aumasson and Bernstein, 2012), so that nobody can find keys that
 * all fall into one bucket. It differs from process to process. So nothing that must be equal on
 * other members may depend on it, or on the order of map_after. */
#ifndef MOAT_CORE_BASE_MAP_H
#define MOAT_CORE_BASE_MAP_H

#include "core/base/cc.h"
#include "core/base/rng.h"
#include "core/base/slice.h"

struct map_node {
    struct map_node *next; /* in its bucket */
    uint64_t hash;
};

struct map {
    struct map_node **buckets;
    size_t n;
    size_t cap; /* a power of two; 0: nothing allocated yet */
    uint64_t key[2];
};

void map_init(struct map *m, struct rng *rng);
void map_fini(struct map *m); /* nodes are the caller's */

uint64_t map_hash(const struct map *m, struct slice key);

/* The first node with this hash, and the next one after a node; NULL: none. The caller compares the
 * keys. */
struct map_node *map_find(const struct map *m, uint64_t hash);
struct map_node *map_find_next(const struct map_node *node);

void map_add(struct map *m, struct map_node *node, uint64_t hash);
void map_remove(struct map *m, struct map_node *node);
/* Prefetch for a node that will be removed soon. Changes nothing. */
void map_expect(const struct map *m, const struct map_node *node);
void map_expect_first(const struct map *m, const struct map_node *node);

/* Walk all nodes in no order: the one after node (NULL: the first), NULL at the end. The map must
 * not change meanwhile, but a node may be removed once the one after it is known. */
struct map_node *map_after(const struct map *m, const struct map_node *node);

#endif
