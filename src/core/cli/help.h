/* help - generates help and usage texts from a program's command table.
 *
 * In each function, `name` is the name used to invoke the program. */
#ifndef MOAT_CORE_CLI_HELP_H
#define MOAT_CORE_CLI_HELP_H

#include "core/cli/command.h"

/* Append the usage of c, or of the program if c is NULL: synopsis, subcommands and options. */
void help_usage(const struct program *p, const char *name, const struct command *c,
                struct buf *out);

/* Append the full help: the description, the usage, and where to find the global options. */
void help_print(const struct program *p, const char *name, const struct command *c,
                struct buf *out);

/* Append the commands that etcdctl suggests for a mistyped first word, if any are similar. */
void help_suggest(const struct program *p, const char *word, struct buf *out);

/* Append the subcommands of parent that are most similar to a mistyped word, or all its subcommands
 * if none is similar. A NULL parent means the program itself. */
void help_nearest(const struct program *p, const struct command *parent, const char *word,
                  struct buf *out);

/* Append the list of global options. */
void help_options(const struct program *p, struct buf *out);

#endif
