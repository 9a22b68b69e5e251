/* An archive has whole blocks, and sums that hold; tar itself reads one in tests/integration. */
#include "pki/etcdca/tar.h"

#include "core/base/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define BLOCK 512ul

static void assert_header(const uint8_t *at, const char *name, unsigned long size)
{
    unsigned long sum = 8ul * ' ';
    for (size_t i = 0; i < BLOCK; i++)
        sum += i < 148 || i >= 156 ? at[i] : 0;
    assert_string_equal((const char *)at, name);
    assert_string_equal((const char *)at + 100, "0000600");
    assert_int_equal(strtoul((const char *)at + 124, NULL, 8), size);
    assert_int_equal(strtoul((const char *)at + 136, NULL, 8), 1766448031);
    assert_int_equal(strtoul((const char *)at + 148, NULL, 8), sum);
    assert_memory_equal(at + 257, "ustar\00000", 8);
}

static void files_have_whole_blocks(void **state)
{
    struct buf out = {0};
    uint8_t full[BLOCK];
    (void)state;
    memset(full, 'x', sizeof(full));
    tar_add(&out, "short", 0600, 1766448031, SLICE_LIT("abc"));
    tar_add(&out, "full", 0600, 1766448031, slice_of(full, sizeof(full)));
    tar_add(&out, "empty", 0600, 1766448031, (struct slice){0});
    tar_end(&out);
    assert_int_equal(out.n, 7 * BLOCK);
    assert_header(out.p, "short", 3);
    assert_memory_equal(out.p + BLOCK, "abc\0", 4);
    assert_header(out.p + 2 * BLOCK, "full", BLOCK);
    assert_memory_equal(out.p + 3 * BLOCK, full, BLOCK);
    assert_header(out.p + 4 * BLOCK, "empty", 0);
    for (size_t i = 5 * BLOCK; i < out.n; i++)
        assert_int_equal(out.p[i], 0);
    secret_buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_have_whole_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
