/* fair - a fair queue, in which one busy connection cannot delay the others for long.
 *
 * Each item has an origin, usually a connection. Origins are served in turn, FAIR_QUANTUM bytes at
 * a time, and an unused allowance carries over to the next turn. A connection that sends little
 * therefore waits only briefly, even if others send all they can. The algorithm is deficit round
 * robin (M. Shreedhar and G. Varghese, 1995). */
#ifndef MOAT_CORE_BASE_FAIR_H
#define MOAT_CORE_BASE_FAIR_H

#include "core/base/list.h"

#include <stdint.h>

#define FAIR_BUCKETS 64u
#define FAIR_QUANTUM (64u << 10) /* bytes that one origin may send per round */
#define FAIR_CLASSES 64u

struct fair_flow; /* the queued items of one origin */

struct fair_item { /* embedded in each queued object */
    struct list link;
    struct fair_flow *flow;
    size_t size;
};

struct fair {                          /* allocates no memory while it is empty */
    struct list buckets[FAIR_BUCKETS]; /* hash table of the per-origin queues */
    struct list active;                /* the per-origin queues, in round-robin order */
    /* the per-origin queues, grouped by the log2 of their size in bytes */
    struct list classes[FAIR_CLASSES];
    size_t bytes; /* total size of the queued items */
};

void fair_init(struct fair *f);
void fair_push(struct fair *f, struct fair_item *item, uint64_t origin, size_t size);
/* Return the next item to serve, or NULL if the queue is empty. The result stays the same until an
 * item is pushed or removed. */
struct fair_item *fair_first(struct fair *f);
/* Return the newest item of the origin with the most queued bytes, or NULL if the queue is empty.
 * With very many origins the choice is approximate, but the chosen origin always has more than half
 * as many bytes as the largest. */
struct fair_item *fair_excess(struct fair *f);
void fair_remove(struct fair *f, struct fair_item *item);
void fair_check(const struct fair *f);

static inline bool fair_empty(const struct fair *f)
{
    return list_empty(&f->active);
}

#endif
