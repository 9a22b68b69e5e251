/* web - the plain HTTP endpoints of a member: /health, /livez, /readyz, /metrics, /version,
 * /members and /debug/vars. It also routes /v2/ and /new to the v2 API. */
#ifndef MOAT_SERVER_WEB_WEB_H
#define MOAT_SERVER_WEB_WEB_H

#include "server/v2/api.h"

enum health_type { HEALTH_LIVEZ, HEALTH_READYZ, HEALTH_TYPES };
#define HEALTH_CHECKS 4

struct web_options {
    /* Append further metrics, such as those of TLS and the peer transport. May be NULL. */
    void (*more_metrics)(void *arg, struct buf *out);
    /* Return a moat-specific reason why /health must fail, or NULL if there is none. The callback
     * itself may be NULL. */
    const char *(*unhealthy_reason)(void *arg);
    /* Answer the CA's attendant (wire/crl_offer.h). May be NULL. */
    void (*serve_crl_offer)(void *arg, struct rpc_http_request *req);
    void *arg; /* first argument of the three callbacks above */
    /* Answer the other servers of a members file (server/reconcile/report.h). May be NULL. */
    void (*serve_report)(void *report_arg, struct rpc_http_request *req);
    void *report_arg;
};

struct web {
    struct web_options opt;
    struct api *api;
    struct v2_api *v2;
    struct rpc_server *peer_rpc;    /* serves HTTP on the peer URLs */
    struct rpc_server *metrics_rpc; /* serves --listen-metrics-urls */
    bool etcd_peer_logged; /* the warning that an etcd server connected as a peer was logged */
    struct health_count {
        uint64_t success, error;
        bool passed; /* the most recent run of the check succeeded */
    } health[HEALTH_TYPES][HEALTH_CHECKS];
};

/* The routes of the client listeners, for api_options.routes. The first argument of each route's
 * callbacks is the struct web. */
extern const struct rpc_route web_routes[];
extern const size_t web_route_count;

/* Initialize w. w must not move afterwards. */
void web_init(struct web *w, struct api *api, struct v2_api *v2, const struct web_options *opt);
/* Release w's memory. Call it after api_free, which still answers waiting health checks. */
void web_fini(struct web *w);

/* Return the handler for plain HTTP on the peer URLs: /members and /version, as in etcd. */
struct http_handler *web_peer_handler(struct web *w);
/* Return the handler for --listen-metrics-urls, which serves only /metrics and the health checks.
 */
struct http_handler *web_metrics_handler(struct web *w);

#endif
