#include "cmd/backup/progress.h"

#include "core/text/gotext.h"
#include "net/io/blocking.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define ERASE_LINE "\r\033[K"

void backup_progress_begin(struct backup_progress *p, const char *what, const char *unit,
                           uint64_t total)
{
    uint64_t now = blocking_now_ns();
    *p = (struct backup_progress){.what = what,
                                  .unit = unit,
                                  .total = total,
                                  .began_ns = now,
                                  .shown_ns = now,
                                  .terminal = isatty(STDERR_FILENO)};
}

static void append_amount(const struct backup_progress *p, uint64_t amount, struct buf *out)
{
    if (p->unit)
        buf_printf(out, "%" PRIu64, amount);
    else
        go_size(amount, out);
}

static void append_state(const struct backup_progress *p, uint64_t done, uint64_t now_ns,
                         struct buf *out)
{
    bool known = p->total >= done && p->total > 0;
    buf_printf(out, "%s: ", p->what);
    append_amount(p, done, out);
    if (known) {
        buf_append_str(out, " of ");
        append_amount(p, p->total, out);
    }
    if (p->unit)
        buf_printf(out, " %s", p->unit);
    if (!known || done == 0)
        return;
    double share = (double)done / (double)p->total;
    double left_s = (double)(now_ns - p->began_ns) / 1e9 * (1 - share) / share;
    bool minutes = left_s >= 120;
    buf_printf(out, " (%d%%, about %.0f %s left)", (int)(share * 100),
               minutes ? left_s / 60 : left_s + 0.5, minutes ? "min" : "s");
}

void backup_progress_set(struct backup_progress *p, uint64_t done)
{
    uint64_t now = blocking_now_ns();
    uint64_t every_ms = p->terminal ? BACKUP_PROGRESS_DRAW_MS : BACKUP_PROGRESS_LINE_MS;
    if (!p->what || now - p->shown_ns < every_ms * NS_PER_MS)
        return;
    AUTO(buf_fini) struct buf line = {0};
    p->shown_ns = now;
    p->drawn = p->terminal;
    buf_append_str(&line, p->terminal ? ERASE_LINE : "");
    append_state(p, done, now, &line);
    fprintf(stderr, "%.*s%s", (int)line.n, (const char *)line.p, p->terminal ? "" : "\n");
}

void backup_progress_end(struct backup_progress *p)
{
    if (p->drawn)
        fputs(ERASE_LINE, stderr);
    p->drawn = false;
}
