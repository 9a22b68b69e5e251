/* store - etcd's v2 key space: an in-memory tree of directories and values, with one index that
 * counts the changes.
 *
 * The same requests always produce the same store and the same responses. The store has no clock,
 * so an expired node stays until a V2_EXPIRE request removes it. Operations, indexes, errors and
 * JSON follow etcd 3.4 (etcdserver/api/v2store). Response bodies are appended to `json`, each
 * followed by a newline. No function recurses, so the depth of the tree does not matter.
 *
 * A server's store is state_v2, and only db/member/v2.h writes to it. Watches are in
 * db/v2store/wait.h. */
#ifndef MOAT_DB_V2STORE_STORE_H
#define MOAT_DB_V2STORE_STORE_H

#include "core/base/rng.h"
#include "db/v2store/error.h"
#include "db/v2store/request.h"

/* The index of a new v2 store. etcd makes this many changes to its own v2 store before the first
 * client connects. */
#define V2_FIRST_INDEX    3u
#define V2_HISTORY_EVENTS 1000u /* Number of past events kept for watches, as in etcd. */
/* Maximum total size of the past events. The newest event is always kept. */
#define V2_HISTORY_BYTES_MAX (16u << 20)
#define V2_EXPIRE_MAX        500u /* maximum number of nodes that one V2_EXPIRE removes */
/* Maximum number of nodes that one removal frees at once. A V2_EXPIRE request also stops after
 * freeing this many. */
#define V2_REMOVE_AT_ONCE 2000u
/* The cost of creating, freeing or sorting a node, expressed as the number of bytes that can be
 * copied in the same time. */
#define V2_NODE_WORK 512u

struct v2_store;

/* Create an empty store. rng provides the keys of its hash tables. */
struct v2_store *v2_store_new(struct rng *rng);
void v2_store_free(struct v2_store *s);

/* Execute a decoded request and notify the waiters. json may be NULL. V2_EXPIRE produces no
 * response body. */
void v2_apply(struct v2_store *s, const struct v2_request *r, struct v2_outcome *out,
              struct buf *json);
/* Return a running total of the work done by requests: the bytes copied, plus V2_NODE_WORK for each
 * node created or freed. */
uint64_t v2_work(const struct v2_store *s);

/* Return true if no removed nodes are waiting to be freed. A large directory disappears at once,
 * but its nodes are freed in steps by v2_tidy. v2_apply, v2_digest and v2_save first free all
 * remaining nodes, so delay them if possible until this returns true. */
bool v2_is_tidy(const struct v2_store *s);
void v2_tidy(struct v2_store *s, size_t nodes);

/* ---- Reads. Paths need not be clean. ---- */

struct v2_query {
    struct slice path; /* a path in V2_KEYS */
    bool recursive;
    int64_t now_ns; /* wall clock time, used to compute TTLs */
};

/* Answer a GET. Directory listings are always sorted, and omit hidden nodes (names that begin with
 * "_"). This builds the whole listing at once, so a server uses db/v2store/listing.h instead. json
 * may be NULL. */
void v2_get(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out, struct buf *json);
/* Like v2_get, but if the path is a directory, return false without appending anything or updating
 * the statistics. */
bool v2_get_value(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out,
                  struct buf *json);

/* A read-only view of a node. The slices are valid until the store changes. */
struct v2_node {
    struct slice name;
    struct slice value;
    bool dir;
    uint64_t created;
    uint64_t modified;
    int64_t expiration_ns; /* 0 if the node never expires */
};

/* Look up a node, and return false if it does not exist. v2_find and v2_each do not update the
 * statistics. */
bool v2_find(const struct v2_store *s, enum v2_root root, struct slice path, struct v2_node *out);
/* Call fn for each child of a directory in name order, including hidden ones, until fn returns
 * false. fn may read the store. */
void v2_each(struct v2_store *s, enum v2_root root, struct slice path,
             bool (*fn)(void *arg, const struct v2_node *child), void *arg);
/* Count the children of a directory without sorting them, stopping at max. */
uint64_t v2_children(const struct v2_store *s, enum v2_root root, struct slice path, uint64_t max);

uint64_t v2_index(const struct v2_store *s);
/* Return the index of the last change in V2_ADMIN, which is never 0. Data derived from that tree is
 * valid as long as this value is unchanged. */
uint64_t v2_admin_index(const struct v2_store *s);
/* Count the nodes that the request would remove now, stopping at max. */
uint64_t v2_deletes(const struct v2_store *s, const struct v2_request *r, uint64_t max);
uint64_t v2_nodes(const struct v2_store *s); /* Return the number of nodes in memory. */
/* Get the earliest expiry time of any node. Returns false if no node has a TTL. */
bool v2_next_expiration(const struct v2_store *s, int64_t *out_ns);
/* Get a digest of all nodes as they were at `index`, for comparing members. Returns false if that
 * index is not in the history. */
bool v2_digest(struct v2_store *s, uint64_t index, uint64_t *out);
/* Like v2_digest, but return false instead of freeing a removed directory in one step. */
bool v2_digest_if_tidy(struct v2_store *s, uint64_t index, uint64_t *out);

/* Number of kinds of v2 write operation that the metrics report, under etcd's names. Each counter
 * includes all writes since the store was loaded, even rejected ones. */
#define V2_WRITE_KINDS 6
struct v2_write_counts {
    struct {
        const char *action;
        uint64_t n;
    } writes[V2_WRITE_KINDS];
    uint64_t expired;
};
struct v2_write_counts v2_write_counts(const struct v2_store *s);

/* Append the body of /v2/stats/store, without a newline. It counts the operations since the store
 * was loaded. */
void v2_stats_json(const struct v2_store *s, struct buf *json);

/* Drop the oldest events until the history takes at most `bytes`. The newest event is always
 * kept. */
void v2_shorten_history(struct v2_store *s, size_t bytes);

#endif
