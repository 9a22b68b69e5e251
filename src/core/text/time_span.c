#include "core/text/time_span.h"

#include <inttypes.h>

void time_span_append(int64_t ms, struct buf *out)
{
    static const struct {
        int64_t ms;
        const char *name;
    } units[] = {{86400000, "days"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}};
    size_t i = 0;
    while (i + 1 < ARRAY_LEN(units) && ms < 2 * units[i].ms)
        i++;
    buf_printf(out, "%" PRId64 " %s", ms / units[i].ms, units[i].name);
}
