/* command - a program's commands: their words, options and help.
 *
 * A program is a table with a row for each command. A row begins with a struct command; after that
 * the program adds a function of its own type. */
#ifndef MOAT_CORE_CLI_COMMAND_H
#define MOAT_CORE_CLI_COMMAND_H

#include "core/cli/flags.h"

/* How the words after a command are parsed. */
enum command_reads {
    READS_ALL,     /* as options and arguments; an unknown option is an error */
    READS_KNOWN,   /* the same, but an unknown option is an argument */
    READS_NOTHING, /* all are arguments, for another parser */
};

struct command {
    const char *path;         /* "endpoint status" */
    const char *args;         /* after the path in usage: "<key> [range_end]"; NULL: nothing */
    const char *brief;        /* for the list of commands */
    unsigned group;           /* among the program's */
    const char *text;         /* for its own help; NULL: brief */
    const struct flag *flags; /* a parent's are its subcommands', too */
    size_t flags_n;
    const char *const *choices; /* possible values of its argument; NULL at the end */
    enum command_reads reads;
    bool own; /* not in etcd's program: has no abbreviation; etcdctl does not suggest it */
};

/* In a row that calls its struct command `is`. */
#define COMMAND_FLAGS(set) .is.flags = (set), .is.flags_n = ARRAY_LEN(set)

struct program {
    const char *about;              /* begins its help; NULL: help is usage alone */
    const struct command *commands; /* the one in the first row */
    size_t commands_n;              /* 0: the program has only flags and arguments … */
    const char *args;               /* … such as these, in its usage */
    size_t row_size;
    const char *const *groups; /* titles of the lists of commands; NULL: there is one list */
    unsigned groups_n;
    const struct flag *flags; /* options of every command … */
    size_t flags_n;
    bool one_dash;         /* -name is --name: Go's flag package, not pflag */
    bool flags_apart;      /* … which only `PROGRAM options` lists, not the commands' help */
    const char *variables; /* "PREFIX_": --some-flag is also PREFIX_SOME_FLAG */
    /* … except these, which have another meaning; NULL at the end */
    const char *const *variables_read;
    /* A program of etcd's: commands can be abbreviated, and errors are reported in Go's words, with
     * the usage, and exit status 1. Else they are reported in our words, with status 2. */
    bool etcds;
    bool says_twice; /* … and repeated below the usage, where they are still visible */
};

/* The row after c (NULL: the first one). NULL at the end. */
const struct command *command_next(const struct program *p, const struct command *c);

const struct command *command_at(const struct program *p, const char *path); /* NULL: none */

/* The last word of a command's path. */
const char *command_name(const struct command *c);

/* Whether child is a direct subcommand of parent (NULL: of the program itself). */
bool command_is_below(const struct command *child, const struct command *parent);
bool command_is_parent(const struct program *p, const struct command *c);
/* NULL: the program itself. */
const struct command *command_parent(const struct program *p, const struct command *c);

/* Find the command in argv: the first word that is neither an option nor its value, then the next
 * one, as deep as there are subcommands. These words are removed from argv. *out is NULL if there
 * is none. RC_NOT_FOUND: an unknown word, in *word. */
MUST_USE enum rc command_find(const struct program *p, int *argc, char **argv,
                              const struct command **out, const char **word);

/* The first word of argv that is neither an option of c nor its value. NULL: there is none. */
const char *command_first_word(const struct program *p, const struct command *c, int argc,
                               char **argv);

/* Add the options that a command takes: its own, those above it, the program's, --help. */
void command_flags(const struct program *p, const struct command *c, struct flag_values *values);

#endif
