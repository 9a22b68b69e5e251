/* roster - who belongs to the simulated cluster, as its entries say: a model of db/state/members.h.
 */
#ifndef MOAT_SIM_LIB_ROSTER_H
#define MOAT_SIM_LIB_ROSTER_H

#include "core/base/arena.h"
#include "wire/etcd.h"
#include "wire/raft_request.h"
#include "wire/status.h"

#define ROSTER_MAX 96u /* members, and former ones */

enum roster_role { ROSTER_VOTER, ROSTER_LEARNER, ROSTER_REMOVED };

struct roster {
    struct roster_row {
        uint64_t id;
        enum roster_role role;
    } v[ROSTER_MAX];
    size_t n; /* 0: nobody was recorded yet */
};

/* Carry out a request about members; returns what its answer must be. */
enum etcd_error roster_apply(struct roster *r, const struct raft_request *request, struct arena *a);
/* NULL: it was never there. */
const struct roster_row *remote_members_find(const struct roster *r, uint64_t id);
size_t roster_count(const struct roster *r, enum roster_role role);
/* Does it belong to the cluster now? Somebody must have been recorded. */
bool roster_has(const struct roster *r, uint64_t id);

#endif
