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

struct wire_method {
    const char *path; /* "/etcdserverpb.KV/Range" */
    const struct wire_message *request;
    const struct wire_message *response;
    enum wire_guard guard;
    /* The type (RAFT_REQUEST_*) of the Raft entry that carries this method's request unchanged, or
     * 0 if there is no such entry. */
    uint32_t entry;
    bool repeatable;                       /* the method only reads, so it is safe to retry */
    bool leader;                           /* only the leader can answer */
    bool secret;                           /* the request contains a password */
    const char *json[WIRE_JSON_PATHS_MAX]; /* JSON gateway paths, after "/v3/"; may be NULL */
};

#define METHOD(name, ...)    METHOD_##name,
#define METHOD_OF(name, ...) METHOD_##name,
enum wire_method_id {
#include "wire/method.def"
    METHOD_COUNT
};

extern const struct wire_method wire_methods[METHOD_COUNT];

#endif
