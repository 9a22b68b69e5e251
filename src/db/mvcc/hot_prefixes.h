/* hot_prefixes - finds the key prefixes that currently change most often, in bounded memory.
 *
 * Changes are counted per prefix (the key up to its last '/') in a fixed number of slots. A new
 * prefix replaces the prefix with the lowest count and inherits that count. A frequent prefix is
 * therefore never missed, and a count is too high by at most the inherited amount (Space-Saving:
 * Metwally, Agrawal and El Abbadi, 2005). Changes are counted in time windows, and the last
 * complete window is reported. */
#ifndef MOAT_DB_MVCC_HOT_PREFIXES_H
#define MOAT_DB_MVCC_HOT_PREFIXES_H

#include "core/base/slice.h"

#define HEAT_SLOTS      128u
#define HEAT_PREFIX_MAX 96u            /* longer prefixes are truncated */
#define HEAT_WINDOW_NS  10000000000ull /* length of a counting window: 10 s */

struct heat {
    /* Hash of each slot's prefix. A separate array makes the search fast. */
    uint64_t hash[HEAT_SLOTS];
    struct heat_slot {
        uint64_t now;    /* changes in the current window */
        uint64_t before; /* changes in the last complete window */
        uint8_t prefix_n;
        uint8_t prefix[HEAT_PREFIX_MAX];
    } slots[HEAT_SLOTS];
    unsigned n;
    uint64_t window_ns; /* start time of the current window, or 0 before the first */
    uint64_t before_ns; /* length of the last complete window */
};

void heat_note(struct heat *h, struct slice key);
/* Begin a new counting window if the current one has ended. Call this regularly, and before reading
 * the counts. */
void heat_turn(struct heat *h, uint64_t now_ns);

struct heat_prefix {
    struct slice prefix; /* valid until the next change is counted */
    /* Number of changes in the last complete window. If that window had no changes at all, the
     * current window is used. */
    uint64_t changes;
};
/* Store up to max prefixes in out, the most frequently changed first. Returns their number. */
unsigned heat_hottest(const struct heat *h, struct heat_prefix *out, unsigned max);
/* Return the length in nanoseconds of the window that heat_hottest reports on. */
uint64_t heat_told_ns(const struct heat *h, uint64_t now_ns);

#endif
