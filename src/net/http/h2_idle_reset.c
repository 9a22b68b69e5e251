#include "net/http/h2_idle_reset.h"

#include "core/base/rd.h"

#include <nghttp2/nghttp2.h>

#define RST_STREAM_LEN 4u

void h2_idle_reset_init(struct h2_idle_reset *f)
{
    *f = (struct h2_idle_reset){.rest = NGHTTP2_CLIENT_MAGIC_LEN};
}

static void begin_frame(struct h2_idle_reset *f, const uint8_t header[H2_FRAME_HEADER_LEN])
{
    struct rd r = {.in = slice_of(header, H2_FRAME_HEADER_LEN)};
    uint32_t length_and_type = rd_u32_big(&r);
    uint8_t type = (uint8_t)length_and_type;
    uint8_t flags = rd_u8(&r);
    uint32_t id = rd_u32_big(&r) & INT32_MAX;
    bool has_block = type == NGHTTP2_HEADERS || type == NGHTTP2_CONTINUATION;
    f->rest = length_and_type >> 8;
    f->dropping = f->may_drop && type == NGHTTP2_RST_STREAM && f->rest == RST_STREAM_LEN &&
                  id % 2 == 1 && id > f->opened;
    f->may_drop = !has_block || (flags & NGHTTP2_FLAG_END_HEADERS);
    if (type == NGHTTP2_HEADERS && id > f->opened)
        f->opened = id;
}

static struct slice take(struct slice *in, size_t max)
{
    struct slice taken = slice_of(in->p, max < in->n ? max : in->n);
    *in = slice_skip(*in, taken.n);
    return taken;
}

/* Collect a frame header that is split across reads. Pass nothing to nghttp2 until the header is
 * complete, because the frame may be an RST_STREAM that must be dropped. */
static struct slice gather_header(struct h2_idle_reset *f, struct slice *in)
{
    struct slice part = take(in, H2_FRAME_HEADER_LEN - f->header_n);
    memcpy(f->header + f->header_n, part.p, part.n);
    f->header_n += part.n;
    if (f->header_n < H2_FRAME_HEADER_LEN)
        return (struct slice){0};
    f->header_n = 0;
    begin_frame(f, f->header);
    return slice_of(f->header, f->dropping ? 0 : H2_FRAME_HEADER_LEN);
}

struct slice h2_idle_reset_next(struct h2_idle_reset *f, struct slice *in)
{
    struct slice out = slice_of(in->p, 0);
    if (f->rest == 0 && (f->header_n > 0 || in->n < H2_FRAME_HEADER_LEN))
        return gather_header(f, in);
    for (;;) {
        size_t n = take(in, f->rest).n;
        f->rest -= n;
        if (f->dropping && n > 0)
            return out;
        out.n += n;
        if (in->n < H2_FRAME_HEADER_LEN)
            return out;
        begin_frame(f, take(in, H2_FRAME_HEADER_LEN).p);
        out.n += f->dropping ? 0 : H2_FRAME_HEADER_LEN;
    }
}
