/* A directory's names are complete and sorted, and a failure is not an empty directory. */
#include "core/os/dir_names.h"

#include "core/base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_names_are_sorted_by_their_bytes(void **state)
{
    (void)state;
    static const char *const sorted[] = {"...", ".hidden", "10", "9", "B", "a", "a~", "\xc3\xa4"};
    char path[] = "/tmp/moat-names-XXXXXX";
    AUTO(fd_close_at) int dir = open(mkdtemp(path), O_RDONLY | O_CLOEXEC);
    AUTO(dir_names_fini) struct dir_names none = dir_names_read(path);
    assert_int_equal(none.rc, RC_OK);
    assert_int_equal(none.n, 0);
    for (size_t i = 0; i < ARRAY_LEN(sorted); i++)
        assert_int_equal(mkdirat(dir, sorted[i * 3 % ARRAY_LEN(sorted)], 0700), 0);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read_at(dir, ".");
    assert_int_equal(names.n, ARRAY_LEN(sorted));
    for (size_t i = 0; i < ARRAY_LEN(sorted); i++) {
        assert_string_equal(names.v[i], sorted[i]);
        assert_int_equal(unlinkat(dir, sorted[i], AT_REMOVEDIR), 0);
    }
    assert_int_equal(rmdir(path), 0);
}

static void test_a_failure_has_its_cause(void **state)
{
    (void)state;
    AUTO(dir_names_fini) struct dir_names names = dir_names_read("/dev/null");
    assert_int_equal(errno, ENOTDIR);
    assert_int_equal(names.rc, RC_NOT_FOUND);
    assert_int_equal(names.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_names_are_sorted_by_their_bytes),
                                       cmocka_unit_test(test_a_failure_has_its_cause)};
    return cmocka_run_group_tests_name("os/dir_names", tests, NULL, NULL);
}
