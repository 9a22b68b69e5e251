/* durations - converts times of the configuration to the units, and with the defaults, that their
 * users need. */
#ifndef MOAT_ETCD_CONF_DURATIONS_H
#define MOAT_ETCD_CONF_DURATIONS_H

#include "etcd/conf/conf.h"

/* Nanoseconds to milliseconds, at most UINT32_MAX; 0, which means the default, for values that are
 * not positive. */
uint32_t durations_ms(int64_t ns);

/* A time between two checks; 0, which means none, for values that are not positive. */
static inline uint64_t durations_positive(int64_t ns)
{
    return ns > 0 ? (uint64_t)ns : 0;
}

/* The shortest TTL of a lease in seconds. As in etcd: one and a half election timeouts, rounded up
 * to whole heartbeats. */
int64_t durations_lease_ttl_min(const struct conf *c);

/* How long a simple token is valid after its last use; 0: there are no simple tokens. */
uint64_t durations_token_ttl_ns(const struct conf *c);

#endif
