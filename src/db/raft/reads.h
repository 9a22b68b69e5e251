/* reads - connects the rounds of read_index.h to Raft's state, to the peers and to timers. */
#ifndef MOAT_DB_RAFT_READS_H
#define MOAT_DB_RAFT_READS_H

#include "db/raft/driver.h"
#include "db/raft/message.h"

/* How long a read waits for the rounds in progress before its own round starts anyway. On a local
 * network a round ends sooner, so a busy member sends few messages per read. Over a long distance,
 * this delay is small compared with a round trip. */
#define READS_OVERLAP_MS 2u

void reads_init(struct consensus *q);
/* Fail the pending reads with RC_NOT_LEADER. */
void reads_fini(struct consensus *q);

/* Start the next round if it is due, and complete the reads whose index is applied. */
void reads_step(struct consensus *q);

/* Send the requests of pending reads again, because a peer connection was opened or lost. */
void reads_connection_changed(struct consensus *q);

/* Handle a message about reads. The caller calls reads_step afterwards. */
void reads_receive(struct consensus *q, uint64_t from, enum message_kind kind,
                   struct message_pair pair);

#endif
