#include "db/member/address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void urls_are_sorted_and_come_apart_again(void **state)
{
    const struct slice urls[] = {SLICE_INIT("http://b:2380"), SLICE_INIT("http://a:2380")};
    struct arena arena = {0};
    size_t n;
    (void)state;
    char *address = address_join(urls, 2);
    assert_string_equal(address, "http://a:2380,http://b:2380");
    struct slice *parts = address_split(address, &arena, &n);
    assert_int_equal(n, 2);
    assert_true(slice_eq(parts[0], urls[1]));
    assert_true(slice_eq(parts[1], urls[0]));
    arena_fini(&arena);
    free(address);
}

static void one_url_stands_alone(void **state)
{
    struct arena arena = {0};
    size_t n;
    (void)state;
    struct slice *parts = address_split("http://a:2380", &arena, &n);
    assert_int_equal(n, 1);
    assert_true(slice_eq(parts[0], SLICE_LIT("http://a:2380")));
    arena_fini(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(urls_are_sorted_and_come_apart_again),
        cmocka_unit_test(one_url_stands_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
