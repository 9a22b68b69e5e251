/* election - starts a leader election as soon as one is needed, before libraft's randomized
 * timeout.
 *
 * A voter starts an early election when the leader has been silent for one election timeout, when
 * the leader's process is gone, or when the voter knows no leader and has just connected to a
 * quorum. It then requests pre-votes repeatedly, for half an election timeout.
 *
 * Safety does not depend on any of this: Raft allows an election timer to expire at any time. A
 * pre-vote changes no state, and members that still have a leader reject it, so one voter with a
 * broken link cannot depose a working leader. If an early election fails, libraft's own timeout
 * expires when it would have expired anyway.
 *
 * All voters start at about the same time, so they need an order to avoid a split vote. A voter
 * yields to a candidate with a newer log, or with the same log and a lower member ID.
 *
 * The first candidate in that order may be unable to win, for example because it receives nothing.
 * So early elections last at most one election timeout in a row, however often connections are
 * opened. They then pause for libraft's longest timeout, during which no voter yields. */
#ifndef MOAT_DB_RAFT_ELECTION_H
#define MOAT_DB_RAFT_ELECTION_H

#include "core/base/timers.h"

#include <raft.h>
#include <stdbool.h>

#define ELECTION_REQUESTS_PER_HEARTBEAT 5u /* rate of the repeated pre-vote requests */

struct consensus;

struct election {
    struct timer silence;    /* checks how long the leader has been silent */
    struct timer request;    /* active during an early election; sends the next pre-vote requests */
    uint64_t until_ns;       /* when the early election ends */
    uint64_t pause_ns;       /* early elections pause at this time */
    uint64_t resume_ns;      /* early elections resume at this time */
    uint64_t yield_until_ns; /* another candidate goes first until this time */
    /* A real election is under way. A new connection starts no early election until this time. */
    uint64_t voting_until_ns;
};

void election_init(struct consensus *q);
void election_fini(struct consensus *q);

/* Call this after each message from the current leader. */
void election_heard_leader(struct consensus *q);
/* Call this when a connection to or from another member has opened. */
void election_connected(struct consensus *q);
/* Call this when this member has voted, for itself or for another candidate. */
void election_voted(struct consensus *q);

/* Return false if a vote request or a vote result must be dropped to avoid a split vote. */
bool election_admits_request(struct consensus *q, const struct raft_request_vote *v);
bool election_admits_result(const struct consensus *q, const struct raft_request_vote_result *v);

#endif
