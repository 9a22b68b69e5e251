/* director - chooses the endpoint (a member's client URL) for each request of the v2 proxy.
 *
 * All requests go to the same endpoint while it works. v2 reads are local to a member, so a client
 * would otherwise not always see its own writes. The other endpoints are in random order, which
 * spreads proxies over the cluster. An endpoint that fails moves to the end of the order and is
 * suspended for hold_ms. */
#ifndef MOAT_PROXY_V2_DIRECTOR_H
#define MOAT_PROXY_V2_DIRECTOR_H

#include "core/env/liveness.h"
#include "net/fetch/pool.h"
#include "proxy/v2/member_urls.h"

/* Whether an endpoint trusts the proxy to identify its clients. */
enum director_trust { DIRECTOR_TRUST_UNKNOWN, DIRECTOR_TRUSTED, DIRECTOR_NOT_TRUSTED };

struct director_endpoint {
    struct fetch_pool *up; /* connection pool of the endpoint; NULL if this entry is unused */
    uint64_t rank;         /* the endpoint with the lowest rank is tried first */
    uint64_t held_ns;      /* the endpoint is suspended until this time */
    enum director_trust trust;
    struct director *director;
    struct liveness liveness;
    struct fetch_pool_call check;
};

struct director {
    struct fetch_pool_options opt;
    uint32_t hold_ms;
    struct http_header via; /* sent with health checks */
    /* Called when an endpoint has gone silent while another one is available. */
    void (*on_silent)(struct director *d, const struct fetch_pool *up);
    struct director_endpoint v[URL_SET_MAX];
    uint64_t last_rank;
    struct err failure; /* the most recent failure, including the endpoint's URL */
};

/* Replace the endpoints. Endpoints that remain keep their state. Returns true if the set has
 * changed. */
bool director_set(struct director *d, const struct url_set *urls);
void director_fini(struct director *d);

/* Return the first endpoint that is neither suspended nor in *tried, a bit set of indexes into
 * d->v, and add that endpoint to *tried. Returns NULL if there is none. */
struct director_endpoint *director_pick(struct director *d, uint64_t *tried);
/* Return the number of endpoints, including suspended ones. */
size_t director_count(const struct director *d);
struct director_endpoint *director_find(struct director *d,
                                        const struct fetch_pool *up); /* NULL if not found */

/* Record that this endpoint has sent a part of a response. */
void director_heard(struct director *d, const struct fetch_pool *up);
/* Make this endpoint the last one that requests try. */
void director_demote(struct director *d, const struct fetch_pool *up);
/* Make this endpoint the last one that requests try, and suspend it for hold_ms. */
void director_fail(struct director *d, const struct fetch_pool *up, const char *why);

#endif
