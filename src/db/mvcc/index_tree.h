/* index_tree - the B+tree behind the index, which maps each key to its history.
 *
 * Leaves hold the entries. For each child, an inner node holds the child's weight: the totals of
 * keys, bytes and revisions in that subtree.
 *
 * Every node has at least NODE_MIN items, except the root and the nodes on the right edge. A full
 * node is split in half. On the right edge it is left full instead, so that keys inserted in order
 * produce full nodes. A node that falls below NODE_MIN is merged with a sibling if the result has
 * at most NODE_JOIN_MAX items, so that it does not split again at once. Otherwise the two nodes
 * share their items equally. */
#ifndef MOAT_DB_MVCC_INDEX_TREE_H
#define MOAT_DB_MVCC_INDEX_TREE_H

#include "db/mvcc/keys.h"

#define NODE_MIN      16
#define NODE_JOIN_MAX 48
/* Maximum number of inner nodes above a leaf, enough for more than 2^48 keys. */
#define TREE_DEPTH_MAX 12

/* The totals of a subtree: the number of existing keys, the size of their encoded KeyValues, and
 * the number of revisions of all keys, including deleted ones. */
struct weight {
    uint64_t keys;
    uint64_t bytes;
    uint64_t revisions;
};

struct leaf {
    struct keys keys;
    struct leaf *prev;
    struct leaf *next;
};

union child {
    struct inner *inner;
    struct leaf *leaf;
};

/* An inner node with n children and n - 1 bounds. The keys below child i are >= bounds.of[i - 1]
 * and < bounds.of[i]. */
struct inner {
    struct keys bounds;
    unsigned n;
    struct weight weight[NODE_CAP];
    union child child[NODE_CAP];
};

struct tree {
    union child root;
    unsigned depth; /* number of inner nodes above each leaf */
    struct leaf *last;
    struct weight total;
    uint64_t keys;
    uint64_t heap_bytes;
    /* Number of insertions and removals so far. Each insertion or removal invalidates the tree
     * positions that were found earlier. */
    uint64_t changes;
    /* The revision that queries and subtree totals treat as current. The tree may already contain
     * later tombstones, which are hidden. */
    struct revision visible;
};

/* The path from the root to an entry, or to the position where the entry would be inserted (at <=
 * leaf->keys.n). */
struct tree_path {
    struct inner *inner[TREE_DEPTH_MAX];
    unsigned slot[TREE_DEPTH_MAX];
    struct leaf *leaf;
    unsigned at;
};

void tree_init(struct tree *t);
void tree_fini(struct tree *t);

/* Find the path to key. Returns true if the key is in the tree; otherwise *p is where it would be
 * inserted. */
bool tree_find(const struct tree *t, struct slice key, struct tree_path *p);
/* Insert an entry at p, which tree_find has just returned. The tree takes ownership of the
 * history. */
void tree_insert(struct tree *t, const struct tree_path *p, struct slice key,
                 struct history history);
void tree_remove(struct tree *t, const struct tree_path *p);
/* Update the tree's totals after the history of the entry at p has changed. `before` and
 * heap_before are the entry's previous weight and heap size. */
void tree_update(struct tree *t, const struct tree_path *p, struct weight before,
                 size_t heap_before);

/* Return the totals (keys, bytes and revisions) of all entries that sort before key. */
struct weight tree_rank(const struct tree *t, struct slice key);
/* Return the first entry whose key is >= key, or NULL. */
const struct entry *tree_seek(const struct tree *t, struct slice key);
/* Return the existing key that has `rank` existing keys before it, or NULL if there are too few. */
const struct entry *tree_select(const struct tree *t, uint64_t rank);

/* Update the subtree totals after all keys in [from, to) have been deleted and readers see their
 * tombstones. A NULL bound means unbounded. The cost grows with the number of leaves, not of
 * keys. */
void tree_recount(struct tree *t, const struct slice *from, const struct slice *to);

void tree_check(const struct tree *t);

/* Return true if the entry has a tombstone later than the visible revision. Such a key still counts
 * as existing. */
static inline bool tree_hides_tombstone(const struct tree *t, const struct entry *e)
{
    return t->visible.main != INDEX_NOW &&
           revision_cmp(history_newest(&e->history), t->visible) > 0;
}

/* Return an entry's contribution to the totals of keys, bytes and revisions. Unlike tree_weigh,
 * this also counts a tombstone that readers cannot see yet. */
static inline struct weight entry_weight(const struct entry *e)
{
    return (struct weight){history_alive(&e->history), history_size(&e->history),
                           history_revisions(&e->history)};
}

/* Return an entry's contribution to the totals of keys, bytes and revisions, at the revision that
 * readers see. */
struct weight tree_weigh(const struct tree *t, const struct entry *e);

static inline struct entry *tree_path_entry(const struct tree_path *p)
{
    return p->leaf->keys.of[p->at];
}

/* Add d to w. d may be a negative difference, because unsigned arithmetic wraps around. */
static inline void weight_add(struct weight *w, struct weight d)
{
    w->keys += d.keys;
    w->bytes += d.bytes;
    w->revisions += d.revisions;
}

static inline struct weight weight_minus(struct weight a, struct weight b)
{
    return (struct weight){a.keys - b.keys, a.bytes - b.bytes, a.revisions - b.revisions};
}

#endif
