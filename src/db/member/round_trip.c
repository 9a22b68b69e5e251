#include "db/member/round_trip.h"

#include "core/base/compare.h"

#define NS_PER_US       1000u
#define HIGH_PERCENTILE 95u
#define HIGH_PERIODS    4u /* a high round trip was reached in at least this many periods */
#define PEAK_PERIODS    2u
#define DRIFT_NS        50000u  /* the most that two clocks drift apart between two pings */
#define QUEUE_SPREAD    4u      /* the queues of equal links can differ by this factor */
#define BYTE_US         20u     /* the time to send one byte at 50 kB/s */
#define LASTING_NS      500000u /* the baseline for queueing rises by at most this much per ping */
#define QUEUE_US_MAX    150000u /* a longer delay is a retransmission, or a clock has jumped */

uint32_t samples_us(uint64_t ns)
{
    return (uint32_t)min_u64(ns / NS_PER_US, UINT32_MAX);
}

void samples_add(struct samples *s, uint32_t us)
{
    s->us[s->added++ % SAMPLES_MAX] = us;
}

/* Return the value at this position in ascending order, or 0 if n is 0. */
static uint32_t select_value(const uint32_t *values, size_t n, size_t position)
{
    uint32_t sorted[SAMPLES_MAX] = {0};
    for (size_t i = 0; i < n; i++) {
        size_t at = i;
        for (; at > 0 && sorted[at - 1] > values[i]; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = values[i];
    }
    return sorted[position];
}

uint32_t samples_percentile(const struct samples *s, unsigned percent)
{
    size_t n = min_u64(s->added, SAMPLES_MAX);
    return select_value(s->us, n, n * percent / 100);
}

static void delays_add(struct delays *d, uint32_t us)
{
    samples_add(&d->recent, us);
    d->maxima_us[0] = (uint32_t)max_u64(d->maxima_us[0], us);
}

/* A period lasts until it has a sample. */
static void delays_end_period(struct delays *d)
{
    if (d->maxima_us[0] == 0)
        return;
    memmove(d->maxima_us + 1, d->maxima_us, sizeof(d->maxima_us) - sizeof(d->maxima_us[0]));
    d->maxima_us[0] = 0;
}

static uint32_t delays_reached_in(const struct delays *d, size_t periods)
{
    _Static_assert(ROUND_TRIP_PERIODS <= SAMPLES_MAX, "select_value can sort the periods");
    return select_value(d->maxima_us, ROUND_TRIP_PERIODS, ROUND_TRIP_PERIODS - periods);
}

static uint64_t delays_high_us(const struct delays *d)
{
    return min_u64(samples_percentile(&d->recent, HIGH_PERCENTILE),
                   delays_reached_in(d, HIGH_PERIODS));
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
static uint32_t measure_inbound_delay(uint64_t *usual_offset_ns, uint64_t offset_ns,
                                      uint32_t limit_us)
{
    uint32_t delay_us = samples_us(offset_ns - *usual_offset_ns);
    if (delay_us <= limit_us)
        return delay_us;
    /* The ping was the fastest, so the difference has wrapped around, or a clock has jumped. */
    *usual_offset_ns = offset_ns;
    return 0;
}

/* Return how long a ping may have waited on a slow link for the bytes that were ahead of it. */
static uint64_t measure_queueing_ns(struct round_trip *r, uint64_t offset_ns, size_t ahead)
{
    r->idle_offset_ns += LASTING_NS;
    uint32_t delay_us =
        measure_inbound_delay(&r->idle_offset_ns, offset_ns, r->arrived_ns ? QUEUE_US_MAX : 0);
    return min_u64(delay_us, (uint64_t)ahead * BYTE_US) * NS_PER_US;
}

void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, size_t ahead,
                        uint64_t now_ns)
{
    /* An earlier time of arrival removes the queueing from the samples of both ends. */
    now_ns -= min_u64(now_ns, measure_queueing_ns(r, now_ns - ping->sent_ns, ahead));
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
    delays_add(&r->all, us);
    r->offset_ns += DRIFT_NS;
    uint32_t inbound_us = measure_inbound_delay(&r->offset_ns, now_ns - ping->sent_ns, us);
    if (ping->echo_ns < r->loaded_ns)
        us = r->base_us;
    else if (ping->loaded)
        us = (uint32_t)min_u64(us, (uint64_t)r->base_us + inbound_us);
    delays_add(&r->unloaded, us);
}

void round_trip_end_period(struct round_trip *r)
{
    delays_end_period(&r->all);
    delays_end_period(&r->unloaded);
}

/* Each member may be late both when it sends and when it receives. */
static uint32_t without_lateness(const struct round_trip *r, uint64_t us, uint64_t late_us)
{
    return (uint32_t)max_u64(r->base_us, us - min_u64(us, 2 * late_us));
}

uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us)
{
    return without_lateness(r, delays_high_us(&r->unloaded), late_us);
}

uint32_t round_trip_peak_us(const struct round_trip *r, uint64_t late_us)
{
    return without_lateness(r, delays_reached_in(&r->unloaded, PEAK_PERIODS), late_us);
}

uint32_t round_trip_excess_us(const struct round_trip *r, const struct round_trip *other,
                              uint64_t late_us)
{
    uint64_t own_us = delays_high_us(&r->all);
    uint64_t queue_us = samples_percentile(&other->all.recent, HIGH_PERCENTILE) - other->base_us;
    return without_lateness(r, own_us - min_u64(own_us, QUEUE_SPREAD * queue_us), late_us);
}
