/* Every broken rule that is about the subject is reported in words, until one that is the last; and
 * what a command line has to repeat is quoted for it. */
#include "core/diag/rule.h"

#include <stdio.h>
#include <string.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool is_odd(const void *subject, struct rule_values *w)
{
    const int *number = subject;
    snprintf(w->got, sizeof(w->got), "%d", *number);
    snprintf(w->who, sizeof(w->who), "{got}");
    return *number % 2 != 0;
}

static const struct diag_rule rules[] = {
    {"soft", is_odd, "{got} is odd, says {who}", "numbers are even", "halve {path}", 1,
     .warning = true},
    {"other", is_odd, "not about it", "", "", 2},
    {"hard", is_odd, "{file} has {got}{", "", "{want}", 3, .last = true},
    {"behind", is_odd, "not reached", "", "", 1},
};

static void what_is_broken_is_told_in_words(void **state)
{
    (void)state;
    struct rule_report r = {0};
    assert_false(rule_apply(rules, 4, 1, &(int){3}, "it's a file", &r));
    assert_int_equal(r.n, 2);
    assert_string_equal(r.v[0].cause, "3 is odd, says {got}");
    assert_string_equal(r.v[0].fix, "halve 'it'\\''s a file'");
    assert_string_equal(r.v[1].cause, "it's a file has 3{");
    assert_string_equal(r.v[1].where, "it's a file");
    assert_string_equal(r.v[1].fix, "");
    rule_report_fini(&r);
}

static void a_warning_is_no_fault(void **state)
{
    (void)state;
    struct rule_report r = {0};
    assert_true(rule_apply(rules, 1, 1, &(int){3}, "/a/file-1.pem", &r));
    assert_string_equal(r.v[0].fix, "halve /a/file-1.pem");
    assert_true(rule_apply(rules, 4, 3, &(int){4}, "x", &r));
    assert_int_equal(r.n, 1);
    rule_report_fini(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_broken_is_told_in_words),
        cmocka_unit_test(a_warning_is_no_fault),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
