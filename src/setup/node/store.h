/* store - examines and moves what a new member finds in its data directory. */
#ifndef MOAT_SETUP_NODE_STORE_H
#define MOAT_SETUP_NODE_STORE_H

#include "server/datadir/inspect.h"
#include "setup/node/node.h"

enum store_state {
    STORE_NONE,
    STORE_UNWRITTEN, /* a single server has run here, and no client has written to it */
    STORE_WRITTEN,
    STORE_RUNNING, /* a server is using it */
};

/* Return DATA/moat, the directory that holds all of the member's data. */
const char *store_home(struct node *n);
bool store_exists(struct node *n);

/* Examine the data directory without changing it. Fails for data that cannot be read. */
MUST_USE enum rc store_examine(struct node *n, enum store_state *out);
MUST_USE enum rc store_examine_dir(const char *data, const char *wal, enum store_state *out,
                                   struct err *err);

/* Read the membership and the authentication setting of the stopped server's data. */
struct inspect_summary store_summarize(struct node *n);

/* Return the path of a file in store_home that a server has not created for a new store, or NULL.
 */
const char *store_find_other_file(struct node *n);

bool store_is_in_use(struct node *n); /* by a server; also true if that is unknown */
/* Give the server of a killed command some time to exit. Returns false if it still runs. */
bool store_await_unlocked(struct node *n);

/* Return the outermost directory that creating `path` would create, or NULL if path exists. */
const char *store_first_missing_dir(struct node *n, const char *path);
/* Remove path and its parents up to `outermost`, as far as they are empty. outermost may be NULL.
 */
void store_remove_empty_dirs(struct node *n, const char *path, const char *outermost);

void store_remove_tree(const char *path); /* as its owner, and as far as possible */
/* Delete a directory inside the data directory. It disappears at once, even if the command is
 * interrupted. */
MUST_USE enum rc store_delete(struct node *n, const char *path);
/* Rename a directory inside the data directory durably. */
MUST_USE enum rc store_rename(struct node *n, const char *from, const char *to);
/* Rename a path, if it exists, to PATH.old or a similar free name, and say so. */
MUST_USE enum rc store_set_aside(struct node *n, const char *path);

/* Return RC_LOCKED, without a message, if a process has locked the file or directory. Any other
 * failure means that this is unknown. */
MUST_USE enum rc store_check_lock(const char *path, struct err *err);

#endif
