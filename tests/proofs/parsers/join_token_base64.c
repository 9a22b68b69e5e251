/* base64_decode returns three bytes for every four characters, if the text has no padding and no
 * line breaks. A join token's parser indexes the result without checking its length. */
#include "lib/buf.h"

/* The precondition holds for every character, so it holds for the next one. join_token.c checks it
 * in stub_base64_decode. */
static void assume_no_filler(struct slice in, size_t i)
{
    ASSUME(i >= in.n || (in.p[i] != '=' && in.p[i] != '\r' && in.p[i] != '\n'));
}

#define LOOP_base64_decode_1                                                                       \
    INDUCTION(i <= in.n && count == i % 4 && out->n == i / 4 * 3, HAVOC(i), HAVOC(v),              \
              HAVOC(count), HAVOC(pads), HAVOC(out->n), assume_no_filler(in, i))

#include "core/base/base64.c"

/* Only the length matters here. primitives/base64.c proves the accesses to the buffer. */
void stub_buf_append_u8(struct buf *b, uint8_t v)
{
    b->n++;
}

void prove_length(void)
{
    STUBS(buf_append_u8);
    PLANTED("core/base/base64.c", "++count < 4", "++count < 5");
    struct slice in = any_slice();
    struct buf out = {0};
    enum rc rc = base64_decode(in, &out);
    CHECK(rc != RC_OK || out.n >= in.n / 4 * 3);
    REACH(rc == RC_OK && in.n > 0);
}
