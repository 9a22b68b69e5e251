#include "core/env/log_limit.h"

#include "core/base/log.h"

static uint64_t window_count(struct log_window *w, uint64_t now_ns)
{
    if (now_ns >= w->until_ns)
        *w = (struct log_window){.until_ns = now_ns + LOG_WINDOW_NS, .previous = w->count};
    return ++w->count;
}

uint64_t log_window_add(struct log_window *w, uint64_t now_ns)
{
    return window_count(w, now_ns - now_ns % LOG_WINDOW_NS);
}

uint64_t log_window_due(struct log_window *w, uint64_t now_ns)
{
    if (window_count(w, now_ns) > 1)
        return 0;
    /* This is the first event of its one-second window, so the caller logs it. Return the number of
     * events since the last log line: the previous window's events, minus the one that was logged,
     * plus this one. That equals w->previous. */
    return w->previous ? w->previous : 1;
}

bool log_bucket_take(struct log_bucket *b, uint64_t now_ms, uint64_t every_ms, uint64_t burst)
{
    uint64_t spent_ms = (b->full_ms > now_ms ? b->full_ms - now_ms : 0) + every_ms;
    if (spent_ms > burst * every_ms)
        return false;
    b->full_ms = now_ms + spent_ms;
    return true;
}

static void report_counts(struct log_limit *r)
{
    struct log *log = r->env->log;
    for (size_t i = 0; i < r->n; i++) {
        const struct log_limit_kind *kind = &r->kinds[i];
        if (kind->more > 0 && r->action)
            log_warn(log, r->event, "user", BYTES(buf_slice(&kind->user)), r->method_field,
                     STR(kind->method), "action", STR(r->action), "more", U64(kind->more), "within",
                     NS(LOG_LIMIT_NS));
        else if (kind->more > 0)
            log_warn(log, r->event, "user", BYTES(buf_slice(&kind->user)), r->method_field,
                     STR(kind->method), "more", U64(kind->more), "within", NS(LOG_LIMIT_NS));
    }
    if (r->others > 0)
        log_warn(log, r->event, "more", U64(r->others), "within", NS(LOG_LIMIT_NS), "of",
                 STR("other users and methods"));
}

/* Timer callback. For each (user, method) pair, log the number of events that were suppressed since
 * the previous call. Remove the pairs that had none, so that their next event is logged
 * immediately. */
static void tick(struct timer *t)
{
    struct log_limit *r = CONTAINER_OF(t, struct log_limit, tick);
    size_t kept = 0;
    report_counts(r);
    for (size_t i = 0; i < r->n; i++) {
        struct log_limit_kind *kind = &r->kinds[i];
        if (kind->more == 0) {
            buf_fini(&kind->user);
            continue;
        }
        kind->more = 0;
        r->kinds[kept++] = *kind;
    }
    r->n = kept;
    r->others = 0;
    if (r->n > 0)
        env_after(r->env, &r->tick, LOG_LIMIT_NS);
}

void log_limit_init(struct log_limit *r, struct env *env, const char *event)
{
    *r =
        (struct log_limit){.env = env, .event = event, .method_field = "method", .tick.fire = tick};
}

void log_limit_fini(struct log_limit *r)
{
    timer_stop(r->env->timers, &r->tick);
    report_counts(r);
    for (size_t i = 0; i < r->n; i++)
        buf_fini(&r->kinds[i].user);
    r->n = 0;
}

bool log_limit_first(struct log_limit *r, struct slice user, const char *method)
{
    for (size_t i = 0; i < r->n; i++) {
        struct log_limit_kind *kind = &r->kinds[i];
        if (kind->method == method && slice_eq(buf_slice(&kind->user), user)) {
            kind->more++;
            return false;
        }
    }
    if (!timer_active(&r->tick))
        env_after(r->env, &r->tick, LOG_LIMIT_NS);
    if (r->n == LOG_LIMIT_KINDS) {
        r->others++;
        return false;
    }
    struct log_limit_kind *kind = &r->kinds[r->n++];
    *kind = (struct log_limit_kind){.method = method};
    buf_append_slice(&kind->user, user);
    return true;
}
