#include "server/peer/snapshot_send.h"

#include "core/base/compare.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/level.h"
#include "server/peer/inner.h"
#include "server/peer/sparse_part.h"

#include <stdlib.h>

#define BATCH_BYTES  ((size_t)8 * TRANSFER_PART_BYTES)
#define VERIFY_BYTES (8u << 20)
/* Tolerance of the rate limit. If a send is late by at most this much, the following sends may go
 * faster to keep the average rate. */
#define LATE_NS (20 * (uint64_t)NS_PER_MS)

/* The state of the transfer on the current connection. */
enum send_state {
    SEND_OPENING, /* the database snapshot is being opened and verified; no connection yet */
    SEND_WAITING, /* waiting for the follower to report how much it has received */
    SEND_SEEKING, /* the follower has reported where to resume; discard the data read earlier */
    SEND_ACTIVE,
};

struct snapshot_send {
    struct list link; /* node in peers.snapshot_sends */
    struct peers *peers;
    uint64_t to;
    uint64_t number; /* random ID of this snapshot */
    struct sender *sender;
    enum send_state state;
    bool used; /* the follower has acknowledged this snapshot */
    struct transfer_position wanted;
    uint64_t received; /* bytes that the follower has confirmed */
    uint64_t durable;  /* bytes that the follower has synced to disk */
    uint64_t next_ns;  /* earliest time for the next send under the rate limit */
    struct timer pace;
    struct timer unused;
    bool over; /* the transfer has ended; free it once `busy` is false */
    bool busy; /* a worker thread owns the fields below */

    struct job job;
    struct image *image;
    uint64_t size;
    struct transfer_position next;
    uint64_t until; /* the current job reads the parts that begin before this offset */
    bool sparse;    /* the follower supports TRANSFER_SPARSE */
    struct buf out; /* complete messages that are ready to send */
    enum rc rc;
};

static void resume_sending(struct snapshot_send *s);

static void end_transfer(struct snapshot_send *s)
{
    struct peers *p = s->peers;
    if (s->sender)
        sender_close(s->sender);
    s->sender = NULL;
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

/* Keep the Raft log from being trimmed, because the follower will need the entries that follow the
 * snapshot. */
static void keep_log(struct peers *p, uint64_t to, uint64_t image_bytes)
{
    uint64_t ms = SNAPSHOT_SEND_IDLE_MS + image_bytes / SNAPSHOT_INSTALL_BYTES_PER_MS;
    member_keep_log(p->opt.member, to, ms * NS_PER_MS);
}

static void extend_idle_timeout(struct snapshot_send *s)
{
    env_after(s->peers->env, &s->unused, SNAPSHOT_SEND_IDLE_MS * (uint64_t)NS_PER_MS);
    keep_log(s->peers, s->to, s->size);
}

/* ---- Functions that run in a worker thread ---- */

/* Open a snapshot of the database and verify it, because older releases do not verify a snapshot
 * that they receive. RC_AGAIN in s->rc means that the job must run again to continue. */
static void open_image(struct job *job)
{
    struct snapshot_send *s = CONTAINER_OF(job, struct snapshot_send, job);
    const struct peers_options *opt = &s->peers->opt;
    s->rc = s->image ? RC_OK : opt->images->open(opt->storage, &s->image, &s->size);
    if (s->rc == RC_OK)
        s->rc = opt->images->verify(s->image, VERIFY_BYTES);
}

static enum rc read_part(struct snapshot_send *s)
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
    /* If the block contains only zeros, as free pages do, send just its header. */
    if (bytes[0] == 0 && memcmp(bytes, bytes + 1, n - 1) == 0)
        s->out.n -= n;
    s->next.at += n;
    s->next.crc = crc32c(s->next.crc, slice_skip(buf_slice(&s->out), begun + TRANSFER_CHECKED_AT));
    store_u32(s->out.p + begun + 1, s->next.crc);
    if (s->sparse)
        sparse_part_pack(&s->out, begun);
    frame_end(&s->out, begun);
    return RC_OK;
}

static void read_parts(struct job *job)
{
    struct snapshot_send *s = CONTAINER_OF(job, struct snapshot_send, job);
    while (s->rc == RC_OK && s->next.at < s->until)
        s->rc = read_part(s);
}

/* ---- Functions that run on the event loop ---- */

static void on_done(struct job *job)
{
    struct snapshot_send *s = CONTAINER_OF(job, struct snapshot_send, job);
    struct peers *p = s->peers;
    bool verifying = s->state == SEND_OPENING && s->rc == RC_AGAIN;
    s->busy = false;
    if (verifying)
        s->rc = RC_OK;
    /* Log a repeated error only once, because the follower keeps asking. */
    if (s->rc != RC_OK && s->rc != p->snapshot_send_rc)
        log_warn(p->env->log, "peer.state_not_sent", "remote-peer-id", HEX64(s->to), "why",
                 STR(s->rc == RC_NO_SPACE ? "the disk is nearly full" : rc_text(s->rc)), "effect",
                 STR("the follower cannot catch up until a snapshot can be sent"));
    p->snapshot_send_rc = s->rc;
    if (s->over || s->rc != RC_OK || member_has_left(p->opt.member, s->to)) {
        end_transfer(s);
        return;
    }
    if (s->state == SEND_OPENING && !verifying) {
        s->state = SEND_WAITING;
        /* Invalidate the cached version of the peer list, so that the next peers_turn calls
         * snapshot_send_set_urls. */
        p->seen = UINT64_MAX;
    }
    joiners_note_snapshot(p, s->to, s->received, s->used ? s->size : 0);
    extend_idle_timeout(s);
    resume_sending(s);
}

static void submit(struct snapshot_send *s, void (*run)(struct job *job))
{
    s->busy = true;
    s->job = (struct job){.run = run, .done = on_done};
    worker_submit(s->peers->env->workers, QUEUE_POOL, &s->job);
}

static void seek(struct snapshot_send *s)
{
    s->state = SEND_ACTIVE;
    s->next = s->wanted;
    s->sparse = member_support(s->peers->opt.member, s->to).protocol >= TRANSFER_KEEP_PROTOCOL;
    buf_clear(&s->out);
    log_info(s->peers->env->log, "peer.sending_state", "remote-peer-id", HEX64(s->to), "bytes",
             U64(s->size), "from", U64(s->next.at));
}

static void read_more(struct snapshot_send *s)
{
    uint64_t rate = s->peers->opt.rate;
    uint64_t batch = rate > 0 ? min_u64(rate, BATCH_BYTES) : BATCH_BYTES;
    s->until = min_u64(s->next.at + batch, min_u64(s->durable + TRANSFER_WINDOW_BYTES, s->size));
    if (s->next.at < s->until)
        submit(s, read_parts);
}

static void resume_sending(struct snapshot_send *s)
{
    struct env *env = s->peers->env;
    if (s->busy || s->state == SEND_WAITING)
        return;
    if (s->state == SEND_SEEKING)
        seek(s);
    if (s->state == SEND_OPENING)
        submit(s, open_image);
    else if (s->out.n > 0)
        sender_wake(s->sender);
    else if (env_now_ns(env) < s->next_ns)
        timer_start(env->timers, &s->pace, s->next_ns);
    else
        read_more(s);
}

static void on_pace(struct timer *t)
{
    resume_sending(CONTAINER_OF(t, struct snapshot_send, pace));
}

static void on_unused(struct timer *t)
{
    end_transfer(CONTAINER_OF(t, struct snapshot_send, unused));
}

static void begin(struct peers *p, uint64_t to)
{
    size_t n = 0;
    list_each (item, &p->snapshot_sends)
        n++;
    if (n == SNAPSHOT_SENDS_MAX)
        return;
    struct snapshot_send *s = mem_alloc(sizeof(*s));
    *s = (struct snapshot_send){
        .peers = p, .to = to, .pace.fire = on_pace, .unused.fire = on_unused};
    s->number = rng_u64(p->env->rng) | 1;
    list_add_tail(&p->snapshot_sends, &s->link);
    joiners_note_attempt(p, to);
    submit(s, open_image);
}

static struct snapshot_send *find_transfer(const struct peers *p, uint64_t to)
{
    list_each (item, &p->snapshot_sends) {
        struct snapshot_send *s = CONTAINER_OF(item, struct snapshot_send, link);
        if (s->to == to && !s->over)
            return s;
    }
    return NULL;
}

enum rc snapshot_send_requested(struct peers *p, uint64_t from, struct slice message)
{
    struct rd r = {.in = slice_skip(message, 1)};
    uint64_t number = rd_u64(&r);
    if (rd_done(&r) != RC_OK)
        return RC_MALFORMED;
    struct snapshot_send *s = find_transfer(p, from);
    if (s && (s->number == number || !s->used))
        return RC_OK;
    if (s) /* the follower is starting over, so send it a fresh snapshot */
        end_transfer(s);
    begin(p, from);
    return RC_OK;
}

enum rc snapshot_send_keep_log(struct peers *p, uint64_t from, struct slice message)
{
    struct rd r = {.in = slice_skip(message, 1)};
    uint64_t size = rd_u64(&r);
    if (rd_done(&r) != RC_OK || size > TRANSFER_BYTES_MAX)
        return RC_MALFORMED;
    keep_log(p, from, size);
    return RC_OK;
}

void snapshot_send_set_urls(struct peers *p, uint64_t id, const char *urls)
{
    struct snapshot_send *s = find_transfer(p, id);
    if (s && s->sender)
        sender_set_urls(s->sender, urls);
    else if (s && s->state != SEND_OPENING)
        s->sender = sender_new_for_snapshot(p, id, urls, s);
}

void snapshot_send_close_all(struct peers *p)
{
    for (struct list *item = p->snapshot_sends.next; item != &p->snapshot_sends;) {
        struct snapshot_send *s = CONTAINER_OF(item, struct snapshot_send, link);
        item = item->next;
        end_transfer(s);
    }
}

/* ---- Callbacks from the snapshot's connection ---- */

void snapshot_send_connected(struct snapshot_send *s)
{
    AUTO(buf_fini) struct buf message = {0};
    buf_append_u8(&message, TRANSFER_IMAGE);
    buf_append_u64(&message, s->number);
    buf_append_u64(&message, s->size);
    sender_send(s->sender, buf_slice(&message));
    s->state = SEND_WAITING;
}

enum rc snapshot_send_receive(struct snapshot_send *s, struct slice message)
{
    struct rd r = {.in = message};
    unsigned kind = rd_u8(&r);
    if (kind == TRANSFER_ENOUGH && r.in.n == 0) {
        if (s->used && !s->busy && s->next.at == s->size)
            log_info(s->peers->env->log, "sent database snapshot", "to", HEX64(s->to), "bytes",
                     U64(s->size));
        end_transfer(s);
        return RC_OK;
    }
    uint64_t at = rd_u64(&r);
    uint32_t crc = rd_u32(&r);
    uint64_t durable = rd_u64(&r);
    if (kind != TRANSFER_HAVE || rd_done(&r) != RC_OK || at > s->size || durable > at)
        return RC_MALFORMED;
    s->used = true;
    s->durable = durable;
    if (at > s->received)
        joiners_note_snapshot(s->peers, s->to, at, s->size);
    s->received = at;
    if (s->state == SEND_WAITING) {
        s->state = SEND_SEEKING;
        s->wanted = (struct transfer_position){at, crc};
    }
    resume_sending(s);
    return RC_OK;
}

bool snapshot_send_has_output(const struct snapshot_send *s)
{
    return s->state == SEND_ACTIVE && !s->busy && s->out.n > 0;
}

void snapshot_send_emit(struct snapshot_send *s, struct buf *out)
{
    uint64_t rate = s->peers->opt.rate;
    uint64_t now = env_now_ns(s->peers->env);
    if (s->next_ns + LATE_NS < now)
        s->next_ns = now;
    s->next_ns += rate > 0 ? s->out.n * NS_PER_S / rate : 0;
    buf_append_slice(out, buf_slice(&s->out));
    buf_clear(&s->out);
    resume_sending(s);
}
