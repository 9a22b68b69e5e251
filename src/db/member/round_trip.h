/* round_trip - estimates the delay of a link from the pings in condition reports (condition.h).
 *
 * The leader's links carry the most traffic, and its processor is the busiest. Delays from these
 * causes would follow the leadership to any member, so the estimate excludes them. */
#ifndef MOAT_DB_MEMBER_ROUND_TRIP_H
#define MOAT_DB_MEMBER_ROUND_TRIP_H

#include "db/member/condition.h"

/* At ten samples per second, a single delay is forgotten before it can move the leader. */
#define SAMPLES_MAX 64u

/* The most recent durations, in microseconds. */
struct samples {
    uint32_t us[SAMPLES_MAX];
    uint64_t added;
};

/* Convert nanoseconds to microseconds, up to UINT32_MAX. */
uint32_t samples_us(uint64_t ns);
void samples_add(struct samples *s, uint32_t us);
/* percent is below 100. Returns 0 if there are no samples. */
uint32_t samples_percentile(const struct samples *s, unsigned percent);

#define ROUND_TRIP_PERIODS 20u

/* One stall delays many pings in a row, but only a bad link delays pings in many periods. */
struct delays {
    struct samples recent;
    uint32_t maxima_us[ROUND_TRIP_PERIODS]; /* of each period, newest first */
};

struct round_trip {
    struct delays all;
    struct delays unloaded;  /* without the delay in a direction with heavy traffic */
    uint32_t base_us;        /* the shortest round trip ever, which shows the distance */
    uint64_t offset_ns;      /* this clock minus the peer's clock, in the fastest recent ping */
    uint64_t idle_offset_ns; /* like offset_ns, but may rise by 5 ms per second */
    uint64_t first_ns;       /* when the first ping was sent */
    uint64_t echo_ns;        /* the peer's clock in its oldest unanswered ping, or 0 */
    uint64_t arrived_ns;     /* when that ping arrived */
    uint64_t loaded_ns;      /* the traffic from the peer counts as heavy until this time */
};

/* Return the next ping for the peer. */
struct condition_ping round_trip_ping(struct round_trip *r, uint64_t now_ns);
/* `ahead` is the number of bytes that may have delayed the ping. That delay is not counted. */
void round_trip_receive(struct round_trip *r, const struct condition_ping *ping, size_t ahead,
                        uint64_t now_ns);
void round_trip_end_period(struct round_trip *r);

/* Return condition_link.rtt_high_us. late_us is the sum of both members' condition.late_us. */
uint32_t round_trip_high_us(const struct round_trip *r, uint64_t late_us);
/* Return condition_link.rtt_peak_us. */
uint32_t round_trip_peak_us(const struct round_trip *r, uint64_t late_us);
/* Return by how much this link is worse than one that carries the same traffic. */
uint32_t round_trip_excess_us(const struct round_trip *r, const struct round_trip *other,
                              uint64_t late_us);

#endif
