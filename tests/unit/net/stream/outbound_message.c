#include "net/stream/outbound_message.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_line_is_read_only_when_it_is_complete(void **state)
{
    const struct slice request = SLICE_LIT("a-1.moat.invalid:2379\n");
    const struct slice text = SLICE_LIT("no-link 10.0.0.1:2379 [fd00::1]:1\n");
    struct address to;
    struct outbound_reply reply;
    struct slice in;
    (void)state;
    for (size_t n = 0; n < request.n; n++)
        assert_int_equal(outbound_request_read(slice_of(request.p, n), &to), RC_AGAIN);
    assert_int_equal(outbound_request_read(request, &to), RC_OK);
    assert_string_equal(to.name, "a-1.moat.invalid");
    assert_int_equal(to.port, 2379);
    for (size_t n = 0; n < text.n; n++) {
        in = slice_of(text.p, n);
        assert_int_equal(outbound_reply_read(&in, &reply), RC_AGAIN);
    }
    in = text;
    assert_int_equal(outbound_reply_read(&in, &reply), RC_OK);
    assert_true(reply.result == OUTBOUND_NO_LINK && reply.others_n == 2);
    assert_string_equal(reply.others[1].name, "fd00::1");
    in = SLICE_LIT("ok\nmore");
    assert_int_equal(outbound_reply_read(&in, &reply), RC_OK);
    assert_true(reply.result == OUTBOUND_OK && slice_is(in, "more"));
}

static void any_other_request_is_malformed(void **state)
{
    static const char *const bad[] = {"\n",
                                      "a.moat.invalid\n",
                                      "a.moat.invalid:0\n",
                                      "a.moat.invalid:65536\n",
                                      "a.moat.invalid:02379\n",
                                      "a.moat.invalid:2379\r\n",
                                      "a.moat.invalid:2379\nmore",
                                      "[a.moat.invalid]:2379\n",
                                      "a b.moat.invalid:2379\n",
                                      "unix:a.moat.invalid\n",
                                      "a.example:2379\n"};
    char endless[OUTBOUND_REQUEST_MAX];
    struct address to;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(outbound_request_read(slice_str(bad[i]), &to), RC_MALFORMED);
    memset(endless, 'a', sizeof(endless));
    assert_int_equal(outbound_request_read(slice_of(endless, sizeof(endless)), &to), RC_MALFORMED);
}

static void any_other_reply_is_malformed(void **state)
{
    static const char *const bad[] = {"\n",
                                      "OK\n",
                                      "ok \n",
                                      "ok a:1\n",
                                      "limit  a:1\n",
                                      "limit a\n",
                                      "limit unix:a\n",
                                      "limit \033:1\n",
                                      "limit a:1 a:2 a:3 a:4 a:5 a:6 a:7 a:8 a:9\n"};
    struct outbound_reply reply;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct slice in = slice_str(bad[i]);
        assert_int_equal(outbound_reply_read(&in, &reply), RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_is_read_only_when_it_is_complete),
        cmocka_unit_test(any_other_request_is_malformed),
        cmocka_unit_test(any_other_reply_is_malformed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
