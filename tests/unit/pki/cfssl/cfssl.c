/* The table of commands is a tree, and the manual names every command and flag. */
#include "pki/cfssl/cfssl.h"

#include "../../core/cli/page.h"
#include "../../core/cli/tree.h"
#include "core/os/atomic_file.h"

#include <stdio.h>
#include <stdlib.h>

static struct buf page;

static void the_table_is_a_tree(void **state)
{
    (void)state;
    assert_int_equal(tree_check(&cfssl_program), 0);
}

static void assert_told(const char *name, const char *dash)
{
    if (!page_names(&page, *dash ? dash : "`", name))
        fail_msg("man/moat-cfssl.1.md lacks %s%s", dash, name);
}

static void the_manual_has_every_command_and_flag(void **state)
{
    const struct program *const programs[] = {&cfssl_program, &cfssljson_program};
    (void)state;
    for (const struct command *c = NULL; (c = command_next(&cfssl_program, c));)
        assert_told(c->path, "");
    for (size_t i = 0; i < ARRAY_LEN(programs); i++)
        for (size_t k = 0; k < programs[i]->flags_n; k++)
            if (programs[i]->flags[k].help) /* else it is known only to be refused */
                assert_told(programs[i]->flags[k].name, "-");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_table_is_a_tree),
        cmocka_unit_test(the_manual_has_every_command_and_flag),
    };
    if (argc != 2 || atomic_file_read(argv[1], &page, NULL) != RC_OK)
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buf_fini(&page);
    return failed;
}
