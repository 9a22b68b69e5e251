/* health - finds the members that accept connections but cannot serve requests, because they hang
 * or have lost the quorum. A completed dial does not show that.
 *
 * Each member is asked for /readyz on a connection of its own. A member is judged only against the
 * others, so no further member is avoided while the whole cluster or this machine's link is down.
 */
#ifndef MOAT_SETUP_LISTEN_HEALTH_H
#define MOAT_SETUP_LISTEN_HEALTH_H

#include "net/io/loop.h"
#include "setup/profile/profile.h"

/* A member is avoided after this many polls in which only other members have passed. */
#define HEALTH_MISSES_MAX   2u
#define HEALTH_REDIAL_POLLS 5u /* the pause after a failed connection */

struct health { /* {0} is empty */
    struct tls *tls;
    uint64_t cert_hash;
    struct health_member {
        uint64_t url_hash;
        struct client_conn *conn;
        struct client_call *check;
        unsigned misses;
        unsigned pause; /* polls until the next dial */
    } members[PROFILE_ENDPOINTS_MAX];
};

/* Collect the finished checks, and start the next ones. Call this at a fixed interval. */
void health_poll(struct health *h, struct io_loop *loop, const struct profile *p);
/* `endpoint` is an index into the endpoints of the last poll. */
bool health_is_avoided(const struct health *h, size_t endpoint);
/* Close the connections. */
void health_stop(struct health *h);
/* Call this after health_stop, once the loop has been freed. */
void health_fini(struct health *h);

#endif
