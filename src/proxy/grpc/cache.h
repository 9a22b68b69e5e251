/* cache - answers to serializable ranges, each for the caller who was given it.
 *
 * A write through the proxy removes what it may have changed before it is acknowledged. Of other
 * writes, and of rights that were taken away, the proxy hears nothing; so an answer is kept for a
 * moment only. An entry is reserved before the cluster is asked: a write that ends meanwhile
 * removes the reservation, and the answer, which may be older than the write, is not kept. */
#ifndef MOAT_PROXY_GRPC_CACHE_H
#define MOAT_PROXY_GRPC_CACHE_H

#include "proxy/grpc/caller.h"

#define CACHE_ENTRIES_MAX 2048u /* etcd's number */
#define CACHE_BYTES_MAX   (64u << 20)
#define CACHE_ENTRY_MAX   (4u << 20) /* bytes of one */
#define CACHE_AGE_MS      1000u      /* since the cluster was asked */

struct cache {
    struct map by_key;
    struct list entries; /* the oldest first */
    size_t bytes;
};

struct cache_ticket { /* {0}: none. It must not move. */
    struct cache_entry *entry;
};

void cache_init(struct cache *c, struct rng *rng);
void cache_fini(struct cache *c);

struct cache_question {
    struct caller who;
    struct slice request; /* encoded, … */
    struct slice key;     /* … and its range */
    struct slice range_end;
};

/* The answer, until the cache is used again; p NULL: there is none, and the ticket may be one. */
struct slice cache_find(struct cache *c, const struct cache_question *q, uint64_t now_ns,
                        struct cache_ticket *ticket);
/* Redeem the ticket, if it still is one. An empty answer only gives it back. */
void cache_fill(struct cache *c, struct cache_ticket *ticket, struct slice answer);
/* Remove what has a key of this range, as etcd reads the pair. */
void cache_invalidate(struct cache *c, struct slice key, struct slice range_end);
void cache_expire(struct cache *c, uint64_t now_ns);
void cache_clear(struct cache *c);

#endif
