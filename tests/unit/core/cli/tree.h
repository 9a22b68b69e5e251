/* tree - what holds of every program's table. */
#ifndef MOAT_TEST_CLI_TREE_H
#define MOAT_TEST_CLI_TREE_H

#include "core/cli/command.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Each path stands once, behind its parent's, and a command's options fit: each name and letter
 * stands once. Returns the number of rows that are parents. */
static inline size_t tree_check(const struct program *p)
{
    size_t parents = 0;
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        struct flag_values values = {0};
        const struct command *parent = command_parent(p, c);
        assert_ptr_equal(command_at(p, c->path), c);
        assert_int_equal(strchr(c->path, ' ') != NULL, parent != NULL);
        assert_true(!parent || parent < c);
        parents += command_is_parent(p, c);
        /* The compiler fills an array that has fewer rows than its declaration with zeros. */
        for (size_t i = 0; i < c->flags_n; i++)
            if (!c->flags[i].name)
                fail_msg("the flags of \"%s\" have %zu rows, but their declaration says %zu",
                         c->path, i, c->flags_n);
        command_flags(p, c, &values);
        for (size_t i = 0; i < values.n; i++) {
            const struct flag *f = values.v[i].flag;
            assert_ptr_equal(flag_find(&values, slice_str(f->name))->flag, f);
            if (f->letter)
                assert_ptr_equal(flag_find_letter(&values, f->letter)->flag, f);
        }
        flag_values_fini(&values);
    }
    return parents;
}

#endif
