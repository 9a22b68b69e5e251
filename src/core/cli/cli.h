/* cli - parses a command line by its program's table, or says what is wrong with it.
 *
 * Help, the question "did you mean …?" and error messages are made here, the same for moat's own
 * commands and for those of etcd's programs. */
#ifndef MOAT_CORE_CLI_CLI_H
#define MOAT_CORE_CLI_CLI_H

#include "core/cli/command.h"

#include <stdarg.h>

struct cli {
    const struct program *program;
    const char *name; /* what the program was called by: "moat ctl", "etcdctl" */
    const struct command *command;
    struct flag_values flags;
    struct flag_args args;
    char **words; /* a copy of the command line; args points into it */
};

/* Parse the words after the program's name, for a cli whose program and name are set. True: carry
 * out cli->command. False: a message was printed; exit with *status. */
bool cli_open(struct cli *cli, int argc, char *const *argv, int *status);

/* Free the cli. Returns the exit status, which is a failure if standard output could not be
 * written. */
int cli_close(struct cli *cli, int status);

/* Report a mistake that the table cannot detect, with the usage. Returns the exit status. */
int cli_usage_error(const struct cli *cli, const char *fmt, ...) PRINTF(2, 3);

/* Report a word that is no subcommand of cli->command, with the nearest one. Returns the exit
 * status. */
int cli_unknown_command(const struct cli *cli, const char *word);

/* Under this name, messages and exit statuses are exactly etcdctl's, even the misleading ones. */
bool cli_is_etcdctl(const char *name);

/* What `PROGRAM help [command]` does. */
int cli_help(struct cli *cli);

/* Print "Error: …" and return status. */
int cli_fail(int status, const char *fmt, ...) PRINTF(2, 3);

/* Write a line to standard error in one piece. Text of users or servers is escaped: it must not
 * control the terminal, nor hide the rest of the line. */
void cli_print_escaped(const char *before, const char *fmt, va_list args) PRINTF(2, 0);

#endif
