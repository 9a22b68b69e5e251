/* auth_model - a reference model of users, roles and permissions, kept as small boolean tables. It
 * also generates random changes to them. The simulator uses it to check that users, roles and the
 * auth revision always match the log, even after storage has lost writes. */
#ifndef MOAT_SIM_LIB_AUTH_MODEL_H
#define MOAT_SIM_LIB_AUTH_MODEL_H

#include "core/base/arena.h"
#include "core/base/rng.h"
#include "wire/etcd.h"
#include "wire/raft_request.h"
#include "wire/status.h"

#define AUTH_MODEL_MAX       4u /* maximum number of users, and also of roles */
#define AUTH_MODEL_ROOT      0u /* index of the root user and of the root role */
#define AUTH_MODEL_RANGES    5u /* number of key ranges that permissions can name */
#define AUTH_MODEL_NONE      AUTH_MODEL_MAX
#define AUTH_MODEL_TOKEN_MAX 48u

struct auth_model {
    bool enabled; /* authentication is enabled */
    bool tenants; /* as set by sim/lib/limits_model.h */
    bool users[AUTH_MODEL_MAX];
    bool has[AUTH_MODEL_MAX][AUTH_MODEL_MAX]; /* [user][role]: the user has the role */
    bool roles[AUTH_MODEL_MAX];
    /* [role][range]: 1 + enum pb_permission_type, or 0 for no permission */
    int32_t may[AUTH_MODEL_MAX][AUTH_MODEL_RANGES];
    uint64_t changes; /* number of changes; the auth revision is this plus 1 */
    struct auth_model_token {
        char text[AUTH_MODEL_TOKEN_MAX]; /* token from the user's last login */
        bool revoked;
    } tokens[AUTH_MODEL_MAX];
};

/* The ranges of keys that permissions can name. They are disjoint and in order. */
struct auth_model_range {
    struct slice key;
    struct slice range_end; /* as in a request */
    struct slice to;        /* the first key after the range; empty if the range has no end */
};
extern const struct auth_model_range auth_model_ranges[AUTH_MODEL_RANGES];

struct slice auth_model_user(size_t i);
struct slice auth_model_role(size_t i);
/* Return the user's index, or AUTH_MODEL_NONE. */
size_t auth_model_find_user(struct slice name);

/* Generate a random auth request: append its encoding to out, and return its field number (enum
 * raft_request_field). The request can enable authentication only if guarded is set. */
uint32_t auth_model_write(struct rng *rng, const struct auth_model *p, bool guarded,
                          struct buf *out);

/* Return whether auth_model_write generates requests with this field number. */
bool auth_model_knows(uint32_t field);
struct auth_model_answer {
    const struct wire_message *message;
    void *response;
};

/* Apply a request to the model as the log entry at index. The expected response, with the given
 * header, is allocated in the arena. Permissions are checked in sim/lib/rights.h, not here. */
enum etcd_error auth_model_apply(struct auth_model *p, const struct raft_request *r, uint64_t index,
                                 struct pb_response_header *header, struct arena *a,
                                 struct auth_model_answer *out);

#endif
