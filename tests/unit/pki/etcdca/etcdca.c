/* The table of commands is a tree, and the manual names every command and flag. */
#include "pki/etcdca/etcdca.h"

#include "../../core/cli/page.h"
#include "../../core/cli/tree.h"
#include "core/os/atomic_file.h"

#include <stdio.h>

static struct buf page;

static void the_table_is_a_tree(void **state)
{
    (void)state;
    assert_int_equal(tree_check(&etcdca_program), 0);
}

static void assert_told(const char *before, const char *name)
{
    if (!page_names(&page, before, name))
        fail_msg("man/moat-etcd-ca.1.md lacks %s%s", before, name);
}

static void the_manual_has_every_command_and_flag(void **state)
{
    (void)state;
    for (const struct command *c = NULL; (c = command_next(&etcdca_program, c));) {
        assert_told("`", c->path);
        for (size_t i = 0; i < c->flags_n; i++)
            assert_told("--", c->flags[i].name);
    }
    assert_told("--", etcdca_program.flags[0].name);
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
