/* access - decides which Host and Origin headers are allowed in plain HTTP requests, and produces
 * the CORS headers.
 *
 * gRPC is exempt, because a browser sends it only over TLS, and to another origin only after a
 * preflight request. Unknown host names are rejected, because an
 * attacker's page sends such a name when the attacker's DNS server points it at this server (DNS
 * rebinding, CVE-2018-5702, CVE-2018-1099). */
#ifndef MOAT_ETCD_RPC_ACCESS_H
#define MOAT_ETCD_RPC_ACCESS_H

#include "etcd/rpc/rpc.h"

#define ACCESS_HEADERS_MAX 3u

/* Store the CORS headers for a response (etcd's --cors) in out and return their number, at most
 * ACCESS_HEADERS_MAX. The headers point into the request. */
size_t access_headers(const struct rpc_access *a, const struct http_request *request,
                      struct http_header *out);
/* Return the request's Host, without the port, if that host is not allowed. Otherwise the result's
 * p is NULL. */
struct slice access_foreign_host(const struct rpc_access *a, const struct http_request *request);
/* Append etcd's error text for a Host that is not allowed. */
void access_explain_host(struct slice host, struct buf *out);
/* Return true if the web page that sent this request may make changes: the request has no Origin
 * header, its origin is allowed, or its origin is this server itself (CVE-2018-1098). */
bool access_origin_may_act(const struct rpc_access *a, const struct http_request *request);

/* Return true if the peer's certificate names one of the trusted proxies. */
bool access_trusts(const struct rpc_access *a, const struct http_peer *peer);
/* Return true if a certificate names a user for this request, even if a browser sent it. */
bool access_has_name(const struct rpc_access *a, const struct http_peer *peer,
                     const struct http_request *request);
/* Return the user name that a certificate gives this request: the peer's name or, if the peer is a
 * trusted proxy, the client's name that the proxy forwards (net/http/on_behalf.h). The name is
 * empty for a request from a browser (net/http/browser.h). The result points into the peer or into
 * scratch. */
struct slice access_user(const struct rpc_access *a, const struct http_peer *peer,
                         const struct http_request *request, struct buf *scratch);

/* Like access_user, for a call through the JSON gateway. The name is empty unless json_as_name is
 * set. */
struct slice access_json_user(const struct rpc_access *a, const struct http_peer *peer,
                              const struct http_request *request, struct buf *scratch);

#endif
