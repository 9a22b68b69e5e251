/* What was appended comes back; what somebody changed is noticed; half a line counts for nothing.
 */
#include "core/os/chain_log.h"

#include "core/base/mem.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char dir[] = "/tmp/moat-record-XXXXXX";

static int set_up(void **state)
{
    (void)state;
    return mkdtemp(dir) && chdir(dir) == 0 ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    unlink("r");
    return chdir("/") == 0 ? rmdir(dir) : -1;
}

static enum rc collect(void *arg, struct slice json, struct err *err)
{
    (void)err;
    buf_append_slice(arg, json);
    buf_append_u8(arg, ';');
    return RC_OK;
}

static void append(const char *json)
{
    struct chain_log r;
    struct buf seen = {0};
    assert_int_equal(chain_log_open(&r, "r", CHAIN_LOG_CREATE, collect, &seen, NULL), RC_OK);
    assert_int_equal(chain_log_append(&r, slice_str(json), NULL), RC_OK);
    chain_log_close(&r);
    buf_fini(&seen);
}

static enum rc look(const char *want, struct err *err)
{
    struct chain_log r;
    struct buf seen = {0};
    enum rc rc = chain_log_open(&r, "r", CHAIN_LOG_READ, collect, &seen, err);
    if (want)
        assert_true(slice_eq(buf_slice(&seen), slice_str(want)));
    chain_log_close(&r);
    buf_fini(&seen);
    return rc;
}

static void lines_come_back_and_openssl_can_check_them(void **state)
{
    struct chain_log r;
    struct buf seen = {0};
    char first[CHAIN_LOG_HASH_LEN + 1];
    (void)state;
    unlink("r");
    append("{1}");
    append("{2}");
    assert_int_equal(look("{1};{2};", NULL), RC_OK);
    assert_int_equal(chain_log_open(&r, "r", CHAIN_LOG_READ, collect, &seen, NULL), RC_OK);
    assert_int_equal(r.lines, 2);
    /* The rule of the header, carried out by others. */
    FILE *f = popen("printf %s '{1}' | sha256sum | cut -c-64; "
                    "printf %s%s \"$(printf %s '{1}' | sha256sum | cut -c-64)\" '{2}' | "
                    "sha256sum | cut -c-64",
                    "r");
    char theirs[80] = "";
    assert_non_null(fgets(first, sizeof(first), f));
    assert_non_null(fgets(theirs, sizeof(theirs), f)); /* the first one's line end */
    assert_non_null(fgets(theirs, sizeof(theirs), f));
    pclose(f);
    assert_memory_equal(theirs, r.hash, CHAIN_LOG_HASH_LEN);
    chain_log_close(&r);
    buf_fini(&seen);
}

static void any_changed_byte_is_noticed(void **state)
{
    struct err err = {0};
    (void)state;
    unlink("r");
    append("{1}");
    append("{2}");
    int fd = open("r", O_RDWR);
    struct stat st;
    assert_int_equal(fstat(fd, &st), 0);
    for (off_t at = 0; at < st.st_size; at++) {
        char was;
        assert_int_equal(pread(fd, &was, 1, at), 1);
        const char is = (char)(was ^ 1);
        assert_int_equal(pwrite(fd, &is, 1, at), 1);
        /* Without the last line end the line counts for nothing, and nothing else is wrong. */
        assert_int_equal(look(NULL, &err), at + 1 < st.st_size ? RC_CORRUPT : RC_OK);
        assert_int_equal(pwrite(fd, &was, 1, at), 1);
    }
    assert_non_null(strstr(err.text, "r:1: this line"));
    close(fd);
    assert_int_equal(look("{1};{2};", NULL), RC_OK);
}

static void an_append_cut_off_anywhere_leaves_what_was_before(void **state)
{
    struct stat one;
    struct stat two;
    (void)state;
    unlink("r");
    append("{1}");
    assert_int_equal(stat("r", &one), 0);
    append("{2}");
    assert_int_equal(stat("r", &two), 0);
    for (off_t n = one.st_size; n < two.st_size; n++) {
        assert_int_equal(truncate("r", n), 0);
        assert_int_equal(look("{1};", NULL), RC_OK);
        append("{2}");
        assert_int_equal(look("{1};{2};", NULL), RC_OK);
    }
}

static void an_append_that_fails_spoils_no_later_one(void **state)
{
    struct chain_log r;
    struct buf seen = {0};
    struct rlimit before;
    struct stat st;
    (void)state;
    unlink("r");
    append("{1}");
    assert_int_equal(stat("r", &st), 0);
    assert_int_equal(chain_log_open(&r, "r", CHAIN_LOG_WRITE, collect, &seen, NULL), RC_OK);
    /* As on a disk that gets full in the middle of the line, and has room again. */
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    const struct rlimit full = {(rlim_t)st.st_size + 10, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &full), 0);
    enum rc rc = chain_log_append(&r, SLICE_LIT("{2}"), NULL);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_not_equal(rc, RC_OK);
    assert_int_equal(chain_log_append(&r, SLICE_LIT("{3}"), NULL), RC_OK);
    chain_log_close(&r);
    buf_fini(&seen);
    assert_int_equal(look("{1};{3};", NULL), RC_OK);
}

static void two_who_write_at_once_lose_nothing(void **state)
{
    struct chain_log r;
    struct buf seen = {0};
    (void)state;
    unlink("r");
    for (int i = 0; i < 4; i++) {
        if (fork() == 0) {
            for (int k = 0; k < 25; k++)
                append("{}");
            _exit(0);
        }
    }
    int status = 0;
    while (wait(&status) > 0)
        assert_int_equal(status, 0);
    assert_int_equal(chain_log_open(&r, "r", CHAIN_LOG_READ, collect, &seen, NULL), RC_OK);
    assert_int_equal(r.lines, 100);
    chain_log_close(&r);
    buf_fini(&seen);
}

static void what_is_no_record_is_refused(void **state)
{
    struct err err = {0};
    (void)state;
    unlink("r");
    assert_int_equal(look("", &err), RC_NOT_FOUND);
    assert_string_equal(err.text, "open r: No such file or directory");
    int fd = open("r", O_CREAT | O_WRONLY, 0600);
    assert_int_equal(write(fd, "\n", 1), 1);
    close(fd);
    assert_int_equal(look("", NULL), RC_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_come_back_and_openssl_can_check_them),
        cmocka_unit_test(any_changed_byte_is_noticed),
        cmocka_unit_test(an_append_cut_off_anywhere_leaves_what_was_before),
        cmocka_unit_test(an_append_that_fails_spoils_no_later_one),
        cmocka_unit_test(two_who_write_at_once_lose_nothing),
        cmocka_unit_test(what_is_no_record_is_refused),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
