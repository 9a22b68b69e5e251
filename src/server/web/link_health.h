/* link_health - decides from the members' reports whether the link between two of them is good.
 *
 * The alert rules, `moat doctor` and the status page all use this result, so they agree. */
#ifndef MOAT_SERVER_WEB_LINK_HEALTH_H
#define MOAT_SERVER_WEB_LINK_HEALTH_H

#include "db/member/condition.h"

/* A lost packet delays a report until the next one, 100 ms later, and ordinary jitter by much less.
 */
#define LINK_LOSS_DELAY_US 50000u
/* A slow link takes twice as long as a route through a third member, and this much more. */
#define LINK_DETOUR_GAIN_US 50000u

struct member_report {
    uint64_t id;
    struct condition condition;
};

/* The members that this member hears, including itself. */
struct member_reports {
    struct member_report *v;
    size_t n;
};

struct link_health {
    /* "up", "slow", "lossy", "one_way", "down" or "between_sites". NULL if no report describes the
     * link, or if one of its ends has no working link at all: that is a fault of the member and not
     * of its links. */
    const char *state;
    uint64_t from; /* the lower ID; for "one_way", the member whose messages are lost */
    uint64_t to;
    uint32_t rtt_us; /* as in struct condition_link; 0 if unknown */
    uint32_t rtt_high_us;
};

struct link_health link_health_of(const struct member_reports *all, uint64_t a, uint64_t b);

#endif
