/* vote_relay - lets outbound members at different sites vote for each other.
 *
 * With four or more voters, an election could otherwise fail forever: the reachable member's log
 * may be too old to win a quorum, while no member with a newer log has links to a quorum. So a
 * member without a leader passes on the vote requests of candidates whose logs are newer than its
 * own, and the replies. The winner may reach too few voters to commit anything. But it sends its
 * entries to the reachable member, which can then win. Entries are never relayed. */
#ifndef MOAT_DB_MEMBER_VOTE_RELAY_H
#define MOAT_DB_MEMBER_VOTE_RELAY_H

#include "db/member/member.h"
#include "db/raft/relay.h"

/* An outbound member calls this after each member_open. */
void vote_relay_begin(struct member *m);

/* Private to this folder. Handle a message of the kind RELAY_MESSAGE, which includes its kind. */
MUST_USE enum rc vote_relay_receive(struct member *m, uint64_t from, struct slice message,
                                    struct err *err);

#endif
