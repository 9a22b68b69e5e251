/* Progress is one line that goes away on a terminal, and complete lines elsewhere. */
#include "core/cli/progress.h"

#include "core/cli/cli.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ERASE "\r\033[K"

/* Return what `draw` writes to standard error, which is a terminal of 40 columns or a pipe. */
static const char *capture(bool terminal, void (*draw)(void))
{
    static char text[512];
    int ends[2];
    if (terminal) {
        ends[0] = posix_openpt(O_RDWR | O_NOCTTY);
        if (ends[0] < 0)
            skip(); /* a chroot without /dev/pts has no terminals */
        assert_true(grantpt(ends[0]) == 0 && unlockpt(ends[0]) == 0);
        ends[1] = open(ptsname(ends[0]), O_RDWR | O_NOCTTY);
        assert_int_equal(ioctl(ends[1], TIOCSWINSZ, &(struct winsize){.ws_col = 40}), 0);
    } else {
        assert_int_equal(pipe(ends), 0);
    }
    int saved = dup(STDERR_FILENO);
    dup2(ends[1], STDERR_FILENO);
    draw();
    progress_clear();
    dup2(saved, STDERR_FILENO);
    close(saved);
    close(ends[1]);
    size_t n = 0;
    for (ssize_t got; (got = read(ends[0], text + n, sizeof(text) - 1 - n)) > 0;)
        n += (size_t)got;
    text[n] = 0;
    close(ends[0]);
    return text;
}

/* Begin an operation whose first line is due. */
static struct progress due(const char *what, const char *unit, uint64_t total)
{
    struct progress p;
    progress_begin(&p, what, unit, total);
    p.shown_ns = 0;
    return p;
}

static void draw_amounts(void)
{
    struct progress p = due("Applying", "revisions", 5); /* an estimate that was too low */
    progress_set(&p, 7);
    progress_set(&(struct progress){0}, 7);
    p = due("Reading", NULL, 0);
    progress_report(&p, 1000000, 4000000);
}

static void test_a_file_gets_complete_lines(void **state)
{
    (void)state;
    static const char start[] = "Applying: 7 revisions\nReading: 1.0 MB of 4.0 MB (25%, about ";
    const char *text = capture(false, draw_amounts);
    assert_memory_equal(text, start, strlen(start));
    assert_string_equal(strstr(text, " s left"), " s left)\n");
}

static void draw_and_fail(void)
{
    struct progress p = due("Applying", "revisions", 0);
    progress_set(&p, 7);
    (void)cli_fail(1, "no");
}

static void test_the_line_is_erased_before_other_output(void **state)
{
    (void)state;
    unsetenv("NO_COLOR");
    assert_string_equal(capture(true, draw_and_fail),
                        ERASE "\033[32mApplying: 7 revisions\033[0m" ERASE "Error: no\r\n");
    setenv("NO_COLOR", "1", 1);
    assert_string_equal(capture(true, draw_and_fail),
                        ERASE "Applying: 7 revisions" ERASE "Error: no\r\n");
}

static void draw_long_line(void)
{
    struct progress p = due("", NULL, 0);
    progress_show(&p, SLICE_LIT("\033[2J and a text that is wider than the terminal"));
}

static void test_the_line_is_escaped_and_does_not_wrap(void **state)
{
    (void)state;
    setenv("NO_COLOR", "1", 1);
    const char *text = capture(true, draw_long_line);
    assert_null(strstr(text, "\033[2J"));
    assert_int_equal(strlen(text), 39 + 2 * strlen(ERASE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_gets_complete_lines),
        cmocka_unit_test(test_the_line_is_erased_before_other_output),
        cmocka_unit_test(test_the_line_is_escaped_and_does_not_wrap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
