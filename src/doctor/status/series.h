/* series - the last ten minutes of one measured value, in constant memory.
 *
 * Time is divided into slots, and a slot holds the mean of the values recorded for it. Times are
 * Unix times in seconds, so a period in which this machine was suspended appears as a gap. {0} is
 * an empty series. */
#ifndef MOAT_DOCTOR_STATUS_SERIES_H
#define MOAT_DOCTOR_STATUS_SERIES_H

#include <stddef.h>
#include <stdint.h>

#define SERIES_SLOT_S 5
#define SERIES_SLOTS  120
/* A value is also recorded for the slots since the previous value, up to this many. */
#define SERIES_BRIDGE_SLOTS 2

struct series {
    struct series_slot {
        int64_t number; /* the slot's time divided by SERIES_SLOT_S */
        double sum;
        unsigned count;
    } slots[SERIES_SLOTS];
    int64_t last; /* number of the slot that was written last */
};

/* Record a value. A value that is negative or not finite is unknown, and is ignored. */
void series_add(struct series *s, int64_t now_s, double value);

/* Get the values of the ten minutes before now_s, oldest first. Unknown values are negative. The
 * last element is the newest value, unless that is older than SERIES_BRIDGE_SLOTS. */
void series_read(const struct series *s, int64_t now_s, double out[SERIES_SLOTS]);

#endif
