/* A server is silent only if it leaves a health check unanswered. All times are simulated. */
#include "core/env/liveness.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct bench {
    struct clock clock;
    struct timers timers;
    struct env env;
    struct liveness liveness;
    uint64_t now_ns;
    unsigned checks, verdicts;
    bool answers, unused;
} b;

static uint64_t now_ns(struct clock *c)
{
    (void)c;
    return b.now_ns;
}

static bool check(struct liveness *l)
{
    b.checks++;
    if (b.answers)
        liveness_heard(l);
    return !b.unused;
}

static void silent(struct liveness *l)
{
    (void)l;
    b.verdicts++;
}

static int set_up(void **state)
{
    (void)state;
    b = (struct bench){.clock.mono_ns = now_ns,
                       .env = {.clock = &b.clock, .timers = &b.timers},
                       .liveness = {.env = &b.env, .check = check, .silent = silent}};
    liveness_watch(&b.liveness);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    liveness_stop(&b.liveness);
    timers_fini(&b.timers);
    return 0;
}

static void pass_ms(unsigned ms)
{
    for (unsigned i = 0; i < ms; i++) {
        b.now_ns += NS_PER_MS;
        timers_run(&b.timers, b.now_ns);
    }
}

static void a_server_is_silent_after_four_seconds_despite_new_requests(void **state)
{
    (void)state;
    pass_ms(999);
    assert_int_equal(b.checks, 0);
    liveness_watch(&b.liveness);
    pass_ms(3000);
    assert_true(b.checks > 0 && b.verdicts == 0);
    pass_ms(1);
    assert_int_equal(b.verdicts, 1);
}

static void a_server_that_answers_is_checked_each_second_until_it_is_unused(void **state)
{
    (void)state;
    b.answers = true;
    pass_ms(10000);
    assert_int_equal(b.checks, 10);
    b.answers = false;
    b.unused = true;
    pass_ms(10000);
    assert_int_equal(b.checks, 11);
    assert_int_equal(b.verdicts, 0);
}

static void a_pause_of_this_process_is_not_silence(void **state)
{
    (void)state;
    pass_ms(1000);
    b.now_ns += 60 * (uint64_t)NS_PER_S;
    pass_ms(2000);
    assert_int_equal(b.verdicts, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_server_is_silent_after_four_seconds_despite_new_requests),
        TEST(a_server_that_answers_is_checked_each_second_until_it_is_unused),
        TEST(a_pause_of_this_process_is_not_silence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
