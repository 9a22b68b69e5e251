/* newcomer - applies the rules against copies of an outbound member (db/member/clone.h) to the
 * handshakes of peer connections. Private to this folder. */
#ifndef MOAT_SERVER_PEER_NEWCOMER_H
#define MOAT_SERVER_PEER_NEWCOMER_H

#include "server/peer/receiver.h"

/* Decide about a hello that has passed all other checks. After PEER_POSTPONED, call this again
 * every CLONE_CHECK_MS. A refusal sets `why`. */
enum peer_refusal newcomer_check(struct receiver *i, const struct peer_hello *h, struct err *why);

/* Report the answer of member `from` to this member's hello. */
void newcomer_note_answer(struct peers *p, uint64_t from, enum peer_refusal answer);

#endif
