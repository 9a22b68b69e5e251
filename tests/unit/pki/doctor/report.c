/* A report reads well, is valid JSON, and never controls the terminal. */
#include "pki/doctor/report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void assert_text(struct buf *b, const char *wanted)
{
    buf_append_u8(b, 0);
    assert_string_equal((const char *)b->p, wanted);
    buf_fini(b);
}

static void findings_are_printed(void **state)
{
    (void)state;
    const struct diag_rule error = {.id = "a-b", .rule = "be good"};
    const struct diag_rule warning = {.id = "c-d", .rule = "be better", .warning = true};
    char where[] = "a\033[2Jfile";
    char cause[] = "it is \"bad\"";
    char fix[] = "mend it";
    struct rule_finding found[] = {{&error, where, cause, fix}, {&warning, fix, fix, fix}};
    const struct rule_report r = {found, 2};
    struct buf out = {0};
    doctor_print(&r, &out);
    assert_text(&out, "error: a\\x1b[2Jfile: it is \"bad\"\n"
                      "    rule: be good (a-b)\n"
                      "    fix:  mend it\n"
                      "warning: mend it: mend it\n"
                      "    rule: be better (c-d)\n"
                      "    fix:  mend it\n");
    doctor_print_json(&r, &out);
    assert_text(&out, "{\"findings\":["
                      "{\"id\":\"a-b\",\"severity\":\"error\",\"where\":\"a\\u001b[2Jfile\","
                      "\"cause\":\"it is \\\"bad\\\"\",\"rule\":\"be good\",\"fix\":\"mend it\"},"
                      "{\"id\":\"c-d\",\"severity\":\"warning\",\"where\":\"mend it\","
                      "\"cause\":\"mend it\",\"rule\":\"be better\",\"fix\":\"mend it\"}]}\n");
}

static void nothing_found_is_an_empty_list(void **state)
{
    (void)state;
    struct buf out = {0};
    doctor_print(&(struct rule_report){0}, &out);
    assert_int_equal(out.n, 0);
    doctor_print_json(&(struct rule_report){0}, &out);
    assert_text(&out, "{\"findings\":[]}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(findings_are_printed),
        cmocka_unit_test(nothing_found_is_an_empty_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
