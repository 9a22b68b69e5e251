/* A page is fetched whole, within its time; who is not there is named. */
#include "net/fetch/get.h"

#include "net/http/http.h"
#include "net/io/listener.h"

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A web server in the same loop: what it is asked, it says back; "/silent" it does not answer. */
struct lab {
    struct blocking_loop loop;
    struct io_listener *listener;
    struct http_handler handler;
    struct fetch_endpoint at;
};

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    (void)h;
    if (slice_eq(r->path, SLICE_LIT("/silent")))
        return NULL;
    if (slice_eq(r->method, SLICE_LIT("POST")))
        return s;
    http_stream_headers(s, 404, NULL, 0, (int64_t)r->path.n);
    http_stream_send(s, r->path);
    return NULL;
}

/* The body of a POST is short, and comes at once. */
static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    (void)h;
    http_stream_consumed(ctx, piece.n);
    http_stream_headers(ctx, 200, NULL, 0, (int64_t)piece.n);
    http_stream_send(ctx, piece);
}

static void on_end(struct http_handler *h, void *ctx)
{
    (void)h;
    (void)ctx;
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    (void)h;
    (void)ctx;
    (void)why;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct lab *l = arg;
    (void)c;
    return http_conn_new(&(struct http_options){
        .env = io_loop_env(l->loop.io), .handler = &l->handler, .peer = {.address = peer}});
}

static void open_lab(struct lab *l)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close};
    const struct io_listener_options opt = {.address = {.host = "127.0.0.1"},
                                            .limits = IO_LIMITS_DEFAULT,
                                            .arg = l,
                                            .on_accept = on_accept};
    char text[32];
    l->handler.ops = &ops;
    assert_int_equal(blocking_loop_init(&l->loop, NULL), RC_OK);
    assert_int_equal(io_listener_bind(l->loop.io, &opt, &l->listener, NULL), RC_OK);
    assert_int_equal(io_listener_begin(l->listener, NULL), RC_OK);
    snprintf(text, sizeof(text), "127.0.0.1:%u", io_listener_port(l->listener));
    fetch_endpoint_parse(slice_str(text), &l->at);
}

static void a_page_comes_or_its_time_is_over(void **state)
{
    (void)state;
    struct lab l;
    struct err err = {0};
    AUTO(buf_fini) struct buf page = {0};
    open_lab(&l);
    assert_int_equal(fetch_get(&l.loop, &l.at, &(struct fetch_get_options){"/some"},
                               BLOCKING_FOREVER, &page, &err),
                     RC_OK);
    assert_true(slice_eq(buf_slice(&page), SLICE_LIT("/some")));
    assert_int_equal(fetch_get(&l.loop, &l.at, &(struct fetch_get_options){"/silent"},
                               blocking_deadline(20), &page, &err),
                     RC_TIMEOUT);
    assert_string_equal(err.text, "");
    buf_clear(&page);
    assert_int_equal(fetch_get(&l.loop, &l.at,
                               &(struct fetch_get_options){"/some", SLICE_LIT("{\"a\":1}")},
                               BLOCKING_FOREVER, &page, &err),
                     RC_OK);
    assert_true(slice_eq(buf_slice(&page), SLICE_LIT("{\"a\":1}")));
    io_listener_close(l.listener);
    assert_int_equal(fetch_get(&l.loop, &l.at, &(struct fetch_get_options){"/some"},
                               BLOCKING_FOREVER, &page, &err),
                     RC_CLOSED);
    assert_non_null(strstr(err.text, l.at.text));
    assert_non_null(strstr(err.text, ": connect: connection refused"));
    fetch_endpoint_fini(&l.at);
    blocking_loop_fini(&l.loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_comes_or_its_time_is_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
