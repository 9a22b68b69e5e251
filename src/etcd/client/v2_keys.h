/* v2_keys - the keys of etcd's v2 API: get, set, delete, and watches (etcd/client/v2.h). */
#ifndef MOAT_ETCD_CLIENT_V2_KEYS_H
#define MOAT_ETCD_CLIENT_V2_KEYS_H

#include "etcd/client/v2.h"

#define CLIENT_V2_DEPTH_MAX 1000u /* directories within each other, in an answer */
#define CLIENT_V2_REST_MS   100u  /* before a watch asks again after an answer without an event */

/* Some values of client_v2_failure.code. */
enum {
    CLIENT_V2_KEY_NOT_FOUND = 100,
    CLIENT_V2_NODE_EXISTS = 105,
    CLIENT_V2_UNAUTHORIZED = 110,
    CLIENT_V2_INDEX_CLEARED = 401
};

enum client_v2_verb { CLIENT_V2_GET, CLIENT_V2_SET, CLIENT_V2_IN_ORDER, CLIENT_V2_DELETE };
enum client_v2_exists { CLIENT_V2_ANYWAY, CLIENT_V2_IF_THERE, CLIENT_V2_IF_MISSING };

struct client_v2_op { /* what is empty or 0 is not asked for */
    enum client_v2_verb verb;
    const char *prefix; /* the path of all keys; NULL: "/v2/keys" */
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

struct client_v2_node { /* each text has a zero behind it */
    struct slice key;
    struct slice value;
    bool dir;
    struct client_v2_node *nodes;
    size_t nodes_n;
    uint64_t created_index;
    uint64_t modified_index;
    struct slice expiration; /* RFC 3339; empty: never */
    uint64_t ttl_s;          /* what is left, rounded up */
};

struct client_v2_event {
    struct slice action; /* "get", "set", "expire" … */
    struct client_v2_node *node;
    struct client_v2_node *prev_node; /* may be NULL */
    uint64_t index;                   /* of the store */
};

/* Carry out op; out leads into arena. RC_INVALID: the server refuses, and f->code says why;
 * RC_MALFORMED: what answers is no v2 server; else as client_v2_do. */
MUST_USE enum rc client_v2_keys(struct client_v2 *c, const struct client_v2_op *op,
                                struct arena *arena, struct client_v2_event *out,
                                struct client_v2_failure *f);
/* The same without a wait: RC_AGAIN until it is done. Free the call with client_v2_call_free. */
struct client_v2_call *client_v2_keys_begin(struct client_v2 *c, const struct client_v2_op *op);
MUST_USE enum rc client_v2_keys_next(struct client_v2_call *call, struct arena *arena,
                                     struct client_v2_event *out, struct client_v2_failure *f);
/* What both make of a server's answer. */
MUST_USE enum rc client_v2_keys_read(const struct client_v2_answer *a, struct arena *arena,
                                     struct client_v2_event *out, struct client_v2_failure *f);

struct client_v2_watch_options { /* copied */
    const char *prefix;          /* as above */
    struct slice key;
    bool recursive;
    uint64_t after_index; /* 0: from now on */
    /* Take all events from one request, for as long as that lasts. Only without after_index: etcd's
     * stream stalls after an event from its history. */
    bool stream;
};

/* Events in their order. After a lost connection it goes on where it was, on whichever endpoint. */
struct client_v2_watch *client_v2_watch_new(struct client_v2 *c,
                                            const struct client_v2_watch_options *opt);
void client_v2_watch_free(struct client_v2_watch *w); /* NULL is fine */
/* RC_AGAIN: call again when something has changed. Failures as client_v2_keys, such as when no
 * endpoint answers; a call after one tries again. */
MUST_USE enum rc client_v2_watch_next(struct client_v2_watch *w, struct arena *arena,
                                      struct client_v2_event *out, struct client_v2_failure *f);

#endif
