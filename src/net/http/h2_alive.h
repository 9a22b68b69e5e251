/* h2_alive - HTTP/2 keepalive: detects dead peers, and peers that ping too often.
 *
 * The rules are those of grpc-go's server (keepalive.ServerParameters, EnforcementPolicy), which
 * etcd's clients expect. A connection that has been silent for keepalive_ms is pinged, and is
 * closed if there is no reply. A peer that pings too often while it is not receiving responses gets
 * a GOAWAY with "too_many_pings". Private to this folder. */
#ifndef MOAT_NET_HTTP_H2_ALIVE_H
#define MOAT_NET_HTTP_H2_ALIVE_H

#include "core/base/timers.h"

struct h2;

struct h2_alive {
    struct timer timer;
    struct h2 *h2;
    void (*silent)(struct h2 *h);
    uint64_t heard_ns;  /* when data was last received */
    uint64_t asked_ns;  /* when the last PING was sent, or 0 */
    uint64_t pinged_ns; /* when the last PING was received, or 0 */
    unsigned strikes;   /* number of PINGs that arrived too soon */
    bool answered;      /* HEADERS or DATA has been sent since the peer's last PING */
};

/* Initialize the keepalive state. `silent` is called if the peer does not reply to a PING. */
void h2_alive_init(struct h2_alive *a, struct h2 *h, void (*silent)(struct h2 *h));
/* Start the keepalive timer. A client pings only while it has open streams. */
void h2_alive_watch(struct h2_alive *a);
void h2_alive_fini(struct h2_alive *a);
void h2_alive_heard(struct h2_alive *a);  /* call when data is received */
void h2_alive_pinged(struct h2_alive *a); /* call for each received PING that is not an ACK */

#endif
