#include "core/cli/cli.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/cli/help.h"
#include "core/cli/progress.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* Escape invisible characters, except line feeds and tabs. */
static void append_shown(struct buf *out, const char *text)
{
    while (*text) {
        size_t n = strcspn(text, "\n\t");
        text_append_shown(slice_of(text, n), out);
        text += n;
        if (*text)
            buf_append_u8(out, (uint8_t)*text++);
    }
}

static void print_error_line(const char *before, const char *text)
{
    struct buf line = {0};
    buf_append_str(&line, before);
    append_shown(&line, text);
    buf_append_u8(&line, '\n');
    progress_clear();
    fflush(stdout);
    cli_print(&line, stderr);
}

void cli_print_escaped(const char *before, const char *fmt, va_list args)
{
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    print_error_line(before, text);
}

int cli_fail(int status, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("Error: ", fmt, args);
    va_end(args);
    return status;
}

/* Print the error and the help text. Returns the exit status. */
static int report_usage_error(const struct cli *cli, const char *why, struct buf *help)
{
    const char *before = cli->program->etcds ? "Error: " : "moat: ";
    print_error_line(before, why);
    cli_print(help, stderr);
    if (cli->program->says_twice)
        print_error_line(before, why);
    return cli->program->etcds ? 1 : 2;
}

static void point_to_help(const struct cli *cli, struct buf *out)
{
    const struct command *c = cli->command;
    buf_printf(out, "Run '%s%s%s --help' for usage.\n", cli->name, c ? " " : "", c ? c->path : "");
}

int cli_usage_error(const struct cli *cli, const char *fmt, ...)
{
    struct buf help = {0};
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *why = mem_vprintf(fmt, args);
    va_end(args);
    if (cli->command && cli->command->on_usage_error)
        cli->command->on_usage_error(cli, why);
    if (cli->program->etcds || !cli->command) {
        help_usage(cli->program, cli->name, cli->command, &help);
        buf_append_u8(&help, '\n');
    } else {
        point_to_help(cli, &help);
    }
    return report_usage_error(cli, why, &help);
}

bool cli_is_etcdctl(const char *name)
{
    return strcmp(name, "etcdctl") == 0;
}

int cli_unknown_command(const struct cli *cli, const char *word)
{
    AUTO(buf_fini) struct buf why = {0};
    struct buf help = {0};
    const struct command *c = cli->command;
    buf_printf(&why, "unknown command \"%s\" for \"%s%s%s\"", word, cli->name, c ? " " : "",
               c ? c->path : "");
    if (cli_is_etcdctl(cli->name))
        help_suggest(cli->program, word, &why);
    else
        help_nearest(cli->program, c, word, &why);
    buf_append_u8(&why, 0);
    point_to_help(cli, &help);
    return report_usage_error(cli, (const char *)why.p, &help);
}

static void show_help(const struct cli *cli, const struct command *about)
{
    struct buf text = {0};
    help_print(cli->program, cli->name, about, &text);
    cli_print(&text, stdout);
}

/* Return whether the word after the command `c` must be one of its subcommands. Always false if the
 * program was invoked as etcdctl, because etcdctl answers an unknown subcommand by printing the
 * help and exiting with status 0. */
static bool wants_subcommand(const struct cli *cli, const struct command *c)
{
    return command_is_parent(cli->program, c) && !cli_is_etcdctl(cli->name);
}

int cli_help(struct cli *cli)
{
    const struct command *about = NULL;
    const char *word = NULL;
    int n = (int)cli->args.n;
    enum rc rc = command_find(cli->program, &n, cli->args.v, &about, &word);
    if (rc == RC_OK && wants_subcommand(cli, about))
        word = command_first_word(cli->program, about, n, cli->args.v);
    if (!word) {
        show_help(cli, about);
        return 0;
    }
    if (!cli_is_etcdctl(cli->name))
        return cli_unknown_command(
            &(struct cli){.program = cli->program, .name = cli->name, .command = about}, word);
    struct buf usage = {0};
    help_usage(cli->program, cli->name, NULL, &usage);
    fprintf(stderr, "Unknown help topic [`%s`]\n", word);
    cli_print(&usage, stderr);
    return 0;
}

static bool is_among(const char *const *choices, const char *word)
{
    while (*choices && strcmp(*choices, word) != 0)
        choices++;
    return *choices;
}

/* Check that the required flags are set, and that the argument is one of the command's choices. */
static enum rc check(const struct cli *cli, struct err *err)
{
    const struct command *c = cli->command;
    struct buf missing = {0};
    if (!c)
        return RC_OK;
    for (size_t i = 0; i < c->flags_n; i++)
        if (c->flags[i].required && !flag_changed(&cli->flags, c->flags[i].name))
            buf_printf(&missing, "%s\"%s\"", missing.n ? ", " : "", c->flags[i].name);
    if (missing.n > 0)
        (void)err_set(err, RC_INVALID, "required flag(s) %.*s not set", (int)missing.n,
                      (const char *)missing.p);
    buf_fini(&missing);
    if (c->choices && cli->args.n != 1)
        (void)err_set(err, RC_INVALID, "accepts 1 arg(s), received %zu", cli->args.n);
    else if (c->choices && !is_among(c->choices, cli->args.v[0]))
        (void)err_set(err, RC_INVALID, "invalid argument \"%s\" for \"%s %s\"", cli->args.v[0],
                      cli->name, c->path);
    return err->rc;
}

bool cli_open(struct cli *cli, int argc, char *const *argv, int *status)
{
    const char *word = NULL;
    struct err err = {0};
    cli->words = mem_calloc((size_t)argc + 1, sizeof(*cli->words));
    memcpy(cli->words, argv, (size_t)argc * sizeof(*argv));
    *status = 0;
    if (command_find(cli->program, &argc, cli->words, &cli->command, &word) != RC_OK) {
        *status = cli_unknown_command(cli, word);
        return false;
    }
    if (cli->command && cli->command->reads == READS_NOTHING) {
        cli->args = (struct flag_args){.v = cli->words, .n = (size_t)argc};
        cli->words = NULL;
        return true;
    }
    bool incomplete = wants_subcommand(cli, cli->command);
    /* Check for an unknown subcommand before parsing the options. Otherwise the error would be
     * about an unknown option, although the real mistake is the mistyped subcommand. */
    if (incomplete && (word = command_first_word(cli->program, cli->command, argc, cli->words))) {
        *status = cli_unknown_command(cli, word);
        return false;
    }
    command_flags(cli->program, cli->command, &cli->flags);
    cli->flags.own_words = !cli->program->etcds;
    cli->flags.one_dash = cli->program->one_dash;
    cli->flags.pass_on = cli->command && cli->command->reads == READS_KNOWN;
    enum rc rc = flag_values_parse(&cli->flags, argc, cli->words, &cli->args, &err);
    /* A subcommand was expected, but there is only an argument. The check above has caught most
     * such cases, so this argument is either empty or follows "--". */
    if (rc == RC_OK && incomplete && cli->args.n > 0) {
        *status = *cli->args.v[0] ? cli_usage_error(cli, "the command must come before --")
                                  : cli_unknown_command(cli, "");
        return false;
    }
    bool runs = !command_is_parent(cli->program, cli->command) ||
                (cli->command && cli->command->runs_alone);
    if (rc == RC_OK && (!runs || flag_bool(&cli->flags, "help"))) {
        show_help(cli, cli->command);
        return false;
    }
    if (rc == RC_OK && check(cli, &err) == RC_OK)
        return true;
    *status = cli_usage_error(cli, "%s", err.text);
    return false;
}

int cli_close(struct cli *cli, int status)
{
    flag_args_fini(&cli->args);
    flag_values_fini(&cli->flags);
    free(cli->words);
    bool flushed = fflush(stdout) == 0;
    if (flushed && !ferror(stdout))
        return status;
    /* If the flush succeeded, the error comes from an earlier write, and errno may have changed
     * since then. In that case, print errno only if it is a typical write error. */
    if (!flushed || errno == ENOSPC || errno == EDQUOT || errno == EFBIG || errno == EPIPE)
        perror("moat: standard output");
    else
        fputs("moat: standard output: a write failed, so the output is incomplete\n", stderr);
    /* Commands can be nested. Keep the outer command's cli_close from reporting this error
     * again. */
    clearerr(stdout);
    return status == 0 ? 1 : status;
}

void cli_print(struct buf *text, FILE *to)
{
    progress_clear();
    if (text->n > 0)
        fwrite(text->p, 1, text->n, to);
    buf_fini(text);
}
