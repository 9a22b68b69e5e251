/* The decoder of chunked HTTP/1 bodies, for all inputs and from any state, even an invalid one. */
#include "lib/slice.h"

STUBS(slice_skip, byte_class);

#define LOOP_h1_chunks_next_1 DECREASING(in->n, true, havoc_slice(in), HAVOC(*c), HAVOC(*piece))

#include "net/http/h1_parse.c"

/* CBMC misreads the ranges in this function's table, so allow any class for any byte. */
unsigned stub_byte_class(uint8_t c)
{
    return ANY(unsigned);
}

void prove_next(void)
{
    PLANTED("net/http/h1_parse.c", "(size_t)c->left : in->n", "(size_t)c->left : in->n + 1");
    struct h1_chunks chunks = ANY(struct h1_chunks);
    struct slice in = any_slice();
    struct slice piece;
    size_t before = in.n;
    size_t max = ANY(size_t);
    enum h1_step step = h1_chunks_next(&chunks, &in, max, &piece);
    CHECK(is_slice(in) && in.n <= before);
    CHECK(step != H1_STEP_PIECE || (is_slice(piece) && piece.n <= max));
    REACH(step == H1_STEP_PIECE && piece.n > UINT32_MAX);
}
