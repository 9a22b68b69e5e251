/* Locks exclude each other as their kinds say, and a failure is not taken for a holder. */
#include "core/os/lock.h"

#include "core/base/fd.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static char dir[] = "/tmp/moat-lock-XXXXXX";

static int set_up(void **state)
{
    (void)state;
    return mkdtemp(dir) && chdir(dir) == 0 ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    return unlink("f") == 0 && chdir("/") == 0 ? rmdir(dir) : -1;
}

static int open_file(void)
{
    int fd = open("f", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    return fd;
}

static void test_shared_and_exclusive_locks_are_those_of_flock(void **state)
{
    (void)state;
    AUTO(fd_close_at) int own = open_file();
    AUTO(fd_close_at) int other = open_file();
    struct err err = {0};
    assert_int_equal(flock(other, LOCK_SH), 0);
    assert_int_equal(lock_take(own, "f", LOCK_EXCLUSIVE, LOCK_NO_WAIT, &err), RC_LOCKED);
    assert_string_equal(err.text, "");
    assert_int_equal(lock_try(own, LOCK_SHARED), RC_OK);
    lock_release(other);
    assert_int_equal(lock_try(own, LOCK_EXCLUSIVE), RC_OK);
    assert_int_not_equal(flock(other, LOCK_SH | LOCK_NB), 0);
}

static void test_only_a_posix_lock_is_shared_within_a_process(void **state)
{
    (void)state;
    AUTO(fd_close_at) int own = open_file();
    AUTO(fd_close_at) int other = open_file();
    pid_t holder = 0;
    int status = -1;
    assert_int_equal(lock_holder(own, &holder), RC_OK);
    assert_int_equal(lock_try(own, LOCK_POSIX), RC_OK);
    assert_int_equal(lock_try(other, LOCK_POSIX), RC_OK);
    assert_int_equal(lock_try(other, LOCK_OFD), RC_LOCKED);
    pid_t child = fork();
    if (child == 0)
        _exit(lock_try(own, LOCK_POSIX) != RC_LOCKED || lock_holder(own, &holder) != RC_LOCKED ||
              holder != getppid());
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void test_a_wait_ends_at_its_limit_or_with_the_holder(void **state)
{
    (void)state;
    int held = -1;
    int fd = 0;
    struct err err = {0};
    assert_int_equal(lock_take_dir(dir, LOCK_NO_WAIT, &held, NULL), RC_OK);
    assert_int_equal(lock_take_dir(dir, 30, &fd, &err), RC_LOCKED);
    assert_int_equal(fd, -1);
    assert_non_null(strstr(err.text, dir));
    assert_non_null(strstr(err.text, "stop that process"));
    pid_t child = fork(); /* it inherits the lock */
    if (child == 0)
        _exit(usleep(100000));
    close(held);
    assert_int_equal(lock_take_dir(dir, LOCK_TURN_MS, &fd, NULL), RC_OK);
    assert_int_equal(waitpid(child, NULL, 0), child);
    close(fd);
}

static void test_another_failure_is_an_error_unless_the_operator_allows_it(void **state)
{
    (void)state;
    AUTO(fd_close_at) int held = open_file();
    AUTO(fd_close_at) int other = open_file();
    AUTO(fd_close_at) int unlockable = open("f", O_PATH | O_CLOEXEC);
    for (enum lock_kind kind = LOCK_SHARED; kind <= LOCK_OFD; kind++) {
        struct err err = {0};
        assert_int_equal(lock_take(unlockable, "f", kind, LOCK_TURN_MS, &err), RC_IO);
        assert_non_null(strstr(err.text, "cannot lock f: Bad file descriptor; use a file system"));
    }
    assert_int_equal(setenv(LOCK_OVERRIDE_VARIABLE, "0", 1), 0);
    assert_int_equal(lock_take(unlockable, "f", LOCK_SHARED, LOCK_NO_WAIT, NULL), RC_IO);
    assert_int_equal(setenv(LOCK_OVERRIDE_VARIABLE, "1", 1), 0);
    assert_int_equal(lock_take(unlockable, "f", LOCK_SHARED, LOCK_NO_WAIT, NULL), RC_OK);
    assert_int_equal(lock_try(unlockable, LOCK_SHARED), RC_IO);
    assert_int_equal(lock_try(held, LOCK_EXCLUSIVE), RC_OK);
    assert_int_equal(lock_take(other, "f", LOCK_SHARED, LOCK_NO_WAIT, NULL), RC_LOCKED);
    assert_int_equal(unsetenv(LOCK_OVERRIDE_VARIABLE), 0);
}

static void test_a_missing_directory_is_an_error(void **state)
{
    (void)state;
    struct err err = {0};
    int fd = 0;
    assert_int_equal(lock_take_dir("missing", LOCK_TURN_MS, &fd, &err), RC_NOT_FOUND);
    assert_int_equal(fd, -1);
    assert_non_null(strstr(err.text, "cannot lock missing: No such file"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shared_and_exclusive_locks_are_those_of_flock),
        cmocka_unit_test(test_only_a_posix_lock_is_shared_within_a_process),
        cmocka_unit_test(test_a_wait_ends_at_its_limit_or_with_the_holder),
        cmocka_unit_test(test_another_failure_is_an_error_unless_the_operator_allows_it),
        cmocka_unit_test(test_a_missing_directory_is_an_error)};
    return cmocka_run_group_tests_name("os/lock", tests, set_up, tear_down);
}
