/* help - what a command takes, made from its program's table.
 *
 * name is what the program was called by. */
#ifndef MOAT_CORE_CLI_HELP_H
#define MOAT_CORE_CLI_HELP_H

#include "core/cli/command.h"

/* The usage of c (NULL: of the program): synopsis, subcommands, options. */
void help_usage(const struct program *p, const char *name, const struct command *c,
                struct buf *out);

/* A description, the usage, and where the common options are. */
void help_print(const struct program *p, const char *name, const struct command *c,
                struct buf *out);

/* The commands that etcdctl suggests for a mistyped first word; nothing where none is near. */
void help_suggest(const struct program *p, const char *word, struct buf *out);

/* The commands below parent (NULL: of the program) that are nearest to a mistyped word. Where none
 * is near, the subcommands of parent are listed instead. */
void help_nearest(const struct program *p, const struct command *parent, const char *word,
                  struct buf *out);

/* The options that every command takes. */
void help_options(const struct program *p, struct buf *out);

#endif
