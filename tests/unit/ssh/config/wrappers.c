/* A rule of TCP wrappers is reported if it keeps clients from sshd, and only then. */
#include "ssh/config/wrappers.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_rules_that_refuse_clients_of_sshd_are_reported(void **state)
{
    (void)state;
    static const struct {
        const char *file;
        const char *text;
        unsigned line; /* 0: nothing is reported */
    } rows[] = {
        {"hosts.deny", "# ALL: PARANOID\n\n", 0},
        {"hosts.deny", "ftpd: ALL\nALL: 192.0.2.1\nsshd: ALL\n", 2},
        {"hosts.deny", "ftpd,SSHD@192.0.2.1 : ALL\r\n", 1},
        {"hosts.deny", "\nftpd \\\n sshd: ALL\n", 2},
        {"hosts.deny", "ALL EXCEPT sshd: ALL\nsshd\n", 0},
        {"hosts.allow", "sshd: 192.0.2.1 deny.example.com\nsshd: ALL: allow\n", 0},
        {"hosts.allow", "sshd: [::1] : allow\nsshd: ALL : DENY\n", 2},
    };
    char dir[] = "/tmp/moat-test-XXXXXX";
    assert_false(!mkdtemp(dir) || chdir(dir));
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(sshconf_notes_fini) struct sshconf_notes notes = {0};
        FILE *f = fopen(rows[i].file, "we");
        assert_true(f && fputs(rows[i].text, f) >= 0 && fclose(f) == 0);
        sshconf_wrappers_review(dir, &notes);
        assert_int_equal(notes.first ? notes.first->at.line : 0, rows[i].line);
        assert_false(unlink(rows[i].file));
    }
    assert_false(chdir("/") || rmdir(dir));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_rules_that_refuse_clients_of_sshd_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
