#include "db/member/waiting.h"

#include "core/base/must.h"

const struct waiting_limits waiting_defaults = {.bytes_max = WAITING_BYTES_MAX,
                                                .small = WAITING_SMALL,
                                                .log_large = WAITING_LOG_LARGE,
                                                .log_small = WAITING_LOG_SMALL,
                                                .store_large = WAITING_STORE_LARGE,
                                                .store_small = WAITING_STORE_SMALL,
                                                .withheld = WAITING_WITHHELD};

void waiting_init(struct waiting *w, const struct waiting_limits *limits)
{
    w->limits = limits;
    fair_init(&w->small);
    fair_init(&w->large);
    list_init(&w->by_age);
    w->again = &w->by_age;
}

static struct fair *queue_of(struct waiting *w, size_t bytes)
{
    return bytes <= w->limits->small ? &w->small : &w->large;
}

static bool has_room(const struct waiting_limits *l, size_t bytes, struct waiting_load load)
{
    bool small = bytes <= l->small;
    return load.log < (small ? l->log_small : l->log_large) &&
           load.store < (small ? l->store_small : l->store_large);
}

bool waiting_may_pass(const struct waiting *w, size_t bytes, struct waiting_load load)
{
    const struct fair *queue = bytes <= w->limits->small ? &w->small : &w->large;
    return fair_empty(queue) && has_room(w->limits, bytes, load);
}

void waiting_add(struct waiting *w, struct waiter *waiter, uint64_t origin)
{
    size_t bytes = waiter->entry.n;
    fair_push(queue_of(w, bytes), &waiter->fair, origin, bytes);
    list_add_tail(&w->by_age, &waiter->by_age);
}

void waiting_add_again(struct waiting *w, struct waiter *waiter, uint64_t origin)
{
    waiting_add(w, waiter, origin);
    list_remove(&waiter->by_age);
    list_add_tail(w->again->next, &waiter->by_age);
    w->again = &waiter->by_age;
}

static struct waiter *take(struct waiting *w, struct waiter *waiter)
{
    fair_remove(queue_of(w, waiter->fair.size), &waiter->fair);
    if (w->again == &waiter->by_age)
        w->again = waiter->by_age.prev;
    list_remove(&waiter->by_age);
    return waiter;
}

struct waiter *waiting_next(struct waiting *w, struct waiting_load load)
{
    struct fair *queues[] = {&w->small, &w->large};
    for (size_t i = 0; i < ARRAY_LEN(queues); i++) {
        struct fair_item *item = fair_first(queues[i]);
        if (item && has_room(w->limits, item->size, load))
            return take(w, CONTAINER_OF(item, struct waiter, fair));
    }
    return NULL;
}

struct waiter *waiting_excess(struct waiting *w)
{
    if (w->small.bytes + w->large.bytes <= w->limits->bytes_max)
        return NULL;
    struct fair *most = w->large.bytes >= w->small.bytes ? &w->large : &w->small;
    return take(w, CONTAINER_OF(fair_excess(most), struct waiter, fair));
}

struct waiter *waiting_pick(struct waiting *w, bool (*is)(struct waiter *waiter))
{
    list_each (item, &w->by_age) {
        struct waiter *waiter = CONTAINER_OF(item, struct waiter, by_age);
        if (is(waiter))
            return take(w, waiter);
    }
    return NULL;
}

struct waiter *waiting_any(struct waiting *w)
{
    return waiting_empty(w) ? NULL : take(w, CONTAINER_OF(w->by_age.next, struct waiter, by_age));
}

struct waiter *waiting_old(struct waiting *w, bool (*old)(void *arg, struct waiter *waiter),
                           void *arg)
{
    if (waiting_empty(w))
        return NULL;
    struct waiter *waiter = CONTAINER_OF(w->by_age.next, struct waiter, by_age);
    return old(arg, waiter) ? take(w, waiter) : NULL;
}

void waiting_check(const struct waiting *w)
{
    fair_check(&w->small);
    fair_check(&w->large);
    must(waiting_empty(w) == (fair_empty(&w->small) && fair_empty(&w->large)));
}
