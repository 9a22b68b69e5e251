/* membership - keeps the raft configuration, which says who votes, in line with the members in the
 * state.
 *
 * The state machine's members are authoritative, and an ordinary entry changes them. Once it is
 * applied, a configuration that follows from them is appended, one server at a time (R9). The core
 * uses a configuration as soon as it is appended (raft thesis 4.1), so from then on an entry needs
 * the new majority to commit. A crash between the two steps leaves an old configuration; the next
 * leader notices that at its start and continues (consensus_set_members). Learners are in it as
 * standbys. Private to this folder. */
#ifndef MOAT_DB_RAFT_MEMBERSHIP_H
#define MOAT_DB_RAFT_MEMBERSHIP_H

#include "db/raft/driver.h"

/* What the log says, read before the core exists. */
struct membership {
    bool alone; /* the latest configuration has this member only */
    /* The last entry known to be committed, and the configuration at that point: from storage, or
     * from a later entry. Borrows from the tail and from storage. */
    struct consensus_snapshot committed;
};
void membership_read(const struct consensus *q, const struct consensus_snapshot *snap,
                     struct membership *out);

/* --force-new-cluster: append a configuration with this member alone, in a new term, and sync
 * it. */
MUST_USE enum rc membership_force(struct consensus *q, struct wal_hard_state *hard);

/* Append the next configuration if one is needed and allowed now. */
void membership_follow(struct consensus *q);

#endif
