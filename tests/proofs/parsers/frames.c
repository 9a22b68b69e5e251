/* Length-prefixed messages, for all inputs in pieces of any size.
 *
 * The state needs no invariant beyond that of its buffer: the functions are safe even if the stored
 * length prefix, or the limit, changes between two reads. */
#include "lib/buf.h"

STUBS(slice_skip);

#include "core/base/frames.c"

void prove_next(void)
{
    PLANTED("core/base/frames.c", "in->n - FRAME_HEAD_BYTES < n", "in->n < n");
    struct frames f = {ANY(size_t), any_buf()};
    struct slice in = any_slice();
    struct slice message;
    enum rc rc = frames_next(&f, &in, &message);
    CHECK(is_buf(&f.part) && is_slice(in));
    CHECK(rc != RC_OK || is_slice(message));
    REACH(rc == RC_OK && f.part.n > FRAME_HEAD_BYTES);
}

void prove_part(void)
{
    PLANTED("core/base/frames.c", "f->part.n > FRAME_HEAD_BYTES ?", "f->part.n > 0 ?");
    struct slice part = frames_part(&(struct frames){ANY(size_t), any_buf()});
    CHECK(is_slice(part));
    REACH(part.n > 0);
}
