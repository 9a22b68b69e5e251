/* cache - caches the responses to serializable ranges, separately for each caller.
 *
 * A write through the proxy invalidates the entries that it may affect before it is acknowledged.
 * The proxy does not learn of other writes or of revoked permissions, so entries expire after
 * CACHE_AGE_MS. An entry is reserved before the request is sent to the cluster. A write that
 * finishes meanwhile cancels the reservation, so a response that may predate the write is not
 * cached. */
#ifndef MOAT_PROXY_GRPC_CACHE_H
#define MOAT_PROXY_GRPC_CACHE_H

#include "proxy/grpc/caller.h"

#define CACHE_ENTRIES_MAX 2048u /* the same limit as in etcd */
#define CACHE_BYTES_MAX   (64u << 20)
#define CACHE_ENTRY_MAX   (4u << 20) /* maximum size of one entry */
#define CACHE_AGE_MS      1000u      /* lifetime of an entry, from when its request was sent */

struct cache {
    struct map by_key;
    struct list entries; /* oldest first */
    size_t bytes;
};

struct cache_ticket { /* reserves a cache entry for a response; zeroed if unused; must not be moved
                       */
    struct cache_entry *entry;
};

void cache_init(struct cache *c, struct rng *rng);
void cache_fini(struct cache *c);

struct cache_question {
    struct caller who;
    struct slice request; /* the encoded RangeRequest */
    struct slice key;     /* start of the requested key range */
    struct slice range_end;
};

/* Return the cached response, which is valid until the cache is next used. On a miss, the result's
 * `p` is NULL, and *ticket may hold a reservation for cache_fill. */
struct slice cache_find(struct cache *c, const struct cache_question *q, uint64_t now_ns,
                        struct cache_ticket *ticket);
/* Store the response if the ticket's reservation is still valid. An empty response only releases
 * the reservation. */
void cache_fill(struct cache *c, struct cache_ticket *ticket, struct slice answer);
/* Remove the entries that overlap the range. key and range_end have etcd's meaning. */
void cache_invalidate(struct cache *c, struct slice key, struct slice range_end);
void cache_expire(struct cache *c, uint64_t now_ns);
void cache_clear(struct cache *c);

#endif
