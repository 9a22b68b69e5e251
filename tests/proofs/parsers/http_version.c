/* The detection of the HTTP version, for all inputs and however they are split. */
#include "lib/slice.h"

STUBS(slice_skip);
IGNORES(http_conn_timer); /* gets no bytes from the peer */

/* The loop only tests shutdown_pending, but CBMC records that test as an assignment. */
#define LOOP_sniff_feed_1                                                                          \
    INDUCTION(c->sniffed_count <= sizeof(c->sniffed), havoc_slice(&in), HAVOC(c->sniffed_count),   \
              HAVOC_ARRAY(c->sniffed), HAVOC(c->shutdown_pending))

#include "net/http/sniff.c"

/* The connection uses this protocol from the start, so attaching one changes nothing. */
static enum rc feed_protocol(struct http_conn *c, struct slice in)
{
    CHECK(is_slice(in) && (in.p != c->sniffed || in.n <= sizeof(c->sniffed)));
    return ANY(enum rc);
}

static void shut_down_protocol(struct http_conn *c)
{
}

void h1_attach(struct http_conn *c)
{
}

void h2_attach(struct http_conn *c)
{
}

/* sniffed_count is 0 in a new connection, and each call keeps it within the array. */
void prove_sniff(void)
{
    PLANTED("net/http/sniff.c", "count == sizeof(c->sniffed)", "count > sizeof(c->sniffed)");
    struct http_conn c = ANY(struct http_conn);
    c.proto = &(struct http_proto){.feed = feed_protocol, .shutdown = shut_down_protocol};
    c.sniffed_count = any_up_to(sizeof(c.sniffed));
    enum rc rc = sniff_feed(&c, any_slice());
    CHECK(c.sniffed_count <= sizeof(c.sniffed));
    REACH(rc != RC_OK && c.sniffed_count == sizeof(c.sniffed));
}
