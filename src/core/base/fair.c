#include "core/base/fair.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

/* The maximum number of flows (per-origin queues) that fair_excess compares to find the largest
 * one. */
#define LOOK_AT 64u

struct fair_flow {
    uint64_t origin;
    struct list in_bucket;
    struct list active;
    struct list in_class;
    struct list items; /* oldest first; never empty */
    size_t bytes;
    size_t credit; /* bytes that the flow may still send in this round */
};

void fair_init(struct fair *f)
{
    list_init(&f->active);
    f->bytes = 0;
    for (size_t i = 0; i < FAIR_BUCKETS; i++)
        list_init(&f->buckets[i]);
    for (size_t i = 0; i < FAIR_CLASSES; i++)
        list_init(&f->classes[i]);
}

/* Set the number of bytes queued in the flow, and move the flow to the matching list in f->classes.
 * List i holds the flows whose size is at least 2^i and less than 2^(i+1). */
static void resize(struct fair *f, struct fair_flow *flow, size_t bytes)
{
    list_remove(&flow->in_class);
    flow->bytes = bytes;
    list_add_tail(&f->classes[63 - __builtin_clzll(bytes | 1)], &flow->in_class);
}

/* `origin` identifies a sender and is typically a pointer. Pointers differ mostly in their middle
 * bits, so mix the bits with Fibonacci hashing. */
static struct list *bucket_of(struct fair *f, uint64_t origin)
{
    _Static_assert(FAIR_BUCKETS == 64, "the six highest bits choose");
    return &f->buckets[origin * 0x9e3779b97f4a7c15u >> 58];
}

static struct fair_flow *flow_of(struct fair *f, uint64_t origin)
{
    struct list *bucket = bucket_of(f, origin);
    list_each (at, bucket) {
        struct fair_flow *flow = CONTAINER_OF(at, struct fair_flow, in_bucket);
        if (flow->origin == origin)
            return flow;
    }
    struct fair_flow *flow = mem_alloc(sizeof(*flow));
    *flow = (struct fair_flow){.origin = origin, .credit = FAIR_QUANTUM};
    list_init(&flow->items);
    list_init(&flow->in_class);
    list_add_tail(bucket, &flow->in_bucket);
    list_add_tail(&f->active, &flow->active);
    return flow;
}

void fair_push(struct fair *f, struct fair_item *item, uint64_t origin, size_t size)
{
    struct fair_flow *flow = flow_of(f, origin);
    item->flow = flow;
    item->size = size;
    list_add_tail(&flow->items, &item->link);
    resize(f, flow, flow->bytes + size);
    f->bytes += size;
}

struct fair_item *fair_first(struct fair *f)
{
    if (fair_empty(f))
        return NULL;
    for (;;) {
        struct fair_flow *flow = CONTAINER_OF(f->active.next, struct fair_flow, active);
        struct fair_item *item = CONTAINER_OF(flow->items.next, struct fair_item, link);
        if (flow->credit >= item->size)
            return item;
        /* The first item is larger than the number of bytes that the flow may still send (its
         * credit). Raise the credit, and move the flow to the end of the round-robin queue. */
        flow->credit += FAIR_QUANTUM;
        list_remove(&flow->active);
        list_add_tail(&f->active, &flow->active);
    }
}

struct fair_item *fair_excess(struct fair *f)
{
    size_t class = FAIR_CLASSES - 1;
    size_t seen = 0;
    if (fair_empty(f))
        return NULL;
    while (list_empty(&f->classes[class]))
        class --;
    struct fair_flow *most = CONTAINER_OF(f->classes[class].next, struct fair_flow, in_class);
    list_each (at, &f->classes[class]) {
        struct fair_flow *flow = CONTAINER_OF(at, struct fair_flow, in_class);
        if (flow->bytes > most->bytes)
            most = flow;
        if (++seen == LOOK_AT)
            break;
    }
    return CONTAINER_OF(most->items.prev, struct fair_item, link);
}

void fair_remove(struct fair *f, struct fair_item *item)
{
    struct fair_flow *flow = item->flow;
    must(flow && flow->bytes >= item->size);
    list_remove(&item->link);
    resize(f, flow, flow->bytes - item->size);
    flow->credit -= item->size < flow->credit ? item->size : flow->credit;
    f->bytes -= item->size;
    item->flow = NULL;
    if (!list_empty(&flow->items))
        return;
    list_remove(&flow->active);
    list_remove(&flow->in_bucket);
    list_remove(&flow->in_class);
    free(flow);
}

void fair_check(const struct fair *f)
{
    size_t bytes = 0;
    list_each (at, &f->active) {
        const struct fair_flow *flow = CONTAINER_OF(at, struct fair_flow, active);
        must(!list_empty(&flow->items) && !list_empty(&flow->in_bucket));
        bytes += flow->bytes;
    }
    must(bytes == f->bytes);
}
