/* Detects the HTTP version from a client's first bytes. Until the version is known, the callbacks
 * in this file handle the connection in place of the HTTP/1 or HTTP/2 code. */
#include "net/http/conn.h"

/* The first line of the HTTP/2 client preface (RFC 9113 3.4). Any other input is treated as HTTP/1,
 * whose parser reports any errors. */
static const char h2_first_line[] = "PRI * HTTP/2.0\r\n";
_Static_assert(sizeof(h2_first_line) - 1 == sizeof(((struct http_conn *)0)->sniffed),
               "sniffed holds the first line of the preface");

/* Attach the detected protocol, and feed it the buffered bytes followed by `rest`. */
static enum rc choose_protocol(struct http_conn *c, void (*attach)(struct http_conn *),
                               struct slice rest)
{
    attach(c);
    if (c->shutdown_pending)
        c->proto->shutdown(c);
    if (c->sniffed_count) {
        enum rc rc = c->proto->feed(c, slice_of(c->sniffed, c->sniffed_count));
        if (rc != RC_OK)
            return rc;
    }
    return rest.n ? c->proto->feed(c, rest) : RC_OK;
}

static enum rc sniff_feed(struct http_conn *c, struct slice in)
{
    if (c->sniffed_count == 0)
        http_conn_timer(c, c->limits.preface_ms);
    while (in.n) {
        if (c->sniffed_count == sizeof(c->sniffed))
            return choose_protocol(c, h2_attach, in);
        if (in.p[0] != (uint8_t)h2_first_line[c->sniffed_count])
            return choose_protocol(c, h1_attach, in);
        c->sniffed[c->sniffed_count++] = in.p[0];
        in = slice_skip(in, 1);
    }
    return RC_OK;
}

static enum rc sniff_emit(struct http_conn *c, struct buf *out, size_t max)
{
    (void)c;
    (void)out;
    (void)max;
    return RC_OK;
}

static bool sniff_pending(const struct http_conn *c)
{
    (void)c;
    return false;
}

static void sniff_timeout(struct http_conn *c)
{
    http_conn_limited(c, c->sniffed_count ? "HTTP_PREFACE_MS_MAX" : "HTTP_SILENT_MS_MAX");
    http_conn_finish(c);
}

/* Handle a shutdown before the HTTP version is known. Close the connection now if the client has
 * sent nothing, unless the shutdown came from http_conn_drain. In all other cases, choose_protocol
 * starts the shutdown once it knows the version. */
static void sniff_shutdown(struct http_conn *c)
{
    if (c->sniffed_count == 0 && !c->draining)
        http_conn_finish(c);
}

static void sniff_fini(struct http_conn *c)
{
    (void)c;
}

struct layer *http_conn_new(const struct http_options *opt)
{
    static const struct http_proto sniffing = {.feed = sniff_feed,
                                               .emit = sniff_emit,
                                               .pending = sniff_pending,
                                               .timeout = sniff_timeout,
                                               .shutdown = sniff_shutdown,
                                               .fini = sniff_fini};
    struct http_conn *c = http_conn_alloc(opt);
    c->proto = &sniffing;
    if (c->conns && !c->conns->open.next)
        list_init(&c->conns->open);
    if (c->conns)
        list_add_tail(&c->conns->open, &c->in_conns);
    http_conn_timer(c, c->limits.silent_ms);
    return &c->layer;
}
