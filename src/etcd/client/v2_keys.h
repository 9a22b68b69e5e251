/* v2_keys - client for the v2 keys API: get, set, delete and watch (etcd/client/v2.h). */
#ifndef MOAT_ETCD_CLIENT_V2_KEYS_H
#define MOAT_ETCD_CLIENT_V2_KEYS_H

#include "etcd/client/v2.h"

#define CLIENT_V2_DEPTH_MAX 1000u /* maximum nesting of directories in a response */
/* Delay before a watch is retried after a response without an event. */
#define CLIENT_V2_BACKOFF_MS 100u

/* Some values of client_v2_failure.code. */
enum {
    CLIENT_V2_KEY_NOT_FOUND = 100,
    CLIENT_V2_NODE_EXISTS = 105,
    CLIENT_V2_UNAUTHORIZED = 110,
    CLIENT_V2_INDEX_CLEARED = 401
};

enum client_v2_verb { CLIENT_V2_GET, CLIENT_V2_SET, CLIENT_V2_IN_ORDER, CLIENT_V2_DELETE };
enum client_v2_exists { CLIENT_V2_ANYWAY, CLIENT_V2_IF_THERE, CLIENT_V2_IF_MISSING };

struct client_v2_op { /* fields that are empty or 0 are not sent */
    enum client_v2_verb verb;
    const char *prefix; /* URL path of the keys API; NULL means "/v2/keys" */
    struct slice key;
    struct slice value;
    uint64_t ttl_s;
    struct slice prev_value;
    uint64_t prev_index;
    enum client_v2_exists exists;
    bool dir;
    bool recursive;
    bool sorted;
    bool quorum;
    uint64_t deadline_ns; /* may be BLOCKING_FOREVER */
};

struct client_v2_node { /* all strings are NUL-terminated */
    struct slice key;
    struct slice value;
    bool dir;
    struct client_v2_node *nodes;
    size_t nodes_n;
    uint64_t created_index;
    uint64_t modified_index;
    struct slice expiration; /* RFC 3339 time, or empty if the node never expires */
    uint64_t ttl_s;          /* remaining TTL, rounded up */
};

struct client_v2_event {
    struct slice action; /* for example "get", "set" or "expire" */
    struct client_v2_node *node;
    struct client_v2_node *prev_node; /* may be NULL */
    uint64_t index;                   /* the store's current index */
};

/* Execute op and wait for the result, which is allocated in arena. Returns RC_INVALID, with the
 * error in f->code, if the server rejects the request, and RC_MALFORMED if the response is not from
 * a v2 server. Other errors are those of client_v2_do. */
MUST_USE enum rc client_v2_keys(struct client_v2 *c, const struct client_v2_op *op,
                                struct arena *arena, struct client_v2_event *out,
                                struct client_v2_failure *f);
/* Begin op without blocking. client_v2_keys_next returns RC_AGAIN until it has finished. Free the
 * call with client_v2_call_free. */
struct client_v2_call *client_v2_keys_begin(struct client_v2 *c, const struct client_v2_op *op);
MUST_USE enum rc client_v2_keys_next(struct client_v2_call *call, struct arena *arena,
                                     struct client_v2_event *out, struct client_v2_failure *f);
/* Parse a response of the keys API, as client_v2_keys and client_v2_keys_next do. */
MUST_USE enum rc client_v2_keys_read(const struct client_v2_answer *a, struct arena *arena,
                                     struct client_v2_event *out, struct client_v2_failure *f);

struct client_v2_watch_options { /* client_v2_watch_new copies these options */
    const char *prefix;          /* URL path of the keys API; NULL means "/v2/keys" */
    struct slice key;
    bool recursive;
    uint64_t after_index; /* report events after this index; 0 means from now on */
    /* Receive all events on one streaming request instead of sending one request per event. Ignored
     * if after_index is set, because etcd's stream stalls after it has sent a past event. */
    bool stream;
};

/* Create a watch that delivers events in order. After a lost connection, it resumes where it
 * stopped, on any endpoint. */
struct client_v2_watch *client_v2_watch_new(struct client_v2 *c,
                                            const struct client_v2_watch_options *opt);
void client_v2_watch_free(struct client_v2_watch *w); /* accepts NULL */
/* Get the next event. After RC_AGAIN, call again when opt.changed has been called. Errors are those
 * of client_v2_keys, for example when no endpoint responds. Calling again after an error retries
 * the watch. */
MUST_USE enum rc client_v2_watch_next(struct client_v2_watch *w, struct arena *arena,
                                      struct client_v2_event *out, struct client_v2_failure *f);

#endif
