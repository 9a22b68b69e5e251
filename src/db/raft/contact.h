/* contact - keeps a leader and a follower in contact while their link or the follower's disk is
 * slow. Private to this folder.
 *
 * libraft counts only a complete AppendEntries message and its response as contact. The driver
 * adds heartbeats and responses for index 0, which every log has. They acknowledge no entry, are
 * never rejected, and confirm no read. */
#ifndef MOAT_DB_RAFT_CONTACT_H
#define MOAT_DB_RAFT_CONTACT_H

#include "db/raft/driver.h"

/* Return a response that acknowledges no entry, to or from `peer`. */
struct raft_message contact_empty_response(const struct consensus *q, uint64_t peer);
/* Returns true at most once per heartbeat interval. */
bool contact_is_answer_due(struct consensus *q);

/* Call this before libraft handles a timeout that was due at due_ns (rule R18). */
void contact_widen_window(struct consensus *q, uint64_t due_ns);
/* Call this after entries from the current leader. libraft responds only when they are durable. */
void contact_answer_if_slow(struct consensus *q, uint64_t leader);

#endif
