/* Sizes are written in the units of the access file. */
#include "core/text/binary_size.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_a_whole_size_has_no_fraction(void **state)
{
    static const uint64_t sizes[] = {0, 1023, 1024, 1025, 5000, 10u << 20, UINT64_MAX};
    struct buf out = {0};
    (void)state;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        binary_size_append(&out, sizes[i]);
        buf_append_u8(&out, ' ');
    }
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.p, "0B 1023B 1K 1.0K 4.9K 10M 16.0E ");
    buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_whole_size_has_no_fraction)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
