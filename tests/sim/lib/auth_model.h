/* auth_model - the expected users, roles and permissions, in the simplest possible form: tables of
 * yes and no for a handful of each. It also generates random changes of them. What matters is that
 * users, roles and the auth revision always match the log, whatever was lost on the way to
 * storage. */
#ifndef MOAT_SIM_LIB_AUTH_MODEL_H
#define MOAT_SIM_LIB_AUTH_MODEL_H

#include "core/base/arena.h"
#include "core/base/rng.h"
#include "wire/etcd.h"
#include "wire/raft_request.h"
#include "wire/status.h"

#define AUTH_MODEL_MAX       4u /* users, and roles */
#define AUTH_MODEL_ROOT      0u /* of both */
#define AUTH_MODEL_RANGES    5u /* ranges of keys that permissions can name */
#define AUTH_MODEL_NONE      AUTH_MODEL_MAX
#define AUTH_MODEL_TOKEN_MAX 48u

struct auth_model {
    bool enabled; /* authentication */
    bool users[AUTH_MODEL_MAX];
    bool has[AUTH_MODEL_MAX][AUTH_MODEL_MAX]; /* has this user that role? */
    bool roles[AUTH_MODEL_MAX];
    int32_t may[AUTH_MODEL_MAX][AUTH_MODEL_RANGES]; /* what the role may do there: 1 + enum
                                                       pb_permission_type, 0: nothing */
    uint64_t changes;                               /* the auth revision is one more */
    struct auth_model_token {
        char text[AUTH_MODEL_TOKEN_MAX]; /* of the user's last login */
        bool revoked;
    } tokens[AUTH_MODEL_MAX];
};

/* The ranges of keys that permissions can name. They are disjoint and in order. */
struct auth_model_range {
    struct slice key;
    struct slice range_end; /* as in a request */
    struct slice to;        /* the first key behind it; empty: there is none */
};
extern const struct auth_model_range auth_model_ranges[AUTH_MODEL_RANGES];

struct slice auth_model_user(size_t i);
struct slice auth_model_role(size_t i);
size_t auth_model_find_user(struct slice name); /* AUTH_MODEL_NONE: it is none of them */

/* Generate a request for an entry: returns its field (enum raft_request_field), and the encoded
 * request in out. guarded: it may enable authentication. */
uint32_t auth_model_write(struct rng *rng, const struct auth_model *p, bool guarded,
                          struct buf *out);

/* Is it a request that auth_model_write generates? */
bool auth_model_knows(uint32_t field);
struct auth_model_answer {
    const struct wire_message *message;
    void *response;
};

/* Carry out the request as the entry of that index, and write the expected response, with this
 * header, into the arena. Permissions are not checked here (sim/lib/rights.h). */
enum etcd_error auth_model_apply(struct auth_model *p, const struct raft_request *r, uint64_t index,
                                 struct pb_response_header *header, struct arena *a,
                                 struct auth_model_answer *out);

#endif
