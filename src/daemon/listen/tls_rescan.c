#include "daemon/listen/tls_rescan.h"

#include "daemon/listen/deferred.h"

static void run(struct job *job)
{
    struct tls_rescan *r = CONTAINER_OF(job, struct tls_rescan, job);
    r->ops->read(r);
}

static void on_done(struct job *job)
{
    struct tls_rescan *r = CONTAINER_OF(job, struct tls_rescan, job);
    timer_stop(r->env->timers, &r->deadline);
    r->busy = false;
    r->ops->apply(r);
    deferred_release(&r->waiting);
    for (struct list *item; (item = list_pop(&r->waiting_next));)
        list_add_tail(&r->waiting, item);
    if (r->again)
        tls_rescan_request(r);
}

static void on_deadline(struct timer *t)
{
    struct tls_rescan *r = CONTAINER_OF(t, struct tls_rescan, deadline);
    r->ops->overdue(r);
    deferred_release(&r->waiting);
    deferred_release(&r->waiting_next);
}

void tls_rescan_init(struct tls_rescan *r, struct env *env, const struct tls_rescan_ops *ops)
{
    *r = (struct tls_rescan){.ops = ops, .env = env, .deadline.fire = on_deadline};
    list_init(&r->waiting);
    list_init(&r->waiting_next);
}

void tls_rescan_request(struct tls_rescan *r)
{
    r->again = r->busy;
    if (r->busy)
        return;
    r->busy = true;
    r->begun_ns = env_now_ns(r->env);
    r->ops->prepare(r);
    env_after(r->env, &r->deadline, TLS_RESCAN_WAIT_MS * (uint64_t)NS_PER_MS);
    r->job = (struct job){.run = run, .done = on_done};
    worker_submit(r->env->workers, QUEUE_FILES, &r->job);
}

struct layer *tls_rescan_admit(struct tls_rescan *r, struct layer *(*make)(void *arg), void *arg)
{
    bool fresh = env_now_ns(r->env) - r->begun_ns < TLS_RESCAN_FRESH_MS * (uint64_t)NS_PER_MS;
    bool overdue = r->busy && !timer_active(&r->deadline);
    if (overdue || (fresh && !r->busy))
        return make(arg);
    if (!fresh)
        tls_rescan_request(r);
    return deferred_new(r->again ? &r->waiting_next : &r->waiting, make, arg);
}

void tls_rescan_drain(struct tls_rescan *r)
{
    while (r->busy)
        worker_drain(r->env->workers, QUEUE_FILES);
}
