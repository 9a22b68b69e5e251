/* remains - lists what outlives the users that `apply --prune` deletes, each with its command. */
#ifndef MOAT_ACCESS_CLUSTER_REMAINS_H
#define MOAT_ACCESS_CLUSTER_REMAINS_H

#include "access/cluster/proposal.h"

/* Add lines for the operator, or none if the proposal deletes no user. */
void access_remains(struct access_proposal *p, struct access_remarks *out);

#endif
