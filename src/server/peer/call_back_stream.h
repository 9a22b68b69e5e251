/* call_back_stream - the outbound member's end of a call-back (call_back.h): it opens a connection
 * to the member that has asked, sends the ticket, and serves the connection like an accepted one.
 * Private to this folder. */
#ifndef MOAT_SERVER_PEER_CALL_BACK_STREAM_H
#define MOAT_SERVER_PEER_CALL_BACK_STREAM_H

#include "net/io/dial.h"

#define CALL_BACK_STREAMS_MAX 256u /* connections that are open on behalf of one member */

struct peers;

/* Handle a request from `member`, which is reached as `to` says; only its path, host, address and
 * port are used. A request that cannot be served is ignored, so the member's dial times out. */
MUST_USE enum rc call_back_stream_open(struct peers *p, uint64_t member, struct io_dial_options to,
                                       struct slice request);
/* Close the connections of members that have left the cluster. */
void call_back_streams_review(struct peers *p);

#endif
