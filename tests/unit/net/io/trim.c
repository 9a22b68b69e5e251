/* Memory is given back when enough connections have left, and never for those that come and go. */
#include "net/io/trim.h"

#include "core/base/recycle.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct rig {
    struct env env;
    struct clock clock;
    struct timers timers;
    uint64_t now_ns;
    uint64_t look_ns; /* that each look at the clock takes */
    struct trim trim;
    uint64_t reads;
};

static uint64_t now_ns(struct clock *c)
{
    struct rig *r = CONTAINER_OF(c, struct rig, clock);
    return r->now_ns += r->look_ns;
}

static void set_up(struct rig *r, uint64_t connections)
{
    *r = (struct rig){.clock.mono_ns = now_ns, .now_ns = NS_PER_S};
    r->env = (struct env){.clock = &r->clock, .timers = &r->timers};
    trim_init(&r->trim, &r->env, &r->reads);
    trim_count(&r->trim, connections);
}

static void tear_down(struct rig *r)
{
    trim_fini(&r->trim);
    timers_fini(&r->timers);
}

static bool was_given_back(const struct rig *r)
{
    return r->trim.most == r->trim.now;
}

static void pass_ms(struct rig *r, uint64_t ms)
{
    r->now_ns += ms * NS_PER_MS;
    timers_run(&r->timers, r->now_ns);
}

static void many_that_leave_count_at_once(void **state)
{
    (void)state;
    struct rig r;
    set_up(&r, 5000);
    trim_count(&r.trim, 5000 - TRIM_AT_ONCE + 1);
    assert_false(was_given_back(&r));
    trim_count(&r.trim, 5000 - TRIM_AT_ONCE);
    assert_true(was_given_back(&r));
    assert_false(timer_active(&r.trim.timer));
    tear_down(&r);
}

static void some_count_when_no_more_leave(void **state)
{
    (void)state;
    struct rig r;
    set_up(&r, 1000);
    for (uint64_t left = TRIM_MIN; left < TRIM_MIN + 10; left++) {
        trim_count(&r.trim, 1000 - left);
        pass_ms(&r, TRIM_MS - 1);
        assert_false(was_given_back(&r));
    }
    pass_ms(&r, 1);
    assert_true(was_given_back(&r));
    tear_down(&r);
}

static void few_and_those_that_come_again_do_not(void **state)
{
    (void)state;
    struct rig r;
    set_up(&r, 1000);
    for (unsigned i = 0; i < 10000; i++) {
        trim_count(&r.trim, 1000 - TRIM_MIN + 1);
        assert_false(timer_active(&r.trim.timer));
        trim_count(&r.trim, 1000);
    }
    assert_int_equal(r.trim.most, 1000);
    tear_down(&r);
}

static void it_is_quiet_after_a_busy_time(void **state)
{
    (void)state;
    struct rig r;
    set_up(&r, 10);
    r.trim.most = 11; /* given back: 10 */
    r.reads = TRIM_READS - 1;
    pass_ms(&r, TRIM_POLL_MS);
    assert_false(was_given_back(&r)); /* there was nothing to give */
    r.reads += TRIM_READS;
    pass_ms(&r, TRIM_POLL_MS);
    assert_false(was_given_back(&r));
    r.reads += TRIM_READS - 1;
    pass_ms(&r, TRIM_POLL_MS);
    assert_true(was_given_back(&r));
    tear_down(&r);
}

static void what_takes_long_is_done_seldom(void **state)
{
    (void)state;
    struct rig r;
    set_up(&r, 10000);
    r.look_ns = 50 * NS_PER_MS;
    trim_count(&r.trim, 10000 - TRIM_AT_ONCE);
    assert_true(was_given_back(&r));
    r.look_ns = 0;
    trim_count(&r.trim, 10000 - 2 * TRIM_AT_ONCE);
    pass_ms(&r, 50 * TRIM_PAUSE_FACTOR - 1);
    assert_false(was_given_back(&r));
    pass_ms(&r, 1);
    assert_true(was_given_back(&r));
    tear_down(&r);
}

static void recycled_blocks_are_freed_even_while_busy(void **state)
{
    (void)state;
    struct rig r;
    struct recycle_cache cache = {0};
    set_up(&r, 5000);
    recycle_use(&cache);
    recycle_free(recycle_alloc(100));
    assert_int_not_equal(cache.bytes, 0);
    r.reads = TRIM_READS;
    pass_ms(&r, TRIM_POLL_MS);
    assert_int_equal(cache.bytes, 0);
    recycle_free(recycle_alloc(100));
    trim_count(&r.trim, 5000 - TRIM_AT_ONCE);
    assert_int_equal(cache.bytes, 0);
    recycle_use(NULL);
    tear_down(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_that_leave_count_at_once),
        cmocka_unit_test(some_count_when_no_more_leave),
        cmocka_unit_test(few_and_those_that_come_again_do_not),
        cmocka_unit_test(what_takes_long_is_done_seldom),
        cmocka_unit_test(recycled_blocks_are_freed_even_while_busy),
        cmocka_unit_test(it_is_quiet_after_a_busy_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
