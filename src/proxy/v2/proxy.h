/* proxy - etcd's v2 proxy: an HTTP handler that passes requests on to the members of a cluster.
 *
 * A request is read whole, so that another member can get it when one cannot be reached. It goes to
 * a second member only if no byte of it has left, or if it changes nothing (GET, HEAD) and no
 * answer has begun. Answers are passed on as they come, and as fast as the client takes them. The
 * proxy itself answers /metrics and /v2/config/local/proxy. */
#ifndef MOAT_PROXY_V2_PROXY_H
#define MOAT_PROXY_V2_PROXY_H

#include "etcd/rpc/rpc.h"
#include "proxy/v2/refresh.h"

#define PROXY_BODY_MAX     (16u << 20) /* bytes of a request's body */
#define PROXY_BODY_MS      60000u      /* for its next byte */
#define PROXY_REQUESTS_MAX 16384u      /* under way, waits included: each has a connection */

struct proxy_options {                   /* what is pointed at outlives the proxy, but for first */
    struct fetch_pool_options endpoints; /* towards client URLs */
    struct fetch_pool_options peers;
    const struct lineup_urls *first; /* peer URLs, at least one */
    const char *origin;              /* where these are from, for the log */
    uint32_t hold_ms;                /* of an endpoint that has failed */
    uint32_t refresh_ms;
    bool readonly;
    bool no_http_peers;     /* ignore http peer URLs in the member list */
    bool shows_certificate; /* to endpoints */
    struct rpc_access access;
    struct http_budget *budget; /* bodies count in it */
    void *arg;
    bool (*save)(void *arg, const struct lineup_urls *peers); /* as the scout's */
    void (*more_metrics)(void *arg, struct buf *out);
};

struct proxy;

struct proxy *proxy_new(const struct proxy_options *opt); /* it begins to look for the members */
bool proxy_has_looked(const struct proxy *p);             /* with success or not */
struct http_handler *proxy_handler(struct proxy *p);
struct http_handler *proxy_metrics_handler(struct proxy *p); /* serves nothing else */
/* Give up what is under way, and connect to nobody any more. Then close the loop's connections, and
 * free it. Both take NULL. */
void proxy_stop(struct proxy *p);
void proxy_free(struct proxy *p);

#endif
