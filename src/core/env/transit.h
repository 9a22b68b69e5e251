/* transit - what the transport below a protocol knows about the bytes that are on their way.
 *
 * It lets the protocol distinguish a slow peer from a dead one. {0}: nothing is known. */
#ifndef MOAT_CORE_ENV_TRANSIT_H
#define MOAT_CORE_ENV_TRANSIT_H

#include <stdbool.h>
#include <stdint.h>

struct transit {
    uint64_t unacked;   /* bytes that were emitted and that the next hop has not acknowledged */
    uint64_t rtt_ns;    /* smoothed round-trip time */
    uint64_t moving_ns; /* when a transport that is itself a tunnel last made slow progress */
    bool failing;       /* several retransmissions in a row got no answer */
};

#endif
