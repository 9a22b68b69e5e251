#include "core/env/log_limit.h"

#include "core/base/log.h"

static void tell(struct log_limit *r)
{
    struct log *log = r->env->log;
    for (size_t i = 0; i < r->n; i++) {
        const struct log_limit_kind *kind = &r->kinds[i];
        if (kind->more > 0)
            log_warn(log, r->event, "user", BYTES(buf_slice(&kind->user)), "method",
                     STR(kind->method), "more", U64(kind->more), "within", NS(LOG_LIMIT_NS));
    }
    if (r->others > 0)
        log_warn(log, r->event, "more", U64(r->others), "within", NS(LOG_LIMIT_NS), "of",
                 STR("other users and methods"));
}

/* Report the repeated events and keep counting them; forget those without repeats, so that the next
 * one is logged at once. */
static void tick(struct timer *t)
{
    struct log_limit *r = CONTAINER_OF(t, struct log_limit, tick);
    size_t kept = 0;
    tell(r);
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
    *r = (struct log_limit){.env = env, .event = event, .tick.fire = tick};
}

void log_limit_fini(struct log_limit *r)
{
    timer_stop(r->env->timers, &r->tick);
    tell(r);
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
