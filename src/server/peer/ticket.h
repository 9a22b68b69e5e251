/* ticket - the two messages of a call-back (docs/internals/formats/peer.md): the request, and the
 * preface of the connection that answers it. */
#ifndef MOAT_SERVER_PEER_TICKET_H
#define MOAT_SERVER_PEER_TICKET_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define TICKET_BYTES   16u
#define TICKET_REQUEST 76u /* the message kind */
/* No TLS record, HTTP request or peer connection begins with the first of these bytes. */
#define TICKET_PREFACE       "\xCBMOAT"
#define TICKET_PREFACE_BYTES (sizeof(TICKET_PREFACE) - 1 + TICKET_BYTES) /* with the ticket */

struct ticket {
    uint8_t bytes[TICKET_BYTES];
};

struct ticket_request {
    struct ticket ticket;
    uint16_t port; /* the port of the outbound member that is to serve the connection */
};

/* The encoded request has no length prefix. */
void ticket_request_encode(const struct ticket_request *r, struct buf *out);
MUST_USE enum rc ticket_request_decode(struct slice message, struct ticket_request *out);

void ticket_preface_encode(const struct ticket *t, struct buf *out);
/* `in` is all that the connection has delivered so far. Returns RC_AGAIN if it is the beginning of
 * a preface. Bytes after the ticket are malformed, because the other side speaks first. */
MUST_USE enum rc ticket_preface_decode(struct slice in, struct ticket *out);

#endif
