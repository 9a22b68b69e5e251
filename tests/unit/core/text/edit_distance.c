/* Each kind of typing mistake counts as the rules say. */
#include "core/text/edit_distance.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void edits_are_counted(void **state)
{
    (void)state;
    static const struct {
        const char *word;
        const char *known;
        size_t ignoring_case;
        size_t with_swaps;
    } cases[] = {
        {"", "", 0, 0},
        {"", "put", 3, 3},
        {"put", "", 3, 3},
        {"put", "put", 0, 0},
        {"pt", "put", 1, 1},
        {"putt", "put", 1, 1},
        {"pot", "put", 1, 1},
        {"ptu", "put", 2, 1},
        {"PUT", "put", 0, 3},
        {"kitten", "sitting", 3, 3},
        {"adat-dri", "data-dir", 4, 3},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct slice word = slice_str(cases[i].word);
        assert_int_equal(edit_distance(word, cases[i].known, EDIT_IGNORE_CASE),
                         cases[i].ignoring_case);
        assert_int_equal(edit_distance(word, cases[i].known, EDIT_ALLOW_SWAPS),
                         cases[i].with_swaps);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(edits_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
