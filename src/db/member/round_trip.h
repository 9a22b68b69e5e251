/* round_trip - measures the delay of a link with the pings in condition reports (condition.h).
 *
 * A ping is queued after the same data as a client's request, so it measures the delay that clients
 * experience. */
#ifndef MOAT_DB_MEMBER_ROUND_TRIP_H
#define MOAT_DB_MEMBER_ROUND_TRIP_H

#include "db/member/condition.h"

/* Number of samples kept. At ten per second, a single delay drops out before it can cause a
 * leadership transfer. */
#define SAMPLES_MAX 64u

/* The most recent durations, in microseconds. */
struct samples {
    uint32_t us[SAMPLES_MAX];
    uint64_t added;
};

/* Convert nanoseconds to microseconds, up to UINT32_MAX. */
uint32_t samples_us(uint64_t ns);
void samples_add(struct samples *s, uint32_t us);
/* Return a percentile (`percent` must be below 100) or the mean. Both return 0 if there are no
 * samples. */
uint32_t samples_percentile(const struct samples *s, unsigned percent);
uint32_t samples_mean(const struct samples *s);

#define ROUND_TRIP_PERIODS 20u

struct round_trip {
    struct samples recent;
    /* The longest round trip of each period, newest first. One stall delays many pings in a row,
     * but only a bad link delays pings in many periods. */
    uint32_t maxima_us[ROUND_TRIP_PERIODS];
    uint32_t base_us;    /* the shortest round trip ever seen, which reflects the distance */
    uint64_t first_ns;   /* when the first ping was sent */
    uint64_t echo_ns;    /* the peer's clock in its oldest unanswered ping, or 0 */
    uint64_t arrived_ns; /* when that ping arrived */
};

/* Return the next ping for the peer. */
struct condition_ping round_trip_ping(struct round_trip *r, uint64_t now_ns);
void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, uint64_t now_ns);
void round_trip_end_period(struct round_trip *r);

/* Return the high delay that the link causes repeatedly. late_us, the sum of both members'
 * condition.late_us, is subtracted, because waiting for a CPU is not the link's fault. */
uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us);
/* Like round_trip_high_us, but also include rare delays, and remember them for longer. */
uint32_t round_trip_peak_us(const struct round_trip *r, uint64_t late_us);

#endif
