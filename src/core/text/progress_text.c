#include "core/text/progress_text.h"

#include "core/text/gotext.h"

#include <inttypes.h>

static void append_amount(const char *unit, uint64_t amount, struct buf *out)
{
    if (unit)
        buf_printf(out, "%" PRIu64, amount);
    else
        go_size(amount, out);
}

void progress_text(const char *unit, uint64_t done, uint64_t total, double left_s, struct buf *out)
{
    bool known = total >= done && total > 0;
    append_amount(unit, done, out);
    if (known) {
        buf_append_str(out, " of ");
        append_amount(unit, total, out);
    }
    if (unit)
        buf_printf(out, " %s", unit);
    if (!known || left_s < 0)
        return;
    bool minutes = left_s >= 120;
    buf_printf(out, " (%d%%, about %.0f %s left)", (int)((double)done / (double)total * 100),
               minutes ? left_s / 60 : left_s + 0.5, minutes ? "min" : "s");
}

double progress_estimate_s(uint64_t done, uint64_t elapsed_ns, uint64_t rest)
{
    return done == 0 ? -1 : (double)elapsed_ns / 1e9 * (double)rest / (double)done;
}
