/* entry_cache - keeps the newest log entries in memory, addressed by index.
 *
 * The cache holds the entries that are not yet applied, and some older ones that followers may
 * still need. It is a ring buffer: entries are appended at the end, dropped from the front when
 * they are no longer needed, and truncated from the end when a leader overwrites them. The cache
 * owns the bodies. Invariant: entry i has index first + i. */
#ifndef MOAT_DB_RAFT_ENTRY_CACHE_H
#define MOAT_DB_RAFT_ENTRY_CACHE_H

#include "core/base/buf.h"
#include "db/wal/wal.h"

struct cached_entry {
    uint64_t term;
    enum wal_entry_kind kind;
    struct buf body;
    void *ctx; /* the proposal's context, or NULL */
};

struct entry_cache {
    struct cached_entry *ring;
    size_t cap; /* a power of two */
    size_t head;
    size_t n;
    uint64_t first; /* index of the oldest entry, or of the next entry if empty */
    size_t bytes;   /* total size of the bodies */
};

void entry_cache_init(struct entry_cache *t, uint64_t first);
void entry_cache_fini(struct entry_cache *t);

/* Append an entry with the next index. Takes ownership of *body and empties it. */
struct cached_entry *entry_cache_push(struct entry_cache *t, uint64_t term,
                                      enum wal_entry_kind kind, struct buf *body, void *ctx);

/* Return the entry at index, or NULL if it is not cached. The pointer is valid until the next
 * push. */
struct cached_entry *entry_cache_at(const struct entry_cache *t, uint64_t index);

/* Remove the oldest entry (pop_first) or the newest entry (pop_last). The cache must not be empty.
 * pop_last returns the entry's body. */
void entry_cache_pop_first(struct entry_cache *t);
MUST_USE struct buf entry_cache_pop_last(struct entry_cache *t);

static inline uint64_t entry_cache_next(const struct entry_cache *t)
{
    return t->first + t->n;
}

#endif
