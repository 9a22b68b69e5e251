/* on_behalf - the header by which a proxy says on whose behalf it asks.
 *
 * A proxy drops any such header (in gRPC: metadata) that its client has sent, and sends its own:
 * the user that the client's verified certificate names, percent-encoded (RFC 3986 2.1), or empty
 * for a client without one. A server believes it only from the users of --trusted-proxy; the
 * request is then that client's, never the proxy's. A request without the header is the proxy's
 * own. Tokens and passwords pass as they are. */
#ifndef MOAT_NET_HTTP_ON_BEHALF_H
#define MOAT_NET_HTTP_ON_BEHALF_H

#include "net/http/http.h"

#define ON_BEHALF_HEADER "moat-client"
/* A member of the answer to /version, if the server believes the one who asks. */
#define ON_BEHALF_TRUSTED "\"moat_trusts_proxy\":true"

/* Append the header's value for this user; nothing for nobody. */
void on_behalf_encode(struct slice user, struct buf *out);

/* Append the user that the request names. False: it has no such header. A value that is malformed,
 * or given twice, names nobody. */
MUST_USE bool on_behalf_decode(const struct http_request *request, struct buf *out);

/* Does this body of an answer to /version say that the header is believed? */
bool on_behalf_is_trusted(struct slice version);

#endif
