/* The filter for HTTP/2 frames in front of nghttp2, for all inputs and however they are split. */
#include "lib/http_member.h"
#include "lib/rd.h"

STUBS(slice_skip, copy_anything);

static size_t input_size;
static size_t consumed; /* the sum of the lengths that take has returned */

static bool is_rest(struct slice in)
{
    return is_slice(in) && consumed <= input_size && in.n == input_size - consumed;
}

/* The result begins where the input began, and is no longer than the consumed part. */
#define LOOP_h2_idle_reset_next_1                                                                  \
    INDUCTION(is_filter(f) && is_rest(*in) && out.n <= consumed, havoc_slice(in), HAVOC(out.n),    \
              HAVOC(consumed), HAVOC(*f))

#include "net/http/h2_idle_reset.h"

static bool is_filter(const struct h2_idle_reset *f)
{
    return f->header_n < H2_FRAME_HEADER_LEN;
}

#include "net/http/h2_idle_reset.c"

static struct h2_idle_reset filter;

/* The only memcpy must stay within the member `header`. */
void *stub_copy_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n) && is_within(to, n, filter.header, sizeof(filter.header)));
    HAVOC_ARRAY(filter.header);
    return to;
}

struct slice stub_take(struct slice *in, size_t max)
{
    CHECK(is_rest(*in));
    struct slice taken = any_slice_of(max < in->n ? max : in->n);
    consumed += taken.n;
    *in = any_slice();
    ASSUME(is_rest(*in));
    return taken;
}

void prove_take(void)
{
    CADICAL();
    PLANTED("net/http/h2_idle_reset.c", "max < in->n ? max : in->n", "max");
    input_size = any_up_to(OBJECT_MAX);
    consumed = any_up_to(input_size);
    struct slice in = any_slice_of(input_size - consumed);
    size_t max = ANY(size_t);
    size_t expected = max < in.n ? max : in.n;
    struct slice taken = take(&in, max);
    consumed += taken.n;
    CHECK(is_slice(taken) && taken.n == expected && is_rest(in));
    REACH(taken.n > 0);
}

void prove_next(void)
{
    STUBS(take);
    PLANTED("net/http/h2_idle_reset.c", "LEN - f->header_n", "LEN");
    h2_idle_reset_init(&filter);
    CHECK(is_filter(&filter));
    HAVOC(filter);
    ASSUME(is_filter(&filter));
    input_size = any_up_to(OBJECT_MAX);
    struct slice in = any_slice_of(input_size);
    struct slice out = h2_idle_reset_next(&filter, &in);
    CHECK(is_filter(&filter) && is_slice(in) && is_slice(out));
    REACH(out.n > UINT32_MAX);
}
