#include "etcd/rpc/admission.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define POLL_NS ((uint64_t)200 * NS_PER_MS)

static bool has_room(const struct admission *in, size_t bytes)
{
    return in->bytes == 0 || in->bytes + bytes <= ADMISSION_BYTES_MAX;
}

static void open_item(struct admission *in, struct admission_item *i)
{
    i->open = true;
    i->counted = i->bytes;
    in->bytes += i->counted;
    i->due_ns = env_now_ns(in->env) +
                (ADMISSION_MS + i->bytes / ADMISSION_BYTES_PER_MS) * (uint64_t)NS_PER_MS;
    list_add_tail(&in->coming, &i->coming);
}

static void uncount(struct admission *in, struct admission_item *i)
{
    in->bytes -= i->counted;
    i->counted = 0;
    list_remove(&i->coming);
}

static void admit_waiting(struct admission *in)
{
    struct fair_item *next;
    while ((next = fair_first(&in->waiting)) && has_room(in, next->size)) {
        struct admission_item *i = CONTAINER_OF(next, struct admission_item, fair);
        fair_remove(&in->waiting, next);
        open_item(in, i);
        i->on_admitted(i->arg);
    }
}

/* Large requests share a memory limit, and wait in a queue when it is reached. If an admitted
 * request has not fully arrived by its deadline, stop counting it towards the limit, so that a slow
 * client cannot block the queue. */
static void expire_late(struct timer *t)
{
    struct admission *in = CONTAINER_OF(t, struct admission, expire_late);
    uint64_t now = env_now_ns(in->env);
    list_each (at, &in->coming) {
        struct admission_item *i = CONTAINER_OF(at, struct admission_item, coming);
        if (i->due_ns <= now)
            uncount(in, i);
    }
    admit_waiting(in);
    if (!fair_empty(&in->waiting))
        env_after(in->env, t, POLL_NS);
}

void admission_init(struct admission *in, struct env *env)
{
    *in = (struct admission){.env = env, .expire_late.fire = expire_late};
    fair_init(&in->waiting);
    list_init(&in->coming);
}

void admission_fini(struct admission *in)
{
    must(in->bytes == 0 && fair_empty(&in->waiting) && list_empty(&in->coming));
    timer_stop(in->env->timers, &in->expire_late);
}

struct admission_item *admission_item_new(void (*on_admitted)(void *arg), void *arg, size_t bytes)
{
    struct admission_item *i = mem_zalloc(sizeof(*i));
    i->on_admitted = on_admitted;
    i->arg = arg;
    i->bytes = bytes;
    list_init(&i->coming);
    return i;
}

bool admission_ask(struct admission *in, struct admission_item *i, uint64_t origin)
{
    if (fair_empty(&in->waiting) && has_room(in, i->bytes)) {
        open_item(in, i);
        return true;
    }
    fair_push(&in->waiting, &i->fair, origin, i->bytes);
    if (!timer_active(&in->expire_late))
        env_after(in->env, &in->expire_late, POLL_NS);
    return false;
}

void admission_arrived(struct admission_item *i)
{
    list_remove(&i->coming);
}

void admission_leave(struct admission *in, struct admission_item *i)
{
    if (i->open)
        uncount(in, i);
    else if (i->fair.flow)
        fair_remove(&in->waiting, &i->fair);
    free(i);
    admit_waiting(in);
}
