/* advice - builds the error messages for conflicts between members (conflict.h). Each gives the
 * cause and the fix. */
#ifndef MOAT_DB_MEMBER_ADVICE_H
#define MOAT_DB_MEMBER_ADVICE_H

#include "db/member/lineage.h"
#include "db/member/member.h"

enum loss {
    LOSS_EMPTY,    /* the data directory was empty at startup */
    LOSS_RESTORED, /* the data directory was restored from a snapshot */
    LOSS_OLDER     /* the data directory is an outdated copy */
};

void advise_own_loss(struct err *out, const struct member_options *opt, uint64_t self,
                     uint64_t witness, enum loss loss);
void advise_copy(struct err *out, uint64_t self);
void advise_peer_loss(struct err *out, const struct member_options *opt, uint64_t peer);
/* Describe a divergence between this member and a peer. `restored` is true if this member's data
 * was restored from a snapshot. */
void advise_divergence(struct err *out, const struct member_options *opt, uint64_t self,
                       uint64_t peer, enum divergence divergence, bool restored);

#endif
