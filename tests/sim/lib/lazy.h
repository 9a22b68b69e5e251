/* lazy - reads a range in pieces while the world goes on, and checks the result. */
#ifndef MOAT_SIM_LIB_LAZY_H
#define MOAT_SIM_LIB_LAZY_H

#include "core/base/rng.h"
#include "db/mvcc/range.h"

struct lazy {
    bool open;
    struct kv_range range;
    struct buf got;
    struct buf want;
};

/* Open a range now and then, or read some bytes of the open one. Returns NULL, or what is wrong. */
const char *lazy_step(struct lazy *l, struct rng *rng, struct kv *kv, struct arena *a);
void lazy_close(struct lazy *l); /* harmless when closed */

#endif
