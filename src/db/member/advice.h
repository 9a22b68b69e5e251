/* advice - the sentences with which a member reports a conflict (conflict.h): cause and way out. */
#ifndef MOAT_DB_MEMBER_ADVICE_H
#define MOAT_DB_MEMBER_ADVICE_H

#include "db/member/lineage.h"

enum loss {
    LOSS_EMPTY,    /* the directory was empty at the start */
    LOSS_RESTORED, /* it was filled from a snapshot */
    LOSS_OLDER     /* it is an older copy */
};

void advise_own_loss(struct err *out, uint64_t self, uint64_t witness, enum loss loss,
                     const char *log_dir);
void advise_peer_loss(struct err *out, uint64_t peer);
/* restored: the data of this member comes from a snapshot. */
void advise_divergence(struct err *out, uint64_t self, uint64_t peer, enum divergence divergence,
                       bool restored);

#endif
