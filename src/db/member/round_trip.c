#include "db/member/round_trip.h"

#include "core/base/compare.h"

#define NS_PER_US       1000u
#define HIGH_PERCENTILE 95u
/* a delay counts as recurring if it is seen in this many measurement periods */
#define HIGH_PERIODS 4u
#define PEAK_PERIODS 2u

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

uint32_t samples_mean(const struct samples *s)
{
    size_t n = min_u64(s->added, SAMPLES_MAX);
    uint64_t sum = 0;
    for (size_t i = 0; i < n; i++)
        sum += s->us[i];
    return (uint32_t)(n > 0 ? sum / n : 0);
}

struct condition_ping round_trip_ping(struct round_trip *r, uint64_t now_ns)
{
    const struct condition_ping ping = {.sent_ns = now_ns,
                                        .echo_ns = r->echo_ns,
                                        .held_us =
                                            r->echo_ns ? samples_us(now_ns - r->arrived_ns) : 0};
    r->echo_ns = 0;
    if (r->first_ns == 0)
        r->first_ns = now_ns;
    return ping;
}

void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, uint64_t now_ns)
{
    /* Echo only the oldest unanswered ping. After a retransmission, several pings arrive together,
     * and only the oldest shows the full delay. */
    if (r->echo_ns == 0) {
        r->echo_ns = ping->sent_ns;
        r->arrived_ns = now_ns;
    }
    /* Ignore an echo of a ping from before this process started, because that clock was
     * different. */
    if (r->first_ns == 0 || ping->echo_ns < r->first_ns || ping->echo_ns > now_ns)
        return;
    uint32_t total_us = samples_us(now_ns - ping->echo_ns);
    uint32_t us = total_us > ping->held_us ? total_us - ping->held_us : 1;
    if (r->base_us == 0 || us < r->base_us)
        r->base_us = us;
    samples_add(&r->recent, us);
    r->maxima_us[0] = (uint32_t)max_u64(r->maxima_us[0], us);
}

/* Start a new measurement period, unless the current one has no sample yet. */
void round_trip_end_period(struct round_trip *r)
{
    if (r->maxima_us[0] == 0)
        return;
    memmove(r->maxima_us + 1, r->maxima_us, sizeof(r->maxima_us) - sizeof(r->maxima_us[0]));
    r->maxima_us[0] = 0;
}

static uint32_t reached_in(const struct round_trip *r, size_t periods)
{
    _Static_assert(ROUND_TRIP_PERIODS <= SAMPLES_MAX, "select_value can sort the periods");
    return select_value(r->maxima_us, ROUND_TRIP_PERIODS, ROUND_TRIP_PERIODS - periods);
}

/* Remove the time that the two members spent waiting for a CPU from a round trip. late_us is the
 * sum of their scheduling delays. It counts twice, because each member may be late both when it
 * sends and when it receives. */
static uint32_t without_lateness(const struct round_trip *r, uint64_t us, uint64_t late_us)
{
    return (uint32_t)max_u64(r->base_us, us - min_u64(us, 2 * late_us));
}

uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us)
{
    uint64_t us =
        min_u64(samples_percentile(&r->recent, HIGH_PERCENTILE), reached_in(r, HIGH_PERIODS));
    return without_lateness(r, us, late_us);
}

uint32_t round_trip_peak_us(const struct round_trip *r, uint64_t late_us)
{
    return without_lateness(r, reached_in(r, PEAK_PERIODS), late_us);
}
