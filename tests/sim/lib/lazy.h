/* lazy - reads a key range in pieces while the simulation continues, and checks the result. */
#ifndef MOAT_SIM_LIB_LAZY_H
#define MOAT_SIM_LIB_LAZY_H

#include "core/base/rng.h"
#include "db/mvcc/range.h"

struct lazy {
    bool open;
    struct kv_range range;
    struct kv_load load;
    struct buf got;
    struct buf want;
};

/* Occasionally start reading a range, or read more bytes of the open range. Returns NULL, or a
 * description of the violation. */
const char *lazy_step(struct lazy *l, struct rng *rng, struct kv *kv, struct arena *a);
void lazy_close(struct lazy *l); /* does nothing if no range is open */

#endif
