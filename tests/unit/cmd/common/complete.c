/* The script completes moat under each of its names, and the server's flags that work. */
#include "cmd/common/complete.h"

#include "core/cli/completion.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_each_shell_learns_all_names_and_flags(void **state)
{
    (void)state;
    static const char *const words[] = {"etcdctl",  "etcdutl", "make-mirror", "verify",
                                        "data-dir", "defrag",  "etcd",        "new-cert"};
    for (size_t i = 0; completion_shells[i]; i++) {
        struct buf out = {0};
        complete_script(completion_shells[i], &out);
        buf_append_u8(&out, 0);
        for (size_t w = 0; w < ARRAY_LEN(words); w++)
            if (!strstr((const char *)out.p, words[w]))
                fail_msg("%s is not told of %s", completion_shells[i], words[w]);
        /* Known, for old command lines, and nobody's to type. */
        assert_null(strstr((const char *)out.p, "experimental-compact-hash-check-time"));
        buf_fini(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_shell_learns_all_names_and_flags),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
