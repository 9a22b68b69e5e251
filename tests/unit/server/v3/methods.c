/* Every method that is known of is served. */
#include "server/v3/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_each_method_has_its_row(void **state)
{
    (void)state;
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        const struct rpc_method *m = &api_methods[i];
        if (m->spec != &wire_methods[i] || (!m->serve && !(m->stream && m->stream->message)))
            fail_msg("nobody serves %s", wire_methods[i].path);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_method_has_its_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
