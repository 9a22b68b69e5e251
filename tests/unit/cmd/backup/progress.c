/* Without a terminal, progress is a complete line now and then. */
#include "cmd/backup/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Report progress as if the last line had been printed at shown_ns, and check the output. */
static void check(struct backup_progress *p, uint64_t shown_ns, uint64_t done, const char *start)
{
    char text[256] = {0};
    int file = memfd_create("stderr", 0);
    int saved = dup(STDERR_FILENO);
    assert_true(file >= 0 && saved >= 0 && dup2(file, STDERR_FILENO) >= 0);
    p->terminal = false;
    p->shown_ns = shown_ns;
    backup_progress_set(p, done);
    backup_progress_end(p);
    dup2(saved, STDERR_FILENO);
    ssize_t n = pread(file, text, sizeof(text) - 1, 0);
    close(file);
    close(saved);
    assert_memory_equal(text, start, strlen(start));
    assert_true(*start ? n > 0 && text[n - 1] == '\n' : n == 0);
}

static void a_line_has_the_amount_and_the_share(void **state)
{
    (void)state;
    struct backup_progress p;
    backup_progress_begin(&p, "Reading", NULL, 4000000);
    check(&p, 0, 1000000, "Reading: 1.0 MB of 4.0 MB (25%, about ");
    backup_progress_begin(&p, "Applying", "revisions", 0);
    check(&p, 0, 7, "Applying: 7 revisions\n");
    p.total = 5; /* an estimate that was too low */
    check(&p, 0, 7, "Applying: 7 revisions\n");
    check(&(struct backup_progress){0}, 0, 7, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_has_the_amount_and_the_share),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
