/* call_back - connects to an outbound member (core/text/outbound.h), which cannot be dialed.
 * Private to this folder.
 *
 * The call-back is the event loop's route to such names, so senders, snapshots and the relay for
 * administration use an ordinary io_dial. The route sends a single-use ticket back on the
 * connection that the outbound member has opened. That member opens another connection, presents
 * the ticket, and then serves the connection as if it had accepted it (call_back_stream.h).
 *
 * TLS keeps its roles, so the ticket only matches a connection to a dial, and proves nothing. */
#ifndef MOAT_SERVER_PEER_CALL_BACK_H
#define MOAT_SERVER_PEER_CALL_BACK_H

#include <stdint.h>

#define CALL_BACK_PENDING_MAX 32u   /* unanswered tickets for each member */
#define CALL_BACK_MS          5000u /* after this time, a ticket is no longer valid */

struct call_back;
struct peers;

/* Install the route on the loop, which owns it. */
struct call_back *call_back_install(struct peers *p);
/* The connection that has carried the member's tickets has ended, so fail their dials. */
void call_back_abandon(struct call_back *c, uint64_t member);

#endif
