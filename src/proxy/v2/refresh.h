/* refresh - periodically updates the v2 proxy's view of its cluster.
 *
 * Each round has three steps. First, /members is requested from each peer URL until one responds;
 * if none does, the endpoints stay unchanged. Second, /health is requested from the endpoint in
 * use, because a member that is partitioned from its cluster still serves stale reads. Third,
 * /version is requested from the endpoints that get the proxy's certificate, to learn whether they
 * trust the proxy to identify its clients. */
#ifndef MOAT_PROXY_V2_REFRESH_H
#define MOAT_PROXY_V2_REFRESH_H

#include "proxy/v2/director.h"

#define SCOUT_ASK_MS     10000u     /* timeout of one request, as in etcd */
#define SCOUT_ANSWER_MAX (1u << 20) /* maximum size of a response */
#define SCOUT_SOON_MS    1000u      /* maximum interval between rounds while there is a problem */
#define SCOUT_REST_MS    10u        /* minimum interval between rounds, whatever is configured */

struct scout_options {
    struct director *director;
    struct fetch_pool_options peers;
    const struct lineup_urls *first; /* initial peer URLs, which are copied */
    const char *origin;              /* where the initial peer URLs came from, for the log */
    uint32_t interval_ms;
    struct slice via;   /* the proxy's Via header value (proxy/v2/headers.h) */
    bool no_http_peers; /* ignore http peer URLs in the member list */
    bool shows_certificate;
    void *arg;
    /* Store the peer URLs. Return false on failure, to be called again in the next round. */
    bool (*save)(void *arg, const struct lineup_urls *peers);
};

struct scout;

/* Create the refresher and begin its first round. */
struct scout *scout_new(const struct scout_options *opt);
void scout_free(struct scout *s);
/* Start the next round early, because an endpoint has failed. */
void scout_hurry(struct scout *s);
/* Return true once a peer has returned the member list or all peers have failed. */
bool scout_has_looked(const struct scout *s);
/* Return why the last round did not get a member list, or "" if it did. */
const char *scout_trouble(const struct scout *s);

#endif
