#include "server/v3/passwords.h"

#include <stdatomic.h>

void password_job_init(struct password_job *j, struct api *a, const struct password_job_ops *ops)
{
    *j = (struct password_job){.ops = ops, .api = a};
    a->pool_jobs++;
}

void password_job_fini(struct password_job *j)
{
    j->api->pool_jobs--;
}

static struct password_job *job_of(struct user_queue_item *item)
{
    return CONTAINER_OF(item, struct password_job, item);
}

static void reject(struct password_job *j, enum etcd_error e, const char *explain)
{
    j->ops->reject(j, e, explain);
}

static void hash_next(struct api *a)
{
    while (a->passwords_now < API_PASSWORDS_CONCURRENT) {
        struct user_queue_item *item = user_queue_next(&a->passwords);
        if (!item)
            return;
        struct password_job *j = job_of(item);
        if (j->ops->gone(j)) { /* the client is gone, so skip the hashing */
            reject(j, ETCD_CANCELED, NULL);
            continue;
        }
        a->passwords_now++;
        j->hashes = true;
        password_job_run(j, j->work, j->then);
    }
}

/* Drop jobs whose client is gone, to make room for others. */
static void drop_gone(struct api *a)
{
    list_each (at, &a->passwords.waiting) {
        struct password_job *j = job_of(CONTAINER_OF(at, struct user_queue_item, link));
        if (!j->ops->gone(j))
            continue;
        user_queue_remove(&a->passwords, &j->item);
        reject(j, ETCD_CANCELED, NULL);
    }
}

void password_job_wait(struct password_job *j, struct slice user, uint64_t origin,
                       void (*work)(struct password_job *j), void (*then)(struct password_job *j))
{
    struct api *a = j->api;
    j->work = work;
    j->then = then;
    user_queue_add(&a->passwords, &j->item, user, origin);
    if (a->pool_jobs > API_PASSWORDS_MAX)
        drop_gone(a);
    struct user_queue_item *excess =
        a->pool_jobs > API_PASSWORDS_MAX ? user_queue_excess(&a->passwords) : NULL;
    if (excess)
        reject(job_of(excess), ETCD_REQUEST_TOO_MANY_REQUESTS,
               "too many password checks are queued: try again");
    hash_next(a);
}

static void pool_run(struct job *job)
{
    struct password_job *j = CONTAINER_OF(job, struct password_job, job);
    if (!atomic_load(&j->api->closing)) /* skip at shutdown: hashing may take minutes */
        j->work(j);
}

static void pool_done(struct job *job)
{
    struct password_job *j = CONTAINER_OF(job, struct password_job, job);
    struct api *a = j->api;
    if (j->hashes)
        a->passwords_now--;
    j->hashes = false;
    if (atomic_load(&a->closing)) {
        reject(j, ETCD_STOPPED, NULL);
        return;
    }
    j->then(j);
    hash_next(a);
}

void password_job_run(struct password_job *j, void (*work)(struct password_job *j),
                      void (*then)(struct password_job *j))
{
    j->work = work;
    j->then = then;
    j->job = (struct job){.run = pool_run, .done = pool_done};
    worker_submit(j->api->opt.env->workers, QUEUE_POOL, &j->job);
}

void api_stop_passwords(struct api *a)
{
    for (struct user_queue_item *item; (item = user_queue_next(&a->passwords));)
        reject(job_of(item), ETCD_STOPPED, NULL);
}
