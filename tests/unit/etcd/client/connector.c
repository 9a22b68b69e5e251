/* Whoever serves is found, without a wait; who does not is passed over, and told of once. */
#include "etcd/client/connector.h"

#include "peer.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct lab {
    struct blocking_loop loop;
    struct client_options opt;
    struct slice endpoints[2];
    struct connector connector;
    unsigned troubles;
    char trouble[256];
};

static void on_trouble(void *arg, const char *sentence)
{
    struct lab *l = arg;
    l->troubles++;
    snprintf(l->trouble, sizeof(l->trouble), "%s", sentence);
}

static void open_lab(struct lab *l, const char *first, const char *second)
{
    *l = (struct lab){.endpoints = {slice_str(first), slice_str(second ? second : "")}};
    assert_int_equal(blocking_loop_init(&l->loop, NULL), RC_OK);
    l->opt = (struct client_options){.endpoints = l->endpoints,
                                     .endpoints_n = second ? 2 : 1,
                                     .dial_timeout_ms = 20000,
                                     .recv_max = 1000,
                                     .trouble = on_trouble,
                                     .arg = l};
    connector_init(&l->connector, l->loop.io, &l->opt);
}

static void close_lab(struct lab *l)
{
    connector_fini(&l->connector);
    blocking_loop_fini(&l->loop);
}

static void await(struct lab *l, bool proven)
{
    while (connector_ready(&l->connector, proven) == RC_AGAIN)
        blocking_loop_wait(&l->loop, BLOCKING_FOREVER, -1);
}

static void serve_fine(struct peer_call *call, const struct peer_request *request)
{
    (void)request;
    peer_end(call, GRPC_OK, "");
}

static void serve_not(struct peer_call *call, const struct peer_request *request)
{
    (void)request;
    peer_end(call, GRPC_UNAVAILABLE, "nobody%20there");
}

/* Takes connections, since the kernel does, and says nothing. */
static int be_silent(char endpoint[32])
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t n = sizeof(at);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, n), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &n), 0);
    assert_int_equal(listen(fd, 8), 0);
    snprintf(endpoint, 32, "127.0.0.1:%u", ntohs(at.sin_port));
    return fd;
}

static void the_silent_are_passed_over(void **state)
{
    (void)state;
    struct lab l;
    struct peer peer;
    char silent[32];
    int fd = be_silent(silent);
    peer_start(&peer, serve_fine);
    open_lab(&l, silent, peer.endpoint);
    assert_int_equal(connector_ready(&l.connector, false), RC_AGAIN);
    timer_start(l.loop.timers, &l.connector.timer, 0); /* its time is over */
    await(&l, false);
    assert_int_equal(l.connector.at, 1);
    assert_int_equal(l.troubles, 0);
    close_lab(&l);
    peer_stop(&peer);
    close(fd);
}

/* A read may go where a write must not. */
static void who_reaches_no_server_gets_no_write(void **state)
{
    (void)state;
    struct lab l;
    struct peer proxy;
    struct peer peer;
    peer_start(&proxy, serve_not);
    peer_start(&peer, serve_fine);
    open_lab(&l, proxy.endpoint, peer.endpoint);
    await(&l, false);
    assert_int_equal(l.connector.at, 0);
    assert_int_equal(connector_ready(&l.connector, true), RC_AGAIN);
    assert_int_equal(connector_ready(&l.connector, false), RC_OK); /* meanwhile */
    await(&l, true);
    assert_int_equal(l.connector.at, 1);
    close_lab(&l);
    peer_stop(&proxy);
    peer_stop(&peer);
}

static void a_lost_connection_is_made_again(void **state)
{
    (void)state;
    struct lab l;
    struct peer peer;
    peer_start(&peer, serve_fine);
    open_lab(&l, peer.endpoint, NULL);
    await(&l, false);
    unsigned turn = l.connector.turn;
    peer_stop(&peer);
    while (connector_ready(&l.connector, false) == RC_OK)
        blocking_loop_wait(&l.loop, BLOCKING_FOREVER, -1);
    assert_int_equal(l.connector.turn, turn + 1);
    assert_int_equal(l.troubles, 0);
    while (l.troubles == 0) { /* until nobody is there */
        assert_int_equal(connector_ready(&l.connector, false), RC_AGAIN);
        blocking_loop_wait(&l.loop, BLOCKING_FOREVER, -1);
    }
    assert_non_null(strstr(l.trouble, "Connection refused"));
    close_lab(&l);
}

static void whose_time_is_over_is_told_why(void **state)
{
    (void)state;
    struct lab l;
    char silent[32];
    int fd = be_silent(silent);
    open_lab(&l, silent, silent);
    assert_int_equal(connector_ready(&l.connector, false), RC_AGAIN);
    struct client_conn *conn = l.connector.conn;
    connector_expire(&l.connector);
    connector_expire(&l.connector);
    assert_int_equal(l.troubles, 1);
    assert_non_null(strstr(l.trouble, ": no answer"));
    assert_int_equal(connector_ready(&l.connector, false), RC_AGAIN); /* others have time */
    assert_ptr_equal(l.connector.conn, conn);
    close_lab(&l);
    close(fd);
    open_lab(&l, "localhost:1", NULL);
    assert_int_equal(connector_ready(&l.connector, false), RC_AGAIN);
    connector_expire(&l.connector);
    assert_string_equal(l.trouble, "localhost:1: the DNS lookup has not finished");
    close_lab(&l);
}

/* Answers each message, and ends with an empty one. */
static void serve_stream(struct peer_call *call, const struct peer_request *request)
{
    peer_raw(call, SLICE_LIT("\0\0\0\0\1x"));
    if (request->message.n == 0)
        peer_end(call, GRPC_OK, "");
}

static enum rc next(struct lab *l, struct client_call *call)
{
    enum rc rc;
    AUTO(buf_fini) struct buf out = {0};
    while ((rc = client_call_next(call, &out)) == RC_AGAIN)
        blocking_loop_wait(&l->loop, BLOCKING_FOREVER, -1);
    return rc;
}

static void what_one_call_has_lost_others_keep(void **state)
{
    (void)state;
    struct lab l;
    struct peer peers[2];
    const struct client_status lost = {.code = GRPC_UNAVAILABLE};
    peer_start(&peers[0], serve_stream);
    peer_start(&peers[1], serve_fine);
    open_lab(&l, peers[0].endpoint, peers[1].endpoint);
    await(&l, false);
    struct client_call *other = client_call_new(l.connector.conn, "/a/B", NULL, 0);
    client_call_send(other, SLICE_LIT("1"));
    assert_int_equal(next(&l, other), RC_OK);
    connector_call_failed(&l.connector, l.connector.turn, false, &lost);
    await(&l, false);
    assert_int_equal(l.connector.at, 1);
    assert_int_equal(io_loop_stats(l.loop.io)->connections, 2);
    client_call_send(other, SLICE_LIT(""));
    assert_int_equal(next(&l, other), RC_OK);
    assert_int_equal(next(&l, other), RC_END);
    assert_int_equal(client_call_status(other)->code, GRPC_OK);
    while (io_loop_stats(l.loop.io)->connections > 1) /* it has served */
        blocking_loop_wait(&l.loop, BLOCKING_FOREVER, -1);
    client_call_free(other);
    close_lab(&l);
    peer_stop(&peers[0]);
    peer_stop(&peers[1]);
}

static void on_changed(void *arg)
{
    struct lab *l = arg;
    if (connector_ready(&l->connector, true) == RC_OK)
        io_loop_stop(l->loop.io);
}

static void a_servers_loop_is_told_when_to_ask(void **state)
{
    (void)state;
    struct lab l;
    struct peer nobody;
    struct peer peer;
    peer_nobody(&nobody);
    peer_start(&peer, serve_fine);
    open_lab(&l, nobody.endpoint, peer.endpoint);
    l.opt.changed = on_changed;
    assert_int_equal(connector_ready(&l.connector, true), RC_AGAIN);
    io_loop_run(l.loop.io);
    assert_int_equal(l.connector.at, 1);
    close_lab(&l);
    peer_stop(&peer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_silent_are_passed_over),
        cmocka_unit_test(who_reaches_no_server_gets_no_write),
        cmocka_unit_test(a_lost_connection_is_made_again),
        cmocka_unit_test(whose_time_is_over_is_told_why),
        cmocka_unit_test(what_one_call_has_lost_others_keep),
        cmocka_unit_test(a_servers_loop_is_told_when_to_ask),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
