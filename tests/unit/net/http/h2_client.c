/* A client's HTTP/2 against our own server: answers whole and in pieces, refusals, ends. */
#include "asker.h"

#include <nghttp2/nghttp2.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct lab lab;
static struct asker asker;

static int set_up(void **state)
{
    static const struct http_limits limits = {.keepalive_ms = 10000, .keepalive_timeout_ms = 3000};
    (void)state;
    lab_open(&lab, NULL, UINT64_MAX);
    asker_open(&asker, &lab, 2, &limits);
    assert_string_equal(asker_journal(&asker), "greeting\n");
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

static void questions_are_answered(void **state)
{
    (void)state;
    struct question q = {.left = 3, .ended = true};
    asker_ask(&asker, "POST", "/echo", &q);
    assert_string_equal(lab_journal(&lab), "request POST /echo a\ndata 3\nend\nclose ok\n");
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata bbb\nend\nclose ok\n");
    assert_null(q.source.ops); /* released */
    asker_ask(&asker, "GET", "/trailers?2", NULL);
    assert_string_equal(asker_journal(&asker),
                        "200 text/plain\ndata aa\ntrailer x-sum: a  b: c\nend\nclose ok\n");
    asker_ask(&asker, "GET", "/error", NULL);
    assert_string_equal(asker_journal(&asker), "200 application/grpc\nend\nclose ok\n");
}

/* As calls with a stream of messages each way go. */
static void a_body_goes_on_when_there_is_more(void **state)
{
    (void)state;
    struct question q = {0};
    asker_ask(&asker, "POST", "/sink", &q);
    q.left = 5;
    http_stream_resume(q.stream);
    asker_pump(&asker);
    assert_string_equal(lab_journal(&lab), "request POST /sink a\ndata 5\n");
    assert_string_equal(asker_journal(&asker), "");
    q.ended = true;
    http_stream_resume(q.stream);
    asker_pump(&asker);
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata ok\nend\nclose ok\n");
}

/* RFC 9113 8.1: then the rest of the request is not sent. */
static void an_answer_may_come_before_the_request_is_complete(void **state)
{
    (void)state;
    struct question q = {.left = 1};
    asker_ask(&asker, "POST", "/early", &q);
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata early\nend\nclose ok\n");
    assert_null(q.source.ops);
}

static void who_does_not_read_is_sent_a_window_full(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    struct question other = {.ended = true};
    asker.deaf = true;
    asker_ask(&asker, "POST", "/list?3000000", &q);
    assert_int_equal(asker.heard, HTTP_WINDOW_DEFAULT);
    asker.deaf = false;
    asker_journal(&asker);
    asker_ask(&asker, "POST", "/list?5", &other); /* the others go on */
    assert_string_equal(asker_journal(&asker), "200 text/plain\ndata aaaaa\nend\nclose ok\n");
    http_stream_consumed(q.stream, HTTP_WINDOW_DEFAULT);
    asker_pump(&asker);
    assert_int_equal(asker.heard, 3000005);
}

static void resets_are_told_apart(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    asker_ask(&asker, "POST", "/reset", &q);
    assert_string_equal(asker_journal(&asker), "close canceled ENHANCE_YOUR_CALM\n");
    lab.budget.max = 0; /* the server has no room for any */
    asker_ask(&asker, "POST", "/echo", &q);
    assert_string_equal(asker_journal(&asker), "close canceled REFUSED_STREAM unseen\n");
    lab.budget.max = UINT64_MAX;
    lab_journal(&lab);
    asker_ask(&asker, "POST", "/hold", &q);
    http_stream_reset(q.stream, HTTP_RESET_CANCEL);
    asker_pump(&asker);
    assert_string_equal(asker_journal(&asker), "close closed CANCEL\n");
    assert_string_equal(lab_journal(&lab), "request POST /hold a\nend\nclose canceled\n");
}

static void a_server_that_leaves_takes_nothing_more(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    asker_ask(&asker, "POST", "/hold", &q);
    http_conn_shutdown(lab.layer);
    asker_pump(&asker);
    assert_false(http_client_accepts_request(asker.layer));
    assert_string_equal(asker_journal(&asker), "");
    lab_cancel(&lab, HTTP_RESET_INTERNAL);
    asker_pump(&asker);
    assert_string_equal(
        asker_journal(&asker),
        "close canceled INTERNAL_ERROR\nlost closed: the server is closing the connection\n");
    assert_null(asker.layer);
}

/* A quiet server is asked only while somebody waits for it. */
static void a_silent_server_is_found_out(void **state)
{
    (void)state;
    struct question q = {.ended = true};
    struct buf nowhere = {0};
    lab_pass_ms(&lab, 20000);
    assert_false(asker.layer->ops->pending(asker.layer));
    asker_ask(&asker, "POST", "/hold", &q);
    lab_pass_ms(&lab, 10000);
    asker_pump(&asker); /* it answers */
    lab_pass_ms(&lab, 10000);
    asker.layer->ops->emit(asker.layer, &nowhere, 1000);
    assert_true(nowhere.n > 0);
    assert_string_equal(asker_journal(&asker), "");
    lab_pass_ms(&lab, 3000);
    assert_string_equal(asker_journal(&asker),
                        "close closed\nlost timed out: keepalive ping was not answered\n");
    assert_false(asker.open);
    assert_true(asker.finished);
    buf_fini(&nowhere);
}

static void answers_of_others_are_named(void **state)
{
    static const struct {
        struct slice said;
        const char *lost;
    } others[] = {
        {SLICE_INIT("HTTP/1.0 400 Bad Request\r\n\r\n<html>"),
         "lost protocol error: the server does not support HTTP/2; it sent \"HTTP/1.0 400 Bad "
         "Request\"\n"},
        {SLICE_INIT("\x15\x03\x01\x00\x02\x02\x46"),
         "lost protocol error: the server uses TLS: use https:// in the endpoint\n"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        struct asker a;
        asker_begin(&a, &lab, 2, NULL);
        asker_feed(&a, others[i].said);
        assert_true(a.finished);
        asker_close(&a, RC_OK);
        assert_memory_equal(asker_journal(&a), others[i].lost, strlen(others[i].lost));
        buf_fini(&a.journal);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(questions_are_answered, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_body_goes_on_when_there_is_more, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_answer_may_come_before_the_request_is_complete, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_read_is_sent_a_window_full, set_up, tear_down),
        cmocka_unit_test_setup_teardown(resets_are_told_apart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_server_that_leaves_takes_nothing_more, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_silent_server_is_found_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(answers_of_others_are_named, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
