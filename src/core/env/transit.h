/* transit - what the transport below a protocol knows about the data in flight.
 *
 * The protocol uses it to distinguish a slow peer from a dead one. {0} means that nothing is
 * known. */
#ifndef MOAT_CORE_ENV_TRANSIT_H
#define MOAT_CORE_ENV_TRANSIT_H

#include <stdbool.h>
#include <stdint.h>

struct transit {
    uint64_t unacked; /* emitted bytes that the next hop has not acknowledged */
    uint64_t rtt_ns;  /* smoothed round-trip time */
    /* if the transport is an SSH tunnel: when data that was waiting in it last made progress */
    uint64_t moving_ns;
    bool failing; /* several consecutive retransmissions were not acknowledged */
};

#endif
