/* The loop fires timers when they are due, ends each turn with the hook and then the flushes, and
 * tells of signals. */
#include "rig.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

struct firing {
    struct timer timer;
    struct rig *rig;
    uint64_t fired_ns;
};

static void fire(struct timer *t)
{
    struct firing *f = CONTAINER_OF(t, struct firing, timer);
    f->fired_ns = env_now_ns(io_loop_env(f->rig->loop));
}

static bool has_fired(void *arg)
{
    const struct firing *f = arg;
    return f->fired_ns != 0;
}

static void timers_fire_in_time(void **state)
{
    struct rig *r = *state;
    struct env *env = io_loop_env(r->loop);
    struct firing late = {.timer.fire = fire, .rig = r};
    struct firing soon = {.timer.fire = fire, .rig = r};
    struct firing never = {.timer.fire = fire, .rig = r};
    uint64_t start = env_now_ns(env);
    env_after(env, &late.timer, 30 * NS_PER_MS);
    env_after(env, &soon.timer, 5 * NS_PER_MS);
    env_after(env, &never.timer, 10 * NS_PER_MS);
    timer_stop(env->timers, &never.timer);
    rig_until(r, has_fired, &late);
    assert_true(soon.fired_ns != 0 && soon.fired_ns <= late.fired_ns);
    assert_true(soon.fired_ns >= start + 5 * NS_PER_MS);
    assert_true(late.fired_ns >= start + 30 * NS_PER_MS);
    assert_int_equal(never.fired_ns, 0);
}

static void stop_at(struct timer *t)
{
    struct firing *f = CONTAINER_OF(t, struct firing, timer);
    fire(t);
    io_loop_stop(f->rig->loop);
}

/* Without a timer of the rig's beside it: the alarm itself must wake the loop, and only it. */
static void a_lone_timer_wakes_the_loop_once(void **state)
{
    struct rig *r = *state;
    struct firing f = {.timer.fire = stop_at, .rig = r};
    env_after(io_loop_env(r->loop), &f.timer, 50 * NS_PER_MS);
    uint64_t turns = io_loop_stats(r->loop)->turns;
    io_loop_run(r->loop);
    assert_true(f.fired_ns != 0);
    assert_true(io_loop_stats(r->loop)->turns - turns <= 6); /* it slept */
}

struct judging {
    struct firing firing;
    const struct stack *stack;
    uint64_t fed; /* when the timer fired */
};

static void judge(struct timer *t)
{
    struct judging *j = CONTAINER_OF(t, struct judging, firing.timer);
    fire(t);
    j->fed = j->stack->fed;
}

/* A loop that stood still finds a deadline past and bytes that came in time. */
static void what_has_arrived_is_heard_before_a_deadline(void **state)
{
    struct rig *r = *state;
    struct env *env = io_loop_env(r->loop);
    int fd;
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    struct judging j = {.firing = {.timer.fire = judge, .rig = r}, .stack = rig_pair(r, &fd)};
    uint64_t due;
    do { /* until the loop has seen the timer, and not fired it */
        j.firing.fired_ns = 0;
        due = env_now_ns(env) + 50 * NS_PER_MS;
        timer_start(env->timers, &j.firing.timer, due);
        rig_turns(r, 1);
    } while (j.firing.fired_ns != 0);
    put_all(fd, "x", 1);
    while (env_now_ns(env) < due + 2 * NS_PER_MS)
        usleep(1000);
    rig_until(r, has_fired, &j.firing);
    assert_int_equal(j.fed, 1);
    close(fd);
}

struct order {
    struct rig *rig;
    struct stack *stack;
    uint64_t sends; /* as of the hook */
    unsigned hooks;
    unsigned again;
};

static void hook(void *arg)
{
    struct order *o = arg;
    o->hooks++;
    o->sends = io_loop_stats(o->rig->loop)->sends;
    if (o->stack) {
        buf_append_str(&o->stack->out, "hook");
        o->stack->layer.below->wake(o->stack->layer.below);
        o->stack = NULL;
    }
}

static bool sent_any(void *arg)
{
    const struct order *o = arg;
    return o->stack == NULL && io_loop_stats(o->rig->loop)->sends > 0;
}

/* The disk starts first: what the hook wakes is flushed in the same turn, after it. */
static void the_hook_runs_before_the_flush(void **state)
{
    struct rig *r = *state;
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    int fd;
    struct order o = {.rig = r, .stack = rig_pair(r, &fd)};
    buf_append_str(&o.stack->out, "read");
    o.stack->layer.below->wake(o.stack->layer.below);
    io_loop_on_turn(r->loop, hook, &o);
    rig_until(r, sent_any, &o);
    assert_int_equal(io_loop_stats(r->loop)->sends, 1);
    io_loop_on_turn(r->loop, NULL, NULL);
    char got[8];
    hear(r, fd, got, 8);
    assert_memory_equal(got, "readhook", 8);
    close(fd);
}

static void again_or_stop(void *arg)
{
    struct order *o = arg;
    o->hooks++;
    if (o->hooks < o->again)
        io_loop_again(o->rig->loop);
    else
        io_loop_stop(o->rig->loop);
}

/* A thousand turns although no timer is due; the one there is only ends the test should it hang. */
static void again_does_not_wait(void **state)
{
    struct rig *r = *state;
    struct order o = {.rig = r, .again = 1000};
    struct firing hang = {.timer.fire = stop_at, .rig = r};
    env_after(io_loop_env(r->loop), &hang.timer, RIG_DEADLINE_S * (uint64_t)NS_PER_S);
    io_loop_on_turn(r->loop, again_or_stop, &o);
    io_loop_run(r->loop);
    io_loop_on_turn(r->loop, NULL, NULL);
    assert_int_equal(hang.fired_ns, 0);
    assert_true(o.hooks >= 1000);
    rig_turns(r, 5); /* to stop in each of the last turns does not stop the next run */
    timer_stop(io_loop_env(r->loop)->timers, &hang.timer);
}

static void a_drain_waits_for_layers_and_no_longer_than_told(void **state)
{
    struct rig *r = *state;
    int fds[2];
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    rig_pair(r, &fds[0])->finish_at = 1;
    say(fds[0], "x");
    io_loop_drain(r->loop, RIG_DEADLINE_S * 1000);
    assert_int_equal(r->closed, 1);
    rig_pair(r, &fds[1]); /* has not finished */
    uint64_t begun = env_now_ns(io_loop_env(r->loop));
    io_loop_drain(r->loop, 20);
    assert_true(env_now_ns(io_loop_env(r->loop)) - begun >= 20 * NS_PER_MS);
    assert_int_equal(r->closed, 1);
    close(fds[0]);
    close(fds[1]);
}

struct seen {
    struct rig *rig;
    int signum;
    unsigned count;
};

static void on_signal(void *arg, int signum)
{
    struct seen *s = arg;
    s->signum = signum;
    s->count++;
}

static bool seen_one(void *arg)
{
    const struct seen *s = arg;
    return s->count >= 1;
}

/* One at a time: which of two comes first is the kernel's choice. */
static void signals_arrive_on_the_loop(void **state)
{
    static const int sent[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT};
    struct rig *r = *state;
    struct seen s = {.rig = r};
    struct err err = {0};
    assert_ptr_not_equal(signal(SIGHUP, SIG_DFL), SIG_ERR); /* also when nohup runs this */
    assert_int_equal(io_loop_on_signal(r->loop, on_signal, &s, &err), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(sent); i++) {
        s.count = 0;
        assert_int_equal(kill(getpid(), sent[i]), 0);
        rig_until(r, seen_one, &s);
        assert_int_equal(s.signum, sent[i]);
    }
}

static void a_hangup_that_nohup_ignored_stays_so(void **state)
{
    struct rig *r = *state;
    struct seen s = {.rig = r};
    struct err err = {0};
    assert_ptr_not_equal(signal(SIGHUP, SIG_IGN), SIG_ERR);
    assert_int_equal(io_loop_on_signal(r->loop, on_signal, &s, &err), RC_OK);
    assert_int_equal(kill(getpid(), SIGHUP), 0);
    assert_int_equal(kill(getpid(), SIGTERM), 0);
    rig_until(r, seen_one, &s);
    assert_int_equal(s.signum, SIGTERM);
    assert_ptr_not_equal(signal(SIGHUP, SIG_DFL), SIG_ERR);
}

static void the_env_is_complete(void **state)
{
    struct rig *r = *state;
    const struct env *env = io_loop_env(r->loop);
    assert_non_null(env->clock);
    assert_non_null(env->timers);
    assert_non_null(env->disk);
    assert_non_null(env->workers);
    assert_ptr_equal(env->log, &r->log);
    /* Two loops draw different numbers. */
    struct io_loop *other = NULL;
    struct err err = {0};
    assert_int_equal(io_loop_new(&(struct io_loop_options){0}, &other, &err), RC_OK);
    assert_true(rng_u64(env->rng) != rng_u64(io_loop_env(other)->rng));
    io_loop_free(other);
}

static void too_large_a_pool_is_refused(void **state)
{
    (void)state;
    struct io_loop *loop = NULL;
    struct err err = {0};
    struct io_loop_options opt = {.pool_threads = IO_POOL_THREADS_MAX + 1};
    assert_int_equal(io_loop_new(&opt, &loop, &err), RC_LIMIT);
    assert_null(loop);
    assert_true(err.text[0] != '\0');
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(timers_fire_in_time),
        T(what_has_arrived_is_heard_before_a_deadline),
        T(a_lone_timer_wakes_the_loop_once),
        T(the_hook_runs_before_the_flush),
        T(again_does_not_wait),
        T(a_drain_waits_for_layers_and_no_longer_than_told),
        T(signals_arrive_on_the_loop),
        T(a_hangup_that_nohup_ignored_stays_so),
        T(the_env_is_complete),
        cmocka_unit_test(too_large_a_pool_is_refused),
    };
    return cmocka_run_group_tests_name("io/loop", tests, NULL, NULL);
}
