/* refresh - keeps a proxy's knowledge of its cluster fresh.
 *
 * A round has three steps. Peer URLs are asked for /members, in turn until one answers; if none
 * does, the endpoints stay what they were. The endpoint in use is asked for /health: one that is
 * cut off from its cluster still answers reads, with old data. And endpoints that get our
 * certificate are asked for /version, which says whether they believe who our clients are. */
#ifndef MOAT_PROXY_V2_REFRESH_H
#define MOAT_PROXY_V2_REFRESH_H

#include "proxy/v2/director.h"

#define SCOUT_ASK_MS     10000u     /* for one answer; etcd's */
#define SCOUT_ANSWER_MAX (1u << 20) /* bytes of it */
#define SCOUT_SOON_MS    1000u      /* between rounds at most, while something is amiss */
#define SCOUT_REST_MS    10u        /* … and at least, whatever was asked for */

struct scout_options {
    struct director *director;
    struct fetch_pool_options peers;
    const struct lineup_urls *first; /* peer URLs to begin with; copied */
    const char *origin;              /* where these are from, for the log */
    uint32_t interval_ms;
    struct slice via;   /* the proxy's mark (proxy/v2/headers.h) */
    bool no_http_peers; /* ignore http peer URLs in the member list */
    bool shows_certificate;
    void *arg;
    /* Store the peer URLs. False: that has failed, and is tried again in the next round. */
    bool (*save)(void *arg, const struct lineup_urls *peers);
};

struct scout;

struct scout *scout_new(const struct scout_options *opt); /* its first round begins */
void scout_free(struct scout *s);
/* An endpoint has failed: have the next round soon. */
void scout_hurry(struct scout *s);
/* Have the peers answered once, or all failed? */
bool scout_has_looked(const struct scout *s);
/* Why the last round has learned nothing; "": it has. */
const char *scout_trouble(const struct scout *s);

#endif
