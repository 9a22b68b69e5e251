/* completion - generates scripts that complete command lines, for bash, zsh, fish and PowerShell.
 *
 * A script is made from a tree of words: for each path ("ctl lease") the words that may follow. A
 * program that is installed under several names starts at a different path for each. */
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

/* Add a path, in two parts. Of a path or a word that is added twice there is one. */
void completion_path(struct completion *s, const char *root, const char *path);
/* Add words to the path that was added last. help may be NULL. */
void completion_word(struct completion *s, const char *word, const char *help);
void completion_flag(struct completion *s, const char *name, const char *help);
/* All commands of a program, with their options, below root. */
void completion_program(struct completion *s, const char *root, const struct program *p);
void completion_fini(struct completion *s);

/* The supported shells; NULL at the end. */
extern const char *const completion_shells[];

/* Append the script, which registers all names. False: the shell is not supported. */
MUST_USE bool completion_script(const struct completion *s, const char *shell,
                                const struct completion_name *names, size_t names_n,
                                struct buf *out);

#endif
