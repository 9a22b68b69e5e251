/* The time that the writer puts on its objects. It never decreases within a timeline, because
 * restore and prune order a timeline's objects by their times.
 *
 * If the system clock is behind that time, the writer's time runs slowly until the two meet. A
 * large difference would take too long, so it ends the timeline, and the next one starts at the
 * system clock's time. */
#include "backup/writer/inner.h"
#include "core/text/time_span.h"

#define WRITER_CLOCK_LEAD_MS 60000 /* the largest difference that does not end the timeline */
#define SLOW_PERCENT         90

static void set_time(struct writer *w, int64_t time_ms)
{
    w->now_ms = w->clock.set_ms = time_ms;
    w->clock.set_ns = w->now_ns;
}

void writer_clock_read(struct writer *w)
{
    struct clock *system = io_loop_env(w->opt->loop->io)->clock;
    struct writer_clock *c = &w->clock;
    c->system_ms = (int64_t)(system->wall_ns(system) / NS_PER_MS);
    w->now_ns = blocking_now_ns();
    w->now_ms = c->set_ms + (int64_t)((w->now_ns - c->set_ns) / NS_PER_MS * SLOW_PERCENT / 100);
    if (c->system_ms > w->now_ms)
        set_time(w, c->system_ms);
}

void writer_clock_pass(struct writer *w, int64_t time_ms)
{
    if (time_ms >= w->now_ms)
        set_time(w, time_ms + 1);
}

int64_t writer_clock_unique(struct writer *w, int64_t previous_ms)
{
    if (previous_ms == w->now_ms)
        set_time(w, previous_ms + 1);
    return w->now_ms;
}

void writer_clock_outrank(struct writer *w, int64_t rank_ms)
{
    if (rank_ms >= w->clock.rank_ms)
        w->clock.rank_ms = rank_ms + 1;
}

static int64_t lead_ms(const struct writer *w)
{
    return w->now_ms - w->clock.system_ms;
}

int64_t writer_clock_to_system(const struct writer *w, int64_t time_ms)
{
    return time_ms > lead_ms(w) ? time_ms - lead_ms(w) : 0;
}

bool writer_clock_check(struct writer *w)
{
    if (lead_ms(w) <= WRITER_CLOCK_LEAD_MS)
        return true;
    AUTO(buf_fini) struct buf span = {0};
    time_span_append(lead_ms(w), &span);
    writer_timeline_end(w, BACKUP_CAUSE_CLOCK,
                        "the clock is %.*s behind the backup's newest time; check this machine's "
                        "clock with timedatectl, and that of any other writer",
                        (int)span.n, (const char *)span.p);
    return false;
}

void writer_clock_restart(struct writer *w)
{
    /* These times outlive a timeline, and must keep their distance from now_ms. */
    int64_t *const kept[] = {&w->started_ms, &w->confirmed_ms, &w->session.asked.time_ms};
    writer_clock_outrank(w, w->now_ms > w->clock.rank_ms ? w->now_ms : w->clock.rank_ms);
    w->clock.earlier_ms = w->clock.rank_ms;
    if (lead_ms(w) <= WRITER_CLOCK_LEAD_MS)
        return;
    for (size_t i = 0; i < ARRAY_LEN(kept); i++)
        *kept[i] = writer_clock_to_system(w, *kept[i]);
    set_time(w, w->clock.system_ms);
}
