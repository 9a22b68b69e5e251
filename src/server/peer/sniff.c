#include "server/peer/sniff.h"

#include "core/base/mem.h"
#include "server/peer/hello.h"

#include <stdlib.h>

struct fork {
    struct layer layer;
    struct fork_options opt;
    struct layer *above; /* NULL: not decided yet */
    uint8_t first[PEER_PREFACE_BYTES];
    size_t n; /* of them that have come */
    struct timer deadline;
};

static struct fork *of(struct layer *l)
{
    return CONTAINER_OF(l, struct fork, layer);
}

static enum rc decide(struct fork *f, bool member)
{
    timer_stop(f->opt.env->timers, &f->deadline);
    f->above = f->opt.next(f->opt.arg, member);
    if (!f->above)
        return RC_CLOSED;
    f->above->below = f->layer.below;
    enum rc rc = RC_OK;
    if (!member && f->n > 0)
        rc = f->above->ops->feed(f->above, slice_of(f->first, f->n));
    if (f->above->ops->pending(f->above))
        f->layer.below->wake(f->layer.below);
    return rc;
}

static enum rc fork_feed(struct layer *l, struct slice in)
{
    struct fork *f = of(l);
    enum rc rc = RC_OK;
    while (!f->above && in.n > 0 && rc == RC_OK) {
        if (in.p[0] != (uint8_t)PEER_PREFACE[f->n]) {
            rc = decide(f, false);
            break;
        }
        f->first[f->n++] = in.p[0];
        in = slice_skip(in, 1);
        if (f->n == PEER_PREFACE_BYTES)
            rc = decide(f, true);
    }
    return rc == RC_OK && f->above && in.n > 0 ? f->above->ops->feed(f->above, in) : rc;
}

static enum rc fork_emit(struct layer *l, struct buf *out, size_t max)
{
    const struct fork *f = of(l);
    return f->above ? f->above->ops->emit(f->above, out, max) : RC_OK;
}

static bool fork_pending(const struct layer *l)
{
    const struct fork *f = (const void *)((const char *)l - offsetof(struct fork, layer));
    return f->above && f->above->ops->pending(f->above);
}

static void fork_close(struct layer *l, enum rc why)
{
    struct fork *f = of(l);
    timer_stop(f->opt.env->timers, &f->deadline);
    if (f->above)
        f->above->ops->close(f->above, why);
    f->opt.free_arg(f->opt.arg);
    free(f);
}

static void on_deadline(struct timer *t)
{
    struct fork *f = CONTAINER_OF(t, struct fork, deadline);
    f->layer.below->finish(f->layer.below);
}

struct layer *fork_new(const struct fork_options *opt)
{
    static const struct layer_ops ops = {fork_feed, fork_emit, fork_pending, fork_close, NULL};
    struct fork *f = mem_zalloc(sizeof(*f));
    *f = (struct fork){.layer.ops = &ops, .opt = *opt, .deadline.fire = on_deadline};
    env_after(opt->env, &f->deadline, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    return &f->layer;
}
