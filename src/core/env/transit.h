/* transit - a transport's statistics about data in flight, for the protocol above it.
 *
 * The protocol uses them to distinguish a slow peer from a dead one. {0} means that nothing is
 * known. */
#ifndef MOAT_CORE_ENV_TRANSIT_H
#define MOAT_CORE_ENV_TRANSIT_H

#include <stdbool.h>
#include <stdint.h>

struct transit {
    uint64_t unacked; /* bytes sent that the next hop has not acknowledged */
    uint64_t rtt_ns;  /* smoothed round-trip time */
    /* for an SSH tunnel, the last time that its queued data made progress */
    uint64_t moving_ns;
    bool failing; /* several consecutive retransmissions were not acknowledged */
};

#endif
