/* A full log file is put aside and no line is lost; another thread compresses the old files. */
#include "daemon/log/rotate.h"

#include "../../server/run/place.h"
#include "core/base/mem.h"
#include "daemon/log/logger.h"
#include "daemon/log/output.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void no_line_is_lost(void **state)
{
    const struct place *p = *state;
    struct logger l;
    char *outputs[] = {mem_strdup(p->path)};
    const struct logger_options opt = {
        .level = LOG_INFO, .outputs = outputs, .output_n = 1, .rotates = true, .rotate_bytes = 300};
    assert_int_equal(logger_open(&l, &opt, NULL), RC_OK);
    assert_int_equal(logger_start(&l, NULL), RC_OK);
    uint64_t written = 0;
    for (unsigned i = 0; i < 20; i++) {
        log_info(&l.log, "event", "number", U64(i));
        written += l.line.n;
        log_output_wait(l.outputs[0], INT64_MAX);
        usleep(1500); /* names tell milliseconds apart */
    }
    logger_fini(&l);
    free(outputs[0]);
    uint64_t found = 0;
    assert_true(place_files(p, &found) >= 3);
    assert_int_equal(found, written);
}

static void wait_until_removed(const struct place *p, const char *name)
{
    for (unsigned ms = 0; place_has(p, name); ms++) {
        assert_true(ms < 60000);
        usleep(1000);
    }
}

static void old_files_are_compressed_at_the_start_and_after_a_rotation(void **state)
{
    const struct place *p = *state;
    struct rotate r = {.rotated = {.path = p->path, .compress = true}, .bytes_max = 1};
    int fd = rotate_open_file(p->path);
    assert_int_equal(write(fd, "line\n", 5), 5);
    rotate_begin(&r, fd);
    assert_true(rotate_is_due(&r, 1));
    fd = rotate_now(&r, fd, (struct timespec){.tv_sec = 1769903999});
    assert_false(rotate_is_due(&r, 100)); /* one line fits, however long */
    assert_true(place_has(p, "moat-2026-01-31T23-59-59.000.log"));
    assert_int_equal(rotate_start(&r), 0);
    wait_until_removed(p, "moat-2026-01-31T23-59-59.000.log");
    assert_int_equal(write(fd, "next\n", 5), 5);
    fd = rotate_now(&r, fd, (struct timespec){.tv_sec = 1769904000});
    wait_until_removed(p, "moat-2026-02-01T00-00-00.000.log");
    rotate_stop(&r);
    place_unzips(p, "moat-2026-01-31T23-59-59.000.log.gz", "line\n");
    place_unzips(p, "moat-2026-02-01T00-00-00.000.log.gz", "next\n");
    uint64_t bytes = 0;
    assert_int_equal(place_files(p, &bytes), 3);
    close(fd);
}

static void what_cannot_be_put_aside_goes_on(void **state)
{
    const struct place *p = *state;
    struct rotate r = {.rotated = {.path = "/nowhere/moat.log"}, .bytes_max = 1, .bytes = 5};
    int fd = open(p->path, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(rotate_now(&r, fd, (struct timespec){0}), fd);
    assert_int_equal(write(fd, "x", 1), 1);
    close(fd);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_line_is_lost),
        TEST(old_files_are_compressed_at_the_start_and_after_a_rotation),
        TEST(what_cannot_be_put_aside_goes_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
