/* The probe knows which releases of etcd raise the NOSPACE alarm for a transaction without a put.
 */
#include "access/probe/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_old_and_unknown_releases_are_treated_with_care(void **state)
{
    (void)state;
    static const char *const careful[] = {"", "x", "3", "3.3.27", "3.4.9", "3.4.19", "3.5.6"};
    static const char *const exempt[] = {"3.4.20",     "3.5.7",  "3.5.21",
                                         "3.6.0-rc.1", "3.10.0", "4.0"};
    for (size_t i = 0; i < ARRAY_LEN(careful); i++)
        assert_true(probe_quota_checks_all(slice_str(careful[i])));
    for (size_t i = 0; i < ARRAY_LEN(exempt); i++)
        assert_false(probe_quota_checks_all(slice_str(exempt[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_and_unknown_releases_are_treated_with_care),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
