/* The words of a command line lead to a command, whatever options stand between them. */
#include "lab.h"

/* Look for the command; argv is left with what it did not use. */
static const struct command *find(const struct program *p, int *argc, const char **argv)
{
    const struct command *found = NULL;
    const char *word = NULL;
    assert_int_equal(command_find(p, argc, (char **)(uintptr_t)argv, &found, &word), RC_OK);
    return found;
}

static void words_lead_down_the_tree(void **state)
{
    (void)state;
    const char *argv[] = {"node", "status", "x", NULL};
    int argc = 3;
    const struct command *c = find(&lab_program, &argc, argv);
    assert_string_equal(c->path, "node status");
    assert_string_equal(command_name(c), "status");
    assert_string_equal(command_parent(&lab_program, c)->path, "node");
    assert_int_equal(((const struct lab_row *)(const void *)c)->number, 4);
    assert_int_equal(argc, 1);
    assert_string_equal(argv[0], "x");
}

static void options_and_their_values_are_stepped_over(void **state)
{
    (void)state;
    const char *argv[] = {"--endpoints", "get", "-w", "json", "--hex", "-wjson", "put", "k", NULL};
    int argc = 8;
    assert_string_equal(find(&lab_program, &argc, argv)->path, "put");
    assert_int_equal(argc, 7);
    assert_string_equal(argv[6], "k");
}

static void an_option_that_is_not_known_yet_takes_the_next_word(void **state)
{
    (void)state;
    const char *argv[] = {"--limit", "3", "get", "k", NULL};
    int argc = 4;
    assert_string_equal(find(&lab_program, &argc, argv)->path, "get");
}

static void a_unique_beginning_will_do_where_it_may(void **state)
{
    (void)state;
    struct program strict = lab_program;
    const struct command *found = NULL;
    const char *word = NULL;
    const char *argv[] = {"no", "li", NULL};
    int argc = 2;
    assert_string_equal(find(&lab_program, &argc, argv)->path, "node list");
    const char *early[] = {"g", NULL}; /* not gauge, which is our own */
    argc = 1;
    assert_string_equal(find(&lab_program, &argc, early)->path, "get");
    const char *both[] = {"pa", NULL}; /* paint and pass */
    argc = 1;
    assert_int_equal(command_find(&lab_program, &argc, (char **)(uintptr_t)both, &found, &word),
                     RC_NOT_FOUND);
    assert_string_equal(word, "pa");
    strict.etcds = false;
    const char *cut[] = {"nod", NULL};
    argc = 1;
    assert_int_equal(command_find(&strict, &argc, (char **)(uintptr_t)cut, &found, &word),
                     RC_NOT_FOUND);
}

static void an_unknown_word_below_a_command_is_its_argument(void **state)
{
    (void)state;
    const char *argv[] = {"node", "nonsense", NULL};
    int argc = 2;
    assert_string_equal(find(&lab_program, &argc, argv)->path, "node");
    assert_int_equal(argc, 1);
}

static void without_words_there_is_no_command(void **state)
{
    (void)state;
    const char *argv[] = {"--hex", "--", "get", NULL};
    int argc = 3;
    assert_null(find(&lab_program, &argc, argv));
}

static void a_parents_options_are_its_childrens(void **state)
{
    (void)state;
    struct flag_values values = {0};
    const char *argv[] = {"node", "list", NULL};
    int argc = 2;
    command_flags(&lab_program, find(&lab_program, &argc, argv), &values);
    assert_non_null(flag_find(&values, SLICE_LIT("cluster")));
    assert_non_null(flag_find(&values, SLICE_LIT("endpoints")));
    assert_non_null(flag_find_letter(&values, 'h'));
    assert_null(flag_find(&values, SLICE_LIT("limit")));
    flag_values_fini(&values);
}

static void those_of_all_above_are_a_commands(void **state)
{
    static const struct flag dir = {"dir", FLAG_STRING, NULL, "the directory"};
    static const struct command rows[] = {{.path = "pki", .flags = &dir, .flags_n = 1},
                                          {.path = "pki ssh"},
                                          {.path = "pki ssh host"}};
    const struct program p = {.commands = rows, .commands_n = 3, .row_size = sizeof(rows[0])};
    struct flag_values values = {0};
    (void)state;
    command_flags(&p, &rows[2], &values);
    assert_non_null(flag_find(&values, SLICE_LIT("dir")));
    flag_values_fini(&values);
}

static void a_program_can_do_without_commands(void **state)
{
    (void)state;
    assert_null(command_next(&(struct program){.about = "one"}, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_lead_down_the_tree),
        cmocka_unit_test(options_and_their_values_are_stepped_over),
        cmocka_unit_test(an_option_that_is_not_known_yet_takes_the_next_word),
        cmocka_unit_test(a_unique_beginning_will_do_where_it_may),
        cmocka_unit_test(an_unknown_word_below_a_command_is_its_argument),
        cmocka_unit_test(without_words_there_is_no_command),
        cmocka_unit_test(a_parents_options_are_its_childrens),
        cmocka_unit_test(those_of_all_above_are_a_commands),
        cmocka_unit_test(a_program_can_do_without_commands),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
