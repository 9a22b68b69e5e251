/* keys - the sorted keys of one index node, laid out to cause few cache misses.
 *
 * An entry is one allocation that holds a key and its history. A bound in an inner node is an entry
 * with an empty history. Next to each entry pointer, the node stores four bytes of the key, taken
 * from after the prefix that all its keys share. A search compares those bytes first, and then
 * usually reads only one entry. */
#ifndef MOAT_DB_MVCC_KEYS_H
#define MOAT_DB_MVCC_KEYS_H

#include "db/mvcc/history.h"

#define NODE_CAP 64

struct entry {
    struct history history;
    uint32_t key_len;
    uint8_t key[];
};

struct keys {
    unsigned n;
    uint32_t skip; /* all keys share a prefix of at least this many bytes */
    /* For each key, the four bytes that follow the first `skip` bytes, big-endian and padded with
     * zeros. */
    uint32_t head[NODE_CAP];
    struct entry *of[NODE_CAP];
};

static inline struct slice entry_key(const struct entry *e)
{
    return (struct slice){e->key, e->key_len};
}

static inline size_t entry_heap(const struct entry *e)
{
    return heap_cost(offsetof(struct entry, key) + e->key_len) + history_heap(&e->history);
}

MUST_USE struct entry *entry_new(struct slice key, struct history history);
/* Return a new entry with the shortest key k such that a < k <= b. Requires a < b. */
MUST_USE struct entry *entry_between(struct slice a, struct slice b);
void entry_free(struct entry *e);

/* Return the first slot whose key is >= key. */
unsigned keys_find(const struct keys *k, struct slice key, bool *found);
void keys_put(struct keys *k, unsigned at, struct entry *e);
struct entry *keys_take(struct keys *k, unsigned at);

/* Redistribute the keys of two sibling nodes, and the separator key *between, so that `left` has
 * `want` keys. If between is not NULL, the next key becomes *between (NULL if no key remains).
 * `right` gets the remaining keys. *between may be NULL on entry. */
void keys_share(struct keys *left, struct keys *right, struct entry **between, unsigned want);

void keys_check(const struct keys *k);

#endif
