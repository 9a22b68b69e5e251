/* method - one record for each RPC, with everything needed to serve, call, guard or translate it.
 *
 * Made from wire/method.def, in the order of the paths, so that a path can be found by binary
 * search. */
#ifndef MOAT_WIRE_METHOD_H
#define MOAT_WIRE_METHOD_H

#include "wire/etcd.h"

#define WIRE_JSON_PATHS_MAX 2

/* Who may call a method while authentication is on. The content of the request may be checked
 * further. */
enum wire_guard {
    WIRE_ROOT,      /* users with the role root */
    WIRE_OPEN,      /* everybody: only the content is checked */
    WIRE_LOGIN,     /* every user that has logged in */
    WIRE_LOGIN_READ /* every user that has logged in may read, only the role root may change */
};

struct wire_method {
    const char *path; /* "/etcdserverpb.KV/Range" */
    const struct wire_message *request;
    const struct wire_message *response;
    enum wire_guard guard;
    uint32_t entry;  /* the log entry that takes the request as it is (RAFT_REQUEST_…); 0: none */
    bool repeatable; /* a read: asking again does no harm */
    bool leader;     /* only a leader knows the answer */
    bool secret;     /* the request has a password in it */
    const char *json[WIRE_JSON_PATHS_MAX]; /* the gateway's paths, behind "/v3/"; or NULL */
};

#define METHOD(name, ...)    METHOD_##name,
#define METHOD_OF(name, ...) METHOD_##name,
enum wire_method_id {
#include "wire/method.def"
    METHOD_COUNT
};

extern const struct wire_method wire_methods[METHOD_COUNT];

#endif
