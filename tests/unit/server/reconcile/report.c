/* Reports have the documented format, and no other response passes for an empty server. */
#include "server/reconcile/report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char example[] =
    "{\"name\":\"a\",\"state\":\"member\",\"asker\":\"removed\",\"digest\":\"ffffffffffffffff\","
    "\"cluster\":\"c1\",\"member\":\"a1\",\"leads\":true,\"serves\":true,\"reason\":\"\\\"b\\\"\"}";

static bool is_report(struct slice text)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct server_report r;
    return server_report_read(text, &arena, &r) == RC_OK;
}

static void the_text_is_that_of_the_format(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct server_report r;
    assert_int_equal(server_report_read(slice_str(example), &arena, &r), RC_OK);
    assert_true(r.state == SERVER_MEMBER && r.asker == ASKER_REMOVED && r.leads && r.serves);
    assert_true(r.digest == UINT64_MAX && r.cluster == 0xc1 && r.member == 0xa1);
    assert_string_equal(r.name, "a");
    assert_string_equal(r.reason, "\"b\"");
    server_report_write(&r, &text);
    assert_string_equal(arena_string(&arena, buf_slice(&text)), example);
}

static void every_state_survives_a_reason_that_is_cut_within_a_character(void **state)
{
    (void)state;
    for (unsigned s = SERVER_BLOCKED; s <= SERVER_REMOVED; s++) {
        AUTO(arena_fini) struct arena arena = {0};
        AUTO(buf_fini) struct buf text = {0};
        struct server_report r = {"a", s, .cluster = s != SERVER_EMPTY, .member = 1,
                                  .reason = "Z\xc3"};
        server_report_write(&r, &text);
        r.state = SERVER_REMOVED - s;
        assert_int_equal(server_report_read(buf_slice(&text), &arena, &r), RC_OK);
        assert_int_equal(r.state, s);
    }
}

static void unknown_fields_are_ignored_and_missing_ones_are_empty(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct server_report r = {.asker = ASKER_REMOVED, .digest = 1, .leads = true};
    const struct slice text = SLICE_LIT("{\"state\":\"empty\",\"member\":\"1\",\"new\":[{}]}");
    assert_int_equal(server_report_read(text, &arena, &r), RC_OK);
    assert_true(r.asker == ASKER_UNKNOWN && r.digest == 0 && !r.leads && !*r.name && !*r.reason);
}

static void other_responses_are_rejected(void **state)
{
    (void)state;
    static const char *const cases[] = {
        "{}",
        "[]",
        "<html>",
        "{\"etcdserver\":\"3.5.0\"}",
        "{\"state\":\"empty\"}",
        "{\"member\":\"1\"}",
        "{\"state\":\"future\",\"member\":\"1\"}",
        "{\"state\":\"member\",\"member\":\"1\"}",
        "{\"state\":\"empty\",\"member\":\"1\",\"cluster\":\"1\"}",
        "{\"state\":\"empty\",\"member\":\"x\"}",
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_false(is_report(slice_str(cases[i])));
    for (size_t n = 0; n < strlen(example); n++)
        assert_false(is_report(slice_of(example, n)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_text_is_that_of_the_format),
        cmocka_unit_test(every_state_survives_a_reason_that_is_cut_within_a_character),
        cmocka_unit_test(unknown_fields_are_ignored_and_missing_ones_are_empty),
        cmocka_unit_test(other_responses_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
