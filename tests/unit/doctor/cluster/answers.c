/* The alarms in a status and the date of a response are parsed strictly. */
#include "doctor/cluster/answers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void alarms_are_read_as_etcd_and_moat_print_them(void **state)
{
    (void)state;
    struct pb_alarm_member alarm;
    assert_true(
        answers_parse_alarm(SLICE_LIT("memberID:18446744073709551615 alarm:NOSPACE "), &alarm));
    assert_true(alarm.member_id == UINT64_MAX && alarm.alarm == PB_ALARM_TYPE_NOSPACE);
    assert_true(answers_parse_alarm(SLICE_LIT("alarm:CORRUPT"), &alarm));
    assert_true(alarm.member_id == 0 && alarm.alarm == PB_ALARM_TYPE_CORRUPT);
    assert_true(answers_parse_alarm(SLICE_LIT("memberID:7  alarm:CORRUPT"), &alarm));
    assert_false(answers_parse_alarm(SLICE_LIT("etcdserver: no leader"), &alarm));
    assert_false(answers_parse_alarm(SLICE_LIT("a member named alarm:CORRUPT"), &alarm));
    const struct slice text = SLICE_LIT("memberID:12 alarm:NOSPACE");
    for (size_t n = 0; n < text.n; n++)
        assert_false(answers_parse_alarm(slice_of(text.p, n), &alarm));
}

static void only_a_whole_plausible_date_is_accepted(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("Sun, 06 Nov 1994 08:49:37 GMT");
    int64_t date_s = 0;
    for (size_t n = 0; n < text.n; n++)
        assert_false(answers_parse_date(slice_of(text.p, n), &date_s));
    assert_false(answers_parse_date(SLICE_LIT("Sun, 06 Nov 9999 08:49:37 GMT"), &date_s));
    assert_int_equal(date_s, 0);
    assert_true(answers_parse_date(text, &date_s));
    assert_int_equal(date_s, 784111777);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alarms_are_read_as_etcd_and_moat_print_them),
        cmocka_unit_test(only_a_whole_plausible_date_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
