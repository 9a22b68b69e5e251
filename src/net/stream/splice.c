#include "net/stream/splice.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

/* Burst allowance of a bandwidth limit. Traffic may exceed the limit by as many bytes as the limit
 * allows in this time. */
#define BURST_NS (100ull * NS_PER_MS)
/* When at least this many bytes are queued at once, allocate the queue at its full size, to avoid
 * copying it as it grows. */
#define BULK (16u << 10)

struct end {
    struct layer layer; /* layer.below is NULL until the end is attached, and after it is closed */
    struct splice *splice;
    struct end *other;
    struct buf waiting; /* data to send */
    size_t at;          /* offset of the first unsent byte */
    uint64_t fed;
    struct timer rate_timer; /* runs while a bandwidth limit pauses this end */
    bool paused;
    bool ended; /* no more input will arrive from this end */
    bool closed;
    bool sending;         /* the last output passed to the stream may not have been sent yet */
    bool half_close_sent; /* the other end's EOF was forwarded to this stream */
};

struct splice {
    struct splice_options opt;
    struct end ends[2];
    struct timer drain_timer;
    bool cut;
    enum rc why;
};

static struct end *end_of(struct layer *l)
{
    return CONTAINER_OF(l, struct end, layer);
}

static size_t waiting(const struct end *e)
{
    return e->waiting.n - e->at;
}

static void drop(struct end *e)
{
    buf_fini(&e->waiting);
    e->at = 0;
}

/* Pause, resume, half-close or close the end's stream, as the current state requires. */
static void update_stream(struct end *e)
{
    const struct splice *s = e->splice;
    struct layer_below *below = e->layer.below;
    size_t max = s->opt.pause_early ? 1 : SPLICE_WAITING_MAX;
    bool pause = waiting(e->other) >= max || timer_active(&e->rate_timer);
    if (!below)
        return;
    if (pause != e->paused)
        below->pause(below, pause);
    e->paused = pause;
    /* After the other end has closed, only half-close this stream until all its output has been
     * sent. A full close stops the reading, so a peer that writes before it reads would block.
     * After sending its last bytes, the stream calls end_emit, which repeats this check. */
    if (s->cut || (e->other->closed && waiting(e) == 0 && !e->sending))
        below->finish(below);
    else if (e->other->ended && !e->half_close_sent)
        below->end(below);
    e->half_close_sent = e->other->ended;
}

static void on_rate_timer(struct timer *t)
{
    update_stream(CONTAINER_OF(t, struct end, rate_timer));
}

static void charge(struct end *e, size_t n)
{
    const struct splice *s = e->splice;
    uint64_t until_ns = 0;
    for (size_t i = 0; i < 2; i++) {
        struct splice_rate *rate = s->opt.rates[i];
        if (!rate || rate->bytes_per_s == 0)
            continue;
        uint64_t now_ns = env_now_ns(s->opt.env);
        uint64_t *within_limit_ns = &rate->within_limit_ns[e != &s->ends[i]];
        *within_limit_ns = (*within_limit_ns > now_ns ? *within_limit_ns : now_ns) +
                           n * NS_PER_S / rate->bytes_per_s;
        if (*within_limit_ns > now_ns + BURST_NS && *within_limit_ns > until_ns)
            until_ns = *within_limit_ns;
    }
    if (until_ns > 0)
        timer_start(s->opt.env->timers, &e->rate_timer, until_ns - BURST_NS / 2);
}

static void on_drain_timer(struct timer *t)
{
    splice_cut(CONTAINER_OF(t, struct splice, drain_timer));
}

static void update_drain_timer(const struct end *e)
{
    struct splice *s = e->splice;
    if (waiting(e) > (size_t)2 * SPLICE_WAITING_MAX)
        env_after(s->opt.env, &s->drain_timer, (uint64_t)SPLICE_DRAIN_MS * NS_PER_MS);
    else
        timer_stop(s->opt.env->timers, &s->drain_timer);
}

static void enqueue(struct end *e, struct slice bytes)
{
    if (e->closed || e->splice->cut)
        return;
    if (e->at > waiting(e)) {
        buf_consume(&e->waiting, e->at);
        e->at = 0;
    }
    if (e->waiting.n == 0 && bytes.n >= BULK)
        buf_reserve(&e->waiting, SPLICE_WAITING_MAX);
    buf_append_slice(&e->waiting, bytes);
    if (e->layer.below)
        e->layer.below->wake(e->layer.below);
}

/* ---- The layers ---- */

static enum rc end_feed(struct layer *l, struct slice in)
{
    struct end *e = end_of(l);
    e->fed += in.n;
    enqueue(e->other, in);
    charge(e, in.n);
    update_stream(e);
    return RC_OK;
}

static enum rc end_emit(struct layer *l, struct buf *out, size_t max)
{
    struct end *e = end_of(l);
    size_t n = waiting(e) < max ? waiting(e) : max;
    if (n > 0)
        buf_append(out, e->waiting.p + e->at, n);
    e->at += n;
    e->sending = n > 0;
    if (waiting(e) == 0)
        drop(e);
    if (e->other->closed)
        update_drain_timer(e);
    update_stream(e);
    update_stream(e->other);
    return RC_OK;
}

/* Return true if end_emit has work to do: send queued data, forward an EOF, or pause for a
 * bandwidth limit. An EOF or a pause can be pending if it arose before this end was attached to its
 * stream. */
static bool end_pending(const struct layer *l)
{
    const struct end *e = (const void *)l;
    return waiting(e) > 0 || (e->other->ended && !e->half_close_sent) ||
           (timer_active(&e->rate_timer) && !e->paused);
}

static void end_ended(struct layer *l)
{
    end_of(l)->ended = true;
    update_stream(end_of(l)->other);
}

static void end_close(struct layer *l, enum rc why)
{
    struct end *e = end_of(l);
    struct splice *s = e->splice;
    must(!e->closed);
    e->closed = e->ended = true;
    l->below = NULL;
    timer_stop(s->opt.env->timers, &e->rate_timer);
    drop(e);
    if (!e->other->closed) {
        s->why = why;
        update_drain_timer(e->other);
        update_stream(e->other);
        return;
    }
    if (s->opt.done)
        s->opt.done(s->opt.arg, s, s->why);
    timer_stop(s->opt.env->timers, &s->drain_timer);
    free(s);
}

/* ---- Public functions ---- */

struct splice *splice_new(const struct splice_options *opt)
{
    static const struct layer_ops ops = {end_feed, end_emit, end_pending, end_close, end_ended};
    struct splice *s = mem_alloc(sizeof(*s));
    *s = (struct splice){.opt = *opt, .drain_timer.fire = on_drain_timer};
    for (size_t i = 0; i < 2; i++) {
        s->ends[i] = (struct end){.layer.ops = &ops,
                                  .splice = s,
                                  .other = &s->ends[1 - i],
                                  .rate_timer.fire = on_rate_timer};
        /* start paused if other connections have used up a shared bandwidth limit */
        charge(&s->ends[i], 0);
    }
    return s;
}

struct layer *splice_end(struct splice *s, unsigned end)
{
    return &s->ends[end].layer;
}

void splice_inject(struct splice *s, unsigned end, struct slice bytes)
{
    enqueue(&s->ends[end], bytes);
}

void splice_cut(struct splice *s)
{
    s->cut = s->ends[0].ended = s->ends[1].ended = true;
    for (size_t i = 0; i < 2; i++) {
        drop(&s->ends[i]);
        update_stream(&s->ends[i]);
    }
}

uint64_t splice_received(const struct splice *s, unsigned end)
{
    return s->ends[end].fed;
}

size_t splice_waiting(const struct splice *s)
{
    return waiting(&s->ends[0]) + waiting(&s->ends[1]);
}
