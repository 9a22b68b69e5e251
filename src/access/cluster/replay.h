/* replay - predicts what steps do to a cluster's users and roles, by the rules of etcd's
 * server/auth/store.go. */
#ifndef MOAT_ACCESS_CLUSTER_REPLAY_H
#define MOAT_ACCESS_CLUSTER_REPLAY_H

#include "access/cluster/steps.h"

/* Make a copy that steps can change. It borrows names and keys from the original. */
void access_replay_init(struct access_cluster *copy, const struct access_cluster *original);

/* Change a copy as the server would; the copy then also borrows from the step. Returns false if the
 * server would refuse the step or ignore it. */
MUST_USE bool access_replay_step(struct access_cluster *copy, const struct access_step *step);

#endif
