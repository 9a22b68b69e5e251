/* removal - decides what to do when another member answers that this member was removed. Private to
 * this folder.
 *
 * A member that was removed while it was down never receives the removal entry, so it depends on
 * such answers. However, any program on a peer's port can send one, and service managers do not
 * restart a process that exits with status 0. The member therefore stops only in the following
 * cases.
 *
 * It calls on_removed if:
 * - its own state contains the removal;
 * - the answer contains a mark from this member's history; or
 * - a majority of the other voters, and at least two, give the answer.
 *
 * It calls on_removed if the sender's certificate was verified, and otherwise on_stop, if:
 * - the answer comes from a recovered cluster; or
 * - nothing contradicts the answer for REMOVAL_WAIT_MS.
 *
 * A leader, or a member that accepts this member's connection, contradicts the answer. Nothing
 * contradicts a mark, because after --force-new-cluster the removed members may still form a
 * quorum. */
#ifndef MOAT_SERVER_PEER_REMOVAL_H
#define MOAT_SERVER_PEER_REMOVAL_H

#include "core/base/slice.h"
#include "db/state/members.h"

#define REMOVAL_WAIT_MS 5000u
/* A peer's report that this member was removed is forgotten unless the peer repeats it within this
 * time. */
#define REMOVAL_KEPT_MS 10000u

/* Text that a cluster recovered with `moat recover` includes when it tells a former member that the
 * member was removed. Former members may still have a leader, but must stop anyway. */
#define REMOVAL_BY_RECOVERY "(moat recover)"

struct peers;

struct removal { /* {0} means that no removal was reported */
    struct removal_report {
        uint64_t member;   /* the reporting member; 0 if the slot is free */
        uint64_t since_ns; /* time since which nothing has contradicted the reported removal */
        uint64_t last_ns;
    } reports[MEMBERS_MAX];
    bool stopping;
};

/* Record that member `from` answered that this member was removed, with the message `why`. verified
 * is true if the sender's certificate was verified. */
void removal_reported(struct peers *p, uint64_t from, bool verified, const char *why);
/* Record that member `from` answered that this member was removed, and proved that it shares this
 * member's history. */
void removal_proved(struct peers *p, uint64_t from);
/* Record why a connection to member `from` failed. A peer that has revoked this member's
 * certificate cannot answer, so that rejection confirms a removal in this member's own state. */
void removal_note_failure(struct peers *p, uint64_t from, const char *why);

#endif
