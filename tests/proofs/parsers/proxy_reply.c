/* The replies of HTTP and SOCKS5 proxies, for all inputs in pieces of up to 1 GiB.
 *
 * The proof assumes that a layer gets no more input after it has returned an error. It uses the
 * real rd.c, because https_response relies on the contents of the bytes that rd_bytes returns. */
#include "lib/streams_layer.h"
#include "lib/text.h"

STUBS(slice_skip);

/* One read from a socket, or one TLS record, is much smaller. */
#define PIECE_MAX    (1u << 30)
#define BUFFERED_MAX (PROXY_CONNECT_RESPONSE_MAX + PIECE_MAX)

/* There is a line feed at head[n - back], and the scan of the first line has not passed it. */
#define BREAK_AHEAD(back) (n >= (back) && line.n <= n - (back) && head[n - (back)] == '\n')

#define LOOP_status_of_1 INDUCTION(n <= status.n, HAVOC(n))
#define LOOP_http_response_1                                                                       \
    DECREASING(r->in.n, !r->failed && status.n <= BUFFERED_MAX, havoc_slice(&r->in),               \
               havoc_slice(&status), HAVOC(r->failed))
#define LOOP_https_response_1 INDUCTION(n <= r->in.n && n <= PROXY_CONNECT_RESPONSE_MAX, HAVOC(n))
#define LOOP_https_response_2 INDUCTION(BREAK_AHEAD(2) || BREAK_AHEAD(3), HAVOC(line.n))
#define LOOP_layer_feed_1     INDUCTION(e->in.n <= BUFFERED_MAX, havoc_buf(&e->in), havoc_progress(e))

struct proxy_connect;
static void havoc_progress(struct proxy_connect *e);

#include "core/base/rd.c"
#include "net/stream/proxy_connect.c"

struct slice stub_status_of(struct slice line)
{
    return any_part_of(line);
}

/* These two write moat's next request, from its own settings. */
void stub_append_counted(struct buf *out, const char *text)
{
    havoc_buf(out);
}

enum rc stub_socks_connect(struct proxy_connect *e)
{
    havoc_buf(&e->out);
    e->expect = socks_reply;
    return RC_OK;
}

/* ---- One response ---- */

static enum rc run_parser(enum rc (*parse)(struct proxy_connect *e, struct rd *r))
{
    struct proxy_connect e;
    e.out = any_buf();
    size_t before = any_up_to(BUFFERED_MAX);
    struct rd r = {.in = any_slice_of(before)};
    enum rc rc = parse(&e, &r);
    CHECK(r.in.n <= before && is_buf(&e.out));
    return rc;
}

void prove_status(void)
{
    PLANTED("net/stream/proxy_connect.c", "n < status.n &&", "n <= status.n &&");
    struct slice line = any_slice();
    struct slice status = status_of(line);
    CHECK(is_slice(status) && status.n <= line.n);
    REACH(status.n > 3);
}

void prove_http(void)
{
    STUBS(status_of);
    PLANTED("net/stream/proxy_connect.c", "line.n > 1 && end[-1]", "end[-1]");
    enum rc rc = run_parser(http_response);
    REACH(rc == RC_OK);
}

void prove_https(void)
{
    STUBS(status_of);
    PLANTED("net/stream/proxy_connect.c", "n >= 3 && memcmp", "n >= 2 && memcmp");
    enum rc rc = run_parser(https_response);
    REACH(rc == RC_OK);
}

void prove_socks(void)
{
    STUBS(append_counted, socks_connect);
    PLANTED("net/stream/proxy_connect.c", "code - 1 : 0", "code : 0");
    enum rc method = run_parser(socks_method);
    enum rc login = run_parser(socks_logged_in);
    enum rc reply = run_parser(socks_reply);
    REACH(method == RC_OK && login == RC_OK && reply == RC_OK);
}

/* ---- The layer ---- */

struct proxy_connect *stub_from_layer(struct layer *l)
{
    return enter_once(CONTAINER_OF(l, struct proxy_connect, layer));
}

/* run_parser proves this for each of the parsers. */
static enum rc any_parser(struct proxy_connect *e, struct rd *r)
{
    CHECK(is_slice(r->in) && r->in.n <= BUFFERED_MAX && !r->failed);
    r->in = any_part_of(r->in);
    havoc_progress(e);
    return ANY(enum rc);
}

#define PARSER(name)                                                                               \
    enum rc stub_##name(struct proxy_connect *e, struct rd *r)                                     \
    {                                                                                              \
        return any_parser(e, r);                                                                   \
    }
PARSER(http_response)
PARSER(https_response)
PARSER(socks_method)
PARSER(socks_logged_in)
PARSER(socks_reply)

/* All parsers have the same stub, so one of them stands for the others. */
static void havoc_progress(struct proxy_connect *e)
{
    havoc_buf(&e->out);
    e->expect = any_bool() ? http_response : NULL;
}

static struct layer *opened(void *arg)
{
    return &layer_above;
}

/* The invariant between two calls. It holds for the empty buffer of a new layer. */
static bool is_within_limit(const struct proxy_connect *e)
{
    return e->above || e->in.n <= PROXY_CONNECT_RESPONSE_MAX;
}

void prove_feed(void)
{
    STUBS(from_layer, http_response, https_response, socks_method, socks_logged_in, socks_reply);
    PLANTED("net/stream/proxy_connect.c", "e->in.n - r.in.n", "e->in.n - r.in.n + 1");
    struct proxy_connect e;
    e.layer.below = &layer_below;
    e.callbacks.opened = opened;
    e.above = any_bool() ? &layer_above : NULL;
    e.in = any_buf();
    e.out = any_buf();
    havoc_progress(&e);
    ASSUME(is_within_limit(&e));
    bool was_open = e.above;
    enum rc rc = layer_feed(&e.layer, any_slice_of(any_up_to(PIECE_MAX)));
    CHECK(is_buf(&e.in) && is_buf(&e.out) && (rc != RC_OK || is_within_limit(&e)));
    REACH(rc == RC_OK && !was_open && e.above && e.in.n > 0);
}
