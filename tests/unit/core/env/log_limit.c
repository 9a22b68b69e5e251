/* However often it happens, the log gets a bounded number of lines, and they account for all. */
#include "core/env/log_limit.h"

#include "core/base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const char put[] = "/etcdserverpb.KV/Put";
static const char range[] = "/etcdserverpb.KV/Range";

struct world {
    struct env env;
    struct clock clock;
    struct timers timers;
    struct log log;
    uint64_t now_ns;
    unsigned lines;
    uint64_t more; /* what the lines say of it, together */
    char last[64]; /* the user of the last line */
    struct log_limit limit;
};

static uint64_t now(struct clock *c)
{
    return CONTAINER_OF(c, struct world, clock)->now_ns;
}

static void write_line(struct log *log, enum log_level level, const char *event,
                       const struct log_pair *pairs)
{
    struct world *w = CONTAINER_OF(log, struct world, log);
    assert_int_equal(level, LOG_WARN);
    assert_string_equal(event, "auth.denied");
    w->lines++;
    w->last[0] = '\0';
    for (; pairs->name; pairs++) {
        if (strcmp(pairs->name, "more") == 0)
            w->more += pairs->value.u;
        if (strcmp(pairs->name, "user") == 0)
            (void)snprintf(w->last, sizeof(w->last), "%.*s", (int)pairs->value.s.n,
                           (const char *)pairs->value.s.p);
    }
}

static struct world *open_world(void)
{
    struct world *w = calloc(1, sizeof(*w));
    w->clock = (struct clock){.mono_ns = now, .wall_ns = now};
    w->log = (struct log){LOG_DEBUG, write_line};
    w->env = (struct env){.clock = &w->clock, .timers = &w->timers, .log = &w->log};
    log_limit_init(&w->limit, &w->env, "auth.denied");
    return w;
}

static void close_world(struct world *w)
{
    log_limit_fini(&w->limit);
    assert_true(timers_next(&w->timers) == TIMERS_NEVER);
    timers_fini(&w->timers);
    free(w);
}

static void pass(struct world *w, uint64_t ns)
{
    w->now_ns += ns;
    timers_run(&w->timers, w->now_ns);
}

static bool hit(struct world *w, const char *user, const char *method)
{
    return log_limit_first(&w->limit, slice_str(user), method);
}

static void the_first_is_written_and_the_others_are_counted(void **state)
{
    (void)state;
    struct world *w = open_world();
    assert_true(hit(w, "alice", put));
    for (int i = 0; i < 1000; i++)
        assert_false(hit(w, "alice", put));
    assert_true(hit(w, "alice", range));
    assert_true(hit(w, "bob", put));
    pass(w, LOG_LIMIT_NS - 1);
    assert_int_equal(w->lines, 0);
    pass(w, 1);
    assert_int_equal(w->lines, 1);
    assert_int_equal(w->more, 1000);
    assert_string_equal(w->last, "alice");
    assert_true(hit(w, "bob", put)); /* not repeated: new again */
    assert_false(hit(w, "alice", put));
    close_world(w);
}

static void after_some_quiet_it_is_new_again(void **state)
{
    (void)state;
    struct world *w = open_world();
    assert_true(hit(w, "alice", put));
    assert_false(hit(w, "alice", put));
    pass(w, LOG_LIMIT_NS);
    pass(w, LOG_LIMIT_NS);
    assert_int_equal(w->lines, 1);
    assert_true(timers_next(&w->timers) == TIMERS_NEVER); /* nothing is left to do */
    assert_true(hit(w, "alice", put));
    close_world(w);
}

static void the_end_tells_what_is_left(void **state)
{
    (void)state;
    struct world *w = open_world();
    assert_true(hit(w, "alice", put));
    assert_false(hit(w, "alice", put));
    assert_false(hit(w, "alice", put));
    log_limit_fini(&w->limit);
    assert_int_equal(w->lines, 1);
    assert_int_equal(w->more, 2);
    close_world(w);
}

static void what_is_too_much_to_be_told_apart_is_counted_together(void **state)
{
    (void)state;
    struct world *w = open_world();
    unsigned written = 0;
    for (unsigned i = 0; i < 3 * LOG_LIMIT_KINDS; i++) {
        char user[16];
        (void)snprintf(user, sizeof(user), "user-%u", i);
        written += hit(w, user, put);
    }
    assert_int_equal(written, LOG_LIMIT_KINDS);
    pass(w, LOG_LIMIT_NS);
    assert_int_equal(w->lines, 1);
    assert_int_equal(w->more, 2 * LOG_LIMIT_KINDS);
    assert_true(hit(w, "user-900", put)); /* there is a place again */
    close_world(w);
}

static void sparse_lines_say_how_many_there_were(void **state)
{
    (void)state;
    struct log_window w = {0};
    assert_int_equal(log_window_due(&w, 5), 1);
    assert_int_equal(log_window_due(&w, 6), 0);
    assert_int_equal(log_window_due(&w, 4 + LOG_WINDOW_NS), 0);
    assert_int_equal(log_window_due(&w, 5 + LOG_WINDOW_NS), 3);
    assert_int_equal(log_window_due(&w, 5 + 2ull * LOG_WINDOW_NS), 1);
}

static void a_window_ends_with_the_second_of_the_clock(void **state)
{
    (void)state;
    struct log_window w = {0};
    assert_int_equal(log_window_add(&w, LOG_WINDOW_NS - 2), 1);
    assert_int_equal(log_window_add(&w, LOG_WINDOW_NS - 1), 2);
    assert_int_equal(w.previous, 0);
    assert_int_equal(log_window_add(&w, LOG_WINDOW_NS), 1);
    assert_int_equal(w.previous, 2);
    assert_int_equal(log_window_add(&w, 9ull * LOG_WINDOW_NS), 1);
    assert_int_equal(w.previous, 1);
}

static void a_bucket_allows_a_burst_and_then_a_steady_rate(void **state)
{
    (void)state;
    struct log_bucket b = {0};
    for (uint64_t start_ms = 1000; start_ms <= 9000; start_ms += 8000) {
        for (int i = 0; i < 5; i++)
            assert_int_equal(log_bucket_take(&b, start_ms, 100, 3), i < 3);
        assert_false(log_bucket_take(&b, start_ms + 99, 100, 3));
        assert_true(log_bucket_take(&b, start_ms + 100, 100, 3));
        assert_false(log_bucket_take(&b, start_ms + 100, 100, 3));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_is_written_and_the_others_are_counted),
        cmocka_unit_test(after_some_quiet_it_is_new_again),
        cmocka_unit_test(the_end_tells_what_is_left),
        cmocka_unit_test(what_is_too_much_to_be_told_apart_is_counted_together),
        cmocka_unit_test(sparse_lines_say_how_many_there_were),
        cmocka_unit_test(a_window_ends_with_the_second_of_the_clock),
        cmocka_unit_test(a_bucket_allows_a_burst_and_then_a_steady_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
