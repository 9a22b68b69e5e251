/* The tables of moat and etcdutl are trees, and moat's manuals name every option of its own. */
#include "../../core/cli/page.h"
#include "../../core/cli/tree.h"
#include "cmd/common/cmd.h"
#include "core/os/atomic_file.h"

#include <stdio.h>

static struct buf pages;

/* Of the commands that have subcommands, only the hub and the doctor also run by themselves. */
static void check(const struct program *p)
{
    size_t parents = 0;
    for (const struct command *c = NULL; (c = command_next(p, c));)
        parents += !((const struct cmd *)(const void *)c)->run || strcmp(c->path, "hub") == 0 ||
                   strcmp(c->path, "doctor") == 0;
    assert_int_equal(tree_check(p), parents);
}

static void the_tables_are_trees(void **state)
{
    (void)state;
    check(&moat_program);
    check(&etcdutl_program);
}

static void the_manual_has_every_command_and_option(void **state)
{
    (void)state;
    for (const struct command *c = NULL; (c = command_next(&moat_program, c));) {
        if (!page_names(&pages, "`", c->path))
            fail_msg("the manuals lack %s", c->path);
        for (size_t i = 0; i < c->flags_n; i++) {
            if (!page_names(&pages, "--", c->flags[i].name))
                fail_msg("the manuals lack --%s of %s", c->flags[i].name, c->path);
        }
    }
}

static void each_name_is_a_command(void **state)
{
    (void)state;
    for (size_t i = 0; i < moat_names_n; i++) {
        const char *path = moat_names[i].path;
        char word[64];
        snprintf(word, sizeof(word), "%.*s", (int)strcspn(path, " "), path);
        assert_true(!*path || command_at(&moat_program, word));
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tables_are_trees),
        cmocka_unit_test(the_manual_has_every_command_and_option),
        cmocka_unit_test(each_name_is_a_command),
    };
    for (int i = 1; i < argc; i++)
        if (atomic_file_read(argv[i], &pages, NULL) != RC_OK)
            return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buf_fini(&pages);
    return failed;
}
