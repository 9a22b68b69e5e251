/* Domains are told from what only looks like one; an order of names means nothing. */
#include "pki/ca/names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void a_domain_is_told_from_what_looks_like_one(void **state)
{
    static const char *const good[] = {"a",       "a.b", "*.a.b",
                                       "a_b.c-d", "1.a", "xn--bcher-kva.example"};
    static const char *const bad[] = {"",     ".",          "*",      "*.",  "a.",  ".a",
                                      "a..b", "-a",         "a-.b",   "b.*", "a b", "a:1",
                                      "a/b",  "10.0.0.256", "10.0.0", "1"};
    char label[66];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(good); i++)
        assert_true(names_is_domain(good[i]));
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(names_is_domain(bad[i]));
    memset(label, 'a', sizeof(label));
    label[63] = '\0';
    assert_true(names_is_domain(label));
    label[63] = 'a';
    label[64] = '\0';
    assert_false(names_is_domain(label));
}

static void lists_are_equal_in_any_order(void **state)
{
    struct pki_list a = {0};
    struct pki_list b = {0};
    (void)state;
    assert_true(names_equal(&a, &b));
    pki_list_add(&a, PKI_DNS, SLICE_LIT("one"));
    pki_list_add(&a, PKI_DNS, SLICE_LIT("two"));
    pki_list_add(&b, PKI_DNS, SLICE_LIT("two"));
    assert_false(names_equal(&a, &b));
    assert_false(names_equal(&b, &a));
    pki_list_add(&b, PKI_DNS, SLICE_LIT("one"));
    assert_true(names_equal(&a, &b));
    pki_list_fini(&a);
    pki_list_fini(&b);
}

static void names_are_those_of_files(void **state)
{
    static const char *const bad[] = {"", "../ann", ".", "-x", "two words", "a\tb", "\xff"};
    char longest[NAMES_MAX + 2];
    (void)state;
    memset(longest, 'x', sizeof(longest));
    longest[NAMES_MAX + 1] = '\0';
    assert_int_equal(names_check(longest, NULL), RC_INVALID);
    assert_int_equal(names_check(longest + 1, NULL), RC_OK);
    assert_int_equal(names_check("node-1.example", NULL), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(names_check(bad[i], NULL), RC_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_those_of_files),
        cmocka_unit_test(a_domain_is_told_from_what_looks_like_one),
        cmocka_unit_test(lists_are_equal_in_any_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
