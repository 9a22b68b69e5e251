/* A server is probed only as long as the next probe can tell more. */
#include "pki/doctor/tls.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static enum probe_mode next(bool secure, struct probe tls, struct probe loose, struct probe plain)
{
    return doctor_next_probe(&(struct doctor_link){.secure = secure, .tries = {tls, loose, plain}});
}

static void each_probe_has_a_reason(void **state)
{
    (void)state;
    const struct probe none = {0};
    const struct probe mute = {.state = PROBE_CLOSED};
    const struct probe lost = {.state = PROBE_UNREACHABLE};
    const struct probe alert = {.state = PROBE_CLOSED, .reply = PROBE_REPLY_EXPECTED, .alert = 40};
    const struct probe strange = {.state = PROBE_CLOSED, .reply = PROBE_REPLY_OTHER_PROTOCOL};
    const struct probe handshake_done = {
        .state = PROBE_CLOSED, .reply = PROBE_REPLY_EXPECTED, .handshake_done = true};
    const struct probe cert_requested = {
        .state = PROBE_CLOSED, .reply = PROBE_REPLY_EXPECTED, .cert_requested = true, .alert = 40};
    const struct probe http = {.state = PROBE_CLOSED, .reply = PROBE_REPLY_EXPECTED};
    const struct probe bad = {.state = PROBE_CLOSED, .reply = PROBE_REPLY_BAD_REQUEST};
    assert_int_equal(next(true, none, none, none), PROBE_TLS);
    assert_int_equal(next(true, lost, none, none), PROBE_MODE_COUNT);
    assert_int_equal(next(true, handshake_done, none, none), PROBE_MODE_COUNT);
    assert_int_equal(next(true, cert_requested, none, none), PROBE_MODE_COUNT);
    assert_int_equal(next(true, strange, none, none), PROBE_MODE_COUNT);
    assert_int_equal(next(true, alert, none, none), PROBE_LOOSE);
    assert_int_equal(next(true, alert, handshake_done, none), PROBE_MODE_COUNT);
    assert_int_equal(next(true, mute, none, none), PROBE_PLAIN);
    assert_int_equal(next(true, mute, none, http), PROBE_MODE_COUNT);
    assert_int_equal(next(false, none, none, none), PROBE_PLAIN);
    assert_int_equal(next(false, none, none, http), PROBE_MODE_COUNT);
    assert_int_equal(next(false, none, none, bad), PROBE_TLS);
    assert_int_equal(next(false, none, none, mute), PROBE_TLS);
    assert_int_equal(next(false, alert, none, mute), PROBE_MODE_COUNT);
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
