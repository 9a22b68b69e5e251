/* A call over TLS, to a server whose layers are put together as a server's are: each end knows the
 * other. */
#include "etcd/client/conn.h"
#include "etcd/client/connector.h"
#include "etcd/client/message.h"
#include "net/http/http.h"
#include "net/io/blocking.h"
#include "net/io/listener.h"
#include "net/tls/layer.h"

#include "../../net/tls/lab.h"

#include <stdio.h>

/* Answers each call with the name of who asks. */
struct server {
    struct blocking_loop loop;
    struct http_handler handler;
    struct tls *tls;
    struct io_listener *listener;
    struct fetch_endpoint at;
    struct io_conn *conn; /* the newest */
    unsigned failed_handshakes;
};

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    struct buf body = {0};
    (void)h;
    (void)r;
    message_frame(http_conn_peer(http_stream_conn(s))->name, &body);
    http_stream_grpc_reply(s, &body);
    return s;
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    (void)h;
    http_stream_consumed(ctx, piece.n);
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

static struct layer *on_ready(void *arg, const struct tls_peer *peer)
{
    struct server *s = arg;
    assert_true(slice_eq(peer->protocol, SLICE_LIT("h2")));
    return http_conn_new(
        &(struct http_options){.env = io_loop_env(s->loop.io),
                               .handler = &s->handler,
                               .peer = {.address = io_conn_peer(s->conn), .name = peer->name}});
}

static void on_fail(void *arg, const struct tls_failure *failure)
{
    struct server *s = arg;
    (void)failure;
    s->failed_handshakes++;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct server *s = arg;
    (void)peer;
    s->conn = c;
    return tls_layer_new(&(struct tls_layer_options){
        .tls = s->tls, .arg = s, .on_ready = on_ready, .on_fail = on_fail});
}

static void open_server(struct server *s, const struct lab *l)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close};
    const struct io_listener_options opt = {.address = {.host = "127.0.0.1"},
                                            .limits = IO_LIMITS_DEFAULT,
                                            .arg = s,
                                            .on_accept = on_accept};
    const struct tls_options tls = {
        .cacert = l->cert, .cert = l->cert, .key = l->key, .server = true, .protocols = "h2"};
    char text[64];
    *s = (struct server){.handler.ops = &ops, .tls = tls_new(&tls, NULL)};
    assert_int_equal(blocking_loop_init(&s->loop, NULL), RC_OK);
    assert_int_equal(io_listener_bind(s->loop.io, &opt, &s->listener, NULL), RC_OK);
    assert_int_equal(io_listener_begin(s->listener, NULL), RC_OK);
    snprintf(text, sizeof(text), "https://127.0.0.1:%u", io_listener_port(s->listener));
    fetch_endpoint_parse(slice_str(text), &s->at);
}

static void close_server(struct server *s)
{
    io_listener_close(s->listener);
    blocking_loop_fini(&s->loop);
    tls_destroy(s->tls);
    fetch_endpoint_fini(&s->at);
}

static void each_end_knows_the_other(void **state)
{
    (void)state;
    struct lab l;
    struct server s;
    struct err err = {0};
    AUTO(buf_fini) struct buf answer = {0};
    lab_open(&l);
    open_server(&s, &l);
    const struct tls_options own = {
        .cacert = l.cert, .cert = l.cert, .key = l.key, .protocols = "h2"};
    struct client_conn_options opt = {.recv_max = 1000, .tls = tls_new(&own, &err)};
    struct client_conn *c = client_conn_new(s.loop.io, &s.at, &opt);
    while (client_conn_state(c, &err) == RC_AGAIN)
        blocking_loop_wait(&s.loop, BLOCKING_FOREVER, -1);
    assert_string_equal(err.text, "");
    struct client_call *call = client_call_new(c, "/a/B", NULL, 0);
    client_call_finish(call);
    while (client_call_next(call, &answer) == RC_AGAIN)
        blocking_loop_wait(&s.loop, BLOCKING_FOREVER, -1);
    assert_true(slice_eq(buf_slice(&answer), SLICE_LIT("common.example")));
    assert_int_equal(s.failed_handshakes, 0);
    client_call_free(call);
    client_conn_free(c);
    tls_destroy(opt.tls);
    close_server(&s);
    lab_close(&l);
}

struct reports {
    unsigned count;
    char last[512];
};

static void on_trouble(void *arg, const char *sentence)
{
    struct reports *r = arg;
    r->count++;
    snprintf(r->last, sizeof(r->last), "%s", sentence);
}

static void a_rejected_certificate_is_reported_once_after_a_lost_call(void **state)
{
    (void)state;
    struct lab l;
    struct server s;
    struct connector k;
    struct reports reports = {0};
    lab_open(&l);
    open_server(&s, &l);
    const struct slice endpoint = slice_str(s.at.text);
    const struct client_options opt = {.endpoints = &endpoint,
                                       .endpoints_n = 1,
                                       .tls = tls_new(&(struct tls_options){0}, NULL),
                                       .recv_max = 1000,
                                       .trouble = on_trouble,
                                       .arg = &reports};
    connector_init(&k, s.loop.io, &opt);
    connector_call_failed(&k, k.turn, false, &(struct client_status){.code = GRPC_UNAVAILABLE});
    assert_int_equal(reports.count, 1);
    while (connector_ready(&k, false) == RC_AGAIN && k.failures < 4)
        blocking_loop_wait(&s.loop, BLOCKING_FOREVER, -1);
    assert_int_equal(reports.count, 2);
    assert_non_null(strstr(reports.last, "certificate"));
    connector_fini(&k);
    close_server(&s);
    tls_destroy(opt.tls);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_end_knows_the_other),
        cmocka_unit_test(a_rejected_certificate_is_reported_once_after_a_lost_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
