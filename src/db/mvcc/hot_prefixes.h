/* hot_prefixes - finds the prefixes that change most at present, in bounded memory.
 *
 * Changes are counted by the key's prefix up to its last '/', for as many prefixes as there are
 * slots. A new prefix replaces the one with the lowest count and inherits that count: so a really
 * hot prefix is never missed, and no count is too high by more than that (Space-Saving: Metwally,
 * Agrawal and El Abbadi, 2005). Counting goes in windows; the last complete one is reported. */
#ifndef MOAT_DB_MVCC_HOT_PREFIXES_H
#define MOAT_DB_MVCC_HOT_PREFIXES_H

#include "core/base/slice.h"

#define HEAT_SLOTS      128u
#define HEAT_PREFIX_MAX 96u            /* bytes kept of a prefix */
#define HEAT_WINDOW_NS  10000000000ull /* 10 s */

struct heat {
    uint64_t hash[HEAT_SLOTS]; /* of the prefix; in an array of its own, for a fast search */
    struct heat_slot {
        uint64_t now;    /* changes in this window */
        uint64_t before; /* … and in the last complete one */
        uint8_t prefix_n;
        uint8_t prefix[HEAT_PREFIX_MAX];
    } slots[HEAT_SLOTS];
    unsigned n;
    uint64_t window_ns; /* when this one began; 0: not yet */
    uint64_t before_ns; /* length of the last complete one */
};

void heat_note(struct heat *h, struct slice key);
/* Begin a new window if it is time. Call it regularly, and before reading. */
void heat_turn(struct heat *h, uint64_t now_ns);

struct heat_prefix {
    struct slice prefix; /* valid until the next change */
    uint64_t changes;    /* in the last complete window, or in this one if that had none */
};
/* The hottest first; returns how many, at most max. */
unsigned heat_hottest(const struct heat *h, struct heat_prefix *out, unsigned max);
/* The length of the window that heat_hottest reports, in ns. */
uint64_t heat_told_ns(const struct heat *h, uint64_t now_ns);

#endif
