/* A series has the means of the last ten minutes, and gaps where nothing was measured. */
#include "doctor/status/series.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define T    1800000000
#define LAST (SERIES_SLOTS - 1)

static void a_slot_has_the_mean_of_its_known_values(void **state)
{
    struct series h = {0};
    double values[SERIES_SLOTS];
    (void)state;
    series_add(&h, T, 10);
    series_add(&h, T + 1, -1);
    series_add(&h, T + 2, NAN);
    series_add(&h, T + 3, 20);
    series_read(&h, T + 4, values);
    assert_true(values[LAST] == 15 && values[LAST - 1] < 0);
}

static void a_late_value_leaves_no_gap_but_an_outage_does(void **state)
{
    struct series h = {0};
    double values[SERIES_SLOTS];
    (void)state;
    series_add(&h, T + 4, 1);
    series_add(&h, T + 10, 2);
    series_read(&h, T + 15, values);
    assert_true(values[LAST] == 2 && values[LAST - 1] == 2 && values[LAST - 2] == 1);
    series_read(&h, T + 30, values);
    assert_true(values[LAST] < 0 && values[LAST - 4] == 2);
    series_add(&h, T + 30, 3);
    series_read(&h, T + 30, values);
    assert_true(values[LAST] == 3 && values[LAST - 1] < 0);
}

static void old_values_do_not_return_when_the_clock_jumps(void **state)
{
    struct series h = {0};
    double values[SERIES_SLOTS];
    (void)state;
    series_add(&h, T, 1);
    for (int64_t jump = -600; jump <= 600; jump += 1200) {
        series_read(&h, T + jump, values);
        for (size_t i = 0; i < SERIES_SLOTS; i++)
            assert_true(values[i] < 0);
    }
    series_add(&h, T + 600, 5);
    series_read(&h, T + 600, values);
    assert_true(values[LAST] == 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slot_has_the_mean_of_its_known_values),
        cmocka_unit_test(a_late_value_leaves_no_gap_but_an_outage_does),
        cmocka_unit_test(old_values_do_not_return_when_the_clock_jumps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
