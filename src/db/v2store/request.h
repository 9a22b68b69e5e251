/* request - a write request to the v2 store, and its encoding in a log entry
 * (docs/internals/formats/wal.md).
 *
 * The fields are those of etcd's HTTP API, and select the operation in the same way:
 * - PUT: create if prev_exist is NO; otherwise compareAndSwap if prev_value or prev_index is set;
 * otherwise update if prev_exist is YES; otherwise set.
 * - POST: create a node below path, named after the index.
 * - DELETE: compareAndDelete if prev_value or prev_index is set; otherwise delete.
 *
 * The store has no clock, so each request carries the current time. */
#ifndef MOAT_DB_V2STORE_REQUEST_H
#define MOAT_DB_V2STORE_REQUEST_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define V2_PATH_MAX   (32u << 10) /* maximum length of the path in a write request */
#define V2_NODE_BYTES 96u /* Storage overhead of a node, in addition to its name and value. */

/* The store has two trees that share one index, like /1 and /2 in etcd. The numbers of the enums in
 * this file are stored on disk and must not change. */
enum v2_root {
    V2_KEYS, /* the keys that /v2/keys serves */
    /* Users, roles and settings. v2 watches do not see this tree, and it can be written even when
     * the database is out of space. */
    V2_ADMIN,
    V2_ROOT_COUNT
};

enum v2_method {
    V2_PUT,
    V2_POST,
    V2_DELETE,
    V2_EXPIRE, /* proposed by the leader: remove the nodes expired by now_ns */
    V2_METHOD_COUNT
};

enum v2_exist { V2_EXIST_ANY, V2_EXIST_YES, V2_EXIST_NO, V2_EXIST_COUNT };

/* A write request. The struct does not own the memory of its slices. */
struct v2_request {
    enum v2_method method;
    enum v2_root root;
    struct slice path; /* cleaned during encoding (db/v2store/path.h) */
    struct slice value;
    struct slice prev_value; /* empty matches any value */
    uint64_t prev_index;     /* 0 matches any index */
    enum v2_exist prev_exist;
    bool dir;
    bool recursive;
    bool refresh;
    bool no_value; /* the noValueOnSuccess parameter */
    /* The proposer's wall clock time since 1970. TTLs in the response are relative to it. */
    int64_t now_ns;
    int64_t expiration_ns; /* expiry time on the same clock as now_ns; 0 means never */
    /* If not 0, the request fails with V2_TEST_FAILED unless v2_admin_index still has this value.
     * Use it for a write that depends on nodes of V2_ADMIN, even if only for authorization: read
     * the nodes, record the index, and start again if the request fails. */
    uint64_t admin_index;
    /* Like admin_index, but for the v3 users and roles. db/state/v2.h sets and checks it. */
    uint64_t v3_rights;
    /* If not 0, no response body is built that would contain more than this many bytes of values.
     * This field is not encoded. */
    size_t room;
    /* The authenticated caller, or empty. It is not encoded here, but in the entry's header. */
    struct slice user;
    /* If not NULL, called for each node that a V2_EXPIRE removes. These are not encoded. */
    void (*on_expired)(void *arg, struct slice path, bool dir);
    void *arg;
};

/* Return now_ns plus ttl_s seconds. The sum wraps around on overflow, as in etcd. */
int64_t v2_expiration(int64_t now_ns, uint64_t ttl_s);

/* Return the maximum number of bytes that the request adds to storage. A request that costs 0 is
 * executed even when the database is out of space. */
size_t v2_request_cost(const struct v2_request *r);

/* Append the encoded request to out. Returns RC_LIMIT and appends nothing if the path is longer
 * than V2_PATH_MAX. */
MUST_USE enum rc v2_request_encode(const struct v2_request *r, struct buf *out);
/* Decode a request, whose slices then point into `in`. Returns RC_MALFORMED for any input that
 * v2_request_encode cannot have produced. */
MUST_USE enum rc v2_request_decode(struct slice in, struct v2_request *out);

#endif
