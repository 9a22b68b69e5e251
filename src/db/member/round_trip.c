#include "db/member/round_trip.h"

#include "core/base/compare.h"

#define NS_PER_US       1000u
#define HIGH_PERCENTILE 95u

uint32_t samples_us(uint64_t ns)
{
    return (uint32_t)min_u64(ns / NS_PER_US, UINT32_MAX);
}

void samples_add(struct samples *s, uint32_t us)
{
    s->us[s->added++ % SAMPLES_MAX] = us;
}

uint32_t samples_percentile(const struct samples *s, unsigned percent)
{
    uint32_t sorted[SAMPLES_MAX] = {0};
    size_t n = min_u64(s->added, SAMPLES_MAX);
    for (size_t i = 0; i < n; i++) {
        size_t at = i;
        for (; at > 0 && sorted[at - 1] > s->us[i]; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = s->us[i];
    }
    return sorted[n * percent / 100];
}

struct condition_ping round_trip_ping(struct round_trip *r, uint64_t now_ns)
{
    const struct condition_ping ping = {.sent_ns = now_ns,
                                        .echo_ns = r->echo_ns,
                                        .held_us =
                                            r->echo_ns ? samples_us(now_ns - r->arrived_ns) : 0,
                                        .loaded = now_ns < r->loaded_ns};
    r->echo_ns = 0;
    if (r->first_ns == 0)
        r->first_ns = now_ns;
    return ping;
}

void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, uint64_t now_ns)
{
    /* After a retransmission, several pings arrive together, and the oldest shows the delay. */
    if (r->echo_ns == 0) {
        r->echo_ns = ping->sent_ns;
        r->arrived_ns = now_ns;
    }
    r->sends_load = ping->loaded;
    /* An echo may also be meant for an earlier process, whose clock was different. */
    if (r->first_ns == 0 || ping->echo_ns < r->first_ns || ping->echo_ns > now_ns)
        return;
    uint32_t total_us = samples_us(now_ns - ping->echo_ns);
    uint32_t us = total_us > ping->held_us ? total_us - ping->held_us : 1;
    if (r->base_us == 0 || us < r->base_us)
        r->base_us = us;
    samples_add(&r->all, us);
    samples_add(&r->unloaded, ping->loaded || ping->echo_ns < r->loaded_ns ? r->base_us : us);
}

uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us)
{
    uint32_t high_us = samples_percentile(&r->unloaded, HIGH_PERCENTILE);
    /* Each member may be late both when it sends and when it receives. */
    return (uint32_t)max_u64(r->base_us, high_us - min_u64(high_us, 2 * late_us));
}
