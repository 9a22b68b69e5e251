/* fair - a fair queue: nobody waits long because others have queued much.
 *
 * Items come from origins (connections), which take turns of FAIR_QUANTUM bytes; what one does not
 * use is kept for its next turn. So a connection that sends little waits little, beside others that
 * send all they can. This is deficit round robin (M. Shreedhar and G. Varghese, 1995). */
#ifndef MOAT_CORE_BASE_FAIR_H
#define MOAT_CORE_BASE_FAIR_H

#include "core/base/list.h"

#include <stdint.h>

#define FAIR_BUCKETS 64u
#define FAIR_QUANTUM (64u << 10) /* bytes */
#define FAIR_CLASSES 64u

struct fair_flow; /* what waits of one origin */

struct fair_item { /* embedded in what waits */
    struct list link;
    struct fair_flow *flow;
    size_t size;
};

struct fair {                          /* takes no memory of its own while it is empty */
    struct list buckets[FAIR_BUCKETS]; /* the flows by a hash of their origins … */
    struct list active;                /* … in turn … */
    struct list classes[FAIR_CLASSES]; /* … and by the highest bit of their bytes */
    size_t bytes;                      /* of all that waits */
};

void fair_init(struct fair *f);
void fair_push(struct fair *f, struct fair_item *item, uint64_t origin, size_t size);
/* The item whose turn it is; NULL: the queue is empty. It stays the same until something is pushed
 * or removed. */
struct fair_item *fair_first(struct fair *f);
/* The newest item of the origin with the most bytes, or, of very many, one with more than half as
 * many; NULL: the queue is empty. */
struct fair_item *fair_excess(struct fair *f);
void fair_remove(struct fair *f, struct fair_item *item);
void fair_check(const struct fair *f);

static inline bool fair_empty(const struct fair *f)
{
    return list_empty(&f->active);
}

#endif
