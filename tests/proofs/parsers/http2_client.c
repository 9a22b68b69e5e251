/* What the HTTP/2 client reads itself: the server's first bytes and :status, for all inputs.
 *
 * The proof of :status relies on nghttp2, which accepts only a value of three digits. */
#include "lib/text.h"

#define LOOP_check_greeting_1 INDUCTION(n <= first.n && n <= LINE_SHOWN, HAVOC(n))

#include "net/http/h2_client.c"

static struct http_stream stream;
static bool name_is_status;

/* The real function asks nghttp2 for the stream with this ID, which may not exist. */
struct http_stream *h2_find(struct h2 *h, int32_t id)
{
    return any_bool() ? &stream : NULL;
}

/* on_header's only comparison is that of the name with ":status". */
bool stub_slice_eq(struct slice a, struct slice b)
{
    CHECK(is_slice(a) && is_slice(b));
    return name_is_status;
}

/* http_headers.c proves this function. */
bool http_stream_add(struct http_stream *s, struct slice name, struct slice value)
{
    CHECK(is_slice(name) && is_slice(value));
    return any_bool();
}

void prove_greeting(void)
{
    PLANTED("net/http/h2_client.c", "n < first.n && ", "");
    struct err err;
    struct slice first = any_slice();
    enum rc rc = check_greeting(first, &err);
    REACH(rc != RC_OK && first.p[0] == 'H');
}

void prove_header(void)
{
    STUBS(slice_eq);
    PLANTED("net/http/h2_client.c", "value.p[2]", "value.p[3]");
    nghttp2_frame frame;
    name_is_status = any_bool();
    struct slice name = any_slice();
    struct slice value = any_slice_of(name_is_status ? 3 : ANY(size_t));
    on_header(NULL, &frame, name.p, name.n, value.p, value.n, ANY(uint8_t), NULL);
    REACH(stream.status == 200);
}
