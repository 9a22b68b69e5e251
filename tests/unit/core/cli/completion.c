/* The scripts for shells know every command under every name, and bash takes its own. */
#include "core/cli/completion.h"
#include "lab.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The program lab is also the commands `outer in …`. */
static const struct completion_name names[] = {{"outer", ""}, {"lab", "in"}};

static char *script(const char *shell)
{
    struct completion all = {0};
    struct buf out = {0};
    completion_path(&all, "", "");
    completion_word(&all, "in", "the lab's commands");
    completion_program(&all, "in", &lab_program);
    assert_true(completion_script(&all, shell, names, ARRAY_LEN(names), &out));
    assert_false(completion_script(&all, "tcsh", names, ARRAY_LEN(names), &out));
    completion_fini(&all);
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}

static void every_shell_knows_every_command(void **state)
{
    (void)state;
    for (size_t i = 0; completion_shells[i]; i++) {
        char *text = script(completion_shells[i]);
        for (const struct command *c = NULL; (c = command_next(&lab_program, c));)
            assert_non_null(strstr(text, command_name(c)));
        for (size_t j = 0; j < ARRAY_LEN(names); j++)
            assert_non_null(strstr(text, names[j].name));
        free(text);
    }
}

static void bash_completes(void **state)
{
    (void)state;
    char path[] = "/tmp/moat-bash-XXXXXX";
    int fd = mkstemp(path);
    char *text = script("bash");
    char answer[4096] = {0};
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    dprintf(fd, "ask() { COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1)); _moat\n"
                "echo \"${COMPREPLY[*]}\"; }\n"
                "ask lab node --hex l\n"
                "ask /usr/bin/lab get --p\n"
                "ask outer in --endpoints x:1 paint r\n"
                "ask outer i\n"
                "complete -p outer lab\n");
    char command[128];
    snprintf(command, sizeof(command), "bash --norc %s", path);
    FILE *p = popen(command, "r");
    assert_non_null(p);
    size_t n = fread(answer, 1, sizeof(answer) - 1, p);
    assert_int_equal(pclose(p), 0);
    unlink(path);
    close(fd);
    free(text);
    assert_true(n > 0);
    assert_string_equal(answer, "list\n--prefix\nred\nin\n"
                                "complete -o default -F _moat outer\n"
                                "complete -o default -F _moat lab\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_shell_knows_every_command),
        cmocka_unit_test(bash_completes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
