/* A splice passes on bytes, pauses and ends, and holds little. */
#include "net/stream/splice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct side {
    struct layer_below below;
    struct layer *layer; /* NULL: closed */
    bool woken, paused, finished, ended;
    size_t fed, taken;
};

struct bench {
    struct clock clock;
    struct timers timers;
    struct env env;
    struct splice_rate rate, far_rate;
    struct splice *splice; /* NULL: done */
    struct side a, b;
};

static struct side *of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct side, below);
}

static void on_wake(struct layer_below *b)
{
    of(b)->woken = true;
}

static void on_pause(struct layer_below *b, bool paused)
{
    of(b)->paused = paused;
}

static void on_finish(struct layer_below *b)
{
    of(b)->finished = true;
}

static void on_end(struct layer_below *b)
{
    of(b)->ended = true;
}

static uint64_t now(struct clock *c)
{
    return CONTAINER_OF(c, struct bench, clock)->timers.now_ns;
}

static void on_done(void *arg, const struct splice *s, enum rc why)
{
    struct bench *t = arg;
    assert_int_equal(splice_received(s, 0), t->a.fed);
    assert_int_equal(why, RC_END);
    t->splice = NULL;
}

static void bench_init(struct bench *t)
{
    *t = (struct bench){.clock = {now}, .env = {&t->clock, &t->timers}};
    t->splice = splice_new(&(struct splice_options){&t->env, {&t->rate, &t->far_rate}, t, on_done});
    for (unsigned i = 0; i < 2; i++) {
        struct side *s = i ? &t->b : &t->a;
        *s = (struct side){{on_wake, on_pause, on_finish, on_end}, splice_end(t->splice, i)};
        s->layer->below = &s->below;
    }
}

static void hang_up(struct side *s)
{
    if (s->layer)
        s->layer->ops->close(s->layer, RC_END);
    s->layer = NULL;
}

static void bench_fini(struct bench *t)
{
    hang_up(&t->a);
    hang_up(&t->b);
    assert_true(!t->splice && t->timers.n == 0);
    timers_fini(&t->timers);
}

static void feed(struct side *s, size_t n)
{
    AUTO(buf_fini) struct buf in = {0};
    while (in.n < n)
        buf_append_u8(&in, (uint8_t)(s->fed++ % 251));
    assert_int_equal(s->layer->ops->feed(s->layer, buf_slice(&in)), RC_OK);
}

static size_t take(struct side *s, size_t max)
{
    AUTO(buf_fini) struct buf out = {0};
    assert_int_equal(s->layer->ops->emit(s->layer, &out, max), RC_OK);
    for (size_t i = 0; i < out.n; i++)
        assert_int_equal(out.p[i], s->taken++ % 251);
    return out.n;
}

static void a_writer_is_held_to_its_reader_s_pace(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t);
    for (int i = 0; i < 100; i++) {
        if (!t.a.paused)
            feed(&t.a, 30000);
        assert_true(t.b.woken && t.a.fed - t.b.taken < SPLICE_WAITING_MAX + 30000);
        assert_int_equal(take(&t.b, 7000), 7000);
    }
}

static void a_half_close_is_passed_on_also_to_an_end_that_comes_late(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t);
    t.b.layer->below = NULL;
    t.a.layer->ops->ended(t.a.layer);
    t.b.layer->below = &t.b.below;
    assert_true(t.b.layer->ops->pending(t.b.layer));
    assert_int_equal(take(&t.b, 100), 0);
    assert_true(t.b.ended && !t.b.finished && !t.a.ended);
    feed(&t.b, 10);
    assert_int_equal(take(&t.a, 100), 10);
}

static void the_rest_is_sent_after_a_close_unless_nobody_takes_it(void **state)
{
    (void)state;
    for (int taken = 0; taken < 2; taken++) {
        AUTO(bench_fini) struct bench t;
        bench_init(&t);
        feed(&t.a, 4 * SPLICE_WAITING_MAX);
        hang_up(&t.a);
        for (uint64_t i = 1; i <= 4; i++) {
            timers_run(&t.timers, i * (SPLICE_DRAIN_MS - 1) * NS_PER_MS);
            if (taken || i > 1)
                assert_int_equal(take(&t.b, SPLICE_WAITING_MAX), taken ? SPLICE_WAITING_MAX : 0);
        }
        /* The stream must go on reading until it has sent the last bytes and asks for more. */
        assert_true(t.b.ended && t.b.finished == !taken);
        assert_int_equal(take(&t.b, 1), 0);
        assert_true(t.b.finished);
    }
}

static void a_rate_is_kept(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t);
    t.rate.bytes_per_s = 10000;
    for (uint64_t ms = 0; ms < 10000; ms++) {
        timers_run(&t.timers, ms * NS_PER_MS);
        if (!t.a.paused)
            feed(&t.a, 100);
        (void)take(&t.b, 100);
    }
    assert_in_range(t.b.taken, 100000, 101100);
}

static void the_slower_rate_counts_and_in_each_direction(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t);
    t.rate.bytes_per_s = 50000;
    t.far_rate.bytes_per_s = 10000;
    for (uint64_t ms = 0; ms < 10000; ms++) {
        struct side *s = ms % 2 ? &t.a : &t.b;
        timers_run(&t.timers, ms * NS_PER_MS);
        if (!s->paused)
            feed(s, 100);
        (void)take(s, 100);
    }
    assert_in_range(t.a.taken, 100000, 101100);
    assert_in_range(t.b.taken, 100000, 101100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_writer_is_held_to_its_reader_s_pace),
        cmocka_unit_test(a_half_close_is_passed_on_also_to_an_end_that_comes_late),
        cmocka_unit_test(the_rest_is_sent_after_a_close_unless_nobody_takes_it),
        cmocka_unit_test(a_rate_is_kept),
        cmocka_unit_test(the_slower_rate_counts_and_in_each_direction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
