/* The comparison functions sort in ascending order. */
#include "core/base/compare.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void numbers_are_compared_in_full(void **state)
{
    (void)state;
    uint64_t v[] = {UINT64_MAX, 1, UINT64_C(1) << 32, 1};
    const uint64_t sorted[] = {1, 1, UINT64_C(1) << 32, UINT64_MAX};
    qsort(v, 4, sizeof(*v), compare_u64);
    assert_memory_equal(v, sorted, sizeof(v));
    assert_int_equal(compare_u64(&v[0], &v[1]), 0);
}

static void slices_are_compared_by_content(void **state)
{
    (void)state;
    struct slice v[] = {SLICE_INIT("b"), SLICE_INIT("ab"), SLICE_INIT("a")};
    qsort(v, 3, sizeof(*v), compare_slices);
    assert_true(slice_is(v[0], "a") && slice_is(v[1], "ab") && slice_is(v[2], "b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_are_compared_in_full),
        cmocka_unit_test(slices_are_compared_by_content),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
