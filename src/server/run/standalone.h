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

/* The time for an answer, and between questions. It doubles from the first to the second value. */
#define SINGLES_FIRST_MS 250u
#define SINGLES_MAX_MS   4000u

struct singles { /* {0}: not looking */
    const struct others *others;
    /* Called after each round with the peer URL of such a member, or NULL if none has answered.
     * Returns false to end the search. */
    bool (*on_round)(struct singles *s, const char *url);
    struct timer timer;
    struct backoff backoff;
    size_t round;
    struct fetch_request *asked[CONF_MEMBERS_MAX]; /* as in conf->members; NULL: not asked */
};

/* Set others and on_round first. */
void singles_begin(struct singles *s);
/* Call it before the loop's connections are closed. */
void singles_end(struct singles *s);

#endif
