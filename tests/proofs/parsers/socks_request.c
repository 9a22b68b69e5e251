/* A client's SOCKS 4, 4a or 5 request, for all inputs in pieces of any size.
 *
 * The state's invariant is n < SOCKS_REQUEST_MAX, which holds for {0}. As socks.h requires, the
 * caller continues only after RC_AGAIN. */
#include "lib/buf.h"
#include "lib/rd.h"
#include "lib/streams_address.h"
#include "lib/streams_ip.h"

STUBS(slice_skip);

#define LOOP_rd_until_zero_1                                                                       \
    INDUCTION(text.n <= OBJECT_MAX && can_read(text.p, text.n + r->in.n), HAVOC(text.n),           \
              havoc_rd(r))
#define LOOP_socks_read_1                                                                          \
    INDUCTION(rc != RC_AGAIN || s->n < SOCKS_REQUEST_MAX, HAVOC(rc), HAVOC(*s), havoc_slice(in),   \
              havoc_buf(out), HAVOC(*target))

#include "net/stream/socks.c"

bool address_set(struct slice name, uint32_t port, bool is_path, struct address *out)
{
    return stub_address_set(name, port, is_path, out);
}

struct slice stub_rd_until_zero(struct rd *r)
{
    havoc_rd(r);
    return any_slice();
}

enum rc stub_parse_request(struct socks *s, struct buf *out, struct address *target)
{
    CHECK(s->n <= SOCKS_REQUEST_MAX);
    enum rc rc = ANY(enum rc);
    HAVOC(*s);
    havoc_buf(out);
    HAVOC(*target);
    ASSUME(rc != RC_AGAIN || s->n < SOCKS_REQUEST_MAX);
    return rc;
}

static struct socks any_socks(size_t max)
{
    struct socks s = ANY(struct socks);
    s.n = any_up_to(max);
    s.greeted = any_bool();
    return s;
}

void prove_string(void)
{
    PLANTED("net/stream/socks.c", "{r->in.p, 0}", "{r->in.p, 1}");
    struct rd r = any_rd();
    struct slice text = rd_until_zero(&r);
    CHECK(is_slice(text) && is_slice(r.in));
    REACH(text.n > 0 && !r.failed);
}

void prove_request(void)
{
    STUBS(rd_until_zero);
    PLANTED("net/stream/socks.c", "s->n < SOCKS_REQUEST_MAX", "s->n <= SOCKS_REQUEST_MAX");
    struct socks s = any_socks(SOCKS_REQUEST_MAX);
    struct buf out = any_buf();
    struct address target;
    enum rc rc = parse_request(&s, &out, &target);
    CHECK(is_buf(&out) && (rc != RC_AGAIN || s.n < SOCKS_REQUEST_MAX));
    CHECK(rc != RC_OK || is_address(&target));
    REACH(rc == RC_OK && s.greeted);
    REACH(rc == RC_OK && !s.greeted);
}

void prove_read(void)
{
    STUBS(parse_request);
    PLANTED("net/stream/socks.c", "rc == RC_AGAIN && in->n > 0", "in->n > 0");
    struct socks s = any_socks(SOCKS_REQUEST_MAX - 1);
    struct slice in = any_slice();
    struct buf out = any_buf();
    struct address target;
    enum rc rc = socks_read(&s, &in, &out, &target);
    CHECK(is_slice(in) && is_buf(&out) && (rc != RC_AGAIN || s.n < SOCKS_REQUEST_MAX));
    REACH(rc == RC_OK);
}
