/* The soft limit of descriptors reaches the hard one, and the answer is what is in force. */
#include "../../net/io/rig.h"

#include "core/os/process.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void raises_soft_to_hard(void **state)
{
    (void)state;
    struct rlimit rl;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &rl), 0);
    struct rlimit low = {.rlim_cur = 64, .rlim_max = rl.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    assert_int_equal(process_raise_fd_limit(), rl.rlim_max);
    struct rlimit now;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &now), 0);
    assert_int_equal(now.rlim_cur, rl.rlim_max);
    assert_int_equal(process_raise_fd_limit(), rl.rlim_max); /* again: no change */
}

static double sample(const struct buf *text, const char *name)
{
    const char *at = strstr((const char *)text->p, name);
    assert_non_null(at);
    return strtod(at + strlen(name), NULL);
}

static void says_what_the_process_uses(void **state)
{
    (void)state;
    struct buf text = {0};
    int fd = dup(0);
    process_write_metrics(&text);
    buf_append_u8(&text, 0);
    double fds = sample(&text, "\nprocess_open_fds ");
    assert_true(fds >= 4 && sample(&text, "\nos_fd_used ") == fds);
    assert_true(sample(&text, "\nprocess_max_fds ") >= fds);
    assert_true(sample(&text, "\nprocess_resident_memory_bytes ") > 4096);
    assert_true(sample(&text, "\nprocess_virtual_memory_bytes ") >
                sample(&text, "\nprocess_resident_memory_bytes "));
    double age = (double)time(NULL) - sample(&text, "\nprocess_start_time_seconds ");
    assert_true(age > -2 && age < 3600);
    assert_true(sample(&text, "\nprocess_cpu_seconds_total ") > 0);
    close(fd);
    buf_clear(&text);
    process_write_metrics(&text);
    buf_append_u8(&text, 0);
    assert_true(sample(&text, "\nprocess_open_fds ") == fds - 1);
    buf_fini(&text);
}

static void a_child_gets_its_streams_and_environment(void **state)
{
    (void)state;
    const char *const argv[] = {"sh", "-c", "cat; echo $WORD; echo error >&2; exit 3", NULL};
    char word[] = "WORD=output";
    char *const env[] = {word, NULL};
    const struct process_options opt = {argv, .env = env, .fds = {-1, PROCESS_PIPE, PROCESS_PIPE}};
    char text[32] = "";
    int fd = -1;
    pid_t pid = 0;
    assert_int_equal(process_spawn_piped(opt, &fd, &pid), 0);
    assert_int_equal(process_wait(pid), W_EXITCODE(3, 0));
    assert_true(read(fd, text, sizeof(text) - 1) > 0);
    assert_string_equal(text, "output\nerror\n");
    assert_int_equal(read(fd, text, 1), 0);
    assert_int_equal(process_wait(pid), -1);
    close(fd);
}

static void a_child_inherits_neither_a_blocked_nor_an_ignored_sigpipe(void **state)
{
    (void)state;
    const char *const argv[] = {"name", "-c", "kill -PIPE $$", NULL};
    pid_t pid = 0;
    (void)signal(SIGPIPE, SIG_IGN);
    process_mask_signal(SIG_BLOCK, SIGPIPE);
    assert_int_equal(
        process_spawn(&(struct process_options){argv, "/bin/sh", .fds = {-1, -1, -1}}, &pid), 0);
    assert_int_equal(process_wait(pid), W_EXITCODE(0, SIGPIPE));
}

static void a_named_file_is_not_searched_in_path(void **state)
{
    (void)state;
    const char *const argv[] = {"sh", NULL};
    const struct process_options opt = {argv, "sh", .fds = {-1, PROCESS_PIPE, -1}};
    int fd = -1;
    assert_int_equal(process_spawn_piped(opt, &fd, &(pid_t){0}), ENOENT);
    assert_int_equal(fd, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(raises_soft_to_hard), cmocka_unit_test(says_what_the_process_uses),
        cmocka_unit_test(a_child_gets_its_streams_and_environment),
        cmocka_unit_test(a_child_inherits_neither_a_blocked_nor_an_ignored_sigpipe),
        cmocka_unit_test(a_named_file_is_not_searched_in_path)};
    return cmocka_run_group_tests_name("io/process", tests, NULL, NULL);
}
