/* h2_alive - keepalive: detects a dead peer on a quiet HTTP/2 connection, and peers that ping too
 * often.
 *
 * The rules are those of grpc-go's server (keepalive.ServerParameters, EnforcementPolicy), which
 * etcd's clients expect. A connection that was quiet for keepalive_ms is pinged, and closed when
 * nothing comes back. A peer that pings too often, without waiting for an answer of ours, is told
 * "too_many_pings". Private to this folder. */
#ifndef MOAT_NET_HTTP_H2_ALIVE_H
#define MOAT_NET_HTTP_H2_ALIVE_H

#include "core/base/timers.h"

struct h2;

struct h2_alive {
    struct timer timer;
    struct h2 *h2;
    void (*silent)(struct h2 *h);
    uint64_t heard_ns;  /* something came from the peer */
    uint64_t asked_ns;  /* our last PING; 0: none */
    uint64_t pinged_ns; /* the peer's last PING; 0: none */
    unsigned strikes;   /* PINGs that came too soon */
    bool answered;      /* we sent HEADERS or DATA since its last PING */
};

/* silent is called when a ping gets no answer. */
void h2_alive_init(struct h2_alive *a, struct h2 *h, void (*silent)(struct h2 *h));
void h2_alive_watch(struct h2_alive *a); /* from now on; a client's: while it awaits answers */
void h2_alive_fini(struct h2_alive *a);
void h2_alive_heard(struct h2_alive *a);  /* bytes came */
void h2_alive_pinged(struct h2_alive *a); /* a PING came that is no acknowledgement */

#endif
