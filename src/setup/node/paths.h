/* paths - renames, deletes and probes the files and directories of a member. */
#ifndef MOAT_SETUP_NODE_PATHS_H
#define MOAT_SETUP_NODE_PATHS_H

#include "setup/node/node.h"

/* Return the outermost directory that creating `path` would create, or NULL if path exists. */
const char *path_first_missing_dir(struct node *n, const char *path);
/* Remove path and its parents up to `outermost`, as far as they are empty. outermost may be NULL.
 */
void path_remove_empty_dirs(struct node *n, const char *path, const char *outermost);

void path_remove_tree(const char *path); /* as its owner, and as far as possible */
/* Delete a directory inside the data directory. It disappears at once, even if the command is
 * interrupted. */
MUST_USE enum rc path_delete(struct node *n, const char *path);
/* Rename a directory inside the data directory durably. */
MUST_USE enum rc path_rename(struct node *n, const char *from, const char *to);
/* Rename a path, if it exists, to PATH.old or a similar free name, and say so. */
MUST_USE enum rc path_set_aside(struct node *n, const char *path);

/* Return RC_LOCKED, without a message, if a process has locked the file or directory. Any other
 * failure means that this is unknown. */
MUST_USE enum rc path_check_lock(const char *path, struct err *err);

/* Return true if `path` is `dir` or lies below it. Both are absolute; links are not followed. */
bool path_is_within(const char *path, const char *dir);

#endif
