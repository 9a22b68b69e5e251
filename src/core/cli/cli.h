/* cli - parses a command line according to the program's command table, and reports usage errors.
 *
 * Help, "did you mean" suggestions and error messages are produced here, both for moat's own
 * commands and for those that replace etcd's programs. */
#ifndef MOAT_CORE_CLI_CLI_H
#define MOAT_CORE_CLI_CLI_H

#include "core/base/buf.h"
#include "core/cli/command.h"

#include <stdarg.h>
#include <stdio.h>

struct cli {
    const struct program *program;
    const char *name; /* the name used to invoke the program: "moat ctl", "etcdctl" */
    const struct command *command;
    struct flag_values flags;
    struct flag_args args;
    char **words; /* a copy of the command line; args points into it */
};

/* Parse the arguments after the program name. cli->program and cli->name must be set. Returns true
 * if the caller should run cli->command. Otherwise a message has been printed, and the caller exits
 * with *status. */
bool cli_open(struct cli *cli, int argc, char *const *argv, int *status);

/* Free the cli. Returns the exit status, which is a failure if standard output could not be
 * written. */
int cli_close(struct cli *cli, int status);

/* Print a usage error that the parser could not detect, and the usage. Returns the exit status. */
int cli_usage_error(const struct cli *cli, const char *fmt, ...) PRINTF(2, 3);

/* Report that word is not a subcommand of cli->command, and suggest the closest one. Returns the
 * exit status. */
int cli_unknown_command(const struct cli *cli, const char *word);

/* Return true if the program was invoked as etcdctl. Messages and exit statuses are then exactly
 * those of etcdctl, even the misleading ones. */
bool cli_is_etcdctl(const char *name);

/* Run `PROGRAM help [command]`. */
int cli_help(struct cli *cli);

/* Print "Error: ..." and return status. */
int cli_fail(int status, const char *fmt, ...) PRINTF(2, 3);

/* Write a line to standard error in a single write. Control characters are escaped, so that text
 * from users or servers cannot control the terminal or hide the rest of the line. */
void cli_print_escaped(const char *before, const char *fmt, va_list args) PRINTF(2, 0);

/* Write the buffer to the stream, and free the buffer. */
void cli_print(struct buf *text, FILE *to);

#endif
