/* prune_advice - lists what outlives the users that `apply --prune` deletes, each with its command.
 */
#ifndef MOAT_ACCESS_CLUSTER_PRUNE_ADVICE_H
#define MOAT_ACCESS_CLUSTER_PRUNE_ADVICE_H

#include "access/cluster/proposal.h"

/* Add lines for the operator, or none if the proposal deletes no user. */
void access_prune_advice(struct access_proposal *p, struct access_remarks *out);

#endif
