/* A check has three steps: the worker reads the files, the event loop logs in, and the worker
 * records the result. The same worker installs new certificates, so it never reads half of them. */
#include "server/sshd/watch.h"

#include "core/base/log.h"
#include "core/base/mem.h"
#include "core/base/metric.h"

#define NO_FORWARDING_S 30u /* each of these checks is a whole login */

static struct own_sshd_watch *watch_of(struct job *job)
{
    return CONTAINER_OF(job, struct own_sshd_watch, job);
}

static void work(struct own_sshd_watch *w, void (*run)(struct job *), void (*done)(struct job *))
{
    w->working = true;
    w->job = (struct job){.run = run, .done = done};
    worker_submit(io_loop_env(w->loop)->workers, QUEUE_FILES, &w->job);
}

static void report(struct own_sshd_watch *w, enum own_sshd_state state)
{
    struct env *env = io_loop_env(w->loop);
    if (state == w->reported)
        return;
    if (state > OWN_SSHD_OK)
        log_warn(env->log, "sshd.check_failed", "state", STR(own_sshd_state_name(state)), "why",
                 STR(w->check.why), "effect",
                 STR("members and clients cannot open new connections to this member; run `moat "
                     "doctor` as root on this machine"));
    if (state == OWN_SSHD_OK && w->reported != OWN_SSHD_UNKNOWN) {
        log_info(env->log, "sshd.check_passed", "what", STR("sshd admits the members again"));
        w->on_repaired(w);
    }
    w->reported = state;
}

static unsigned delay_s(const struct own_sshd_watch *w, enum own_sshd_state state)
{
    if (w->unrecorded)
        return OWN_SSHD_PAUSE_S;
    if (w->again)
        return 0;
    if (state == OWN_SSHD_NO_FORWARDING)
        return NO_FORWARDING_S;
    return state > OWN_SSHD_OK || w->check.postponed ? OWN_SSHD_SOON_S : OWN_SSHD_INTERVAL_S;
}

static void finish(struct own_sshd_watch *w)
{
    enum own_sshd_state state = w->check.state;
    /* sshd was found at the guessed address before, so it has stopped. */
    if (state == OWN_SSHD_UNKNOWN && w->needs_login && w->has_passed)
        state = OWN_SSHD_UNREACHABLE;
    /* sshd closes its port for a moment when it reloads. */
    if (state != OWN_SSHD_UNREACHABLE || w->previous == state)
        report(w, state);
    w->previous = state;
    w->has_passed |= state == OWN_SSHD_OK;
    own_sshd_fini(&w->check);
    env_after(io_loop_env(w->loop), &w->timer, (uint64_t)delay_s(w, state) * NS_PER_S);
}

static void record(struct job *job)
{
    watch_of(job)->unrecorded = !own_sshd_record(&watch_of(job)->check);
}

static void on_recorded(struct job *job)
{
    struct own_sshd_watch *w = watch_of(job);
    w->working = false;
    if (w->loop)
        finish(w);
}

static void on_checked(struct own_sshd_check *c)
{
    work(CONTAINER_OF(c, struct own_sshd_watch, check), record, on_recorded);
}

static void prepare(struct job *job)
{
    watch_of(job)->unrecorded = false;
    watch_of(job)->needs_login = own_sshd_prepare(&watch_of(job)->check);
}

static void on_prepared(struct job *job)
{
    struct own_sshd_watch *w = watch_of(job);
    w->working = false;
    if (w->loop && w->needs_login)
        own_sshd_log_in(&w->check, w->loop);
    else if (w->loop)
        finish(w);
}

static void on_timer(struct timer *t)
{
    struct own_sshd_watch *w = CONTAINER_OF(t, struct own_sshd_watch, timer);
    w->again = false;
    w->check = w->settings;
    w->check.done = on_checked;
    work(w, prepare, on_prepared);
}

void own_sshd_watch_start(struct own_sshd_watch *w, struct io_loop *loop,
                          const struct own_sshd_check *member,
                          void (*on_repaired)(struct own_sshd_watch *w))
{
    if (w->timer.fire)
        return;
    *w = (struct own_sshd_watch){
        .loop = loop, .settings = *member, .on_repaired = on_repaired, .timer.fire = on_timer};
    env_after(io_loop_env(loop), &w->timer, (uint64_t)OWN_SSHD_SOON_S * NS_PER_S);
}

void own_sshd_watch_hurry(struct own_sshd_watch *w)
{
    w->again = true;
    if (w->loop && timer_active(&w->timer) && !w->unrecorded)
        env_after(io_loop_env(w->loop), &w->timer, 0);
}

void own_sshd_watch_metrics(const struct own_sshd_watch *w, struct buf *out)
{
    if (w->reported == OWN_SSHD_UNKNOWN)
        return;
    AUTO(mem_free_at) char *label = mem_printf("state=\"%s\"", own_sshd_state_name(w->reported));
    metric_family(out, OWN_SSHD_METRIC, METRIC_GAUGE,
                  "1 for the result of the member's last login to its own sshd.");
    metric_sample(out, OWN_SSHD_METRIC, label, 1);
}

void own_sshd_watch_stop(struct own_sshd_watch *w)
{
    if (!w->loop)
        return;
    struct env *env = io_loop_env(w->loop);
    w->loop = NULL;
    while (w->working)
        worker_drain(env->workers, QUEUE_FILES);
    timer_stop(env->timers, &w->timer);
    own_sshd_fini(&w->check);
}
