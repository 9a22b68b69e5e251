/* director - chooses the endpoint, a client URL of a member, that gets a request.
 *
 * All requests go to one endpoint for as long as it serves: v2 reads are local to a member, so only
 * then does a client read what it has just written. The order of the others is by chance, which
 * spreads proxies over a cluster. An endpoint that fails goes to the end, and is held off. */
#ifndef MOAT_PROXY_V2_DIRECTOR_H
#define MOAT_PROXY_V2_DIRECTOR_H

#include "net/fetch/pool.h"
#include "proxy/v2/member_urls.h"

/* Whether an endpoint believes the proxy about who its clients are. */
enum director_trust { DIRECTOR_TRUST_UNKNOWN, DIRECTOR_TRUSTED, DIRECTOR_NOT_TRUSTED };

struct director_endpoint {
    struct fetch_pool *up; /* NULL: the place is free */
    uint64_t rank;         /* the lowest is first */
    uint64_t held_ns;      /* it gets no request before this time */
    enum director_trust trust;
};

struct director {
    struct fetch_pool_options opt;
    uint32_t hold_ms;
    struct director_endpoint v[LINEUP_URLS_MAX];
    uint64_t last_rank;
    struct err failure; /* the latest, with its URL */
};

/* These are the endpoints from now on; those that were there keep their state. True: a change. */
bool director_set(struct director *d, const struct lineup_urls *urls);
void director_fini(struct director *d);

/* The first that is not held off, nor in *tried (a bit for each place), to which it is added. NULL:
 * there is none. */
struct director_endpoint *director_pick(struct director *d, uint64_t *tried);
size_t director_count(const struct director *d); /* also those that are held off */
struct director_endpoint *director_find(struct director *d,
                                        const struct fetch_pool *up); /* or NULL */

/* Let the others go first. */
void director_demote(struct director *d, const struct fetch_pool *up);
/* The same, and hold it off. */
void director_fail(struct director *d, const struct fetch_pool *up, const char *why);

#endif
