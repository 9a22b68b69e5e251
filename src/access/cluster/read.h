/* read - reads the users, roles and limits of a moat or etcd cluster. All functions block.
 *
 * etcd has no request that returns all users and roles at once, so a read takes many requests, and
 * is repeated until nothing has changed in between. */
#ifndef MOAT_ACCESS_CLUSTER_READ_H
#define MOAT_ACCESS_CLUSTER_READ_H

#include "access/cluster/state.h"
#include "etcd/client/calls.h"

#define ACCESS_READ_ATTEMPTS_MAX 5u

/* Read a consistent state. Returns RC_PERMISSION if the caller lacks the role root, and RC_LOCKED
 * if others keep changing users or roles. Call access_cluster_fini in any case. */
MUST_USE enum rc access_cluster_read(struct calls *c, struct access_cluster *out, struct err *err);

/* Read only the users, the roles and the authentication switch, in a single pass. */
MUST_USE enum rc access_cluster_read_rights(struct calls *c, struct access_cluster *out,
                                            struct err *err);

/* Return the auth revision, which each change of users and roles raises by one. It is 0 for etcd
 * 3.4. */
MUST_USE enum rc access_cluster_read_auth(struct calls *c, bool *enabled, uint64_t *revision,
                                          struct err *err);

#endif
