/* A command line is left to its program, or it is said why not. */
#include "core/cli/cli.h"
#include "lab.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define TEXT_MAX  4096
#define WORDS_MAX 8

struct line {
    const char *words[WORDS_MAX]; /* NULL at the end */
    int row;                      /* the number of the one that is to be carried out; 0: none */
    const char *last;             /* argument then; NULL: there is none */
    int status;
    const char *out; /* where it begins; NULL: nothing is said */
    const char *err;
    const char *end; /* of what is said */
};

static int run(const struct program *program, const struct line *line)
{
    struct cli cli = {.program = program, .name = "lab"};
    char *const *argv = (char *const *)(uintptr_t)line->words;
    int argc = 0;
    int status = -1;
    while (argv[argc])
        argc++;
    bool open = cli_open(&cli, argc, argv, &status);
    assert_int_equal(open, line->row != 0);
    if (open) {
        assert_int_equal(((const struct lab_row *)(const void *)cli.command)->number, line->row);
        if (line->last)
            assert_string_equal(cli.args.v[cli.args.n - 1], line->last);
        else
            assert_int_equal(cli.args.n, 0);
    }
    return cli_close(&cli, status);
}

static void judge(int fd, const char *wanted, const char *end)
{
    char text[TEXT_MAX] = {0};
    ssize_t n = pread(fd, text, sizeof(text) - 1, 0);
    assert_true(n >= 0);
    if (!wanted) {
        assert_string_equal(text, "");
        return;
    }
    assert_memory_equal(text, wanted, strlen(wanted));
    if (end)
        assert_string_equal(text + n - strlen(end), end);
}

/* Run it with files for standard output and standard error. */
static void check(const struct program *program, const struct line *line)
{
    int saved[2];
    FILE *file[2];
    fflush(NULL);
    for (int i = 0; i < 2; i++) {
        file[i] = tmpfile();
        saved[i] = dup(i + 1);
        assert_true(file[i] && saved[i] >= 0 && dup2(fileno(file[i]), i + 1) >= 0);
    }
    int status = run(program, line);
    for (int i = 0; i < 2; i++) {
        assert_true(dup2(saved[i], i + 1) >= 0);
        close(saved[i]);
    }
    assert_int_equal(status, line->status);
    judge(fileno(file[0]), line->out, line->end);
    judge(fileno(file[1]), line->err, line->end);
    fclose(file[0]);
    fclose(file[1]);
}

static void a_command_is_left_to_its_program(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {{"--hex", "node", "--cluster", "status"}, 4},
        {{"put", "k", "--", "--hex"}, 2, "--hex"},
        {{"clean", "--dir", "d"}, 5},
        {{"paint", "green"}, 6, "green"},
        {{"pass", "--prefix", "--name"}, 7, "--name"},
        {{"raw", "--help", "--"}, 8, "--"},
    };
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        check(&lab_program, &lines[i]);
}

static void help_is_given_here(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {{NULL}, .out = "A program for tests.\n\nUsage:\n  lab [command]\n"},
        {{"node"}, .out = "asks nodes\n\nUsage:\n  lab node [command]\n"},
        {{"clean", "-h"}, .out = "cleans up\n\nUsage:\n  lab clean [flags]\n"},
    };
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        check(&lab_program, &lines[i]);
}

static void etcds_programs_complain_with_their_usage(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {{"pu\033"},
         .err = "Error: unknown command \"pu\\x1b\" for \"lab\"\n\nDid you mean this?\n\tput\n\n",
         .end = "\nRun 'lab --help' for usage.\n"},
        {{"get", "--bogus"},
         .err = "Error: unknown flag: --bogus\nUsage:\n  lab get <key> [flags]\n"},
        {{"get", "--limit", "x"},
         .err = "Error: invalid argument \"x\" for \"--limit\" flag: strconv.ParseInt: "},
        {{"clean"}, .err = "Error: required flag(s) \"dir\" not set\nUsage:\n", .end = "\n\n"},
        {{"paint"}, .err = "Error: accepts 1 arg(s), received 0\nUsage:\n"},
        {{"paint", "blue"}, .err = "Error: invalid argument \"blue\" for \"lab paint\"\nUsage:\n"},
    };
    struct program loud = lab_program;
    loud.says_twice = true;
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct line line = lines[i];
        line.status = 1;
        check(&lab_program, &line);
    }
    check(&loud, &(struct line){{"clean"},
                                .status = 1,
                                .err = "Error: required",
                                .end = "\n\nError: required flag(s) \"dir\" not set\n"});
}

static void our_own_say_where_help_is(void **state)
{
    (void)state;
    static const struct line lines[] = {
        {{"nodes"},
         .err = "moat: unknown command \"nodes\" for \"lab\"\n\nDid you mean this?\n\tnode\n\n",
         .end = "\nRun 'lab --help' for usage.\n"},
        {{"node", "list", "-x"},
         .err = "moat: unknown shorthand flag: 'x' in -x\nRun 'lab node list --help' for usage.\n"},
        {{"get", "--limit", "x"},
         .err = "moat: invalid argument \"x\" for \"--limit\" flag: expected an integer, "},
    };
    struct program own = lab_program;
    own.etcds = false;
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct line line = lines[i];
        line.status = 2;
        check(&own, &line);
    }
}

/* `moat ctl` is a program within another. */
static void output_that_is_lost_is_told_once(void **state)
{
    (void)state;
    struct cli inner = {.program = &lab_program, .name = "lab"};
    struct cli outer = inner;
    char text[TEXT_MAX] = {0};
    int saved[2] = {dup(1), dup(2)};
    int full = open("/dev/full", O_WRONLY | O_CLOEXEC);
    FILE *err = tmpfile();
    int status[2];
    char *none[] = {NULL};
    assert_true(full >= 0 && err && fflush(stdout) == 0);
    assert_true(dup2(full, 1) >= 0 && dup2(fileno(err), 2) >= 0);
    (void)cli_open(&inner, 0, none, &status[0]);
    status[0] = cli_close(&inner, status[0]);
    status[1] = cli_close(&outer, status[0]);
    assert_true(dup2(saved[0], 1) >= 0 && dup2(saved[1], 2) >= 0);
    assert_int_equal(status[0], 1);
    assert_int_equal(status[1], 1);
    assert_true(pread(fileno(err), text, sizeof(text) - 1, 0) > 0);
    assert_string_equal(text, "moat: standard output: No space left on device\n");
    close(full);
    close(saved[0]);
    close(saved[1]);
    fclose(err);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_is_left_to_its_program),
        cmocka_unit_test(help_is_given_here),
        cmocka_unit_test(etcds_programs_complain_with_their_usage),
        cmocka_unit_test(our_own_say_where_help_is),
        cmocka_unit_test(output_that_is_lost_is_told_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
