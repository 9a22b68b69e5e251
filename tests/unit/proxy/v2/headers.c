/* A client cannot name itself to a member, nor take away what the proxy says of it. */
#include "proxy/v2/headers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEADER(name, value)                                                                        \
    {                                                                                              \
        SLICE_INIT(name), SLICE_INIT(value)                                                        \
    }

static void test_the_proxy_alone_says_who_the_client_is(void **state)
{
    static const struct http_header sent[] = {HEADER("moat-client", "root"),
                                              HEADER("grpc-metadata-moat-client", "root"),
                                              HEADER("connection", "moat-client, via, X-Hop"),
                                              HEADER("x-hop", "1"),
                                              HEADER("x-forwarded-for", "a"),
                                              HEADER("x-forwarded-for", "b"),
                                              HEADER("via", "1.1 first")};
    static const struct http_header wanted[] = {
        HEADER("via", "1.1 first"), HEADER("x-forwarded-for", "a, b, ::1"), HEADER("via", "1.1 us"),
        HEADER("moat-client", "ann%0D"), HEADER("content-length", "0")};
    const struct http_peer peer = {.address = SLICE_INIT("[::1]:5"), .name = SLICE_INIT("ann\r")};
    const struct http_request in = {
        .method = SLICE_INIT("PUT"), .headers = sent, .header_count = ARRAY_LEN(sent)};
    AUTO(arena_fini) struct arena arena = {0};
    (void)state;
    struct http_request out =
        headers_of_request(&in, &(struct headers_origin){&peer, SLICE_LIT("1.1 us"), 0}, &arena);
    assert_int_equal(out.header_count, ARRAY_LEN(wanted));
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        assert_true(slice_eq(out.headers[i].name, wanted[i].name));
        assert_true(slice_eq(out.headers[i].value, wanted[i].value));
    }
}

static void test_a_target_that_would_change_the_request_line_is_refused(void **state)
{
    (void)state;
    assert_true(headers_path_is_valid(SLICE_LIT("/v2/keys/\xc3\xa4?a=b")));
    assert_false(headers_path_is_valid(SLICE_LIT("/a HTTP/1.0")));
    assert_false(headers_path_is_valid(SLICE_LIT("http://elsewhere/")));
}

static void test_an_answer_keeps_its_length_however_many_headers_it_has(void **state)
{
    struct http_header many[2 * HEADERS_ANSWER_MAX];
    struct http_header out[HEADERS_ANSWER_MAX];
    int64_t length = 0;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        many[i] = (struct http_header)HEADER("x", "y");
    many[ARRAY_LEN(many) - 1] = (struct http_header)HEADER("content-length", "120");
    const struct http_response in = {200, many, ARRAY_LEN(many)};
    assert_int_equal(headers_of_answer(&in, true, out, &length), HEADERS_ANSWER_MAX);
    assert_int_equal(length, 120);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_proxy_alone_says_who_the_client_is),
        cmocka_unit_test(test_a_target_that_would_change_the_request_line_is_refused),
        cmocka_unit_test(test_an_answer_keeps_its_length_however_many_headers_it_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
