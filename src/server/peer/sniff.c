#include "server/peer/sniff.h"

#include "core/base/mem.h"
#include "server/peer/hello.h"

#include <stdlib.h>

struct peer_sniff {
    struct layer layer;
    struct peer_sniff_options opt;
    struct layer *above; /* the protocol's layer; NULL until the protocol is detected */
    uint8_t first[PEER_PREFACE_BYTES];
    size_t n; /* number of bytes in `first` */
    struct timer deadline;
};

static struct peer_sniff *sniff_of(struct layer *l)
{
    return CONTAINER_OF(l, struct peer_sniff, layer);
}

static enum rc decide(struct peer_sniff *f, bool member)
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

static enum rc sniff_feed(struct layer *l, struct slice in)
{
    struct peer_sniff *f = sniff_of(l);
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

static enum rc sniff_emit(struct layer *l, struct buf *out, size_t max)
{
    const struct peer_sniff *f = sniff_of(l);
    return f->above ? f->above->ops->emit(f->above, out, max) : RC_OK;
}

static bool sniff_pending(const struct layer *l)
{
    const struct peer_sniff *f =
        (const void *)((const char *)l - offsetof(struct peer_sniff, layer));
    return f->above && f->above->ops->pending(f->above);
}

static void sniff_close(struct layer *l, enum rc why)
{
    struct peer_sniff *f = sniff_of(l);
    timer_stop(f->opt.env->timers, &f->deadline);
    if (f->above)
        f->above->ops->close(f->above, why);
    f->opt.free_arg(f->opt.arg);
    free(f);
}

static void on_deadline(struct timer *t)
{
    struct peer_sniff *f = CONTAINER_OF(t, struct peer_sniff, deadline);
    f->layer.below->finish(f->layer.below);
}

struct layer *peer_sniff_new(const struct peer_sniff_options *opt)
{
    static const struct layer_ops ops = {sniff_feed, sniff_emit, sniff_pending, sniff_close, NULL};
    struct peer_sniff *f = mem_zalloc(sizeof(*f));
    *f = (struct peer_sniff){.layer.ops = &ops, .opt = *opt, .deadline.fire = on_deadline};
    env_after(opt->env, &f->deadline, PEER_SILENT_MS * (uint64_t)NS_PER_MS);
    return &f->layer;
}
