/* inner - the data structures of the v2 store. Private to this folder. */
#ifndef MOAT_DB_V2STORE_INNER_H
#define MOAT_DB_V2STORE_INNER_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/timers.h"
#include "db/v2store/store.h"

/* The contents of a node, without its name or position in the tree. */
struct content {
    struct slice value; /* empty for a directory */
    bool dir;
    uint64_t created;
    uint64_t modified;
    int64_t expiration_ns;
};

struct node {
    struct map_node by_path; /* hash table node, keyed by v2_tree_hash */
    struct node *parent;     /* NULL for a root */
    struct list sibling;
    struct list children;  /* first the children sorted by name, then the other children by ID */
    struct node *unsorted; /* the first child that is not sorted by name yet, or NULL */
    struct node *treap;    /* root of the treap of sorted children */
    struct list unsaved;
    struct timer expiry;
    struct content is; /* is.value points into `bytes` */
    uint8_t *bytes;
    /* The key of the node's row. It is greater than the parent's ID, and the same on all
     * members. */
    uint64_t id;
    uint64_t digest;
    struct node *side[2]; /* left and right subtrees in the parent's treap */
    uint32_t name_n;
    bool saved;  /* the node has a row in storage */
    bool sorted; /* the node is among its parent's sorted children */
    uint8_t name[];
};

/* The kinds of event. These numbers are stored on disk and must not change. */
enum action {
    /* An event that v2 clients do not see: a TTL refresh, or a change to users, roles or settings
     * (V2_ADMIN). */
    ACTION_SILENT,
    ACTION_SET,
    ACTION_CREATE,
    ACTION_UPDATE,
    ACTION_COMPARE_AND_SWAP,
    ACTION_DELETE, /* this and all later actions remove a node */
    ACTION_COMPARE_AND_DELETE,
    ACTION_EXPIRE,
    ACTION_COUNT
};

struct event {
    enum action action;
    int64_t now_ns;
    uint64_t digest; /* digest of the store after the event */
    struct slice path;
    struct content node; /* node.modified is the event's index */
    struct content prev; /* the previous contents; prev.created is 0 if there were none */
};

/* Indexes into v2_store.counts, in the order of etcd's JSON. Operations that can fail use two
 * counters: successes, then failures. */
enum count {
    COUNT_GET = 0,
    COUNT_SET = 2,
    COUNT_DELETE = 4,
    COUNT_UPDATE = 6,
    COUNT_CREATE = 8,
    COUNT_COMPARE_AND_SWAP = 10,
    COUNT_COMPARE_AND_DELETE = 12,
    COUNT_EXPIRE = 14,
    COUNT_WATCHERS,
    COUNT_COUNT
};

struct v2_store {
    uint64_t index;
    uint64_t admin_index;
    uint64_t counts[COUNT_COUNT];

    struct node *roots[V2_ROOT_COUNT];
    struct map nodes;
    struct timers expiries;
    uint64_t next_id;
    uint64_t digest;     /* sum of the digests of all nodes */
    struct node *doomed; /* the removed node at which v2_tidy continues, or NULL */
    uint64_t work;

    struct event *history[V2_HISTORY_EVENTS]; /* indexed by event index modulo the size */
    uint64_t oldest;                          /* index of the oldest event in the history */
    size_t history_bytes;

    struct map waiters; /* struct v2_waiters, keyed by the v2_tree_hash of their path */
    size_t waiter_bytes;
    struct list due; /* waiters still to be notified of the current change */

    struct list listings; /* listings in progress, least recently read first */
    size_t listings_n;

    /* Changes that are not in storage yet. */
    struct list unsaved;
    struct buf removed; /* IDs of removed nodes */
    size_t unsaved_bytes;
    size_t unsaved_rows;
    uint64_t saved_oldest; /* index of the oldest event in storage */
    uint64_t saved_index;  /* index of the newest event in storage */
};

static inline struct slice node_name(const struct node *n)
{
    return slice_of(n->name, n->name_n);
}

/* ---- tree.c ---- */

void v2_tree_init(struct v2_store *s, struct rng *rng);
void v2_tree_fini(struct v2_store *s);
/* Compute the hash of a path from its parent's hash and its last name, so that a lookup hashes each
 * name only once. */
uint64_t v2_tree_hash(const struct v2_store *s, uint64_t parent, struct slice name);
struct node *v2_tree_child(const struct v2_store *s, const struct node *dir, struct slice name);
/* Follow a normalized path (db/v2store/path.h) as far as it exists, and return the last node
 * reached. *rest is the remainder of the path. */
struct node *v2_tree_walk(const struct v2_store *s, enum v2_root root, struct slice path,
                          struct slice *rest);
/* Return the node at a normalized path (db/v2store/path.h). If there is none, return NULL and set
 * etcd's error code and its cause, which is a part of path. */
struct node *v2_tree_find(const struct v2_store *s, enum v2_root root, struct slice path,
                          enum v2_code *code, struct slice *cause);
/* Append the node's path to out, and return the root that the node belongs to. */
enum v2_root v2_tree_path(const struct node *n, struct buf *out);
/* Move one unsorted child of dir to its sorted position. Returns false if all children with IDs
 * below `young` are already sorted. */
bool v2_tree_sort_one(struct node *dir, uint64_t young);
/* Return the node after n in a pre-order traversal of the subtree at top, or NULL. */
struct node *v2_tree_next(const struct node *top, const struct node *n);
/* Count the nodes in the subtree at top, stopping at max. */
uint64_t v2_tree_count(const struct node *top, uint64_t max);

struct node *v2_tree_add(struct v2_store *s, struct node *dir, struct slice name, uint64_t id,
                         const struct content *is);
/* Replace the node's contents. The value is copied, and may point into the node's current value. */
void v2_tree_change(struct v2_store *s, struct node *n, const struct content *is);
/* Remove a node and its subtree. At most V2_REMOVE_AT_ONCE nodes are freed now, and v2_tidy frees
 * the rest. */
void v2_tree_remove(struct v2_store *s, struct node *top);
/* Return the node that expires first, or NULL if it has not expired by now_ns. The caller must
 * remove the node. */
struct node *v2_tree_take_expired(struct v2_store *s, int64_t now_ns);

/* ---- event.c ---- */

/* Append the first half of a node's JSON, with a comma after each field. Append its children next,
 * and then call v2_node_json_end. */
void v2_node_json_begin(struct buf *out, struct slice path, const struct content *is,
                        bool has_value, int64_t now_ns);
void v2_node_json_end(struct buf *out, const struct content *is);
/* Replace the trailing comma in out with c. */
void v2_json_close(struct buf *out, uint8_t c);
void v2_event_json(struct buf *out, const struct event *e, bool with_nodes);
/* Copy the event and the bytes that it points to into one allocation. Release it with free(). */
struct event *v2_event_copy(const struct event *e);

/* Add e to the history as the event for s->index. The history takes ownership of e. */
void v2_history_add(struct v2_store *s, struct event *e);
void v2_history_fini(struct v2_store *s);

static inline const struct event *v2_history_at(const struct v2_store *s, uint64_t index)
{
    return s->history[index % V2_HISTORY_EVENTS];
}

/* ---- listing.c ---- */

#define GET_JSON_BEGIN "{\"action\":\"get\",\"node\":"

/* Like v2_listing_new, but does not update the statistics. */
struct v2_listing *v2_listing_make(struct v2_store *s, const struct v2_query *q);
/* Call this before node n, at `path` in V2_KEYS, changes, so that directory listings in progress
 * can save the node's old JSON. `goes` is true if the node and its subtree are about to be
 * removed. */
void v2_listings_prepare(struct v2_store *s, struct node *n, struct slice path, bool goes);

/* ---- wait.c ---- */

/* Mark for notification the v2 watches on any node that the event removes: `top` and its
 * subtree. */
void v2_waiters_note_removal(struct v2_store *s, const struct event *e, const struct node *top);
/* Deliver the event to the v2 watches that v2_waiters_note_removal has marked, and to the watches
 * on the event's path or on one of its parent directories. */
void v2_waiters_notify(struct v2_store *s, const struct event *e);
void v2_waiters_fini(struct v2_store *s);

#endif
