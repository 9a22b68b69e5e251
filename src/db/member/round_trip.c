#include "db/member/round_trip.h"

#include "core/base/compare.h"

#define NS_PER_US       1000u
#define HIGH_PERCENTILE 95u
#define DRIFT_NS        50000u /* the most that two clocks drift apart between two pings */
#define QUEUE_SPREAD    4u     /* the queues of equal links can differ by this factor */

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

/* Return how much longer than usual a ping took from the peer to this member. */
static uint32_t measure_inbound_delay(struct round_trip *r, uint64_t offset_ns, uint32_t limit_us)
{
    r->offset_ns += DRIFT_NS;
    uint32_t delay_us = samples_us(offset_ns - r->offset_ns);
    if (delay_us <= limit_us)
        return delay_us;
    /* The ping was the fastest, so the difference has wrapped around, or a clock has jumped. */
    r->offset_ns = offset_ns;
    return 0;
}

void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, uint64_t now_ns)
{
    /* After a retransmission, several pings arrive together, and the oldest shows the delay. */
    if (r->echo_ns == 0) {
        r->echo_ns = ping->sent_ns;
        r->arrived_ns = now_ns;
    }
    /* An echo may also be meant for an earlier process, whose clock was different. */
    if (r->first_ns == 0 || ping->echo_ns < r->first_ns || ping->echo_ns > now_ns)
        return;
    uint32_t total_us = samples_us(now_ns - ping->echo_ns);
    uint32_t us = total_us > ping->held_us ? total_us - ping->held_us : 1;
    if (r->base_us == 0 || us < r->base_us)
        r->base_us = us;
    samples_add(&r->all, us);
    uint32_t inbound_us = measure_inbound_delay(r, now_ns - ping->sent_ns, us);
    if (ping->echo_ns < r->loaded_ns)
        us = r->base_us;
    else if (ping->loaded)
        us = (uint32_t)min_u64(us, (uint64_t)r->base_us + inbound_us);
    samples_add(&r->unloaded, us);
    r->peaks_us[0] = (uint32_t)max_u64(r->peaks_us[0], us);
}

/* Each member may be late both when it sends and when it receives. */
static uint32_t without_lateness(const struct round_trip *r, uint64_t us, uint64_t late_us)
{
    return (uint32_t)max_u64(r->base_us, us - min_u64(us, 2 * late_us));
}

uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us)
{
    return without_lateness(r, samples_percentile(&r->unloaded, HIGH_PERCENTILE), late_us);
}

uint32_t round_trip_end_period(struct round_trip *r, uint64_t late_us)
{
    uint64_t highest = 0;
    uint64_t second = 0; /* a single delay says little about the link */
    r->peaks_us[0] = without_lateness(r, r->peaks_us[0], late_us);
    for (size_t i = ROUND_TRIP_PEAKS; i-- > 0;) {
        second = max_u64(second, min_u64(highest, r->peaks_us[i]));
        highest = max_u64(highest, r->peaks_us[i]);
        r->peaks_us[i] = i > 0 ? r->peaks_us[i - 1] : 0;
    }
    return (uint32_t)second;
}

uint32_t round_trip_excess_us(const struct round_trip *r, const struct round_trip *other,
                              uint64_t late_us)
{
    uint64_t own_us = samples_percentile(&r->all, HIGH_PERCENTILE);
    uint64_t queue_us = samples_percentile(&other->all, HIGH_PERCENTILE) - other->base_us;
    return without_lateness(r, own_us - min_u64(own_us, QUEUE_SPREAD * queue_us), late_us);
}
