/* method - describes each RPC, with all that is needed to serve, call, authorize or translate it.
 *
 * The table is generated from wire/method.def. It is sorted by path, for binary search. */
#ifndef MOAT_WIRE_METHOD_H
#define MOAT_WIRE_METHOD_H

#include "wire/etcd.h"

#define WIRE_JSON_PATHS_MAX 2

/* The permission that a method requires when authentication is enabled. The contents of the request
 * may be checked in addition. */
enum wire_guard {
    WIRE_ROOT,      /* users with the role root */
    WIRE_SNAPSHOT,  /* root, or the role for snapshots (wire/admin_roles.h) */
    WIRE_COMPACT,   /* root, or the role for compaction */
    WIRE_INSPECT,   /* root, or the role for inspection */
    WIRE_OPEN,      /* any caller; only the contents of the request are checked */
    WIRE_LOGIN,     /* any authenticated user */
    WIRE_LOGIN_READ /* Any authenticated user may read, but changes require the role root. */
};

/* The messages of one call. */
enum wire_call {
    CALL_UNARY,  /* one request and one response */
    CALL_WAIT,   /* like CALL_UNARY, but may wait indefinitely for another client */
    CALL_STREAM, /* one request, and a stream of responses */
    CALL_BIDI    /* a stream in each direction */
};

/* What a gRPC proxy with --namespace does with the messages. */
enum wire_namespace {
    NAMESPACE_REFUSE,  /* reject the call, because the response would expose other keys */
    NAMESPACE_REWRITE, /* add and strip the prefix (proxy/grpc/namespace.c) */
    NAMESPACE_PASS     /* forward the messages unchanged: they contain no keys */
};

/* How a request counts towards its user's limits. server/v3/request_cost.c refines this for
 * transactions, puts and watches. */
enum wire_cost {
    COST_WRITE,     /* one write, and the request's bytes */
    COST_ADD_DATA,  /* like COST_WRITE, and the limits on stored data apply */
    COST_READ,      /* one read */
    COST_ADD_WATCH, /* like COST_READ, and the limit on watches applies */
    /* Not counted. Limits must never cause a lease to expire, fail a login or a health check, or
     * block the request that changes the limits. */
    COST_EXEMPT
};

struct wire_method {
    const char *path; /* "/etcdserverpb.KV/Range" */
    const struct wire_message *request;
    const struct wire_message *response;
    enum wire_guard guard;
    enum wire_call call;
    enum wire_namespace namespace_rule;
    enum wire_cost cost;

    /* The remaining fields are optional. */

    /* The type (RAFT_REQUEST_*) of the Raft entry that carries this method's request unchanged, or
     * 0 if there is no such entry. */
    uint32_t entry;
    const char *json[WIRE_JSON_PATHS_MAX]; /* JSON gateway paths, after "/v3/"; may be NULL */
    bool leader;                           /* only the leader can answer */
    bool secret;                           /* the request contains a password */

    /* Each of the following flags applies to every request of the method. Conditions that depend on
     * a request's contents are in server/v3/access.c and server/v3/readiness.c. */
    bool repeatable;  /* the method only reads, so it is safe to retry */
    bool keeps_cache; /* a gRPC proxy's cached ranges stay valid */
    bool learner;     /* a learner can serve this method */
    bool local;       /* a restarted member without a leader serves it from local data */
    bool stateless;   /* it reads no replicated state, so it never waits for a member to catch up */
    /* The method needs no user even when `tenants` is enabled, where WIRE_OPEN otherwise requires
     * one. This is set for the login, the health checks, and calls that fail anyway without a
     * permission on a key. */
    bool anonymous;

    /* Flags that only clients use. */
    bool reconfigures; /* it adds, promotes or removes a member, so a retry could do that twice */
    bool raw_names;    /* etcd 3.4 may return names of users or roles that are not valid UTF-8 */
};

#define METHOD(name, ...)    METHOD_##name,
#define METHOD_OF(name, ...) METHOD_##name,
enum wire_method_id {
#include "wire/method.def"
    METHOD_COUNT
};

extern const struct wire_method wire_methods[METHOD_COUNT];

#endif
