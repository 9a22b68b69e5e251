#include "core/cli/progress.h"

#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/text/progress_text.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define ERASE_LINE "\r\033[K"
#define GREEN      "\033[32m"
#define PLAIN      "\033[0m"

/* The process has one terminal, and code that knows nothing of the operation prints to it too. */
static bool is_drawn;

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static bool is_due(const struct progress *p)
{
    uint64_t every_ms = p->terminal ? PROGRESS_DRAW_MS : PROGRESS_LINE_MS;
    return p->what && (now_ns() - p->shown_ns) / 1000000 >= every_ms;
}

/* A line that wraps could not be erased. */
static void cut_to_terminal(struct buf *line)
{
    struct winsize size = {0};
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || line->n < size.ws_col)
        return;
    line->n = size.ws_col - 1u;
    while (line->n > 0 && (line->p[line->n] & 0xc0) == 0x80) /* within a UTF-8 sequence */
        line->n--;
}

void progress_begin(struct progress *p, const char *what, const char *unit, uint64_t total)
{
    uint64_t now = now_ns();
    progress_clear();
    *p = (struct progress){what, unit, total, now, now, isatty(STDERR_FILENO)};
}

void progress_set(struct progress *p, uint64_t done)
{
    if (!is_due(p))
        return;
    AUTO(buf_fini) struct buf line = {0};
    uint64_t rest = p->total > done ? p->total - done : 0;
    buf_printf(&line, "%s: ", p->what);
    progress_text(p->unit, done, p->total, progress_estimate_s(done, now_ns() - p->began_ns, rest),
                  &line);
    progress_show(p, buf_slice(&line));
}

void progress_report(void *arg, uint64_t done, uint64_t total)
{
    struct progress *p = arg;
    p->total = total;
    progress_set(p, done);
}

void progress_show(struct progress *p, struct slice line)
{
    if (!is_due(p))
        return;
    AUTO(buf_fini) struct buf shown = {0};
    p->shown_ns = now_ns();
    text_append_shown(line, &shown);
    if (p->terminal)
        cut_to_terminal(&shown);
    is_drawn = p->terminal;
    const char *no_color = environment_get("NO_COLOR"); /* see no-color.org */
    fprintf(stderr,
            !p->terminal            ? "%.*s\n"
            : no_color && *no_color ? ERASE_LINE "%.*s"
                                    : ERASE_LINE GREEN "%.*s" PLAIN,
            (int)shown.n, (const char *)shown.p);
}

void progress_clear(void)
{
    if (is_drawn)
        fputs(ERASE_LINE, stderr);
    is_drawn = false;
}
