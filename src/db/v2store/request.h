/* request - a write of the v2 store, and its bytes in a log entry (docs/internals/formats/wal.md).
 *
 * The fields are those of etcd's HTTP API, and choose the operation as there:
 *
 *   PUT     prev_exist NO: create. Else with prev_value or prev_index: compareAndSwap. Else with
 *           prev_exist YES: update. Else set.
 *   POST    create, below path, with the index as its name.
 *   DELETE  with prev_value or prev_index: compareAndDelete. Else delete.
 *
 * The store has no clock: each request brings the time. */
#ifndef MOAT_DB_V2STORE_REQUEST_H
#define MOAT_DB_V2STORE_REQUEST_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define V2_PATH_MAX   (32u << 10) /* bytes of a path that is written */
#define V2_NODE_BYTES 96u         /* what storage needs for a node, beside its name and value */

/* Two trees with one index, as etcd has /1 and /2. The numbers of these enums are stored. */
enum v2_root {
    V2_KEYS,  /* what /v2/keys serves */
    V2_ADMIN, /* users, roles and switches: no waiter sees it, and it is written without room, too
               */
    V2_ROOT_COUNT
};

enum v2_method {
    V2_PUT,
    V2_POST,
    V2_DELETE,
    V2_EXPIRE, /* the leader's: remove what has expired by now_ns */
    V2_METHOD_COUNT
};

enum v2_exist { V2_EXIST_ANY, V2_EXIST_YES, V2_EXIST_NO, V2_EXIST_COUNT };

/* Slices borrow. */
struct v2_request {
    enum v2_method method;
    enum v2_root root;
    struct slice path; /* encoding makes it clean (db/v2store/path.h) */
    struct slice value;
    struct slice prev_value; /* empty: any */
    uint64_t prev_index;     /* 0: any */
    enum v2_exist prev_exist;
    bool dir;
    bool recursive;
    bool refresh;
    bool no_value;  /* noValueOnSuccess */
    int64_t now_ns; /* the proposer's wall clock, since 1970: ttl in answers counts from it */
    int64_t expiration_ns; /* by the same clock (v2_expiration); 0: never */
    /* Not 0: V2_TEST_FAILED unless this is still v2_admin_index. For a write that depends on
     * nodes of V2_ADMIN, if only for its right: read them, note the index, and begin again if it
     * fails. */
    uint64_t admin_index;
    uint64_t v3_rights; /* the same for v3's users and roles; db/state/v2.h sets and judges it */
    size_t room; /* not encoded. Not 0: no answer is made that would quote more bytes of values */
};

/* now_ns and so many seconds; it wraps around as etcd's does. */
int64_t v2_expiration(int64_t now_ns, uint64_t ttl_s);

/* The most bytes that it adds to storage; 0: it is carried out even when space is short. */
size_t v2_request_cost(const struct v2_request *r);

/* Append it. RC_LIMIT: the path is longer than V2_PATH_MAX, and nothing is appended. */
MUST_USE enum rc v2_request_encode(const struct v2_request *r, struct buf *out);
/* Borrows from in. RC_MALFORMED for all that encoding cannot have written. */
MUST_USE enum rc v2_request_decode(struct slice in, struct v2_request *out);

#endif
