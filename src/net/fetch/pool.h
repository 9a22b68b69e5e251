/* pool - requests to one URL of a member, on HTTP/1.1 connections that are kept for the next.
 *
 * A connection has one request at a time, so a slow reader or a long wait holds up nobody else.
 * Every request ends with an outcome that says whether the member may have seen it. A member may
 * close a kept connection at any moment: that is no failure of the member, and a request that
 * meets it goes out on a new connection, if it was not sent yet or may be repeated. */
#ifndef MOAT_NET_FETCH_POOL_H
#define MOAT_NET_FETCH_POOL_H

#include "net/http/client.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

#define FETCH_POOL_IDLE_MAX     1024u  /* connections that are kept without a request, … */
#define FETCH_POOL_IDLE_MS      90000u /* … for so long */
#define FETCH_POOL_HANDSHAKE_MS 10000u /* of TLS */

struct fetch_pool_options { /* a timeout of 0 is none */
    struct io_loop *loop;
    struct tls *tls; /* for https; read again before a connection is made, if its files changed */
    uint32_t dial_ms;
    uint32_t write_ms; /* for the member to take a byte */
    uint32_t read_ms;  /* for its next byte, while we have room for one */
};

enum fetch_pool_outcome {
    FETCH_POOL_DONE,
    FETCH_POOL_UNSENT, /* no byte of the request has left */
    FETCH_POOL_LOST,   /* the member may have carried it out; a part of the answer may have come */
};

struct fetch_pool;
struct fetch_pool_call;

struct fetch_pool_result {
    enum fetch_pool_outcome outcome;
    const struct fetch_pool *of;
    bool blamed;     /* the member has failed: not a kept connection, nor this process */
    const char *why; /* unless done */
};

/* Never called within a function of this header; each may cancel the call. Arguments borrow. */
struct fetch_pool_call_ops {
    void (*on_response)(struct fetch_pool_call *call, const struct http_response *r);
    /* The member is not read while about HTTP_WINDOW_FIRST bytes await fetch_pool_consumed. */
    void (*on_data)(struct fetch_pool_call *call, struct slice piece);
    /* The last call. The struct may be freed, or asked with again. */
    void (*on_over)(struct fetch_pool_call *call, const struct fetch_pool_result *end);
};

/* Embedded by who asks. What it points at must last until it is over, or canceled. */
struct fetch_pool_call {
    const struct fetch_pool_call_ops *ops;
    struct http_request request; /* an empty authority is the URL's; a body has a content-length */
    struct slice body;
    bool repeatable;              /* it changes nothing */
    struct fetch_pool_conn *link; /* NULL: not under way */
};

struct fetch_pool *fetch_pool_new(const struct fetch_pool_options *opt, const char *url);
/* Close the idle connections. Calls go on; it is freed behind the last. NULL is fine. */
void fetch_pool_release(struct fetch_pool *u);
const char *fetch_pool_url(const struct fetch_pool *u);
bool fetch_pool_is_tls(const struct fetch_pool *u);

void fetch_pool_send(struct fetch_pool *u, struct fetch_pool_call *call);
/* Both do nothing if the call is not under way. */
void fetch_pool_consumed(struct fetch_pool_call *call, size_t n);
void fetch_pool_cancel(struct fetch_pool_call *call); /* nothing more is called */

#endif
