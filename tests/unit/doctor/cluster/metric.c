/* One series is found in a page of metrics, by its whole name. */
#include "doctor/cluster/metric.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char page[] = "# TYPE process_memory gauge\r\n"
                           "process_memory_peak 7\n"
                           "process_memory 2.5e+07\n"
                           "labelled{a=\"b\"} 3\n"
                           "odd x\n"
                           "last 12";

static void the_whole_name_counts(void **state)
{
    (void)state;
    double v = 0;
    assert_int_equal(metric_find(SLICE_LIT(page), "process_memory", &v), RC_OK);
    assert_float_equal(v, 25000000, 0);
    assert_int_equal(metric_find(SLICE_LIT(page), "last", &v), RC_OK);
    assert_float_equal(v, 12, 0);
}

static void what_is_not_there_is_not_found(void **state)
{
    (void)state;
    double v = 4;
    assert_int_equal(metric_find(SLICE_LIT(page), "process", &v), RC_NOT_FOUND);
    assert_int_equal(metric_find(SLICE_LIT(page), "labelled", &v), RC_NOT_FOUND);
    assert_int_equal(metric_find(SLICE_LIT(""), "last", &v), RC_NOT_FOUND);
    assert_int_equal(metric_find(SLICE_LIT(page), "odd", &v), RC_MALFORMED);
}

static void a_label_is_found_by_its_whole_name(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("information{v=\"0\"} 1\ninfo{av=\"1,v=\",v=\"2\"} 1\n");
    assert_true(slice_is(metric_find_label(text, "info", "v"), "2"));
    assert_int_equal(metric_find_label(text, "info", "w").n, 0);
    for (size_t n = 0; n < text.n; n++)
        assert_true(metric_find_label(slice_of(text.p, n), "info", "v").n <= 1);
}

static void a_count_that_is_out_of_range_is_zero(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("a 1.5e3\nb -1\nc NaN\nd 1e30\n");
    assert_int_equal(metric_find_count(text, "a"), 1500);
    for (const char *name = "b\0c\0d\0e\0"; *name; name += 2)
        assert_int_equal(metric_find_count(text, name), 0);
}

#define TO_PEER(id, le) "rtt_bucket{To=\"" id "\",le=\"" le "\"} "

static void a_quantile_is_estimated_as_by_prometheus(void **state)
{
    (void)state;
    static const char first[] = "# TYPE rtt histogram\n" TO_PEER("a", "1") "50\n" TO_PEER(
        "a", "2") "90\n" TO_PEER("a", "+Inf") "100\nrtt_sum{To=\"a\"} 7\n";
    static const char both[] =
        TO_PEER("a", "1") "50\n" TO_PEER("a", "2") "90\n" TO_PEER("a", "+Inf") "100\n" TO_PEER(
            "b", "1") "0\n" TO_PEER("b", "2") "10\n" TO_PEER("b", "+Inf") "10";
    struct metric_histogram before;
    struct metric_histogram now;
    struct metric_histogram none;
    metric_histogram_find(SLICE_LIT(first), "rtt", &before);
    metric_histogram_find(SLICE_LIT(both), "rtt", &now);
    metric_histogram_find(SLICE_LIT(both), "other", &none);
    assert_int_equal(now.n, 3);
    assert_float_equal(metric_quantile(&before, NULL, 0.5), 1, 1e-9);
    assert_float_equal(metric_quantile(&before, NULL, 0.7), 1.5, 1e-9);
    assert_float_equal(metric_quantile(&before, NULL, 0.99), 2, 1e-9);  /* beyond the last bound */
    assert_float_equal(metric_quantile(&now, &before, 0.5), 1.5, 1e-9); /* of those of b alone */
    assert_float_equal(metric_quantile(&now, &now, 0.5), metric_quantile(&now, NULL, 0.5), 1e-9);
    assert_true(metric_quantile(&none, NULL, 0.5) < 0);
}

static void nobody_there_is_a_sentence(void **state)
{
    (void)state;
    double v = 0;
    struct err err = {0};
    struct blocking_loop loop;
    assert_int_equal(blocking_loop_init(&loop, &err), RC_OK);
    assert_int_not_equal(
        metric_fetch(&loop, SLICE_LIT("unix:///proc/nonexistent/socket"), "last", &v, &err), RC_OK);
    assert_non_null(strstr(err.text, "/proc/nonexistent/socket"));
    blocking_loop_fini(&loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_whole_name_counts),
        cmocka_unit_test(what_is_not_there_is_not_found),
        cmocka_unit_test(a_label_is_found_by_its_whole_name),
        cmocka_unit_test(a_count_that_is_out_of_range_is_zero),
        cmocka_unit_test(a_quantile_is_estimated_as_by_prometheus),
        cmocka_unit_test(nobody_there_is_a_sentence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
