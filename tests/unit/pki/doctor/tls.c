/* A server is probed only as long as the next probe can tell more. */
#include "pki/doctor/tls.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static enum probe_way next(bool secure, struct probe tls, struct probe loose, struct probe plain)
{
    return doctor_next_probe(&(struct doctor_link){.secure = secure, .tries = {tls, loose, plain}});
}

static void each_probe_has_a_reason(void **state)
{
    (void)state;
    const struct probe none = {0};
    const struct probe mute = {.tried = true};
    const struct probe lost = {.tried = true, .lost = true};
    const struct probe alert = {.tried = true, .answered = true, .alert = 40};
    const struct probe strange = {.tried = true, .answered = true, .foreign = true};
    const struct probe agreed = {.tried = true, .answered = true, .agreed = true};
    const struct probe asked = {.tried = true, .answered = true, .asked = true, .alert = 40};
    const struct probe http = {.tried = true, .answered = true};
    const struct probe bad = {.tried = true, .answered = true, .complains = true};
    assert_int_equal(next(true, none, none, none), PROBE_TLS);
    assert_int_equal(next(true, lost, none, none), PROBE_WAY_COUNT);
    assert_int_equal(next(true, agreed, none, none), PROBE_WAY_COUNT);
    assert_int_equal(next(true, asked, none, none), PROBE_WAY_COUNT);
    assert_int_equal(next(true, strange, none, none), PROBE_WAY_COUNT);
    assert_int_equal(next(true, alert, none, none), PROBE_LOOSE);
    assert_int_equal(next(true, alert, agreed, none), PROBE_WAY_COUNT);
    assert_int_equal(next(true, mute, none, none), PROBE_PLAIN);
    assert_int_equal(next(true, mute, none, http), PROBE_WAY_COUNT);
    assert_int_equal(next(false, none, none, none), PROBE_PLAIN);
    assert_int_equal(next(false, none, none, http), PROBE_WAY_COUNT);
    assert_int_equal(next(false, none, none, bad), PROBE_TLS);
    assert_int_equal(next(false, none, none, mute), PROBE_TLS);
    assert_int_equal(next(false, alert, none, mute), PROBE_WAY_COUNT);
}

static void nothing_is_wrong_with_nothing(void **state)
{
    (void)state;
    struct rule_report r = {0};
    doctor_examine_tls(&(struct doctor_case){0}, &r);
    assert_int_equal(r.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_probe_has_a_reason),
        cmocka_unit_test(nothing_is_wrong_with_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
