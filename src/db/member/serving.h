/* serving - decides whether a member may serve clients.
 *
 * A member checks permissions against its own state. A state that is being rebuilt from the log may
 * lack the entry that enabled authentication, or the one that made this member a learner. So after
 * each start the member does one linearizable read of its own, and clients wait for it.
 *
 * A member publishes its client URLs after its first start. That entry follows every write that was
 * acknowledged before, so a state that contains it proves, across restarts, that the member has
 * joined. SECURITY.md states the rules for operators. */
#ifndef MOAT_DB_MEMBER_SERVING_H
#define MOAT_DB_MEMBER_SERVING_H

#include "db/member/member.h"

/* A restarted member serves local reads after this many election timeouts without a leader. */
#define SERVING_LEADERLESS_MAX 2u

enum member_service {
    MEMBER_SERVES_NOTHING,
    /* It has joined before this start, and finds no leader to catch up with. It serves reads of its
     * own state, so that data can be saved from a cluster that has lost its quorum. */
    MEMBER_SERVES_LOCAL_READS,
    /* It has joined, and has applied every write that was acknowledged before this start. */
    MEMBER_SERVES_ALL
};

/* MEMBER_SERVES_ALL begins in member_open, or in a member_turn that returns true. Only a conflict
 * with another member (conflict.h) interrupts it. */
enum member_service member_service(const struct member *m);

/* Does the state contain this member's admission, and all that was acknowledged before? */
bool member_has_joined(const struct member *m);

/* Does the state contain this member's current name and client URLs? Also true of a member that has
 * always been alone, which has nobody to publish them to. */
bool member_is_published(const struct member *m);

#endif
