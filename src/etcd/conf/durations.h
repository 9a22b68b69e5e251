/* durations - converts configured durations to the units that other modules need, and applies their
 * defaults. */
#ifndef MOAT_ETCD_CONF_DURATIONS_H
#define MOAT_ETCD_CONF_DURATIONS_H

#include "etcd/conf/conf.h"

/* Convert nanoseconds to milliseconds, capped at UINT32_MAX. Returns 0, which selects the default,
 * if ns is not positive. */
uint32_t durations_ms(int64_t ns);

/* Convert the interval of a periodic check. Returns 0, which disables the check, if ns is not
 * positive. */
static inline uint64_t durations_positive(int64_t ns)
{
    return ns > 0 ? (uint64_t)ns : 0;
}

/* Return the minimum lease TTL in seconds. As in etcd, it is one and a half election timeouts,
 * rounded up to whole heartbeats. */
int64_t durations_lease_ttl_min(const struct conf *c);

/* Return how long a simple token stays valid after its last use, or 0 if simple tokens are not
 * used. */
uint64_t durations_token_ttl_ns(const struct conf *c);

#endif
