/* A command's wait ends for a timer, a descriptor or its deadline, whichever comes first. */
#include "core/base/must.h"
#include "net/io/loop_private.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct io_loop *open_loop(void)
{
    struct io_loop *loop;
    struct err err = {0};
    const struct io_loop_options opt = {.command = true};
    assert_int_equal(io_loop_new(&opt, &loop, &err), RC_OK);
    return loop;
}

static uint64_t in_ms(struct io_loop *loop, uint64_t ms)
{
    return env_now_ns(io_loop_env(loop)) + ms * NS_PER_MS;
}

static void a_descriptor_with_input_ends_it(void **state)
{
    (void)state;
    struct io_loop *loop = open_loop();
    int fds[2];
    assert_int_equal(pipe(fds), 0);
    assert_false(io_loop_wait(loop, in_ms(loop, 1), fds[0]));
    assert_int_equal(write(fds[1], "x", 1), 1);
    while (!io_loop_wait(loop, TIMERS_NEVER, fds[0]))
        ;
    assert_false(io_loop_wait(loop, in_ms(loop, 1), -1)); /* nobody asks for it now */
    assert_int_equal(fcntl(fds[0], F_GETFL) & O_NONBLOCK, 0);
    close(fds[0]);
    close(fds[1]);
    io_loop_free(loop);
}

static void what_can_always_be_read_ends_it_at_once(void **state)
{
    (void)state;
    struct io_loop *loop = open_loop();
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    assert_true(io_loop_wait(loop, TIMERS_NEVER, fd));
    close(fd);
    assert_true(io_loop_wait(loop, TIMERS_NEVER, fd)); /* whose read will tell */
    io_loop_free(loop);
}

static unsigned fired;

static void on_fire(struct timer *t)
{
    (void)t;
    fired++;
}

static void a_timer_fires_within_it(void **state)
{
    (void)state;
    struct io_loop *loop = open_loop();
    struct timer t = {.fire = on_fire};
    fired = 0;
    timer_start(io_loop_env(loop)->timers, &t, in_ms(loop, 1));
    while (fired == 0)
        assert_false(io_loop_wait(loop, TIMERS_NEVER, -1));
    io_loop_free(loop);
}

static void allow_descriptors(rlim_t below)
{
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = below ? below : limit.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

/* What it needs is there from the start, or the start has failed. */
static void it_needs_no_further_descriptor(void **state)
{
    (void)state;
    struct err err = {0};
    struct io_loop *loop = open_loop();
    int last = loop->wait.set;
    int fds[2];
    assert_int_equal(pipe(fds), 0);
    allow_descriptors(1);
    assert_false(io_loop_wait(loop, in_ms(loop, 1), fds[0]));
    close(fds[0]);
    close(fds[1]);
    io_loop_free(loop);
    allow_descriptors((rlim_t)last);
    enum rc rc = io_loop_new(&(struct io_loop_options){.command = true}, &loop, &err);
    allow_descriptors(0);
    assert_int_not_equal(rc, RC_OK);
    assert_non_null(strstr(err.text, "raise the open file limit"));
}

/* Else "moat ctl get … | head" would not end as other programs do, nor what a command starts. */
static void signals_stay_as_they_are(void **state)
{
    (void)state;
    struct sigaction now;
    struct io_loop *loop = open_loop();
    must(sigaction(SIGPIPE, NULL, &now) == 0);
    assert_true(now.sa_handler == SIG_DFL);
    io_loop_free(loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_descriptor_with_input_ends_it),
        cmocka_unit_test(what_can_always_be_read_ends_it_at_once),
        cmocka_unit_test(a_timer_fires_within_it),
        cmocka_unit_test(it_needs_no_further_descriptor),
        cmocka_unit_test(signals_stay_as_they_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
