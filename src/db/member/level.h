/* level - what the other members support, and when the cluster level may be raised
 * (db/state/level.h).
 *
 * The gate is at the proposal: no member proposes or forwards an entry above the level of its
 * state, and the leader checks forwarded entries again. A follower appends every entry that its
 * program supports, because it may receive an entry before it has applied, or even received, the
 * raise that allows it. */
#ifndef MOAT_DB_MEMBER_LEVEL_H
#define MOAT_DB_MEMBER_LEVEL_H

#include "db/member/member.h"
#include "db/state/level.h"

/* What a member announces when a connection begins. */
struct member_support {
    unsigned protocol; /* the version of the peer protocol that was negotiated */
    unsigned level;    /* the highest cluster level that the member supports */
    unsigned founding; /* its state_founding_level */
};

/* Record what a member announced in its hello or its answer. Call it before member_connected. */
void member_set_support(struct member *m, uint64_t id, struct member_support support);
/* What a member announced last, or what this member announces. All 0: never connected. */
struct member_support member_support(const struct member *m, uint64_t id);

/* Check that a member which supports levels up to `level` can be part of this cluster. */
MUST_USE enum rc member_check_support(const struct member *m, uint64_t id, unsigned level,
                                      struct err *err);

/* Check that every member, learners included, is connected and supports the level. Otherwise err
 * names a member that blocks the raise: RC_VERSION if it is too old, RC_AGAIN if not connected. */
MUST_USE enum rc member_check_raise(const struct member *m, unsigned level, struct err *err);

/* Propose a raise, as member_propose does. The caller has checked the user's permission. The
 * outcome is ETCD_NOT_CAPABLE if member_check_raise fails here or on the leader. */
bool member_raise_level(struct member *m, struct member_proposal *p, unsigned level);

#endif
