/* steps - plans the requests that take a cluster to its target. Nothing here does I/O.
 *
 * After any number of steps, every user has all rights that both the old state and the target give,
 * and no right that neither gives. Planning again from there reaches the same rights. A user whose
 * effective rights already equal the target's is not touched, and no role that another user holds
 * is ever changed. */
#ifndef MOAT_ACCESS_CLUSTER_STEPS_H
#define MOAT_ACCESS_CLUSTER_STEPS_H

#include "access/cluster/target.h"
#include "core/base/buf.h"
#include "core/base/err.h"

enum access_step_kind {
    ACCESS_STEP_ROLE_ADD,
    ACCESS_STEP_ROLE_DELETE,
    ACCESS_STEP_ROLE_GRANT,
    ACCESS_STEP_ROLE_REVOKE,
    ACCESS_STEP_USER_ADD,
    ACCESS_STEP_USER_DELETE,
    ACCESS_STEP_USER_GRANT,
    ACCESS_STEP_USER_REVOKE,
    ACCESS_STEP_LIMITS,
};

/* The phases run in this order. The steps within one of the first three change nobody's rights, and
 * can run in any order. */
enum access_phase {
    ACCESS_PHASE_NEW_ROLES,
    ACCESS_PHASE_FILL_ROLES, /* before users exist, etcd rebuilds its caches much faster */
    ACCESS_PHASE_NEW_USERS,
    ACCESS_PHASE_GRANT,
    ACCESS_PHASE_REVOKE,
    ACCESS_PHASE_COUNT
};

struct access_step {
    enum access_step_kind kind;
    enum access_phase phase;
    struct slice user;
    struct slice role;
    struct pb_permission perm;
    const struct pb_limits_document *limits;
};

struct access_steps {
    const struct access_step *v;
    size_t n;
};

/* Plan the steps, which borrow from the arguments. `recreate` is empty, or names a root user whose
 * password must be set while authentication is disabled. Fails with RC_INVALID if a role of `may:`
 * has key permissions that the target does not give. */
MUST_USE enum rc access_steps_plan(const struct access_cluster *c, const struct access_target *t,
                                   struct slice recreate, struct arena *a, struct access_steps *out,
                                   struct err *err);

/* Append what a step does, such as "grant the role r to the user u". */
void access_step_text(struct buf *out, const struct access_step *step);

#endif
