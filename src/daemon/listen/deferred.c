#include "daemon/listen/deferred.h"

#include "core/base/mem.h"

#include <stdlib.h>

struct deferred {
    struct layer layer;
    struct layer *above; /* NULL: it waits */
    struct list item;
    struct layer *(*make)(void *arg);
    void *arg;
    struct buf early;
};

static struct deferred *of(struct layer *l)
{
    return CONTAINER_OF(l, struct deferred, layer);
}

static void make_above(struct deferred *d)
{
    list_remove(&d->item);
    d->above = d->make(d->arg);
    d->above->below = d->layer.below;
}

static enum rc deferred_feed(struct layer *l, struct slice in)
{
    struct deferred *d = of(l);
    if (d->above)
        return d->above->ops->feed(d->above, in);
    buf_append_slice(&d->early, in);
    l->below->pause(l->below, true);
    return RC_OK;
}

static enum rc deferred_emit(struct layer *l, struct buf *out, size_t max)
{
    struct deferred *d = of(l);
    return d->above ? d->above->ops->emit(d->above, out, max) : RC_OK;
}

static bool deferred_pending(const struct layer *l)
{
    const struct deferred *d = (const void *)((const char *)l - offsetof(struct deferred, layer));
    return d->above && d->above->ops->pending(d->above);
}

static void deferred_close(struct layer *l, enum rc why)
{
    struct deferred *d = of(l);
    if (!d->above)
        make_above(d);
    d->above->ops->close(d->above, why);
    buf_fini(&d->early);
    free(d);
}

/* A connection with early bytes is paused, so this one has sent none. */
static void deferred_ended(struct layer *l)
{
    struct deferred *d = of(l);
    if (!d->above)
        make_above(d);
    d->above->ops->ended(d->above);
}

struct layer *deferred_new(struct list *queue, struct layer *(*make)(void *arg), void *arg)
{
    static const struct layer_ops ops = {deferred_feed, deferred_emit, deferred_pending,
                                         deferred_close, deferred_ended};
    struct deferred *d = mem_alloc(sizeof(*d));
    *d = (struct deferred){.layer.ops = &ops, .make = make, .arg = arg};
    list_add_tail(queue, &d->item);
    return &d->layer;
}

void deferred_release(struct list *queue)
{
    while (!list_empty(queue)) {
        struct deferred *d = CONTAINER_OF(queue->next, struct deferred, item);
        struct layer_below *below = d->layer.below;
        make_above(d);
        if (d->early.n == 0)
            continue;
        below->pause(below, false);
        if (d->above->ops->feed(d->above, buf_slice(&d->early)) != RC_OK)
            below->finish(below);
        buf_fini(&d->early);
        below->wake(below);
    }
}
