#include "etcd/conf/durations.h"

#include "core/env/env.h"

uint32_t durations_ms(int64_t ns)
{
    uint64_t ms = ns > 0 ? ((uint64_t)ns + NS_PER_MS - 1) / NS_PER_MS : 0;
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

int64_t durations_lease_ttl_min(const struct conf *c)
{
    uint64_t ticks = c->election_timeout_ms / c->heartbeat_interval_ms;
    uint64_t ms = 3 * ticks / 2 * c->heartbeat_interval_ms;
    return (int64_t)((ms + 999) / 1000);
}

uint64_t durations_token_ttl_ns(const struct conf *c)
{
    return c->jwt.sign_method ? 0 : c->auth_token_ttl_s * NS_PER_S;
}
