#include "server/run/installing.h"

/* ---- Answers ---- */

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    static const struct http_header type = {SLICE_INIT("content-type"),
                                            SLICE_INIT("text/plain; charset=utf-8")};
    bool lives = slice_has_prefix(r->path, SLICE_LIT("/livez"));
    struct slice body = slice_str(lives ? "ok\n" : INTERIM_REASON "\n");
    (void)h;
    if (slice_has_prefix(r->path, SLICE_LIT("/health")))
        body = slice_str("{\"health\":\"false\",\"reason\":\"" INTERIM_REASON "\"}\n");
    http_stream_headers(s, lives ? 200 : 503, &type, 1, (int64_t)body.n);
    http_stream_send(s, body);
    return s;
}

static void on_data(struct http_handler *h, void *stream, struct slice piece)
{
    (void)h;
    http_stream_consumed(stream, piece.n);
}

static void on_end(struct http_handler *h, void *stream)
{
    (void)h;
    (void)stream;
}

static void on_close(struct http_handler *h, void *stream, enum rc why)
{
    (void)h;
    (void)stream;
    (void)why;
}

void interim_init(struct interim *i, struct io_loop *loop)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close, NULL};
    *i = (struct interim){.handler.ops = &ops, .loop = loop};
}

/* ---- The loop ---- */

struct call {
    struct job job;
    enum rc (*fn)(void *arg, struct err *err);
    void *arg;
    struct err *err;
    enum rc rc;
    bool done;
};

static void call_run(struct job *job)
{
    struct call *c = CONTAINER_OF(job, struct call, job);
    c->rc = c->fn(c->arg, c->err);
}

static void call_done(struct job *job)
{
    CONTAINER_OF(job, struct call, job)->done = true;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

enum rc interim_await(struct interim *i, enum rc (*fn)(void *arg, struct err *err), void *arg,
                      struct err *err)
{
    struct call c = {.job = {.run = call_run, .done = call_done}, .fn = fn, .arg = arg, .err = err};
    worker_submit(io_loop_env(i->loop)->workers, QUEUE_STORE, &c.job);
    while (!c.done) /* a signal stops the loop, but not the worker */
        io_loop_run_until(i->loop, UINT32_MAX, is_set, &c.done);
    return c.rc;
}

void interim_yield(void *interim)
{
    struct interim *i = interim;
    struct env *env = io_loop_env(i->loop);
    bool never = false;
    if (env_now_ns(env) < i->next_ns)
        return;
    io_loop_run_until(i->loop, 1, is_set, &never);
    i->next_ns = env_now_ns(env) + INTERIM_BUSY_MS * (uint64_t)NS_PER_MS;
}
