/* Pages are given back when there are too many, by a worker, and by one job at a time. */
#include "server/datadir/resident.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

struct world {
    struct env env;
    struct clock clock;
    struct timers timers;
    struct workers workers;
    struct job *job; /* on its way */
    unsigned jobs;
    uint64_t now_ns;
    struct resident resident;
};

static uint64_t now(struct clock *c)
{
    return CONTAINER_OF(c, struct world, clock)->now_ns;
}

static void submit(struct workers *workers, enum worker_queue queue, struct job *job)
{
    struct world *w = CONTAINER_OF(workers, struct world, workers);
    assert_int_equal(queue, QUEUE_POOL);
    assert_null(w->job);
    w->job = job;
    w->jobs++;
}

static const struct workers_ops ops = {.submit = submit};

static void begin(struct world *w, size_t max_bytes)
{
    *w = (struct world){.now_ns = NS_PER_S, .workers.ops = &ops};
    w->clock = (struct clock){now, now};
    w->env = (struct env){.clock = &w->clock, .timers = &w->timers, .workers = &w->workers};
    resident_begin(&w->resident, &w->env, NULL, max_bytes);
}

static void look(struct world *w)
{
    w->now_ns += RESIDENT_POLL_NS;
    timers_run(&w->timers, w->now_ns);
}

static void end(struct world *w)
{
    resident_end(&w->resident);
    assert_true(timers_next(&w->timers) == TIMERS_NEVER);
    timers_fini(&w->timers);
}

static void too_many_are_given_back(void **state)
{
    struct world w;
    (void)state;
    begin(&w, 0); /* this program itself has some */
    assert_int_equal(w.jobs, 0);
    look(&w);
    assert_int_equal(w.jobs, 1);
    look(&w);
    assert_int_equal(w.jobs, 1); /* that one is not done */
    struct job *job = w.job;
    w.job = NULL;
    job->done(job);
    look(&w);
    assert_int_equal(w.jobs, 2);
    end(&w);
}

static void few_are_left_alone(void **state)
{
    struct world w;
    (void)state;
    begin(&w, SIZE_MAX);
    for (int i = 0; i < 3; i++)
        look(&w);
    assert_int_equal(w.jobs, 0);
    end(&w);
}

static void store(struct world *w, uint64_t index, uint64_t then_ns)
{
    resident_turn(&w->resident, index);
    w->now_ns += then_ns;
    timers_run(&w->timers, w->now_ns);
}

static void pages_are_released_once_when_a_burst_of_writes_ends(void **state)
{
    struct world w;
    (void)state;
    begin(&w, SIZE_MAX);
    store(&w, RESIDENT_BURST - 1, RESIDENT_QUIET_NS);
    for (uint64_t i = 0; i < 5; i++)
        store(&w, RESIDENT_BURST + i, RESIDENT_QUIET_NS / 2);
    assert_int_equal(w.jobs, 0);
    store(&w, RESIDENT_BURST + 4, RESIDENT_QUIET_NS / 2);
    assert_int_equal(w.jobs, 1);
    w.job->done(w.job);
    store(&w, RESIDENT_BURST + 5, RESIDENT_QUIET_NS);
    assert_int_equal(w.jobs, 1);
    end(&w);
}

static void report_empty(struct storage *s, struct storage_stats *out)
{
    (void)s;
    *out = (struct storage_stats){0};
}

static void a_compaction_does_not_wait_for_the_periodic_check(void **state)
{
    static const struct storage_ops empty = {.stats = report_empty};
    struct storage storage = {.ops = &empty};
    struct world w;
    (void)state;
    begin(&w, 0);
    w.resident.storage = &storage;
    w.now_ns += RESIDENT_COMPACTION_NS;
    resident_compacting(&w.resident);
    assert_int_equal(w.jobs, 1);
    w.job->done(w.job);
    resident_compacting(&w.resident);
    assert_int_equal(w.jobs, 1);
    end(&w);
}

static void what_was_not_begun_ends_too(void **state)
{
    struct resident r = {0};
    (void)state;
    resident_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(too_many_are_given_back),
        cmocka_unit_test(few_are_left_alone),
        cmocka_unit_test(pages_are_released_once_when_a_burst_of_writes_ends),
        cmocka_unit_test(a_compaction_does_not_wait_for_the_periodic_check),
        cmocka_unit_test(what_was_not_begun_ends_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
