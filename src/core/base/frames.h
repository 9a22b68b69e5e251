/* frames - length-prefixed messages in a byte stream. The prefix is a little-endian u32.
 *
 * The stream may arrive in pieces of any size. A message that lies within one piece is not
 * copied. */
#ifndef MOAT_CORE_BASE_FRAMES_H
#define MOAT_CORE_BASE_FRAMES_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define FRAME_HEAD_BYTES 4u

struct frames {
    size_t max;      /* maximum message size; a longer message gives RC_LIMIT */
    struct buf part; /* the bytes of an incomplete message */
};

void frames_fini(struct frames *f);

/* Read the next message and advance *in past it. Returns RC_AGAIN, with *in fully consumed, if the
 * message is incomplete. *message points into *in or f, and is valid until the next call. */
MUST_USE enum rc frames_next(struct frames *f, struct slice *in, struct slice *message);
/* After RC_AGAIN, return the beginning of the incomplete message, which may be empty. */
struct slice frames_part(const struct frames *f);

/* To write a message, call frame_begin, append the message, and pass the result of frame_begin to
 * frame_end. */
size_t frame_begin(struct buf *out);
void frame_end(struct buf *out, size_t begun);

#endif
