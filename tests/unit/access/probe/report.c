/* The report of `moat probe` shows each finding, and its exit status follows the worst one. */
#include "access/probe/report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int status_of(enum probe_verdict a, enum probe_verdict b, const char *file, bool strict)
{
    AUTO(probe_report_fini) struct probe_report r = {.url = "http://a:1", .file = file};
    probe_report_add(&r, &(struct probe_finding){"read", .verdict = a});
    probe_report_add(&r, &(struct probe_finding){"write", .verdict = b});
    return probe_report_status(&r, strict);
}

static void test_an_excess_right_outweighs_an_undecided_attempt(void **state)
{
    (void)state;
    assert_int_equal(status_of(PROBE_ALLOWED, PROBE_SKIPPED, "f", true), 0);
    assert_int_equal(status_of(PROBE_DENIED, PROBE_UNDECIDED, "f", false), 2);
    assert_int_equal(status_of(PROBE_UNDECIDED, PROBE_EXCESS, "f", false), 1);
}

static void test_missing_and_inherent_rights_fail_only_if_strict(void **state)
{
    (void)state;
    assert_int_equal(status_of(PROBE_MISSING, PROBE_INHERENT, "f", false), 0);
    assert_int_equal(status_of(PROBE_MISSING, PROBE_ALLOWED, "f", true), 1);
    assert_int_equal(status_of(PROBE_INHERENT, PROBE_ALLOWED, "f", true), 1);
}

static void test_without_a_file_nothing_is_in_excess(void **state)
{
    (void)state;
    struct probe_report r = {0};
    assert_int_equal(probe_report_verdict(&r, true, false), PROBE_ALLOWED);
    assert_int_equal(probe_report_verdict(&r, false, true), PROBE_DENIED);
    r.file = "access.yaml";
    assert_int_equal(probe_report_verdict(&r, true, false), PROBE_EXCESS);
    assert_int_equal(probe_report_verdict(&r, false, true), PROBE_MISSING);
}

static void test_text_from_a_server_cannot_control_the_terminal(void **state)
{
    (void)state;
    AUTO(probe_report_fini)
    struct probe_report r = {.url = "http://a:1", .file = "f", .server = "etcd\n", .user = "a\rb"};
    AUTO(buf_fini) struct buf out = {0};
    probe_report_note(&r, "%s", "\x1b[2J");
    probe_report_add(&r, &(struct probe_finding){"read", "/a/*", PROBE_ALLOWED, 4});
    probe_report_add(&r, &(struct probe_finding){"write", "/b", PROBE_EXCESS, .detail = "x\ny"});
    probe_report_text(&r, false, &out);
    buf_append_u8(&out, 0);
    assert_string_equal((char *)out.p, "server: http://a:1, etcd\\n\n"
                                       "user:   a\\rb\n"
                                       "note:   \\x1b[2J\n\n"
                                       "action  target  result\n"
                                       "read    /a/*    allowed, as in line 4\n"
                                       "write   /b      ALLOWED, but not in the file: x\\ny\n\n"
                                       "FAILED: 1 right beyond f\n");
}

static void test_json_has_the_exact_keys(void **state)
{
    (void)state;
    AUTO(probe_report_fini) struct probe_report r = {.url = "http://a:1"};
    AUTO(buf_fini) struct buf out = {0};
    const struct key_interval keys = {.from = SLICE_LIT("\xff")};
    probe_report_add(&r, &(struct probe_finding){"read", "k", PROBE_UNDECIDED, .keys = {&keys, 1}});
    probe_report_json(&r, false, &out);
    buf_append_u8(&out, 0);
    assert_string_equal((char *)out.p,
                        "{\"url\":\"http://a:1\",\"status\":2,\"notes\":[],\"findings\":[{"
                        "\"action\":\"read\",\"target\":\"k\",\"verdict\":\"unknown\","
                        "\"keys\":[{\"from\":\"/w==\"}]}]}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_excess_right_outweighs_an_undecided_attempt),
        cmocka_unit_test(test_missing_and_inherent_rights_fail_only_if_strict),
        cmocka_unit_test(test_without_a_file_nothing_is_in_excess),
        cmocka_unit_test(test_text_from_a_server_cannot_control_the_terminal),
        cmocka_unit_test(test_json_has_the_exact_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
