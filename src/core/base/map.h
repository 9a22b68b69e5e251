/* map - an intrusive hash table that is safe for keys that clients choose.
 *
 * The hash is keyed (SipHash-1-3; Aumasson and Bernstein, 2012), so an attacker cannot force
 * collisions. Hash values differ between processes. Replicated state must therefore not depend on
 * them, or on the iteration order of map_after. */
#ifndef MOAT_CORE_BASE_MAP_H
#define MOAT_CORE_BASE_MAP_H

#include "core/base/cc.h"
#include "core/base/rng.h"
#include "core/base/slice.h"

struct map_node {
    struct map_node *next; /* the next node in the bucket */
    uint64_t hash;
};

struct map {
    struct map_node **buckets;
    size_t n;
    size_t cap; /* number of buckets: a power of two, or 0 before the first allocation */
    uint64_t key[2];
};

void map_init(struct map *m, struct rng *rng);
void map_fini(struct map *m); /* frees the table, but not its nodes */

uint64_t map_hash(const struct map *m, struct slice key);

/* Return the first node with this hash, or the next such node after `node`, or NULL if there is
 * none. The caller compares the keys. */
struct map_node *map_find(const struct map *m, uint64_t hash);
struct map_node *map_find_next(const struct map_node *node);

void map_add(struct map *m, struct map_node *node, uint64_t hash);
void map_remove(struct map *m, struct map_node *node);
/* Prefetch hints for a node that will be removed soon. map_expect prefetches the node's hash
 * bucket, and map_expect_first prefetches the first node in that bucket. */
void map_expect(const struct map *m, const struct map_node *node);
void map_expect_first(const struct map *m, const struct map_node *node);

/* Iterate over all nodes in unspecified order. Pass NULL to get the first node; returns NULL at the
 * end. The map must not change during iteration, except that a node may be removed after its
 * successor has been fetched. */
struct map_node *map_after(const struct map *m, const struct map_node *node);

#endif
