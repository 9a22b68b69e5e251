#include "asker.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* ---- below ---- */

static void below_wake(struct layer_below *b)
{
    CONTAINER_OF(b, struct asker, below)->woken = true;
}

static void below_pause(struct layer_below *b, bool paused)
{
    (void)b;
    (void)paused;
}

static void below_finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct asker, below)->finished = true;
}

/* ---- above ---- */

static struct asker *of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct asker, handler);
}

static void on_greeting(struct http_handler *h)
{
    buf_append_str(&of(h)->journal, "greeting\n");
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct slice type = {0};
    for (size_t i = 0; i < r->header_count; i++)
        if (slice_eq(r->headers[i].name, SLICE_LIT("content-type")))
            type = r->headers[i].value;
    buf_printf(&of(h)->journal, "%u %.*s\n", r->status, (int)type.n,
               type.n ? (const char *)type.p : "");
    if (of(h)->curt)
        http_stream_reset(((struct question *)ctx)->stream, HTTP_RESET_CANCEL);
}

static void on_trailers(struct http_handler *h, void *ctx, const struct http_header *t, size_t n)
{
    (void)ctx;
    for (size_t i = 0; i < n; i++)
        buf_printf(&of(h)->journal, "trailer %.*s: %.*s\n", (int)t[i].name.n,
                   (const char *)t[i].name.p, (int)t[i].value.n,
                   t[i].value.n ? (const char *)t[i].value.p : "");
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct asker *a = of(h);
    struct question *q = ctx;
    a->heard += piece.n;
    if (q && !a->deaf)
        http_stream_consumed(q->stream, piece.n);
    if (piece.n < 100)
        buf_printf(&a->journal, "data %.*s\n", (int)piece.n, (const char *)piece.p);
}

static void on_end(struct http_handler *h, void *ctx)
{
    (void)ctx;
    buf_append_str(&of(h)->journal, "end\n");
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct question *q = ctx;
    struct buf *journal = &of(h)->journal;
    const char *name = q && q->stream ? http_stream_reset_name(q->stream) : NULL;
    buf_printf(journal, "close %s", rc_text(why));
    if (name)
        buf_printf(journal, " %s%s", name, http_stream_is_unprocessed(q->stream) ? " unseen" : "");
    buf_append_u8(journal, '\n');
    of(h)->open = http_client_accepts_request(of(h)->layer);
    if (q)
        q->stream = NULL;
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    buf_printf(&of(h)->journal, "lost %s: %s\n", rc_text(why), text);
    h->ops = NULL; /* it is not to be touched any more */
}

static enum http_pull pull(struct http_source *src, struct buf *out, size_t max)
{
    struct question *q = CONTAINER_OF(src, struct question, source);
    size_t n = q->left < max ? q->left : max;
    if (n > 0)
        memset(buf_extend(out, n), 'b', n);
    q->left -= n;
    return q->left ? HTTP_PULL_MORE : q->ended ? HTTP_PULL_END : HTTP_PULL_WAIT;
}

static void release(struct http_source *src)
{
    CONTAINER_OF(src, struct question, source)->source.ops = NULL;
}

/* ---- the two ends ---- */

void asker_begin(struct asker *a, struct lab *server, unsigned version,
                 const struct http_limits *limits)
{
    static const struct http_client_ops client = {on_greeting, on_response, on_trailers, on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    *a = (struct asker){.server = server, .handler.ops = &ops};
    a->below = (struct layer_below){below_wake, below_pause, below_finish};
    struct http_options opt = {.env = &server->env, .handler = &a->handler};
    if (limits)
        opt.limits = *limits;
    a->layer = http_client_new(&opt, version, false);
    a->layer->below = &a->below;
}

void asker_open(struct asker *a, struct lab *server, unsigned version,
                const struct http_limits *limits)
{
    asker_begin(a, server, version, limits);
    asker_pump(a);
}

void asker_close(struct asker *a, enum rc why)
{
    if (a->layer)
        a->layer->ops->close(a->layer, why);
    a->layer = NULL;
}

void question_open(struct question *q, struct asker *a)
{
    static const struct http_source_ops ops = {pull, release};
    q->asker = a;
    q->source.ops = &ops;
}

void asker_ask(struct asker *a, const char *method, const char *path, struct question *q)
{
    const struct http_header x = {SLICE_LIT("x-from"), SLICE_LIT("asker")};
    const struct http_request r = {.method = slice_str(method),
                                   .path = slice_str(path),
                                   .authority = SLICE_LIT("a"),
                                   .headers = &x,
                                   .header_count = 1};
    assert_true(http_client_accepts_request(a->layer));
    if (q)
        question_open(q, a);
    struct http_stream *s = http_client_request(a->layer, &r, q ? &q->source : NULL, q);
    if (q)
        q->stream = s;
    asker_pump(a);
}

void asker_feed(struct asker *a, struct slice in)
{
    a->woken = false;
    a->finished |= a->layer->ops->feed(a->layer, in) != RC_OK;
    assert_true(a->woken || !a->layer->ops->pending(a->layer));
}

void asker_pump(struct asker *a)
{
    struct buf out = {0};
    bool moved = true;
    while (moved && a->layer) {
        buf_clear(&out);
        assert_int_equal(a->layer->ops->emit(a->layer, &out, 1u << 20), RC_OK);
        moved = out.n > 0;
        if (out.n > 0)
            lab_feed(a->server, buf_slice(&out));
        lab_flush(a->server);
        moved |= a->server->out.n > 0;
        /* In pieces: how bytes were cut means nothing. */
        struct slice in = buf_slice(&a->server->out);
        for (; in.n > 0 && !a->finished; in = slice_skip(in, in.n < 777 ? in.n : 777))
            asker_feed(a, slice_of(in.p, in.n < 777 ? in.n : 777));
        buf_clear(&a->server->out);
        if (!moved && (a->finished || a->server->finished))
            asker_close(a, a->finished ? RC_OK : RC_END);
    }
    buf_fini(&out);
}

const char *asker_journal(struct asker *a)
{
    *buf_extend(&a->journal, 1) = 0;
    buf_clear(&a->journal);
    return (const char *)a->journal.p;
}
