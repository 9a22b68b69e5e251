/* The table is a tree, and the man page names every command and every option of it. */
#include "../../core/cli/tree.h"
#include "cmd/ctl/inner.h"
#include "core/os/atomic_file.h"

#include <stdio.h>

static char *page;

/* The page escapes what Markdown would interpret. */
static bool page_has(const char *before, const char *text)
{
    char wanted[512];
    int n = snprintf(wanted, sizeof(wanted), "%s", before);
    for (; *text; text++)
        n += snprintf(wanted + n, sizeof(wanted) - (size_t)n, "%s%c",
                      strchr("*<\\", *text) ? "\\" : "", *text);
    return strstr(page, wanted) != NULL;
}

static void the_page_has_every_command(void **state)
{
    (void)state;
    for (size_t i = 0; i < ctl_commands_n; i++) {
        const struct command *c = &ctl_commands[i].is;
        if (!ctl_commands[i].run)
            continue;
        if (!page_has("\n- `", c->path) || !page_has("\n  ", c->brief))
            fail_msg("man/moat-ctl.1.md lacks '%s', or says something else of it", c->path);
        for (size_t j = 0; j < c->flags_n; j++) {
            if (!page_has("--", c->flags[j].name) || !page_has(": ", c->flags[j].help))
                fail_msg("man/moat-ctl.1.md lacks --%s of '%s'", c->flags[j].name, c->path);
        }
    }
}

static void the_page_has_every_global_option(void **state)
{
    (void)state;
    for (size_t i = 0; i < ctl_program.flags_n; i++) {
        const struct flag *f = &ctl_program.flags[i];
        if (!page_has("--", f->name) || !page_has(": ", f->help))
            fail_msg("man/moat-ctl.1.md lacks --%s", f->name);
    }
}

static void the_table_is_a_tree(void **state)
{
    (void)state;
    size_t parents = 0;
    for (size_t i = 0; i < ctl_commands_n; i++) {
        parents += !ctl_commands[i].run;
        assert_int_equal(!ctl_commands[i].run,
                         command_is_parent(&ctl_program, &ctl_commands[i].is));
    }
    assert_int_equal(tree_check(&ctl_program), parents);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_page_has_every_command),
        cmocka_unit_test(the_page_has_every_global_option),
        cmocka_unit_test(the_table_is_a_tree),
    };
    struct buf text = {0};
    if (argc != 2 || atomic_file_read(argv[1], &text, NULL) != RC_OK)
        return 1;
    buf_append_u8(&text, '\0');
    page = (char *)text.p;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buf_fini(&text);
    return failed;
}
