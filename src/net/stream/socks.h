/* socks - parses a client's SOCKS 4, 4a or 5 request (RFC 1928) and builds the server's replies.
 *
 * This module does no I/O. It supports only the CONNECT command, requires no authentication, and
 * does not resolve host names. */
#ifndef MOAT_NET_STREAM_SOCKS_H
#define MOAT_NET_STREAM_SOCKS_H

#include "core/base/buf.h"
#include "core/text/address.h"

#define SOCKS_REQUEST_MAX 600u /* maximum size of a SOCKS request, in bytes */

struct socks { /* parser state of one connection; initialize it with {0} */
    uint8_t request[SOCKS_REQUEST_MAX];
    size_t n;
    bool greeted; /* the SOCKS5 method negotiation has succeeded */
};

/* SOCKS5 reply codes (RFC 1928 6). */
enum socks_reply {
    SOCKS_GRANTED = 0,
    SOCKS_FAILED = 1,
    SOCKS_NOT_ALLOWED = 2,
    SOCKS_NO_NETWORK = 3,
    SOCKS_REFUSED = 5,
    SOCKS_BAD_COMMAND = 7,
    SOCKS_BAD_ADDRESS = 8,
};

/* Consume bytes from *in, and append any reply for the client to out. Returns RC_AGAIN if more
 * bytes are needed. Returns RC_OK if the request is complete: the rest of *in is data for *target,
 * and the client waits for socks_reply. After any other result, close the connection. */
MUST_USE enum rc socks_read(struct socks *s, struct slice *in, struct buf *out,
                            struct address *target);
void socks_reply(const struct socks *s, enum socks_reply reply, struct buf *out);

#endif
