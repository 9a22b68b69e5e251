/* A call of the v2 API finds an endpoint that answers, but never makes a change twice; a watch
 * misses nothing; what is no answer of etcd's is refused. */
#include "etcd/client/v2.h"

#include "etcd/client/v2_keys.h"
#include "etcd/client/v2_members.h"
#include "net/http/http.h"
#include "net/io/listener.h"

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EVENT(index) "{\"action\":\"set\",\"node\":{\"key\":\"/k\",\"modifiedIndex\":" #index "}}\n"

enum { SILENT = 1, HANGS_UP };

struct reply {
    unsigned status; /* or one of the above */
    const char *body;
    const char *location;
};

/* A web server that gives its replies in turn, and notes what it was asked. */
struct site {
    struct http_handler handler;
    struct io_loop *loop;
    struct io_listener *listener;
    struct http_stream *stream;
    const struct reply *replies;
    char url[40];
    struct buf seen;
};

struct lab {
    struct blocking_loop loop;
    struct site sites[2];
    struct client_v2 *client;
    struct arena arena;
    struct client_v2_failure failure;
    struct client_v2_event event;
};

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    struct site *site = CONTAINER_OF(h, struct site, handler);
    buf_printf(&site->seen, "%.*s %.*s%s ", (int)r->method.n, r->method.p, (int)r->path.n,
               r->path.p, http_request_header(r, "authorization").p ? " (login)" : "");
    site->stream = s;
    return site;
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct site *site = ctx;
    (void)h;
    buf_append_slice(&site->seen, piece);
    http_stream_consumed(site->stream, piece.n);
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct site *site = ctx;
    const struct reply *r = site->replies++;
    const struct http_header headers[] = {
        {SLICE_LIT("x-etcd-index"), SLICE_LIT("7")},
        {SLICE_LIT("location"), slice_str(r->location ? r->location : "")}};
    (void)h;
    buf_append_u8(&site->seen, '\n');
    if (r->status == HANGS_UP)
        http_stream_reset(site->stream, HTTP_RESET_CANCEL);
    if (r->status <= HANGS_UP)
        return;
    http_stream_headers(site->stream, r->status, headers, r->location ? 2 : 1, -1);
    http_stream_send(site->stream, slice_str(r->body ? r->body : ""));
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    (void)h;
    (void)ctx;
    (void)why;
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct site *site = arg;
    (void)c;
    return http_conn_new(&(struct http_options){
        .env = io_loop_env(site->loop), .handler = &site->handler, .peer = {.address = peer}});
}

/* A site without replies refuses connections. */
static void open_lab(struct lab *l, const struct reply *first, const struct reply *second,
                     const struct client_v2_options *opt)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close};
    struct slice urls[2];
    *l = (struct lab){.sites = {{.replies = first}, {.replies = second}}};
    assert_int_equal(blocking_loop_init(&l->loop, NULL), RC_OK);
    for (size_t i = 0; i < 2; i++) {
        struct site *site = &l->sites[i];
        const struct io_listener_options listen = {.address = {.host = "127.0.0.1"},
                                                   .limits = IO_LIMITS_DEFAULT,
                                                   .arg = site,
                                                   .on_accept = on_accept};
        site->handler.ops = &ops;
        site->loop = l->loop.io;
        assert_int_equal(io_listener_bind(site->loop, &listen, &site->listener, NULL), RC_OK);
        assert_int_equal(io_listener_begin(site->listener, NULL), RC_OK);
        snprintf(site->url, sizeof(site->url), "http://127.0.0.1:%u",
                 io_listener_port(site->listener));
        urls[i] = slice_str(site->url);
    }
    for (size_t i = 0; i < 2; i++)
        if (!l->sites[i].replies)
            io_listener_close(l->sites[i].listener);
    l->client = client_v2_new(&l->loop, opt ? opt : &(struct client_v2_options){0});
    client_v2_set_endpoints(l->client, urls, 2);
}

/* What each site must have been asked. */
static void close_lab(struct lab *l, const char *first, const char *second)
{
    client_v2_free(l->client);
    for (size_t i = 0; i < 2; i++)
        if (l->sites[i].replies)
            io_listener_close(l->sites[i].listener);
    blocking_loop_fini(&l->loop);
    for (size_t i = 0; i < 2; i++) {
        buf_append_u8(&l->sites[i].seen, 0);
        if (i ? second : first)
            assert_string_equal((const char *)l->sites[i].seen.p, i ? second : first);
        buf_fini(&l->sites[i].seen);
    }
    arena_fini(&l->arena);
    client_v2_failure_fini(&l->failure);
}

static enum rc run(struct lab *l, enum client_v2_verb verb, const char *key)
{
    const struct client_v2_op op = {.verb = verb,
                                    .key = slice_str(key),
                                    .value = SLICE_LIT("a b&"),
                                    .deadline_ns = BLOCKING_FOREVER};
    return client_v2_keys(l->client, &op, &l->arena, &l->event, &l->failure);
}

#define GET_K "GET /v2/keys/k?quorum=false&recursive=false&sorted=false \n"
#define PUT_K "PUT /v2/keys/k value=a+b%26\n"

static void a_read_goes_on_and_stays_where_it_was_answered(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct lab l;
        const struct reply bad[] = {{i ? HANGS_UP : 503}};
        const struct reply good[] = {{200, EVENT(3)}, {200, EVENT(4)}};
        open_lab(&l, bad, good, NULL);
        assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_OK);
        assert_int_equal(run(&l, CLIENT_V2_GET, "../x/..//k"), RC_OK);
        assert_int_equal(l.event.node->modified_index, 4);
        assert_int_equal(l.event.index, 7);
        close_lab(&l, GET_K, GET_K GET_K);
    }
}

static void a_write_goes_on_only_if_nobody_saw_it(void **state)
{
    (void)state;
    const struct reply good[] = {{201, EVENT(3)}};
    const unsigned faults[] = {500, 502, HANGS_UP};
    struct lab l;
    open_lab(&l, NULL, good, NULL);
    assert_int_equal(run(&l, CLIENT_V2_SET, "k"), RC_OK);
    close_lab(&l, "", PUT_K);
    for (size_t i = 0; i < ARRAY_LEN(faults); i++) {
        const struct reply bad[] = {{faults[i]}};
        open_lab(&l, bad, good, NULL);
        assert_int_equal(run(&l, CLIENT_V2_SET, "k"), RC_CLOSED);
        assert_true(l.failure.unsure);
        close_lab(&l, PUT_K, "");
    }
}

static void each_failed_endpoint_is_named(void **state)
{
    (void)state;
    const struct reply silent[] = {{SILENT}};
    struct lab l;
    open_lab(&l, NULL, NULL, NULL);
    assert_int_equal(run(&l, CLIENT_V2_SET, "k"), RC_CLOSED);
    assert_true(l.failure.unreachable && !l.failure.unsure);
    assert_non_null(strstr((char *)l.failure.text.p, "connection refused\n; error #1: dial tcp"));
    close_lab(&l, "", "");
    open_lab(&l, NULL, silent, &(struct client_v2_options){.head_timeout_ms = 50});
    assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_CLOSED);
    assert_non_null(strstr(l.failure.last.text, "exceeded header timeout"));
    close_lab(&l, "", NULL);
}

static void a_password_does_not_follow_a_redirection(void **state)
{
    (void)state;
    struct lab l;
    char there[64];
    const struct reply away[] = {{307, NULL, "/here"}, {307, NULL, there}};
    const struct reply good[] = {{200, EVENT(3)}};
    struct reply circle[CLIENT_V2_REDIRECTS_MAX + 1];
    open_lab(&l, away, good, &(struct client_v2_options){.user = SLICE_LIT("u")});
    snprintf(there, sizeof(there), "%s/there", l.sites[1].url);
    assert_int_equal(run(&l, CLIENT_V2_DELETE, "k"), RC_OK);
    close_lab(&l, "DELETE /v2/keys/k (login) \nDELETE /here (login) \n", "DELETE /there \n");
    for (size_t i = 0; i < ARRAY_LEN(circle); i++)
        circle[i] = away[0];
    open_lab(&l, circle, NULL, NULL);
    assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_CLOSED);
    assert_non_null(strstr((char *)l.failure.text.p, "too many redirects"));
    close_lab(&l, NULL, "");
}

static void an_answer_is_whole_or_refused(void **state)
{
    (void)state;
    static const char whole[] = "{\"action\":\"get\",\"x\":[1],\"node\":{\"dir\":true,\"nodes\":[{"
                                "\"key\":\"/\\u00e4\",\"value\":null,\"ttl\":5}]}}";
    char text[sizeof(whole)] = "";
    struct reply replies[sizeof(whole) + 1];
    struct lab l;
    for (size_t i = 0; i < sizeof(whole); i++)
        replies[i] = (struct reply){200, text};
    replies[sizeof(whole)] = (struct reply){
        404, "{\"errorCode\":100,\"message\":\"Key not found\",\"cause\":\"/k\",\"index\":9,"
             "\"explain\":\"why\"}"};
    open_lab(&l, replies, NULL, NULL);
    for (size_t i = 0; whole[i]; i++) {
        assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_MALFORMED);
        text[i] = whole[i];
    }
    assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_OK);
    assert_int_equal(l.event.node->nodes_n, 1);
    assert_string_equal((const char *)l.event.node->nodes[0].key.p, "/ä");
    assert_int_equal(l.event.node->nodes[0].ttl_s, 5);
    assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_INVALID);
    assert_int_equal(l.failure.code, CLIENT_V2_KEY_NOT_FOUND);
    assert_string_equal((const char *)l.failure.text.p, "100: Key not found (/k) [9]");
    assert_string_equal(client_v2_explanation(l.client), "why");
    close_lab(&l, NULL, "");
}

static void an_answer_meets_its_limits(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf deep = {0};
    struct lab l;
    buf_append_str(&deep, "{\"node\":");
    for (unsigned i = 0; i <= CLIENT_V2_DEPTH_MAX; i++)
        buf_append_str(&deep, "{\"nodes\":[");
    buf_append_u8(&deep, 0);
    const struct reply replies[] = {{200, (char *)deep.p}};
    for (size_t max = 0; max <= 100; max += 100) {
        open_lab(&l, replies, replies, &(struct client_v2_options){.response_max = max});
        assert_int_equal(run(&l, CLIENT_V2_GET, "k"), RC_LIMIT);
        close_lab(&l, GET_K, "");
    }
}

static uint64_t next_index(struct lab *l, struct client_v2_watch *w)
{
    enum rc rc;
    while ((rc = client_v2_watch_next(w, &l->arena, &l->event, &l->failure)) == RC_AGAIN)
        (void)blocking_loop_wait(&l->loop, BLOCKING_FOREVER, -1);
    assert_int_equal(rc, RC_OK);
    return l->event.node->modified_index;
}

#define WAIT(more, index) "GET /v2/keys/k?recursive=false" more "&wait=true&waitIndex=" #index " \n"

static void a_watch_goes_on_where_it_was(void **state)
{
    (void)state;
    const struct reply first[] = {{200}, {200, EVENT(9)}, {HANGS_UP}};
    const struct reply second[] = {{200, EVENT(12)}};
    const struct reply stream[] = {{200, EVENT(8) EVENT(9)}, {200, EVENT(12)}};
    struct client_v2_watch_options opt = {.key = SLICE_LIT("k")};
    struct lab l;
    open_lab(&l, first, second, NULL);
    struct client_v2_watch *w = client_v2_watch_new(l.client, &opt);
    assert_int_equal(next_index(&l, w), 9);
    assert_int_equal(next_index(&l, w), 12);
    client_v2_watch_free(w);
    close_lab(&l, WAIT("", 0) WAIT("", 8) WAIT("", 10), WAIT("", 10));

    opt.stream = true;
    open_lab(&l, stream, NULL, NULL);
    w = client_v2_watch_new(l.client, &opt);
    assert_int_equal(next_index(&l, w), 8);
    assert_int_equal(next_index(&l, w), 9);
    assert_int_equal(next_index(&l, w), 12);
    client_v2_watch_free(w);
    close_lab(&l, WAIT("&stream=true", 0) WAIT("", 10), "");
}

static void members_become_endpoints_and_the_one_in_use_stays(void **state)
{
    (void)state;
    char list[160];
    const struct reply replies[] = {{200, "{\"members\":[{\"id\":\"1\"}]}"}, {200, list}};
    struct lab l;
    open_lab(&l, replies, NULL, NULL);
    snprintf(list, sizeof(list), "{\"members\":[{\"clientURLs\":[\"%s/x\",\"%s\"]}]}",
             l.sites[1].url, l.sites[0].url);
    const struct client_v2_members_call asking = {l.client, BLOCKING_FOREVER, &l.arena, &l.failure};
    assert_int_equal(client_v2_members_sync(&asking), RC_NOT_FOUND);
    assert_int_equal(client_v2_members_sync(&asking), RC_OK);
    assert_string_equal(client_v2_endpoint(l.client, 0), l.sites[0].url);
    assert_non_null(strstr(client_v2_endpoint(l.client, 1), "/x"));
    assert_null(client_v2_endpoint(l.client, 2));
    close_lab(&l, "GET /v2/members \nGET /v2/members \n", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_goes_on_and_stays_where_it_was_answered),
        cmocka_unit_test(a_write_goes_on_only_if_nobody_saw_it),
        cmocka_unit_test(each_failed_endpoint_is_named),
        cmocka_unit_test(a_password_does_not_follow_a_redirection),
        cmocka_unit_test(an_answer_is_whole_or_refused),
        cmocka_unit_test(an_answer_meets_its_limits),
        cmocka_unit_test(a_watch_goes_on_where_it_was),
        cmocka_unit_test(members_become_endpoints_and_the_one_in_use_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
