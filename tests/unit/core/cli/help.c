/* Help is made from the table: nothing in it is missing, and nothing else is there. */
#include "core/cli/help.h"
#include "lab.h"

static void says(struct buf *out, const char *wanted)
{
    buf_append_u8(out, 0);
    assert_string_equal((const char *)out->p, wanted);
    buf_fini(out);
}

static void the_program_lists_its_commands(void **state)
{
    (void)state;
    struct program plain = lab_program;
    struct buf out = {0};
    plain.commands_n = 4;
    help_print(&plain, "lab", NULL, &out);
    says(&out, "A program for tests.\n\n"
               "Usage:\n  lab [command]\n\n"
               "Storing\n  get         prints a key\n  put         writes a key\n\n"
               "Telling\n  node        asks nodes\n\n"
               "Flags:\n"
               "      --endpoints strings   whom to ask (default [one])\n"
               "  -h, --help                help for lab\n"
               "      --hex                 in hexadecimal\n"
               "  -w, --write-out string    the format (default \"simple\")\n\n"
               "Use \"lab [command] --help\" for more information about a command.\n");
    plain.groups = NULL;
    plain.flags_apart = true;
    plain.about = NULL;
    help_print(&plain, "lab", NULL, &out);
    says(&out, "Usage:\n  lab [command]\n\n"
               "Available Commands:\n  get         prints a key\n  node        asks nodes\n"
               "  put         writes a key\n\n"
               "Use \"lab [command] --help\" for more information about a command.\n"
               "Use \"lab options\" for a list of global command-line options (applies to all "
               "commands).\n");
}

static void a_command_tells_its_options_and_those_it_shares(void **state)
{
    (void)state;
    struct program apart = lab_program;
    struct buf out = {0};
    apart.flags_apart = true;
    help_usage(&apart, "lab", &lab_rows[3].is, &out);
    says(&out, "Usage:\n  lab node list [flags]\n\n"
               "Flags:\n  -h, --help   help for list\n\n"
               "Global Flags:\n      --cluster   all nodes\n");
    help_usage(&apart, "lab", &lab_rows[6].is, &out);
    says(&out, "Usage:\n  lab paint [red|green]\n\nFlags:\n  -h, --help   help for paint\n");
    help_print(&lab_program, "lab", &lab_rows[0].is, &out);
    says(&out, "Prints a key.\n\nOr many.\n\n"
               "Usage:\n  lab get <key> [flags]\n\n"
               "Flags:\n"
               "  -h, --help        help for get\n"
               "      --limit int   most lines\n"
               "      --prefix      all that begin so\n\n"
               "Global Flags:\n"
               "      --endpoints strings   whom to ask (default [one])\n"
               "      --hex                 in hexadecimal\n"
               "  -w, --write-out string    the format (default \"simple\")\n");
}

static void a_parent_lists_its_children(void **state)
{
    (void)state;
    struct program apart = lab_program;
    struct buf out = {0};
    apart.flags_apart = true;
    help_usage(&apart, "lab", &lab_rows[2].is, &out);
    says(&out,
         "Usage:\n  lab node [command]\n\n"
         "Available Commands:\n  list        lists them\n  status      prints their status\n\n"
         "Flags:\n      --cluster   all nodes\n  -h, --help      help for node\n\n"
         "Use \"lab node [command] --help\" for more information about a command.\n");
}

static void suggestions_are_near_or_begin_so(void **state)
{
    (void)state;
    struct buf out = {0};
    help_suggest(&lab_program, "pt", &out);
    says(&out, "\n\nDid you mean this?\n\tget\n\tput\n");
    help_suggest(&lab_program, "CLEA", &out);
    says(&out, "\n\nDid you mean this?\n\tclean\n");
    help_suggest(&lab_program, "gauges", &out); /* our own */
    says(&out, "");
    help_suggest(&lab_program, "a-word-that-is-much-longer-than-any-command", &out);
    says(&out, "");
}

static void options_lists_those_that_all_commands_take(void **state)
{
    (void)state;
    struct buf out = {0};
    help_options(&lab_program, &out);
    says(&out, "The following options can be passed to any command:\n\n"
               "      --endpoints strings   whom to ask (default [one])\n"
               "      --hex                 in hexadecimal\n"
               "  -w, --write-out string    the format (default \"simple\")\n");
}

static void a_program_without_commands_tells_its_arguments(void **state)
{
    static const struct flag flags[] = {{"bare", FLAG_BOOL, NULL, "without a wrapper"}};
    const struct program p = {
        .args = "[NAME]", .flags = flags, .flags_n = ARRAY_LEN(flags), .one_dash = true};
    struct buf out = {0};
    (void)state;
    help_print(&p, "lone", NULL, &out);
    says(&out, "Usage:\n  lone [NAME] [flags]\n\nFlags:\n"
               "  -bare   without a wrapper\n  -help   help for lone\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_program_lists_its_commands),
        cmocka_unit_test(a_program_without_commands_tells_its_arguments),
        cmocka_unit_test(a_command_tells_its_options_and_those_it_shares),
        cmocka_unit_test(a_parent_lists_its_children),
        cmocka_unit_test(suggestions_are_near_or_begin_so),
        cmocka_unit_test(options_lists_those_that_all_commands_take),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
