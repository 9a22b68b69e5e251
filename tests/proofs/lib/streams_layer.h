/* streams_layer - the neighbours of a protocol layer (core/env/layer.h), and its timers. */
#ifndef PROOFS_LIB_STREAMS_LAYER_H
#define PROOFS_LIB_STREAMS_LAYER_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/env/env.h"
#include "core/env/layer.h"

static enum rc above_feed(struct layer *l, struct slice in)
{
    CHECK(is_slice(in));
    return ANY(enum rc);
}

static bool above_pending(const struct layer *l)
{
    return any_bool();
}

static void below_wake(struct layer_below *b)
{
}

static uint64_t any_time(struct clock *c)
{
    return ANY(uint64_t);
}

static const struct layer_ops above_ops = {.feed = above_feed, .pending = above_pending};
static struct layer layer_above = {.ops = &above_ops};
static struct layer_below layer_below = {.wake = below_wake};
static struct clock any_clock = {.mono_ns = any_time};
static struct env any_env = {.clock = &any_clock};

/* CBMC cannot rule out that a call of the layer above leads back into the layer under test, and
 * would unroll that recursion. This function proves that the layer is entered only once. */
static void *enter_once(void *layer)
{
    static bool entered;
    CHECK(!entered);
    entered = true;
    return layer;
}

/* Timers get no input. */
IGNORES(timer_start, timer_stop);

#endif
