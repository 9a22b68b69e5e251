/* What was taken is told of later, together: at once if it is much. */
#include "etcd/rpc/credit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct lab {
    struct env env;
    struct clock clock;
    struct timers timers;
    uint64_t now_ns;
    struct credits all;
};

struct taker {
    struct credit credit;
    struct lab *lab;
    size_t told;
    struct taker *drops; /* another one, when he is told */
};

static uint64_t clock_now(struct clock *c)
{
    return CONTAINER_OF(c, struct lab, clock)->now_ns;
}

static void lab_open(struct lab *l)
{
    *l = (struct lab){.clock = {.mono_ns = clock_now}};
    l->env = (struct env){.clock = &l->clock, .timers = &l->timers};
    credits_init(&l->all, &l->env);
}

static void told(struct credit *c, size_t bytes)
{
    struct taker *t = CONTAINER_OF(c, struct taker, credit);
    t->told += bytes;
    if (t->drops)
        credit_drop(&t->lab->all, &t->drops->credit);
}

static void little_is_told_after_a_millisecond(void **state)
{
    struct lab l;
    struct taker t = {.credit.report = told};
    (void)state;
    lab_open(&l);
    credit_add(&l.all, &t.credit, 10);
    timers_run(&l.timers, l.now_ns);
    credit_add(&l.all, &t.credit, 5);
    assert_int_equal(t.told, 0);
    timers_run(&l.timers, l.now_ns += NS_PER_MS);
    assert_int_equal(t.told, 15);
    assert_true(timers_next(&l.timers) == TIMERS_NEVER);
    timers_fini(&l.timers);
}

static void much_is_told_in_the_next_turn(void **state)
{
    struct lab l;
    struct taker t = {.credit.report = told};
    (void)state;
    lab_open(&l);
    credit_add(&l.all, &t.credit, 10);
    credit_add(&l.all, &t.credit, CREDIT_URGENT_BYTES);
    assert_int_equal(t.told, 0);
    timers_run(&l.timers, l.now_ns);
    assert_int_equal(t.told, 10 + CREDIT_URGENT_BYTES);
    timers_fini(&l.timers);
}

static void who_is_gone_is_not_told(void **state)
{
    struct lab l;
    struct taker second = {.credit.report = told};
    struct taker first = {.credit.report = told, .lab = &l, .drops = &second};
    (void)state;
    lab_open(&l);
    credit_add(&l.all, &first.credit, 1);
    credit_add(&l.all, &second.credit, 1);
    timers_run(&l.timers, l.now_ns += NS_PER_MS);
    assert_int_equal(first.told, 1);
    assert_int_equal(second.told, 0);
    credit_add(&l.all, &second.credit, 1);
    credit_drop(&l.all, &second.credit);
    credit_drop(&l.all, &second.credit);
    assert_true(timers_next(&l.timers) == TIMERS_NEVER);
    timers_fini(&l.timers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(little_is_told_after_a_millisecond),
        cmocka_unit_test(much_is_told_in_the_next_turn),
        cmocka_unit_test(who_is_gone_is_not_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
