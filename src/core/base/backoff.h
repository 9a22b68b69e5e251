/* backoff - exponential backoff: a retry delay that doubles after each failure, up to a maximum.
 * A caller that needs jitter adds it to the returned delay. */
#ifndef MOAT_CORE_BASE_BACKOFF_H
#define MOAT_CORE_BASE_BACKOFF_H

#include <stdint.h>

struct backoff {
    uint64_t last_ms; /* the most recent delay; 0 means that the next delay is the minimum */
};

/* Return the delay that backoff_next would return, without changing b. */
static inline uint64_t backoff_peek(const struct backoff *b, uint64_t min_ms, uint64_t max_ms)
{
    uint64_t ms = b->last_ms ? 2 * b->last_ms : min_ms;
    return ms < max_ms ? ms : max_ms;
}

/* Return the next delay: min_ms at first, then twice the previous delay, but at most max_ms. */
static inline uint64_t backoff_next(struct backoff *b, uint64_t min_ms, uint64_t max_ms)
{
    return b->last_ms = backoff_peek(b, min_ms, max_ms);
}

static inline void backoff_reset(struct backoff *b)
{
    b->last_ms = 0;
}

#endif
