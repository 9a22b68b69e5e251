/* A client's HTTP/1.1 against our own server, and against words that it must not take. */
#include "asker.h"
#include "net/http/conn.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lab lab;
static struct asker asker;

static int set_up(void **state)
{
    (void)state;
    lab_open(&lab, NULL, UINT64_MAX);
    asker_open(&asker, &lab, 1, NULL);
    assert_string_equal(asker_journal(&asker), "");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    asker_close(&asker, RC_CLOSED);
    buf_fini(&asker.journal);
    lab_close(&lab);
    return 0;
}

static void questions_are_answered_one_after_the_other(void **state)
{
    (void)state;
    struct question q = {.left = 3, .ended = true};
    asker_ask(&asker, "POST", "/echo", &q);
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata bbb\nend\nclose ok\n");
    assert_null(q.source.ops);
    asker_ask(&asker, "GET", "/unsized?2", NULL);
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata aa\nend\nclose ok\n");
    asker_ask(&asker, "HEAD", "/list?2", NULL);
    assert_string_equal(asker_journal(&asker), "200 text/plain\nend\nclose ok\n");
    asker_ask(&asker, "GET", "/wait", NULL);
    assert_false(http_client_accepts_request(asker.layer));
    lab_say(&lab, 1, true);
    asker_pump(&asker);
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata a\nend\nclose ok\n");
    assert_true(http_client_accepts_request(asker.layer));
}

/* A body goes out in chunks unless somebody knows how long it is. */
static void a_known_length_is_said(void **state)
{
    (void)state;
    const struct http_header headers[] = {{SLICE_LIT("content-length"), SLICE_LIT("3")}};
    const char *const sent[] = {"Transfer-Encoding: chunked\r\n\r\n3\r\nbbb\r\n0\r\n\r\n",
                                "Content-Length: 3\r\n\r\nbbb"};
    for (size_t known = 0; known < 2; known++) {
        struct asker a;
        struct buf out = {0};
        struct question q = {.left = 3, .ended = true};
        const struct http_request r = {.method = SLICE_LIT("PUT"),
                                       .path = SLICE_LIT("/"),
                                       .authority = SLICE_LIT("a"),
                                       .headers = headers,
                                       .header_count = known};
        asker_begin(&a, &lab, 1, NULL);
        question_open(&q, &a);
        q.stream = http_client_request(a.layer, &r, &q.source, &q);
        while (a.layer->ops->pending(a.layer))
            a.layer->ops->emit(a.layer, &out, 1000);
        buf_append_u8(&out, 0);
        assert_non_null(strstr((const char *)out.p, sent[known]));
        asker_close(&a, RC_CLOSED);
        buf_fini(&a.journal);
        buf_fini(&out);
    }
}

static void who_does_not_read_is_sent_no_more(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    asker.deaf = true;
    asker_ask(&asker, "POST", "/list?200000", &q);
    assert_int_equal(asker.heard, HTTP_WINDOW_FIRST);
    asker.deaf = false;
    http_stream_consumed(q.stream, HTTP_WINDOW_FIRST);
    asker_pump(&asker);
    assert_int_equal(asker.heard, 200000);
}

/* What a server says, and what comes of it. */
static void check(const char *said, enum rc end, const char *heard)
{
    struct asker a;
    const struct http_request r = {
        .method = SLICE_LIT("GET"), .path = SLICE_LIT("/"), .authority = SLICE_LIT("a")};
    asker_begin(&a, &lab, 1, NULL);
    (void)http_client_request(a.layer, &r, NULL, NULL);
    struct buf out = {0};
    a.layer->ops->emit(a.layer, &out, 1000);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT("GET / HTTP/1.1\r\nHost: a\r\n\r\n")));
    for (const char *p = said; *p && !a.finished; p++)
        asker_feed(&a, slice_of((const uint8_t *)p, 1));
    asker_close(&a, end);
    assert_string_equal(asker_journal(&a), heard);
    buf_fini(&a.journal);
    buf_fini(&out);
}

static void an_answer_may_end_with_its_connection(void **state)
{
    (void)state;
    check("HTTP/1.0 200 OK\r\nContent-Type: x\r\n\r\nab", RC_END,
          "200 x\ndata a\ndata b\nend\nclose ok\nlost end of input: connection lost\n");
    check("HTTP/1.0 200 OK\r\n\r\na", RC_CLOSED, /* which was no end */
          "200 \ndata a\nclose closed\nlost closed: connection lost\n");
    check("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\na", RC_END,
          "200 \ndata a\nclose closed\nlost end of input: connection lost\n");
    check("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\r\nConnection: close\r\n\r\n", RC_OK,
          "204 \nend\nclose ok\nlost ok: connection lost\n");
}

static void what_is_in_doubt_is_not_taken(void **state)
{
    (void)state;
    check("SSH-2.0-OpenSSH_9.2p1\r\n\r\n", RC_OK,
          "close closed\nlost protocol error: malformed status line\n");
    check("HTTP/1.1 200 OK\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n", RC_OK,
          "close closed\nlost protocol error: both Content-Length and Transfer-Encoding\n");
    check("HTTP/1.1 204 No Content\r\n\r\nmore", RC_OK,
          "204 \nend\nclose ok\nlost protocol error: the server sent data without a request\n");
    check("\x15\x03", RC_OK, "close closed\nlost protocol error: not an HTTP response\n");
}

/* A server may send as many as it likes. */
static void interim_answers_are_not_kept(void **state)
{
    (void)state;
    struct asker a;
    AUTO(buf_fini) struct buf hint = {0};
    const struct http_request r = {
        .method = SLICE_LIT("GET"), .path = SLICE_LIT("/"), .authority = SLICE_LIT("a")};
    asker_begin(&a, &lab, 1, NULL);
    struct http_stream *s = http_client_request(a.layer, &r, NULL, NULL);
    buf_printf(&hint, "HTTP/1.1 103 Early Hints\r\nLink: %01000d\r\n\r\n", 0);
    for (int i = 0; i < 100; i++)
        asker_feed(&a, buf_slice(&hint));
    assert_true(s->arena.total < 10 * hint.n);
    asker_feed(&a, SLICE_LIT("HTTP/1.1 200 OK\r\nContent-Type: x\r\nContent-Length: 0\r\n\r\n"));
    assert_string_equal(asker_journal(&a), "200 x\nend\nclose ok\n");
    asker_close(&a, RC_CLOSED);
    buf_fini(&a.journal);
}

static void a_second_answer_is_nobodys(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    asker_ask(&asker, "POST", "/hold", &q);
    asker_feed(&asker, SLICE_LIT("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\na"
                                 "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
    assert_false(asker.open); /* for a request whose answer it would be */
    assert_string_equal(asker_journal(&asker), "200 \ndata a\nend\nclose ok\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(questions_are_answered_one_after_the_other, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_known_length_is_said, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_read_is_sent_no_more, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_answer_may_end_with_its_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_in_doubt_is_not_taken, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_second_answer_is_nobodys, set_up, tear_down),
        cmocka_unit_test_setup_teardown(interim_answers_are_not_kept, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
