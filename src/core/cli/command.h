/* command - the table of a program's commands, with their names, options and help texts.
 *
 * The table has one row per command. Each program defines its own row type, which begins with a
 * struct command and adds the command's handler. */
#ifndef MOAT_CORE_CLI_COMMAND_H
#define MOAT_CORE_CLI_COMMAND_H

#include "core/cli/flags.h"

/* How the arguments after a command name are parsed. */
enum command_reads {
    READS_ALL,     /* options and arguments; an unknown option is an error */
    READS_KNOWN,   /* options and arguments; an unknown option becomes an argument */
    READS_NOTHING, /* all words are passed on unparsed, for another parser */
};

struct cli;

/* A heading in a command's help, with some of the command's options. */
struct flag_group {
    const char *title;
    const char *names; /* separated by spaces */
};

struct command {
    const char *path;  /* the full name, such as "endpoint status" */
    const char *args;  /* the arguments in the usage line, such as "<key> [range_end]", or NULL */
    const char *brief; /* one line for the list of commands */
    unsigned group;    /* index into program.groups */
    const char *text;  /* the description in the command's help; NULL uses `brief` */
    const struct flag *flags; /* options, which subcommands inherit */
    size_t flags_n;
    /* Optional, and ends with {0}. Options in no group come first, under "Flags". */
    const struct flag_group *flag_groups;
    const char *const *choices; /* possible values of the argument, ending with NULL */
    enum command_reads reads;
    /* Set if the command exists only in moat, not in the etcd program that moat replaces. Such a
     * command cannot be abbreviated, and is not suggested when moat runs as etcdctl. */
    bool own;
    /* The command has subcommands, but also runs without one. Its subcommands do not inherit its
     * options. */
    bool runs_alone;
    /* Optional: also report a usage error in another format. The options may not be parsed yet. */
    void (*on_usage_error)(const struct cli *cli, const char *why);
};

/* Sets the options of a command in a row of a command table. The row's struct command member must
 * be named `is`. */
#define COMMAND_FLAGS(set) .is.flags = (set), .is.flags_n = ARRAY_LEN(set)

struct program {
    const char *about; /* the first paragraph of the help; NULL prints only the usage */
    const struct command *commands; /* the struct command in the first row of the table */
    size_t commands_n;              /* 0 if the program has no subcommands */
    const char *args; /* the arguments in the usage line of a program without subcommands */
    size_t row_size;
    const char *const *groups; /* headings of the command lists; NULL for a single list */
    unsigned groups_n;
    const struct flag *flags; /* global options, which every command accepts */
    size_t flags_n;
    bool one_dash;    /* accept -name for --name, as Go's flag package does */
    bool flags_apart; /* list the global options only in `PROGRAM options`, not in each help */
    /* The prefix of environment variables that set options. With "PREFIX_", the variable
     * PREFIX_SOME_FLAG sets the option --some-flag. */
    const char *variables;
    /* Environment variables that have the prefix in `variables` but do not set an option. The list
     * ends with NULL. */
    const char *const *variables_read;
    /* Set if the program replaces one of etcd's programs. Commands can then be abbreviated, and a
     * usage error is reported in Go's wording, with the usage text and exit status 1. Other
     * programs report usage errors in moat's wording, with exit status 2. */
    bool etcds;
    /* print a usage error again after the usage text, so that the error stays visible */
    bool says_twice;
};

/* Return the command after c, or the first command if c is NULL. Returns NULL at the end. */
const struct command *command_next(const struct program *p, const struct command *c);

const struct command *command_at(const struct program *p, const char *path); /* NULL if not found */

/* Return the last word of a command's path. */
const char *command_name(const struct command *c);

/* Return true if child is a direct subcommand of parent. A NULL parent means the program itself. */
bool command_is_below(const struct command *child, const struct command *parent);
bool command_is_parent(const struct program *p, const struct command *c);
/* Return the parent of a command, or NULL for a top-level command. */
const struct command *command_parent(const struct program *p, const struct command *c);

/* Find the command in argv, and remove its words from argv. The command is the first word that is
 * neither an option nor an option's value, followed by any subcommand words. *out is NULL if there
 * is no such word. Returns RC_NOT_FOUND, and sets *word, for an unknown command. */
MUST_USE enum rc command_find(const struct program *p, int *argc, char **argv,
                              const struct command **out, const char **word);

/* Return the first word of argv that is neither an option of c nor an option's value, or NULL. */
const char *command_first_word(const struct program *p, const struct command *c, int argc,
                               char **argv);

/* Add all options that a command accepts: its own, its parents', the global ones, and --help. */
void command_flags(const struct program *p, const struct command *c, struct flag_values *values);

#endif
