#include "core/text/binary_size.h"

#include <inttypes.h>

void binary_size_append(struct buf *out, uint64_t bytes)
{
    static const char units[] = "BKMGTPE";
    unsigned power = 0;
    while (units[power + 1] && bytes >> 10 * (power + 1) > 0)
        power++;
    uint64_t one = UINT64_C(1) << 10 * power;
    if (bytes % one == 0)
        buf_printf(out, "%" PRIu64 "%c", bytes / one, units[power]);
    else
        buf_printf(out, "%.1f%c", (double)bytes / (double)one, units[power]);
}
