/* proxy - etcd's v2 proxy: an HTTP handler that forwards requests to the members of a cluster.
 *
 * Each request is read completely, so that it can be sent to another member if one is unreachable.
 * It is retried only if none of it was sent, or if it is a GET or HEAD whose response has not
 * begun. Responses are streamed at the speed at which the client reads. The proxy answers /metrics
 * and /v2/config/local/proxy itself. */
#ifndef MOAT_PROXY_V2_PROXY_H
#define MOAT_PROXY_V2_PROXY_H

#include "etcd/rpc/rpc.h"
#include "proxy/v2/refresh.h"

#define PROXY_BODY_MAX (16u << 20) /* maximum size of a request body */
#define PROXY_BODY_MS  60000u      /* timeout for the next byte of a request body */
/* Maximum number of requests in progress, including watches. Each uses one connection to a
 * member. */
#define PROXY_REQUESTS_MAX 16384u

struct proxy_options {                   /* pointers other than `first` must outlive the proxy */
    struct fetch_pool_options endpoints; /* for connections to client URLs */
    struct fetch_pool_options peers;
    const struct url_set *first; /* initial peer URLs, at least one */
    const char *origin;          /* where the initial peer URLs came from, for the log */
    uint32_t hold_ms;            /* how long a failed endpoint is suspended */
    uint32_t refresh_ms;
    bool readonly;
    bool no_http_peers;     /* ignore http peer URLs in the member list */
    bool shows_certificate; /* the proxy presents a client certificate to endpoints */
    struct rpc_access access;
    struct http_budget *budget; /* memory budget that request bodies count against */
    void *arg;
    /* Store the peer URLs. Return false on failure, to be called again after the next refresh. */
    bool (*save)(void *arg, const struct url_set *peers);
    void (*more_metrics)(void *arg, struct buf *out);
};

struct proxy;

/* Create the proxy and begin fetching the member list. */
struct proxy *proxy_new(const struct proxy_options *opt);
/* Return true once the first attempt to fetch the member list has succeeded or failed. */
bool proxy_has_refreshed(const struct proxy *p);
struct http_handler *proxy_handler(struct proxy *p);
/* Return a handler that serves only the metrics. */
struct http_handler *proxy_metrics_handler(struct proxy *p);
/* Abort the requests in progress and stop making connections. Then close the event loop's
 * connections and call proxy_free. Both functions accept NULL. */
void proxy_stop(struct proxy *p);
void proxy_free(struct proxy *p);

#endif
