#include "etcd/rpc/outbox.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

/* A shared buffer (blob) up to this size is copied, which is cheaper than keeping a reference. */
#define COPY_MAX  (4u << 10)
#define PIECE_MAX (16u << 10) /* small writes are merged into pieces of up to this size */
#define KEEP_MAX  512u        /* an empty piece up to this capacity is kept for reuse */

/* A piece of queued output: its own bytes, optionally followed by a reference-counted buffer (blob)
 * that is shared with other responses. */
struct piece {
    struct list link;
    struct buf own;
    size_t at; /* bytes sent so far, of `own` and then of the blob */
    struct blob *blob;
};

static struct piece *first_piece(struct outbox *o)
{
    return list_empty(&o->pieces) ? NULL : CONTAINER_OF(o->pieces.next, struct piece, link);
}

static bool is_spent(const struct piece *p)
{
    return p->at == p->own.n && !p->blob;
}

static bool has_something(struct outbox *o)
{
    struct piece *p = first_piece(o);
    return p && !is_spent(p);
}

/* Return the piece to append to: the last piece if it can be extended, or else a new one. */
static struct piece *open_piece(struct outbox *o, bool room)
{
    must(o->pieces.prev && o->pieces.next); /* outbox_init was called */
    struct piece *p =
        list_empty(&o->pieces) ? NULL : CONTAINER_OF(o->pieces.prev, struct piece, link);
    if (p && !p->blob && (room || is_spent(p)))
        return p;
    p = mem_zalloc(sizeof(*p));
    list_add_tail(&o->pieces, &p->link);
    return p;
}

static void charge(struct outbox *o, size_t n)
{
    if (o->budget)
        o->budget->used += n;
}

static void uncharge(struct outbox *o, size_t n)
{
    if (o->budget)
        o->budget->used -= n;
}

void outbox_enter(struct http_budget *budget, struct blob *b)
{
    if (budget && b->queues++ == 0)
        budget->used += b->n;
}

void outbox_leave(struct http_budget *budget, struct blob *b)
{
    if (budget && --b->queues == 0)
        budget->used -= b->n;
}

static void drop_blob(struct outbox *o, struct piece *p)
{
    struct blob *b = p->blob;
    if (!b)
        return;
    outbox_leave(o->budget, b);
    blob_release(b);
    p->blob = NULL;
}

static void drop_piece(struct outbox *o, struct piece *p)
{
    uncharge(o, p->own.n > p->at ? p->own.n - p->at : 0);
    drop_blob(o, p);
    list_remove(&p->link);
    buf_fini(&p->own);
    free(p);
}

static enum http_pull outbox_pull(struct http_source *source, struct buf *out, size_t max);
static void outbox_release(struct http_source *source);
static struct blob *outbox_give(struct http_source *source, struct slice *bytes, size_t max);

static const struct http_source_ops source_ops = {outbox_pull, outbox_release,
                                                  .share = outbox_give};

void outbox_init(struct outbox *o, void (*taken)(struct outbox *o, size_t n),
                 struct http_budget *budget)
{
    *o = (struct outbox){.source = {&source_ops}, .taken = taken, .budget = budget};
    list_init(&o->pieces);
}

void outbox_attach(struct outbox *o, struct http_stream *stream)
{
    http_stream_source(stream, &o->source);
}

/* ---- Queueing data ---- */

/* Tell the HTTP stream that there is data to send. That is unnecessary if the outbox already `had`
 * data, because the stream keeps reading until the outbox is empty. */
static void wake_stream(struct outbox *o, bool had)
{
    if (!had && o->source.stream)
        http_stream_resume(o->source.stream);
}

void outbox_copy(struct outbox *o, struct slice bytes)
{
    must(!o->ended);
    if (bytes.n == 0)
        return;
    bool had = has_something(o);
    struct piece *p = open_piece(o, true);
    if (p->own.n > 0 && p->own.n + bytes.n > PIECE_MAX)
        p = open_piece(o, false);
    buf_append_slice(&p->own, bytes);
    charge(o, bytes.n);
    wake_stream(o, had);
}

void outbox_take(struct outbox *o, struct buf *bytes)
{
    must(!o->ended);
    struct blob *blob = blob_new(bytes);
    outbox_share(o, blob);
    blob_release(blob);
}

void outbox_share(struct outbox *o, struct blob *bytes)
{
    must(!o->ended);
    if (bytes->n <= COPY_MAX) {
        outbox_copy(o, blob_slice(bytes));
        return;
    }
    bool had = has_something(o);
    struct piece *p = open_piece(o, true);
    p->blob = blob_share(bytes);
    outbox_enter(o->budget, bytes);
    wake_stream(o, had);
}

void outbox_end(struct outbox *o)
{
    bool had = has_something(o);
    o->ended = true;
    wake_stream(o, had);
}

/* ---- Sending queued data ---- */

static void pull_own(struct outbox *o, struct piece *p, struct buf *out, size_t max)
{
    size_t left = p->own.n - p->at;
    size_t n = left < max ? left : max;
    buf_append(out, p->own.p + p->at, n);
    p->at += n;
    uncharge(o, n);
}

/* Return at most max of the blob's unsent bytes. */
static struct slice next_of_blob(const struct piece *p, size_t max)
{
    struct slice left = slice_skip(blob_slice(p->blob), p->at - p->own.n);
    return slice_of(left.p, left.n < max ? left.n : max);
}

static void blob_taken(struct outbox *o, struct piece *p, size_t n)
{
    p->at += n;
    if (p->at == p->own.n + p->blob->n) {
        p->at = p->own.n;
        drop_blob(o, p);
    }
}

static void pull_blob(struct outbox *o, struct piece *p, struct buf *out, size_t max)
{
    struct slice next = next_of_blob(p, max);
    buf_append_slice(out, next);
    blob_taken(o, p, next.n);
}

/* Free a fully sent piece. If it is the last piece and is small, keep it for the next message. */
static void retire(struct outbox *o, struct piece *p)
{
    bool last = p->link.next == &o->pieces;
    if (!last || p->own.cap > KEEP_MAX) {
        drop_piece(o, p);
        return;
    }
    buf_clear(&p->own);
    p->at = 0;
}

static void pull_piece(struct outbox *o, struct piece *p, struct buf *out, size_t max)
{
    size_t before = out->n;
    if (p->at < p->own.n)
        pull_own(o, p, out, max);
    max -= out->n - before;
    if (p->blob && max > 0)
        pull_blob(o, p, out, max);
    if (is_spent(p))
        retire(o, p);
}

static enum http_pull outbox_pull(struct http_source *source, struct buf *out, size_t max)
{
    struct outbox *o = CONTAINER_OF(source, struct outbox, source);
    size_t before = out->n;
    while (out->n < before + max && has_something(o))
        pull_piece(o, first_piece(o), out, before + max - out->n);
    if (out->n > before)
        o->taken(o, out->n - before);
    if (has_something(o))
        return HTTP_PULL_MORE;
    return o->ended ? HTTP_PULL_END : HTTP_PULL_WAIT;
}

static struct blob *outbox_give(struct http_source *source, struct slice *bytes, size_t max)
{
    struct outbox *o = CONTAINER_OF(source, struct outbox, source);
    struct piece *p = first_piece(o);
    if (!p || !p->blob || p->at < p->own.n)
        return NULL;
    struct blob *b = blob_share(p->blob);
    *bytes = next_of_blob(p, max);
    blob_taken(o, p, bytes->n);
    if (is_spent(p))
        retire(o, p);
    o->taken(o, bytes->n);
    return b;
}

static void outbox_release(struct http_source *source)
{
    outbox_fini(CONTAINER_OF(source, struct outbox, source));
}

void outbox_fini(struct outbox *o)
{
    while (first_piece(o))
        drop_piece(o, first_piece(o));
}
