/* inner - declarations that the files of server/web share. */
#ifndef MOAT_SERVER_WEB_INNER_H
#define MOAT_SERVER_WEB_INNER_H

#include "server/v3/inner.h"
#include "server/web/web.h"

/* Route handlers (rpc_route.serve). arg is the struct web. */
void serve_health(void *arg, struct rpc_http_request *req);
void serve_checks(void *arg, struct rpc_http_request *req); /* /livez, /readyz and their subpaths */
void serve_metrics(void *arg, struct rpc_http_request *req);
/* Call the handler, unless `tenants` is set and the caller is not authenticated. A route that calls
 * this function needs v2_gate_closed as its `closed` callback. */
void serve_to_users(struct web *w, struct rpc_http_request *req,
                    void (*serve)(void *arg, struct rpc_http_request *req));

/* Return true if writes that need space are rejected, because of a full disk or a NOSPACE alarm. */
bool health_lacks_space(const struct api *a);
/* Append the result counters of each health check in the Prometheus text format. */
void health_metrics(const struct web *w, struct buf *out);
/* Append the metrics about disks, peer links and leadership transfers. */
void condition_metrics(const struct api *a, struct buf *out);

#endif
