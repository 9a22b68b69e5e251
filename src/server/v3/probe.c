#include "server/v3/probe.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "server/v3/inner.h"

#include <stdlib.h>

struct probe {
    struct list link;
    struct rpc_http_request *req;
    probe_answer_fn *answer;
    void *arg;
    uint64_t due_ns;
};

static struct probe *oldest(const struct api *a)
{
    const struct list *waiting = &a->probes.waiting;
    return list_empty(waiting) ? NULL : CONTAINER_OF(waiting->next, struct probe, link);
}

static void finish_oldest(struct api *a, enum etcd_error read)
{
    struct list *first = list_pop(&a->probes.waiting);
    must(first);
    struct probe *p = CONTAINER_OF(first, struct probe, link);
    p->answer(p->arg, p->req, read);
    free(p);
}

static void finish_all(struct api *a, enum etcd_error read)
{
    timer_stop(a->opt.env->timers, &a->probes.limit);
    while (oldest(a))
        finish_oldest(a, read);
}

static void on_limit(struct timer *t)
{
    struct api *a = CONTAINER_OF(t, struct api, probes.limit);
    uint64_t now = env_now_ns(a->opt.env);
    while (oldest(a) && oldest(a)->due_ns <= now)
        finish_oldest(a, ETCD_TIMEOUT);
    if (oldest(a))
        env_after(a->opt.env, t, oldest(a)->due_ns - now);
}

/* Answer all waiting health checks with the result of their shared linearizable read. If the read
 * timed out, do not answer, because some checks may have arrived only just before the timeout.
 * probes_turn then starts a new read for them. */
static void on_read(struct member_read *read, enum rc rc)
{
    struct api *a = CONTAINER_OF(read, struct api, probes.read);
    a->probes.reading = false;
    if (rc != RC_TIMEOUT)
        finish_all(a, rc == RC_OK ? ETCD_OK : ETCD_STOPPED);
}

void probes_init(struct api *a)
{
    list_init(&a->probes.waiting);
    a->probes.limit.fire = on_limit;
    a->probes.read.done = on_read;
}

void probes_turn(struct api *a)
{
    if (!oldest(a) || a->probes.reading || member_service(a->member) != MEMBER_SERVES_ALL)
        return;
    a->probes.reading = true;
    member_read(a->member, &a->probes.read);
}

void probes_stop(struct api *a)
{
    member_read_cancel(&a->probes.read);
    a->probes.reading = false;
    finish_all(a, ETCD_STOPPED);
}

void probe_begin(struct api *a, struct rpc_http_request *req, probe_answer_fn *answer, void *arg)
{
    const uint64_t wait_ns = (uint64_t)PROBE_WAIT_MS_MAX * NS_PER_MS;
    struct probe *p = mem_zalloc(sizeof(*p));
    *p = (struct probe){
        .req = req, .answer = answer, .arg = arg, .due_ns = env_now_ns(a->opt.env) + wait_ns};
    req->user = p;
    list_add_tail(&a->probes.waiting, &p->link);
    if (!timer_active(&a->probes.limit))
        env_after(a->opt.env, &a->probes.limit, wait_ns);
    probes_turn(a);
}

void probe_closed(void *arg, struct rpc_http_request *req)
{
    struct probe *p = req->user;
    (void)arg;
    list_remove(&p->link);
    free(p);
}
