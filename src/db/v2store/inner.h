/* inner - the parts of a v2 store, for the files of this folder only. */
#ifndef MOAT_DB_V2STORE_INNER_H
#define MOAT_DB_V2STORE_INNER_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/timers.h"
#include "db/v2store/store.h"

/* What a node is, beside its place in the tree. */
struct content {
    struct slice value; /* empty for a directory */
    bool dir;
    uint64_t created;
    uint64_t modified;
    int64_t expiration_ns;
};

struct node {
    struct map_node by_path; /* v2_tree_hash */
    struct node *parent;     /* NULL: a root */
    struct list sibling;
    struct list children;  /* those that are sorted; then the others, by ID */
    struct node *unsorted; /* the first of the others; NULL: none */
    struct node *treap;    /* of those that are sorted */
    struct list unsaved;
    struct timer expiry;
    struct content is; /* its value is in `bytes` */
    uint8_t *bytes;
    uint64_t id; /* the key of its row; greater than its parent's, and the same on all members */
    uint64_t digest;
    struct node *side[2]; /* in its parent's treap: smaller names, and greater ones */
    uint32_t name_n;
    bool saved;  /* storage has a row of it */
    bool sorted; /* among its siblings */
    uint8_t name[];
};

/* The numbers are stored. */
enum action {
    ACTION_SILENT, /* in the history: a refresh, or a change in V2_ADMIN */
    ACTION_SET,
    ACTION_CREATE,
    ACTION_UPDATE,
    ACTION_COMPARE_AND_SWAP,
    ACTION_DELETE, /* this and the rest remove a node */
    ACTION_COMPARE_AND_DELETE,
    ACTION_EXPIRE,
    ACTION_COUNT
};

struct event {
    enum action action;
    int64_t now_ns;
    uint64_t digest; /* of the store after it */
    struct slice path;
    struct content node; /* node.modified is the event's index */
    struct content prev; /* prev.created 0: there was none */
};

/* Each that is counted twice has its failures behind its successes. In the order of etcd's JSON. */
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
    uint64_t digest;     /* the sum of the nodes' */
    struct node *doomed; /* where v2_tidy goes on; NULL: the store is tidy */
    uint64_t work;

    struct event *history[V2_HISTORY_EVENTS]; /* by index, modulo its length */
    uint64_t oldest;                          /* it has these up to index */
    size_t history_bytes;

    struct map waiters; /* struct v2_waiters, by the hash that a node at their path has */
    size_t waiter_bytes;
    struct list due; /* waiters who are to be told of the change at hand */

    struct list listings; /* that are under way (db/v2store/listing.h); read longest ago first */
    size_t listings_n;

    /* What storage lacks. */
    struct list unsaved;
    struct buf removed; /* IDs */
    size_t unsaved_bytes;
    size_t unsaved_rows;
    uint64_t saved_oldest; /* it has the events from here … */
    uint64_t saved_index;  /* … to here */
};

static inline struct slice node_name(const struct node *n)
{
    return slice_of(n->name, n->name_n);
}

/* ---- tree.c ---- */

void v2_tree_init(struct v2_store *s, struct rng *rng);
void v2_tree_fini(struct v2_store *s);
/* A path's hash comes from its parent's and its last name, so a walk hashes each name once. */
uint64_t v2_tree_hash(const struct v2_store *s, uint64_t parent, struct slice name);
struct node *v2_tree_child(const struct v2_store *s, const struct node *dir, struct slice name);
/* Follow a clean path as far as it goes, and return the last node; *rest is what is left of it. */
struct node *v2_tree_walk(const struct v2_store *s, enum v2_root root, struct slice path,
                          struct slice *rest);
/* The same to its end. Else NULL, with etcd's error and its cause, which is a part of path. */
struct node *v2_tree_find(const struct v2_store *s, enum v2_root root, struct slice path,
                          enum v2_code *code, struct slice *cause);
/* Append its path, and return its root. */
enum v2_root v2_tree_path(const struct node *n, struct buf *out);
/* Put one more child in its place. False: all with IDs below `young` are in theirs. */
bool v2_tree_sort_one(struct node *dir, uint64_t young);
/* The nodes from top downwards, parents first: the one after n, or NULL. */
struct node *v2_tree_next(const struct node *top, const struct node *n);
/* How many those are, but at most max. */
uint64_t v2_tree_count(const struct node *top, uint64_t max);

struct node *v2_tree_add(struct v2_store *s, struct node *dir, struct slice name, uint64_t id,
                         const struct content *is);
/* The value is copied; it may be the node's own. */
void v2_tree_change(struct v2_store *s, struct node *n, const struct content *is);
/* With all below it. Beyond V2_REMOVE_AT_ONCE nodes the rest is left to v2_tidy. */
void v2_tree_remove(struct v2_store *s, struct node *top);
/* The node that expires first, if it has by then. It must be removed. */
struct node *v2_tree_take_expired(struct v2_store *s, int64_t now_ns);

/* ---- event.c ---- */

/* A node's JSON in two halves, each field with a comma behind it; its children go between. */
void v2_node_json_begin(struct buf *out, struct slice path, const struct content *is,
                        bool has_value, int64_t now_ns);
void v2_node_json_end(struct buf *out, const struct content *is);
/* Put c in the place of the last comma. */
void v2_json_close(struct buf *out, uint8_t c);
void v2_event_json(struct buf *out, const struct event *e, bool with_nodes);
/* With its bytes, in one piece of memory, for free(). */
struct event *v2_event_copy(const struct event *e);

/* Take over the event of s->index. */
void v2_history_add(struct v2_store *s, struct event *e);
void v2_history_fini(struct v2_store *s);

static inline const struct event *v2_history_at(const struct v2_store *s, uint64_t index)
{
    return s->history[index % V2_HISTORY_EVENTS];
}

/* ---- listing.c ---- */

#define GET_JSON_BEGIN "{\"action\":\"get\",\"node\":"

/* As v2_listing_new, but it is not counted. */
struct v2_listing *v2_listing_make(struct v2_store *s, const struct v2_query *q);
/* The node of V2_KEYS at that path is about to change, or to go with all below it. */
void v2_listings_prepare(struct v2_store *s, struct node *n, struct slice path, bool goes);

/* ---- wait.c ---- */

/* Note who waits for a node that the event removes: top, and all below it. */
void v2_waiters_note_removal(struct v2_store *s, const struct event *e, const struct node *top);
/* Tell those, and who waits at the event's path or above it. */
void v2_waiters_tell(struct v2_store *s, const struct event *e);
void v2_waiters_fini(struct v2_store *s);

#endif
