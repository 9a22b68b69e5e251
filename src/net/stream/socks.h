/* socks - the server's side of SOCKS 4, 4a and 5 (RFC 1928): where a client wants to go. No I/O.
 *
 * It knows CONNECT alone, and asks for no password. A name is passed on as it is. */
#ifndef MOAT_NET_STREAM_SOCKS_H
#define MOAT_NET_STREAM_SOCKS_H

#include "core/base/buf.h"
#include "core/text/address.h"

#define SOCKS_REQUEST_MAX 600u /* bytes */

struct socks { /* begins as {0} */
    uint8_t request[SOCKS_REQUEST_MAX];
    size_t n;
    bool greeted; /* version 5, and the method is agreed on */
};

/* RFC 1928 6 */
enum socks_reply {
    SOCKS_GRANTED = 0,
    SOCKS_FAILED = 1,
    SOCKS_NOT_ALLOWED = 2,
    SOCKS_NO_NETWORK = 3,
    SOCKS_REFUSED = 5,
    SOCKS_BAD_COMMAND = 7,
    SOCKS_BAD_ADDRESS = 8,
};

/* Take bytes off `in`, and append what the client is to hear. RC_AGAIN: more must come. RC_OK: the
 * rest of `in` is for the target, and the client waits for a reply. Else it is to be hung up on. */
MUST_USE enum rc socks_read(struct socks *s, struct slice *in, struct buf *out,
                            struct ssh_place *target);
void socks_reply(const struct socks *s, enum socks_reply reply, struct buf *out);

#endif
