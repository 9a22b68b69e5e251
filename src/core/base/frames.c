#include "core/base/frames.h"

#include "core/base/wr.h"

#define PART_KEEP_BYTES (64u << 10) /* a larger buffer is freed after use */

void frames_fini(struct frames *f)
{
    buf_fini(&f->part);
}

static void forget_part(struct frames *f)
{
    if (f->part.cap > PART_KEEP_BYTES)
        buf_fini(&f->part);
    buf_clear(&f->part);
}

/* Move bytes from *in to f->part until f->part has n bytes. Returns false if *in runs out first. */
static bool fill(struct frames *f, struct slice *in, size_t n)
{
    size_t lacks = f->part.n < n ? n - f->part.n : 0;
    size_t take = lacks < in->n ? lacks : in->n;
    buf_append(&f->part, in->p, take);
    *in = slice_skip(*in, take);
    return take == lacks;
}

/* Assemble a message that spans several pieces of input in f->part. */
static enum rc finish_part(struct frames *f, struct slice *in, struct slice *message)
{
    if (!fill(f, in, FRAME_HEAD_BYTES))
        return RC_AGAIN;
    size_t n = load_u32(f->part.p);
    if (n > f->max)
        return RC_LIMIT;
    if (!fill(f, in, FRAME_HEAD_BYTES + n))
        return RC_AGAIN;
    *message = slice_skip(buf_slice(&f->part), FRAME_HEAD_BYTES);
    return RC_OK;
}

enum rc frames_next(struct frames *f, struct slice *in, struct slice *message)
{
    /* Discard f->part if it holds the complete message that the previous call returned. */
    if (f->part.n >= FRAME_HEAD_BYTES && f->part.n - FRAME_HEAD_BYTES == load_u32(f->part.p))
        forget_part(f);
    if (f->part.n > 0 || in->n < FRAME_HEAD_BYTES)
        return finish_part(f, in, message);
    size_t n = load_u32(in->p);
    if (n > f->max)
        return RC_LIMIT;
    if (in->n - FRAME_HEAD_BYTES < n)
        return finish_part(f, in, message);
    *message = slice_of(in->p + FRAME_HEAD_BYTES, n);
    *in = slice_skip(*in, FRAME_HEAD_BYTES + n);
    return RC_OK;
}

struct slice frames_part(const struct frames *f)
{
    return f->part.n > FRAME_HEAD_BYTES ? slice_skip(buf_slice(&f->part), FRAME_HEAD_BYTES)
                                        : (struct slice){0};
}

size_t frame_begin(struct buf *out)
{
    buf_append_u32(out, 0);
    return out->n;
}

void frame_end(struct buf *out, size_t begun)
{
    store_u32(out->p + begun - FRAME_HEAD_BYTES, (uint32_t)(out->n - begun));
}
