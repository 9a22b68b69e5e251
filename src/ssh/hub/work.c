/* Each account's job queue, for parsing its files and checking keys, sessions and endpoints against
 * them. An account's jobs run one at a time, so its keys never change during a job. Accounts are
 * served round-robin on the event loop, and slow work runs on a thread. */
#include "ssh/hub/inner.h"

#include <stdlib.h>

static struct hub_job *job_of(struct list *link)
{
    return CONTAINER_OF(link, struct hub_job, link);
}

static void make_runnable(struct account *a)
{
    struct hub *hub = a->hub;
    list_add_tail(&hub->runnable, &a->in_runnable);
    if (!timer_active(&hub->work))
        env_after(hub->env, &hub->work, 0);
}

static void on_thread(struct lookup *l)
{
    struct hub_job *job = CONTAINER_OF(l, struct account, thread)->running;
    job->run(job);
}

static void on_returned(struct lookup *l)
{
    make_runnable(CONTAINER_OF(l, struct account, thread));
}

static void keep(struct lookup *l)
{
    (void)l; /* nothing to free: `l` is embedded in struct account */
}

static void take_step(struct account *a)
{
    static const struct lookup_kind kind = {on_thread, on_returned, keep};
    struct hub *hub = a->hub;
    struct hub_job *job = job_of(a->jobs.next);
    list_remove(&a->in_runnable);
    job->has_begun = true;
    enum job_next next = job->step(job);
    if (next == JOB_RUN_ON_THREAD) {
        a->running = job;
        a->thread = (struct lookup){&kind, {.is_job = true}};
        lookup_begin(hub->loop, &a->thread);
        return;
    }
    if (next == JOB_RUN_HERE)
        job->run(job);
    if (next == JOB_DONE) {
        list_remove(&job->link);
        free(job);
    }
    if (!list_empty(&a->jobs)) {
        make_runnable(a);
        return;
    }
    hub->busy_accounts--;
    account_drop(a);
}

static void on_work(struct timer *t)
{
    struct hub *hub = CONTAINER_OF(t, struct hub, work);
    uint64_t until_ns = env_now_ns(hub->env) + HUB_SLICE_US * 1000ull;
    while (!list_empty(&hub->runnable) && env_now_ns(hub->env) < until_ns)
        take_step(CONTAINER_OF(hub->runnable.next, struct account, in_runnable));
    if (list_empty(&hub->runnable))
        timer_stop(hub->env->timers, t);
    else
        env_after(hub->env, t, 0);
}

void work_init(struct hub *hub)
{
    list_init(&hub->runnable);
    hub->work.fire = on_work;
}

void work_add(struct account *a, struct hub_job *job)
{
    bool was_idle = list_empty(&a->jobs);
    list_add_tail(&a->jobs, &job->link);
    if (!was_idle)
        return;
    a->refs++;
    a->hub->busy_accounts++;
    make_runnable(a);
}

void work_add_urgent(struct account *a, struct hub_job *job)
{
    job->is_urgent = true;
    if (list_empty(&a->jobs)) {
        work_add(a, job);
        return;
    }
    /* Insert after the job in progress. That job may be second in the list, if work_add_before has
     * put another job in front of it. */
    struct list *after = a->jobs.next;
    if (after->next != &a->jobs && job_of(after->next)->has_begun)
        after = after->next;
    /* Let one ordinary job, such as a login, run between two urgent jobs. Otherwise key files that
     * change constantly would block all logins. */
    if (after->next != &a->jobs && job_of(after)->is_urgent)
        after = after->next;
    list_add_tail(after->next, &job->link);
}

void work_add_before(struct hub_job *later, struct hub_job *job)
{
    list_add_tail(&later->link, &job->link);
}

bool work_is_done(void *hub)
{
    return ((const struct hub *)hub)->busy_accounts == 0;
}
