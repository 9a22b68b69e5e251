/* An expression in Go's syntax means the same here, or is refused. */
#include "pki/cfssl/whitelist.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void an_expression_means_what_it_means_to_go(void **state)
{
    static const struct {
        const char *expression;
        const char *yes;
        const char *no;
    } cases[] = {
        {"example", "an example.com", "exampl"},
        {"^[a-z0-9-]+\\.example\\.com$", "a-1.example.com", "a.b.example.com"},
        {"^(?:a|b)\\d+$", "b12", "bd"},
        {"^[^.]*$", "a", "a.b"},
        {"^[]a]+$", "]a", "b"},
        {"^[[:alpha:]_]$", "a", "1"},
        {"^.*?\\.x$", "a.x", "a.\n.x"},
        {"^\\<a\\>$", "<a>", "a"},
        {"^a{2}$", "aa", "aaa"},
        {"^(?:ab)+?$", "abab", ""},
        {"^a{1,2}?b$", "aab", "b"},
        {"^[\\w_-]+$", "aZ0_-", "\\"},
        {"^[a-z0-9\\-]+$", "a-0", "\\"},
        {"^[a\\-z]+$", "a-z", "b"},
        {"^[\\w-.]+$", "a-b.c", "a/b"},
        {"^[\\^\\]\\\\[]+$", "^]\\[", "a"},
        {"^[^\\d\\s\\.]+$", "ds\\", "a b"},
        {"^[\\+-\\.]+$", "+,-.", "/"},
        {"^[[.a.]]$", ".]", "a"},
        {"\\Aa\\z", "a", "aa"},
        {"(?i)^[a-c]\\w\\.Example$", "Bx.eXAMPLE", "d1.example"},
        {"(?i)^[^Z-a]$", "b", "A"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct whitelist *w = NULL;
        struct err err = {0};
        enum rc rc = whitelist_new(cases[i].expression, &w, &err);
        if (rc != RC_OK)
            fail_msg("%s: %s", cases[i].expression, err.text);
        if (!whitelist_has(w, cases[i].yes) || whitelist_has(w, cases[i].no))
            fail_msg("%s", cases[i].expression);
        whitelist_free(w);
    }
}

static void what_would_mean_something_else_is_refused(void **state)
{
    static const char *const texts[] = {
        "a(?i)a", "(?s)a", "\\pL", "\\1", "\\ba", "[\\D]", "[\\x41]", "[a-\\d]", "[z-a]", "[a",
        "[a-",    "[a\\",  "[]",   "a\\", "(a",   "a{,3}", "a**",     "a+?{2}",  "a{2"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct whitelist *w = NULL;
        struct err err = {0};
        assert_int_not_equal(whitelist_new(texts[i], &w, &err), RC_OK);
        assert_null(w);
        assert_true(err.text[0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_expression_means_what_it_means_to_go),
        cmocka_unit_test(what_would_mean_something_else_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
