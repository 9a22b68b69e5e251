/* relay - sends vote messages through other members if their receiver is not connected
 * (db/member/vote_relay.h). Raft tolerates votes that are duplicated or delayed. */
#ifndef MOAT_DB_RAFT_RELAY_H
#define MOAT_DB_RAFT_RELAY_H

#include "db/raft/consensus.h"

/* The message kind. The sender's ID, the receiver's ID and the vote message follow it. */
#define RELAY_MESSAGE 80u

/* From now on, use each connected peer for which can_relay returns true. Its argument is
 * consensus_options.arg. */
void consensus_relay_votes(struct consensus *q, bool (*can_relay)(void *arg, uint64_t peer));
bool consensus_relays_votes(const struct consensus *q);

#endif
