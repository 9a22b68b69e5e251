/* clone - keeps a copy of an outbound member's machine out of the cluster.
 *
 * An outbound member needs no address of its own, so a copy of its machine could vote. The rules:
 *
 * 1. A member that already has a connection from the outbound member postpones a second hello, and
 *    sends a challenge on the first connection. If the challenge is answered, two servers run. The
 *    newcomer is told so, records that in `runs` (runs.h), stops, and never starts again.
 * 2. The newcomer is accepted if the first connection is silent.
 * 3. An outbound member is "starting" until every member that it reaches has accepted it and has
 *    reported its history. Until then it ignores all other messages, hides its new run, and gives
 *    way when it is challenged. A copy thus neither votes nor displaces the original through a
 *    member that has no connection from the original.
 * 4. A member that has just started postpones starting servers, so that a running server can
 *    connect again first.
 * 5. A server that answers a challenge begins a new run. The copy's data is then outdated for the
 *    other members, even if the copy fails to write its record.
 * 6. Of two starting servers, only the one with the higher instance number gives way. They could
 *    otherwise displace each other forever.
 *
 * SECURITY.md states the case that remains. The transport calls these functions only for
 * connections that an outbound member opens. */
#ifndef MOAT_DB_MEMBER_CLONE_H
#define MOAT_DB_MEMBER_CLONE_H

#include "db/member/member.h"

/* Interval at which the transport calls clone_check again for a postponed hello. */
#define CLONE_CHECK_MS 100u
/* A challenge may take this long to be answered. A starting server waits equally long for a
 * member's answer to its hello, and for that member's history report. */
#define CLONE_ANSWER_MS 1000u
/* A connection gives way to another server instance after it has been silent for this long. */
#define CLONE_SILENT_MS 5000u
/* Duration of rule 4. It exceeds the longest pause between two attempts to connect. */
#define CLONE_RETURN_MS 3000u

/* Message kinds. A challenge travels in the reverse direction of the challenged connection. */
#define CLONE_MESSAGE_CHALLENGE 78u
#define CLONE_MESSAGE_ANSWER    79u

enum clone_verdict { CLONE_ACCEPTED, CLONE_POSTPONED, CLONE_IS_COPY };

/* ---- The member that receives a hello ---- */

struct clone_hello {
    uint64_t from;
    uint64_t instance;
    bool starting; /* the sender's clone_is_starting */
    uint64_t arrived_ns;
};

/* The accepted connection from the same member. */
struct clone_connection {
    uint64_t instance;
    uint64_t heard_ns; /* when bytes last arrived */
};

/* Decide about a hello that has passed all other checks. `first` is NULL if the member has no open
 * connection. Challenges go to member_options.send_back. */
enum clone_verdict clone_check(struct member *m, const struct clone_hello *hello,
                               const struct clone_connection *first);

/* ---- The outbound member ---- */

/* Call after member_open, before any connection exists. A process that has finished its start does
 * not call this again when it reopens the member: it would fall behind after each snapshot. */
void clone_begin(struct member *m);
bool clone_is_starting(const struct member *m);
/* Report member `peer`'s verdict on this member's hello. Returns true for the first verdict of a
 * starting server; the caller must then dial all other members without delay. */
bool clone_note_verdict(struct member *m, uint64_t peer, enum clone_verdict verdict);
/* Report that a member cannot be dialled, so that a starting server does not wait for it. */
void clone_note_unreachable(struct member *m, uint64_t peer);

/* ---- Private to this folder ---- */

/* Handle a challenge or its answer. */
MUST_USE enum rc clone_receive(struct member *m, uint64_t from, unsigned kind, struct slice body);
void clone_review(struct member *m); /* call after each history report */

#endif
