/* keys - the sorted keys of one node of the index, arranged for few cache misses.
 *
 * An entry is one allocation: a key with its history. A bound in an inner node is an entry whose
 * history stays empty. Beside each pointer are four bytes of its key, taken from the position where
 * the keys of the node may begin to differ. A search compares those first and then usually reads a
 * single entry. */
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
    uint32_t skip; /* bytes that all the keys have in common, at least */
    /* The four bytes after skip of each key, big-endian, padded with zeros. */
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
/* The shortest key that is above a and not above b, for a < b. */
MUST_USE struct entry *entry_between(struct slice a, struct slice b);
void entry_free(struct entry *e);

/* The first slot whose key is >= key. */
unsigned keys_find(const struct keys *k, struct slice key, bool *found);
void keys_put(struct keys *k, unsigned at, struct entry *e);
struct entry *keys_take(struct keys *k, unsigned at);

/* Redistribute the keys of left, *between and right so that left has `want` keys. With between, the
 * next key becomes *between (NULL if there is none) and right gets the rest. between and *between
 * may be NULL. */
void keys_share(struct keys *left, struct keys *right, struct entry **between, unsigned want);

void keys_check(const struct keys *k);

#endif
