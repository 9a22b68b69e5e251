/* completion - generates shell completion scripts for bash, zsh, fish and PowerShell.
 *
 * A script is generated from a tree that lists, for each command path such as "ctl lease", the
 * words that may follow. A program that is installed under several names starts at a different path
 * for each name. */
#ifndef MOAT_CORE_CLI_COMPLETION_H
#define MOAT_CORE_CLI_COMPLETION_H

#include "core/base/buf.h"
#include "core/cli/command.h"

struct completion_node;

struct completion { /* {0} is empty */
    struct completion_node *v;
    size_t n;
};

struct completion_name {
    const char *name;
    const char *path;
};

/* Add the command path that consists of root followed by path. Duplicate paths and words are stored
 * once. */
void completion_path(struct completion *s, const char *root, const char *path);
/* Add words to the path that was added last. help may be NULL. */
void completion_word(struct completion *s, const char *word, const char *help);
void completion_flag(struct completion *s, const char *name, const char *help);
/* Add all commands of a program, with their options, under the path root. */
void completion_program(struct completion *s, const char *root, const struct program *p);
void completion_fini(struct completion *s);

/* The names of the supported shells, ending with NULL. */
extern const char *const completion_shells[];

/* Append a script that registers completion for all names. Returns false for an unsupported
 * shell. */
MUST_USE bool completion_script(const struct completion *s, const char *shell,
                                const struct completion_name *names, size_t names_n,
                                struct buf *out);

#endif
