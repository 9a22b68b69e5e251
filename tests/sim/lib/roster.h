/* roster - a reference model of cluster membership (db/state/members.h), built from the applied
 * entries. */
#ifndef MOAT_SIM_LIB_ROSTER_H
#define MOAT_SIM_LIB_ROSTER_H

#include "core/base/arena.h"
#include "wire/etcd.h"
#include "wire/raft_request.h"
#include "wire/status.h"

#define ROSTER_MAX 96u /* maximum number of current and former members */

enum roster_role { ROSTER_VOTER, ROSTER_LEARNER, ROSTER_REMOVED };

struct roster {
    struct roster_row {
        uint64_t id;
        enum roster_role role;
    } v[ROSTER_MAX];
    size_t n; /* 0 until the first member is recorded */
};

/* Apply a membership request to the model, and return the expected result. */
enum etcd_error roster_apply(struct roster *r, const struct raft_request *request, struct arena *a);
/* Return the row of a current or former member, or NULL if the ID was never a member. */
const struct roster_row *roster_lookup(const struct roster *r, uint64_t id);
size_t roster_count(const struct roster *r, enum roster_role role);
/* Return whether the ID is a current member. The roster must not be empty. */
bool roster_has(const struct roster *r, uint64_t id);

#endif
