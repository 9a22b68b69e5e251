/* standalone - finds members of --initial-cluster that run as separate single-member clusters.
 *
 * If servers that each have data are later given one --initial-cluster, they never connect to each
 * other, so the peer protocol cannot detect the mistake. While this server is a single-member
 * cluster, it therefore asks the other configured members for their member lists, without
 * blocking. */
#ifndef MOAT_SERVER_RUN_STANDALONE_H
#define MOAT_SERVER_RUN_STANDALONE_H

#include "core/base/backoff.h"
#include "etcd/conf/cluster.h"
#include "net/fetch/request.h"
#include "server/run/peer_transport.h"

/* Timeout for fetching a member list, which is also the pause before the members are asked again.
 * The timeout doubles from STANDALONE_FIRST_MS up to STANDALONE_MAX_MS. */
#define STANDALONE_FIRST_MS 250u
#define STANDALONE_MAX_MS   4000u

struct standalone { /* zeroed while no search is running */
    const struct peer_transport *peer_transport;
    /* Called after each round of member list requests, with the peer URL of a configured member
     * that runs as a single-member cluster, or with NULL if no such member has answered. Return
     * false to end the search. */
    bool (*on_round)(struct standalone *s, const char *url);
    struct timer timer;
    struct backoff backoff;
    size_t round;
    /* Pending requests, indexed like conf->members; NULL where none is pending. */
    struct fetch_request *asked[CONF_MEMBERS_MAX];
};

/* Start searching for configured members that run alone. Set s->peer_transport and s->on_round
 * before the call. */
void standalone_begin(struct standalone *s);
/* Stop searching for members that run alone. Call it before the event loop's connections are
 * closed. */
void standalone_end(struct standalone *s);

#endif
