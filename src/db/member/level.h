/* level - tracks which feature levels the other members support, and decides when the cluster's
 * feature level may be raised (db/state/level.h).
 *
 * The level is enforced when an entry is proposed. No member proposes or forwards an entry that
 * needs a higher level than its state machine has, and the leader checks forwarded entries again. A
 * follower appends every entry that its program supports, because it may receive an entry before it
 * has applied, or even received, the raise that allows the entry. */
#ifndef MOAT_DB_MEMBER_LEVEL_H
#define MOAT_DB_MEMBER_LEVEL_H

#include "db/member/member.h"
#include "db/state/level.h"

/* The capabilities that a member announces when a connection is opened. */
struct member_support {
    unsigned protocol; /* the negotiated peer protocol version */
    unsigned level;    /* the highest feature level that the member supports */
    /* the feature level that the member supported at bootstrap (state_founding_level) */
    unsigned founding;
};

/* Record the capabilities that a member announced in the peer handshake. Call this before
 * member_connected. */
void member_set_support(struct member *m, uint64_t id, struct member_support support);
/* Return the capabilities that a member last announced, or this member's own. All fields are 0 if
 * the member has never connected. */
struct member_support member_support(const struct member *m, uint64_t id);

/* Check that a member that supports feature levels up to `level` can be part of this cluster. */
MUST_USE enum rc member_check_support(const struct member *m, uint64_t id, unsigned level,
                                      struct err *err);

/* Check that every member, including learners, is connected and supports the feature level. On
 * failure, err names a member that blocks the raise. Returns RC_VERSION if that member is too old,
 * and RC_AGAIN if it is not connected. */
MUST_USE enum rc member_check_raise(const struct member *m, unsigned level, struct err *err);

/* Propose a feature level raise; see member_propose. The caller must have checked the user's
 * permission. The outcome is ETCD_NOT_CAPABLE if member_check_raise fails on this member or on the
 * leader. */
bool member_raise_level(struct member *m, struct member_proposal *p, unsigned level,
                        struct slice author);

#endif
