/* standalone - finds configured members that run as single-member clusters of their own.
 *
 * Servers that each have data and are then given one --initial-cluster never connect to each
 * other, so the peer protocol cannot notice them. While this server is a single member, it asks
 * the other configured members for their member lists, without blocking. */
#ifndef MOAT_SERVER_RUN_STANDALONE_H
#define MOAT_SERVER_RUN_STANDALONE_H

#include "core/base/backoff.h"
#include "etcd/conf/cluster.h"
#include "net/fetch/request.h"
#include "server/run/peer_transport.h"

/* The timeout of a request, which is also the pause between rounds. It doubles from the first value
 * up to the second. */
#define STANDALONE_FIRST_MS 250u
#define STANDALONE_MAX_MS   4000u

struct standalone { /* a zeroed struct is not searching */
    const struct peer_transport *peer_transport;
    /* Called after each round with the peer URL of a configured member that runs alone, or with
     * NULL if no such member has answered. Return false to end the search. */
    bool (*on_round)(struct standalone *s, const char *url);
    struct timer timer;
    struct backoff backoff;
    size_t round;
    /* Pending requests, indexed like conf->members; NULL where none is pending. */
    struct fetch_request *asked[CONF_MEMBERS_MAX];
};

/* Start the search. Set the first two fields before the call. */
void standalone_begin(struct standalone *s);
/* Stop the search. Call it before the loop's connections are closed. */
void standalone_end(struct standalone *s);

#endif
