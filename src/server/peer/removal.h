/* removal - decides what to do when another member answers "you were removed". Private to this
 * folder.
 *
 * A member that was removed while it was down never receives that entry, so it depends on such
 * answers. But any program on a peer's port can give one, and service managers do not restart a
 * process that exits with status 0. So the member stops only in these cases:
 *
 *   its own state has the removal                         on_removed
 *   the answer has a mark of this member's history        on_removed
 *   a majority of the other voters, at least two, say so  on_removed
 *   the answer comes from a cluster that was recovered    on_removed if the sender's certificate
 *   nobody contradicts the answer for REMOVAL_WAIT_MS       was verified, else on_stop
 *
 * A leader, or a member that accepts this one's connection, contradicts the answer. Nothing
 * contradicts a mark: after --force-new-cluster the removed members may still be a quorum. */
#ifndef MOAT_SERVER_PEER_REMOVAL_H
#define MOAT_SERVER_PEER_REMOVAL_H

#include "core/base/slice.h"
#include "db/state/members.h"

#define REMOVAL_WAIT_MS 5000u
/* An answer that is not repeated within this time is forgotten. */
#define REMOVAL_KEPT_MS 10000u

/* In the answer of a cluster that went on without its majority. That majority may still have a
 * leader, and must stop all the same. */
#define REMOVAL_BY_RECOVERY "(moat recover)"

struct peers;

struct removal { /* {0}: nobody has said so */
    struct removal_report {
        uint64_t member;   /* 0: free */
        uint64_t since_ns; /* uncontradicted */
        uint64_t last_ns;
    } reports[MEMBERS_MAX];
    bool stopping;
};

/* That member has answered so, with the sentence why. verified: its certificate was checked. */
void removal_reported(struct peers *p, uint64_t from, bool verified, const char *why);
/* That member has answered so, and has shown that it shares this member's history. */
void removal_proved(struct peers *p, uint64_t from);

#endif
