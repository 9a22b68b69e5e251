/* The messages of a setup command do not run into a progress line. */
#include "setup/command/setup.h"

#include "core/cli/progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_a_message_erases_the_progress_line(void **state)
{
    (void)state;
    char text[128] = {0};
    int ends[2];
    int out = dup(STDOUT_FILENO);
    int errors = dup(STDERR_FILENO);
    assert_int_equal(pipe(ends), 0);
    setenv("NO_COLOR", "1", 1);
    fflush(stdout);
    dup2(ends[1], STDOUT_FILENO);
    dup2(ends[1], STDERR_FILENO);
    progress_set(&(struct progress){"Reading", "keys", .terminal = true}, 7);
    setup_say("Restored.");
    dup2(out, STDOUT_FILENO);
    dup2(errors, STDERR_FILENO);
    assert_true(read(ends[0], text, sizeof(text) - 1) > 0);
    assert_string_equal(text, "\r\033[KReading: 7 keys\r\033[KRestored.\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_message_erases_the_progress_line)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
