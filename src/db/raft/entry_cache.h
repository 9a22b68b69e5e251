/* entry_cache - the newest log entries, in memory, by index.
 *
 * Those that are not applied yet, and before them some that followers may still ask for. A ring
 * buffer: entries are pushed at the end, dropped from the beginning once nobody needs them, and
 * truncated from the end when a leader replaces them. It owns the bodies. Invariant: entry i has
 * index first + i. */
#ifndef MOAT_DB_RAFT_ENTRY_CACHE_H
#define MOAT_DB_RAFT_ENTRY_CACHE_H

#include "core/base/buf.h"
#include "db/wal/wal.h"

struct cached_entry {
    uint64_t term;
    enum wal_entry_kind kind;
    struct buf body;
    void *ctx; /* of the proposal, or NULL */
};

struct entry_cache {
    struct cached_entry *ring;
    size_t cap; /* a power of two */
    size_t head;
    size_t n;
    uint64_t first; /* index of the oldest entry, or of the next when empty */
    size_t bytes;   /* of bodies */
};

void entry_cache_init(struct entry_cache *t, uint64_t first);
void entry_cache_fini(struct entry_cache *t);

/* Append an entry with the next index; takes *body over and empties it. */
struct cached_entry *entry_cache_push(struct entry_cache *t, uint64_t term,
                                      enum wal_entry_kind kind, struct buf *body, void *ctx);

/* The entry of that index, or NULL. Valid until the next push. */
struct cached_entry *entry_cache_at(const struct entry_cache *t, uint64_t index);

/* Drop the oldest entry, or the newest; there is one. The newest's body is returned. */
void entry_cache_pop_first(struct entry_cache *t);
MUST_USE struct buf entry_cache_pop_last(struct entry_cache *t);

static inline uint64_t entry_cache_next(const struct entry_cache *t)
{
    return t->first + t->n;
}

#endif
