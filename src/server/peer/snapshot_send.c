#include "server/peer/snapshot_send.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "server/peer/inner.h"

#include <stdlib.h>

#define BATCH_BYTES ((size_t)8 * TRANSFER_PART_BYTES)
#define LATE_NS     (20 * (uint64_t)NS_PER_MS) /* so much of its time may be used later */

/* Of the present connection. */
enum source_state {
    SOURCE_OPENS, /* there can be none yet */
    SOURCE_WAITS, /* to hear how much the member has */
    SOURCE_SEEKS, /* it has heard, and what was read before is of no use */
    SOURCE_SENDS,
};

struct source {
    struct list link; /* in peers.sources */
    struct peers *peers;
    uint64_t to;
    uint64_t number; /* of the image; never used again */
    struct outlet *outlet;
    enum source_state state;
    bool used; /* the member has heard of the image */
    struct transfer_place wanted;
    uint64_t durable; /* bytes that the member has confirmed */
    uint64_t next_ns; /* when more may go, at the limited rate */
    struct timer pace;
    struct timer unused;
    bool over; /* free it when it is not busy */
    bool busy; /* a worker has all that follows */

    struct job job;
    struct image *image;
    uint64_t size;
    struct transfer_place next;
    uint64_t until; /* no part is read that begins here, or later */
    struct buf out; /* whole messages */
    enum rc rc;
};

static void go_on(struct source *s);

static void end(struct source *s)
{
    struct peers *p = s->peers;
    if (s->outlet)
        outlet_close(s->outlet);
    s->outlet = NULL;
    s->over = true;
    timer_stop(p->env->timers, &s->pace);
    timer_stop(p->env->timers, &s->unused);
    if (s->busy)
        return;
    if (s->image)
        p->opt.images->close(s->image);
    list_remove(&s->link);
    buf_fini(&s->out);
    free(s);
}

/* The member will need the entries that follow the image. */
static void keep(struct source *s)
{
    env_after(s->peers->env, &s->unused, SOURCE_KEPT_MS * (uint64_t)NS_PER_MS);
    member_keep_log(s->peers->opt.member, SOURCE_KEPT_MS * (uint64_t)NS_PER_MS);
}

/* ---- In a worker ---- */

static void open_image(struct job *job)
{
    struct source *s = CONTAINER_OF(job, struct source, job);
    const struct peers_options *opt = &s->peers->opt;
    s->rc = opt->images->open(opt->storage, &s->image, &s->size);
}

static enum rc read_part(struct source *s)
{
    size_t n = transfer_part_bytes(s->size, s->next.at);
    size_t begun = frame_begin(&s->out);
    buf_append_u8(&s->out, TRANSFER_PART);
    buf_append_u32(&s->out, 0);
    buf_append_u64(&s->out, s->next.at);
    uint8_t *bytes = buf_extend(&s->out, n);
    enum rc rc = s->peers->opt.images->read(s->image, s->next.at, n, bytes);
    if (rc != RC_OK)
        return rc;
    if (bytes[0] == 0 && memcmp(bytes, bytes + 1, n - 1) == 0) /* free pages need not travel */
        s->out.n -= n;
    s->next.at += n;
    s->next.crc = crc32c(s->next.crc, slice_skip(buf_slice(&s->out), begun + TRANSFER_CHECKED_AT));
    store_u32(s->out.p + begun + 1, s->next.crc);
    frame_end(&s->out, begun);
    return RC_OK;
}

static void read_parts(struct job *job)
{
    struct source *s = CONTAINER_OF(job, struct source, job);
    while (s->rc == RC_OK && s->next.at < s->until)
        s->rc = read_part(s);
}

/* ---- On the loop ---- */

static void on_done(struct job *job)
{
    struct source *s = CONTAINER_OF(job, struct source, job);
    struct peers *p = s->peers;
    s->busy = false;
    if (s->rc != RC_OK && s->rc != p->source_rc) /* the member asks again and again */
        log_warn(p->env->log, "peer.state_not_sent", "remote-peer-id", HEX64(s->to), "why",
                 STR(s->rc == RC_NO_SPACE ? "the disk is nearly full" : rc_text(s->rc)), "effect",
                 STR("the follower cannot catch up until a snapshot can be sent"));
    p->source_rc = s->rc;
    if (s->over || s->rc != RC_OK || member_has_left(p->opt.member, s->to)) {
        end(s);
        return;
    }
    if (s->state == SOURCE_OPENS) {
        s->state = SOURCE_WAITS;
        p->seen = UINT64_MAX; /* for sources_locate */
    }
    keep(s);
    go_on(s);
}

static void submit(struct source *s, void (*run)(struct job *job))
{
    s->busy = true;
    s->job = (struct job){.run = run, .done = on_done};
    worker_submit(s->peers->env->workers, QUEUE_POOL, &s->job);
}

static void seek(struct source *s)
{
    s->state = SOURCE_SENDS;
    s->next = s->wanted;
    buf_clear(&s->out);
    log_info(s->peers->env->log, "peer.sending_state", "remote-peer-id", HEX64(s->to), "bytes",
             U64(s->size), "from", U64(s->next.at));
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void read_more(struct source *s)
{
    uint64_t rate = s->peers->opt.rate;
    uint64_t batch = rate > 0 ? least(rate, BATCH_BYTES) : BATCH_BYTES;
    s->until = least(s->next.at + batch, least(s->durable + TRANSFER_WINDOW_BYTES, s->size));
    if (s->next.at < s->until)
        submit(s, read_parts);
}

static void go_on(struct source *s)
{
    struct env *env = s->peers->env;
    if (s->busy || s->state == SOURCE_WAITS)
        return;
    if (s->state == SOURCE_SEEKS)
        seek(s);
    if (s->out.n > 0)
        outlet_wake(s->outlet);
    else if (env_now_ns(env) < s->next_ns)
        timer_start(env->timers, &s->pace, s->next_ns);
    else
        read_more(s);
}

static void on_pace(struct timer *t)
{
    go_on(CONTAINER_OF(t, struct source, pace));
}

static void on_unused(struct timer *t)
{
    end(CONTAINER_OF(t, struct source, unused));
}

static void begin(struct peers *p, uint64_t to)
{
    size_t n = 0;
    list_each (item, &p->sources)
        n++;
    if (n == SOURCES_MAX)
        return;
    struct source *s = mem_alloc(sizeof(*s));
    *s = (struct source){.peers = p, .to = to, .pace.fire = on_pace, .unused.fire = on_unused};
    s->number = rng_u64(p->env->rng) | 1;
    list_add_tail(&p->sources, &s->link);
    submit(s, open_image);
}

static struct source *of_member(const struct peers *p, uint64_t to)
{
    list_each (item, &p->sources) {
        struct source *s = CONTAINER_OF(item, struct source, link);
        if (s->to == to && !s->over)
            return s;
    }
    return NULL;
}

enum rc sources_asked(struct peers *p, uint64_t from, struct slice message)
{
    struct rd r = {.in = slice_skip(message, 1)};
    uint64_t number = rd_u64(&r);
    if (rd_done(&r) != RC_OK)
        return RC_MALFORMED;
    struct source *s = of_member(p, from);
    if (s && (s->number == number || !s->used))
        return RC_OK;
    if (s) /* the member begins anew, and may as well have the newest */
        end(s);
    begin(p, from);
    return RC_OK;
}

void sources_locate(struct peers *p, uint64_t id, const char *urls)
{
    struct source *s = of_member(p, id);
    if (s && s->outlet)
        outlet_move(s->outlet, urls);
    else if (s && s->state != SOURCE_OPENS)
        s->outlet = outlet_for_state(p, id, urls, s);
}

void sources_close(struct peers *p)
{
    for (struct list *item = p->sources.next; item != &p->sources;) {
        struct source *s = CONTAINER_OF(item, struct source, link);
        item = item->next;
        end(s);
    }
}

/* ---- Its connection ---- */

void source_connected(struct source *s)
{
    AUTO(buf_fini) struct buf message = {0};
    buf_append_u8(&message, TRANSFER_IMAGE);
    buf_append_u64(&message, s->number);
    buf_append_u64(&message, s->size);
    outlet_say(s->outlet, buf_slice(&message));
    s->state = SOURCE_WAITS;
}

enum rc source_receive(struct source *s, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    if (kind == TRANSFER_ENOUGH && r.in.n == 0) {
        if (s->used && !s->busy && s->next.at == s->size)
            log_info(s->peers->env->log, "sent database snapshot", "to", HEX64(s->to), "bytes",
                     U64(s->size));
        end(s);
        return RC_OK;
    }
    uint64_t at = rd_u64(&r);
    uint32_t crc = rd_u32(&r);
    uint64_t durable = rd_u64(&r);
    if (kind != TRANSFER_HAVE || rd_done(&r) != RC_OK || at > s->size || durable > at)
        return RC_MALFORMED;
    s->used = true;
    s->durable = durable;
    if (s->state == SOURCE_WAITS) {
        s->state = SOURCE_SEEKS;
        s->wanted = (struct transfer_place){at, crc};
    }
    go_on(s);
    return RC_OK;
}

bool source_has_output(const struct source *s)
{
    return s->state == SOURCE_SENDS && !s->busy && s->out.n > 0;
}

void source_emit(struct source *s, struct buf *out)
{
    uint64_t rate = s->peers->opt.rate;
    uint64_t now = env_now_ns(s->peers->env);
    if (s->next_ns + LATE_NS < now)
        s->next_ns = now;
    s->next_ns += rate > 0 ? s->out.n * NS_PER_S / rate : 0;
    buf_append_slice(out, buf_slice(&s->out));
    buf_clear(&s->out);
    go_on(s);
}
