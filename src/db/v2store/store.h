/* store - etcd's v2 key space: a tree of directories and values in memory, with one index that
 * counts its changes.
 *
 * Deterministic: the same requests give the same store and the same answers. It has no clock; a
 * node whose time is up stays until a request V2_EXPIRE removes it. Operations, indexes, errors and
 * JSON are those of etcd 3.4 (etcdserver/api/v2store). Bodies are appended to `json`, each with its
 * line feed. No function recurses, however deep the tree is.
 *
 * A server's store is state_v2; it is written by db/member/v2.h alone. Waits: db/v2store/wait.h. */
#ifndef MOAT_DB_V2STORE_STORE_H
#define MOAT_DB_V2STORE_STORE_H

#include "core/base/rng.h"
#include "db/v2store/error.h"
#include "db/v2store/request.h"

/* Of a new store. etcd has used so many for itself when its first client comes. */
#define V2_FIRST_INDEX       3u
#define V2_HISTORY_EVENTS    1000u       /* that waits can look back, as in etcd, … */
#define V2_HISTORY_BYTES_MAX (16u << 20) /* … unless they are larger together; the last stays */
#define V2_EXPIRE_MAX        500u        /* nodes that one request lets expire */
#define V2_REMOVE_AT_ONCE    2000u /* nodes that one removal frees; after so many none expires */
/* Bytes that are copied in the time that it takes to make, free or sort a node. */
#define V2_NODE_WORK 512u

struct v2_store;

struct v2_store *v2_store_new(struct rng *rng); /* rng: for the keys of hash tables */
void v2_store_free(struct v2_store *s);

/* Carry out a decoded request, and tell the waiters. json may be NULL; V2_EXPIRE has no body. */
void v2_apply(struct v2_store *s, const struct v2_request *r, struct v2_outcome *out,
              struct buf *json);
/* Grows by the bytes that requests have made it copy, and V2_NODE_WORK for a node made or freed. */
uint64_t v2_work(const struct v2_store *s);

/* A large directory is gone at once, but its nodes are freed later: so many by each v2_tidy. The
 * next v2_apply, v2_digest or v2_save frees all that are left, so whoever can should wait with
 * those. */
bool v2_is_tidy(const struct v2_store *s);
void v2_tidy(struct v2_store *s, size_t nodes);

/* ---- Reads. Paths need not be clean. ---- */

struct v2_query {
    struct slice path; /* in V2_KEYS */
    bool recursive;
    int64_t now_ns; /* the wall clock, for ttl */
};

/* Answer a GET. Listings are always sorted, and lack hidden nodes (names that begin with "_").
 * They are made in one go: a server takes db/v2store/listing.h. json may be NULL. */
void v2_get(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out, struct buf *json);
/* The same, unless the path is a directory's: then false, and nothing is counted or appended. */
bool v2_get_value(struct v2_store *s, const struct v2_query *q, struct v2_outcome *out,
                  struct buf *json);

/* Slices are valid until the next change. */
struct v2_node {
    struct slice name;
    struct slice value;
    bool dir;
    uint64_t created;
    uint64_t modified;
    int64_t expiration_ns; /* 0: never */
};

/* False: there is none. These two do not count in the statistics. */
bool v2_find(const struct v2_store *s, enum v2_root root, struct slice path, struct v2_node *out);
/* The children of a directory by name, hidden ones too, until fn returns false. fn may read the
 * store. */
void v2_each(struct v2_store *s, enum v2_root root, struct slice path,
             bool (*fn)(void *arg, const struct v2_node *child), void *arg);

uint64_t v2_index(const struct v2_store *s);
/* The index of the last change in V2_ADMIN; never 0. What was derived from that tree holds as long
 * as this stays. */
uint64_t v2_admin_index(const struct v2_store *s);
/* How many nodes the request would remove now, but at most max. */
uint64_t v2_deletes(const struct v2_store *s, const struct v2_request *r, uint64_t max);
uint64_t v2_nodes(const struct v2_store *s); /* all that are in memory */
/* When the next node expires; false: none does. */
bool v2_next_expiration(const struct v2_store *s, int64_t *out_ns);
/* A digest of all nodes as they were at that index, to compare members. False: the history does not
 * reach there. */
bool v2_digest(struct v2_store *s, uint64_t index, uint64_t *out);

/* For metrics: writes since it was loaded, refused ones too, by etcd's names for them. */
#define V2_WRITE_KINDS 6
struct v2_tally {
    struct {
        const char *action;
        uint64_t n;
    } writes[V2_WRITE_KINDS];
    uint64_t expired;
};
struct v2_tally v2_tally(const struct v2_store *s);

/* The body of /v2/stats/store, without a line feed: what this store has done since it was loaded.
 */
void v2_stats_json(const struct v2_store *s, struct buf *json);

/* Forget old events until the others take no more than this; the last one stays. */
void v2_shorten_history(struct v2_store *s, size_t bytes);

#endif
