#include "daemon/listen/deferred.h"

#include "core/base/mem.h"

#include <stdlib.h>

struct deferred {
    struct deferred_layer held;
    struct list item;
    struct layer *(*make)(void *arg);
    void *arg;
};

static struct deferred *of(struct layer *l)
{
    return CONTAINER_OF(l, struct deferred, held.layer);
}

static void make_above(struct deferred *d)
{
    list_remove(&d->item);
    d->held.above = d->make(d->arg);
    d->held.above->below = d->held.layer.below;
}

enum rc deferred_feed(struct layer *l, struct slice in)
{
    struct deferred_layer *d = CONTAINER_OF(l, struct deferred_layer, layer);
    if (d->above)
        return d->above->ops->feed(d->above, in);
    buf_append_slice(&d->early, in);
    l->below->pause(l->below, true);
    return RC_OK;
}

enum rc deferred_emit(struct layer *l, struct buf *out, size_t max)
{
    struct deferred_layer *d = CONTAINER_OF(l, struct deferred_layer, layer);
    return d->above ? d->above->ops->emit(d->above, out, max) : RC_OK;
}

bool deferred_pending(const struct layer *l)
{
    const struct deferred_layer *d = (const void *)l; /* `layer` is the struct's first member */
    return d->above && d->above->ops->pending(d->above);
}

static void deferred_close(struct layer *l, enum rc why)
{
    struct deferred *d = of(l);
    if (!d->held.above)
        make_above(d);
    d->held.above->ops->close(d->held.above, why);
    buf_fini(&d->held.early);
    free(d);
}

/* Pass the end of input to the next protocol layer. The buffer of received bytes is always empty
 * here: the connection is read, and its end detected, only while that buffer is empty. */
static void deferred_ended(struct layer *l)
{
    struct deferred *d = of(l);
    if (!d->held.above)
        make_above(d);
    d->held.above->ops->ended(d->held.above);
}

struct layer *deferred_new(struct list *queue, struct layer *(*make)(void *arg), void *arg)
{
    static const struct layer_ops ops = {deferred_feed, deferred_emit, deferred_pending,
                                         deferred_close, deferred_ended};
    struct deferred *d = mem_alloc(sizeof(*d));
    *d = (struct deferred){.held.layer.ops = &ops, .make = make, .arg = arg};
    list_add_tail(queue, &d->item);
    return &d->held.layer;
}

void deferred_release(struct list *queue)
{
    while (!list_empty(queue)) {
        struct deferred *d = CONTAINER_OF(queue->next, struct deferred, item);
        struct layer_below *below = d->held.layer.below;
        make_above(d);
        if (d->held.early.n == 0)
            continue;
        below->pause(below, false);
        if (d->held.above->ops->feed(d->held.above, buf_slice(&d->held.early)) != RC_OK)
            below->finish(below);
        buf_fini(&d->held.early);
        below->wake(below);
    }
}
