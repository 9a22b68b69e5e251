/* fuzz: net/http */
/* What a server may answer a client that has asked three things: any bytes, or any frames. The
 * first byte chooses: bit 0: HTTP/1; bit 1: behind good SETTINGS; bit 2: what follows are frames
 * (see http_frames.h); bit 3: an answer's head is enough for the client; bit 4: it asks again when
 * a stream is over. The second byte is the size of the pieces. */
#include "http_frames.h"

#include "core/base/must.h"
#include "net/http/client.h"

#define QUESTIONS 3

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

struct client {
    struct http_handler handler;
    struct layer_below below;
    struct layer *layer;
    struct http_stream *streams[QUESTIONS]; /* open ones */
    bool finished;
    bool lost;
    bool curt;
    unsigned more; /* questions to come */
};

static uint64_t now_ns(struct clock *c)
{
    (void)c;
    return NS_PER_S;
}

static void wake(struct layer_below *b)
{
    (void)b;
}

static void pause_it(struct layer_below *b, bool paused)
{
    (void)b;
    (void)paused;
}

static void finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct client, below)->finished = true;
}

static void on_greeting(struct http_handler *h)
{
    must(!CONTAINER_OF(h, struct client, handler)->lost);
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct http_stream **s = ctx;
    must(r->status >= 200 && r->status <= 999);
    for (size_t i = 0; i < r->header_count; i++)
        must(r->headers[i].name.n > 0);
    if (CONTAINER_OF(h, struct client, handler)->curt)
        http_stream_reset(*s, HTTP_RESET_CANCEL);
}

static void on_trailers(struct http_handler *h, void *ctx, const struct http_header *t, size_t n)
{
    (void)h;
    (void)ctx;
    for (size_t i = 0; i < n; i++)
        must(t[i].name.n > 0);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct http_stream **s = ctx;
    (void)h;
    http_stream_consumed(*s, piece.n);
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct http_stream **s = ctx;
    (void)h;
    must(*s);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    static const struct http_request r = {
        .method = SLICE_INIT("GET"), .path = SLICE_INIT("/"), .authority = SLICE_INIT("a")};
    struct client *c = CONTAINER_OF(h, struct client, handler);
    struct http_stream **s = ctx;
    (void)why;
    must(*s);
    (void)http_stream_reset_name(*s);
    *s = NULL;
    if (c->more == 0 || !http_client_accepts_request(c->layer))
        return;
    c->more--;
    *s = http_client_request(c->layer, &r, NULL, s);
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct client *c = CONTAINER_OF(h, struct client, handler);
    (void)why;
    must(!c->lost && *text);
    c->lost = true;
}

static void flush(struct client *c)
{
    struct buf out = {0};
    size_t before;
    do {
        before = out.n;
        c->finished |= c->layer->ops->emit(c->layer, &out, 16384) != RC_OK;
    } while (out.n > before);
    buf_fini(&out);
}

static void ask(struct client *c, unsigned version)
{
    static const char *const methods[QUESTIONS] = {"GET", "POST", "HEAD"};
    for (size_t i = 0; i < (version == 1 ? 1 : QUESTIONS); i++) {
        const struct http_request r = {
            .method = slice_str(methods[i]), .path = SLICE_LIT("/"), .authority = SLICE_LIT("a")};
        c->streams[i] = http_client_request(c->layer, &r, NULL, &c->streams[i]);
    }
    flush(c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const struct http_client_ops client = {on_greeting, on_response, on_trailers, on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    if (n < 3 || n > 65536)
        return 0;
    unsigned version = data[0] & 1 ? 1 : 2;
    struct buf bytes = {0};
    if (data[0] & 2)
        buf_append(&bytes, "\0\0\0\4\0\0\0\0\0", 9);
    if (data[0] & 4)
        add_frames(&bytes, slice_of(data + 2, n - 2));
    else
        buf_append(&bytes, data + 2, n - 2);
    struct clock clock = {now_ns, now_ns};
    struct timers timers = {0};
    struct env env = {.clock = &clock, .timers = &timers};
    struct client c = {.handler = {&ops},
                       .below = {wake, pause_it, finish},
                       .curt = data[0] & 8,
                       .more = data[0] & 16 ? 10 : 0};
    c.layer =
        http_client_new(&(struct http_options){.env = &env, .handler = &c.handler}, version, false);
    c.layer->below = &c.below;
    ask(&c, version);
    for (struct slice in = buf_slice(&bytes); in.n && !c.finished;) {
        size_t now = in.n < data[1] + 1u ? in.n : data[1] + 1u;
        c.finished |= c.layer->ops->feed(c.layer, slice_of(in.p, now)) != RC_OK;
        flush(&c);
        in = slice_skip(in, now);
    }
    c.layer->ops->close(c.layer, data[1] & 1 ? RC_END : RC_CLOSED);
    must(c.lost);
    for (size_t i = 0; i < QUESTIONS; i++)
        must(!c.streams[i]);
    must(timers_next(&timers) == TIMERS_NEVER);
    timers_fini(&timers);
    buf_fini(&bytes);
    return 0;
}
