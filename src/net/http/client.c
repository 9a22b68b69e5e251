#include "net/http/client.h"

#include "core/base/must.h"
#include "net/http/conn.h"

struct layer *http_client_new(const struct http_options *opt, unsigned version, bool https)
{
    must(opt->handler->ops->client);
    struct http_conn *c = http_conn_alloc(opt);
    c->limits.keepalive_ms = opt->limits.keepalive_ms; /* 0 disables pings */
    c->is_client = true;
    c->https = https;
    if (version == 2)
        h2_client_attach(c);
    else
        h1_client_attach(c);
    return &c->layer;
}

bool http_client_accepts_request(const struct layer *l)
{
    const struct http_conn *c = (const void *)((const char *)l - offsetof(struct http_conn, layer));
    return c->state == HTTP_CONN_OPEN && !c->lost && c->proto->takes_request(c);
}

struct http_stream *http_client_request(struct layer *l, const struct http_request *r,
                                        struct http_source *body, void *ctx)
{
    struct http_conn *c = CONTAINER_OF(l, struct http_conn, layer);
    must(c->state != HTTP_CONN_CLOSED && (c->h1 || r->header_count <= HTTP_RESPONSE_HEADERS));
    struct http_stream *s = http_stream_new(c);
    s->ctx = ctx;
    s->opened = true;
    s->bodiless = slice_eq(r->method, SLICE_LIT("HEAD"));
    s->source = body;
    s->body_state = body ? HTTP_BODY_PENDING : HTTP_BODY_COMPLETE;
    if (body)
        body->stream = s;
    c->proto->request(s, r);
    http_conn_wake(c);
    return s;
}
