/* on_behalf - the header in which a proxy tells the server which user it forwards a request for.
 *
 * A proxy removes this header (metadata in gRPC) from its client's request and adds its own. The
 * value is the percent-encoded (RFC 3986 2.1) user name from the client's verified certificate, or
 * empty if the client has no certificate or is a browser. A server accepts the header only from the
 * users listed in
 * --trusted-proxy, and then attributes the request to the client, never to the proxy. A request
 * without the header is attributed to the proxy. Tokens and passwords are forwarded unchanged. */
#ifndef MOAT_NET_HTTP_ON_BEHALF_H
#define MOAT_NET_HTTP_ON_BEHALF_H

#include "net/http/http.h"

#define ON_BEHALF_HEADER "moat-client"
/* The JSON member that a server adds to its /version response if the caller is a trusted proxy. */
#define ON_BEHALF_TRUSTED "\"moat_trusts_proxy\":true"

/* Append the header value for this user. An empty user name appends nothing. */
void on_behalf_encode(struct slice user, struct buf *out);

/* Append the user name from the request's header. Returns false if the header is absent. A
 * malformed or repeated header yields an empty name. */
MUST_USE bool on_behalf_decode(const struct http_request *request, struct buf *out);

/* Return true if this /version response body says that the server trusts the proxy. */
bool on_behalf_is_trusted(struct slice version);

#endif
