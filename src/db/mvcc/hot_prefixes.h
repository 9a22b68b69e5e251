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

#define HOT_PREFIXES_SLOTS      128u
#define HOT_PREFIXES_PREFIX_MAX 96u            /* longer prefixes are truncated */
#define HOT_PREFIXES_WINDOW_NS  10000000000ull /* length of a counting window: 10 s */

struct hot_prefixes {
    /* Hash of each slot's prefix. A separate array makes the search fast. */
    uint64_t hash[HOT_PREFIXES_SLOTS];
    struct hot_prefixes_slot {
        uint64_t now;    /* changes in the current window */
        uint64_t before; /* changes in the last complete window */
        uint8_t prefix_n;
        uint8_t prefix[HOT_PREFIXES_PREFIX_MAX];
    } slots[HOT_PREFIXES_SLOTS];
    unsigned n;
    uint64_t window_ns; /* start time of the current window, or 0 before the first */
    uint64_t before_ns; /* length of the last complete window */
};

void hot_prefixes_count(struct hot_prefixes *h, struct slice key);
/* Begin a new counting window if the current one has ended. Call this regularly, and before reading
 * the counts. */
void hot_prefixes_rotate(struct hot_prefixes *h, uint64_t now_ns);

struct hot_prefix {
    struct slice prefix; /* valid until the next change is counted */
    /* Number of changes in the last complete window. If that window had no changes at all, the
     * current window is used. */
    uint64_t changes;
};
/* Store up to max prefixes in out, the most frequently changed first. Returns their number. */
unsigned hot_prefixes_top(const struct hot_prefixes *h, struct hot_prefix *out, unsigned max);
/* Return the length in nanoseconds of the window that hot_prefixes_top reports on. */
uint64_t hot_prefixes_window_ns(const struct hot_prefixes *h, uint64_t now_ns);

#endif
