/* frames - messages in a stream of bytes: each is its length (u32, little-endian), then so many
 * bytes.
 *
 * The stream comes in pieces of any size. A message that lies within one piece is not copied. */
#ifndef MOAT_CORE_BASE_FRAMES_H
#define MOAT_CORE_BASE_FRAMES_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define FRAME_HEAD_BYTES 4u

struct frames {
    size_t max;      /* bytes of a message; more is RC_LIMIT */
    struct buf part; /* the beginning of a message */
};

void frames_fini(struct frames *f);

/* Take the next message from *in, which keeps what is left. RC_AGAIN: it is not whole yet, and *in
 * is used up. The message borrows from *in or from f, until the next call. */
MUST_USE enum rc frames_next(struct frames *f, struct slice *in, struct slice *message);

/* Write a message: begin, append its bytes, end with what begin has returned. */
size_t frame_begin(struct buf *out);
void frame_end(struct buf *out, size_t begun);

#endif
