/* membership - keeps the Raft configuration in line with the member list in the state machine.
 * Private to this folder.
 *
 * The state machine's member list is authoritative, and ordinary entries change it. After such an
 * entry is applied, the leader appends matching configurations, changing one server at a time (rule
 * R9). libraft uses a configuration as soon as it is appended (Raft thesis, 4.1), so later entries
 * need the new quorum to commit. A crash between the two steps leaves an old configuration; the
 * next leader detects this and continues (consensus_set_members). Learners are libraft standbys. */
#ifndef MOAT_DB_RAFT_MEMBERSHIP_H
#define MOAT_DB_RAFT_MEMBERSHIP_H

#include "db/raft/driver.h"

/* Membership information that is read from the log before libraft is started. */
struct membership {
    bool alone; /* the latest configuration contains only this member */
    /* The last entry known to be committed, and the configuration at that entry, taken from the
     * database or from a later log entry. Borrows from the entry cache and the database. */
    struct consensus_snapshot committed;
};
void membership_read(const struct consensus *q, const struct consensus_snapshot *snap,
                     struct membership *out);

/* Append and sync a configuration that contains only this member, in a new term
 * (--force-new-cluster). */
MUST_USE enum rc membership_force(struct consensus *q, struct wal_hard_state *hard);

/* Append the next configuration change, if one is needed and currently allowed. */
void membership_follow(struct consensus *q);

#endif
