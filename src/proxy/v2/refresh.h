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

#define REFRESH_TIMEOUT_MS   10000u     /* timeout of one request, as in etcd */
#define REFRESH_RESPONSE_MAX (1u << 20) /* maximum size of a response */
/* Maximum interval between refreshes of the member list while there is a problem. */
#define REFRESH_SOON_MS 1000u
/* Minimum interval between refreshes of the member list, whatever is configured. */
#define REFRESH_INTERVAL_MS_MIN 10u

struct refresh_options {
    struct director *director;
    struct fetch_pool_options peers;
    const struct url_set *first; /* initial peer URLs, which are copied */
    const char *origin;          /* where the initial peer URLs came from, for the log */
    uint32_t interval_ms;
    struct slice via;   /* the proxy's Via header value (proxy/v2/headers.h) */
    bool no_http_peers; /* ignore http peer URLs in the member list */
    bool shows_certificate;
    void *arg;
    /* Store the peer URLs. Return false on failure, to be called again at the next refresh. */
    bool (*save)(void *arg, const struct url_set *peers);
};

struct refresh;

/* Start refreshing the proxy's member list periodically, beginning now. */
struct refresh *refresh_new(const struct refresh_options *opt);
void refresh_free(struct refresh *s);
/* Refresh the member list early, because an endpoint has failed. */
void refresh_soon(struct refresh *s);
/* Return true once a peer has returned the member list or all peers have failed. */
bool refresh_has_run(const struct refresh *s);
/* Return why the last refresh did not get a member list, or "" if it did. */
const char *refresh_error(const struct refresh *s);

#endif
