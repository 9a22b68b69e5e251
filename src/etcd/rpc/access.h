/* access - which Hosts and Origins may use plain HTTP, and the headers that browsers ask for.
 *
 * gRPC is exempt: browsers do not speak it. Foreign host names are refused, because an attacker's
 * page sends one when the attacker's name server points at us (DNS rebinding, CVE-2018-5702,
 * CVE-2018-1099). */
#ifndef MOAT_ETCD_RPC_ACCESS_H
#define MOAT_ETCD_RPC_ACCESS_H

#include "etcd/rpc/rpc.h"

#define ACCESS_HEADERS_MAX 3u

/* Headers for every answer (etcd's --cors): returns how many, at most ACCESS_HEADERS_MAX. They
 * borrow from the request. */
size_t access_headers(const struct rpc_access *a, const struct http_request *request,
                      struct http_header *out);
/* The request's Host without its port if it is not one of ours; else p is NULL. */
struct slice access_foreign_host(const struct rpc_access *a, const struct http_request *request);
/* Append the text with which etcd refuses such a Host. */
void access_explain_host(struct slice host, struct buf *out);
/* May the page that sent this request cause changes? Yes if no browser names an Origin, or if all
 * origins are allowed (CVE-2018-1098). */
bool access_origin_may_act(const struct rpc_access *a, const struct http_request *request);

/* Does the peer's certificate name one of the trusted proxies? */
bool access_trusts(const struct rpc_access *a, const struct http_peer *peer);
/* The user that a certificate names for this request: the peer's, or its client's if the peer is a
 * trusted proxy and says so (net/http/on_behalf.h). Borrows from the peer, or from scratch. */
struct slice access_user(const struct rpc_access *a, const struct http_peer *peer,
                         const struct http_request *request, struct buf *scratch);

#endif
