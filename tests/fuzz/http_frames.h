/* http_frames - HTTP/2 frames out of (type, flags, stream, length) and payload, one after another.
 */
#ifndef FUZZ_HTTP_FRAMES_H
#define FUZZ_HTTP_FRAMES_H

#include "core/base/wr.h"

static void add_frames(struct buf *out, struct slice in)
{
    while (in.n >= 4) {
        size_t len = in.p[3] < in.n - 4 ? in.p[3] : in.n - 4;
        buf_append_u8(out, 0);
        buf_append_u8(out, 0);
        buf_append_u8(out, (uint8_t)len);
        buf_append_u8(out, in.p[0]);
        buf_append_u8(out, in.p[1]);
        buf_append_u32_big(out, in.p[2]);
        buf_append(out, in.p + 4, len);
        in = slice_skip(in, 4 + len);
    }
}

#endif
