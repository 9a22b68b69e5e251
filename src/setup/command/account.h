/* account - lets root access files as the account that owns them.
 *
 * A service's account can put symbolic links into its own directories. Root therefore works in
 * those directories only with that account's rights. */
#ifndef MOAT_SETUP_COMMAND_ACCOUNT_H
#define MOAT_SETUP_COMMAND_ACCOUNT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <stdbool.h>
#include <sys/types.h>

struct setup;
struct stat;

struct account { /* {0} is the caller's own account, for which nothing is switched */
    uid_t uid;
    gid_t gid;
    const char *name;
    const char *home;
};

/* Look up an account by its name or number. The results are those of os_account_find. */
MUST_USE enum rc account_look_up(struct setup *s, const char *name, struct account *out,
                                 struct err *err);
/* Return a service's account if the caller is root and can switch to it, and otherwise {0}. */
struct account account_for_service(struct setup *s, const char *name);
/* Return the owner of a path if the caller is root, and otherwise {0}. */
struct account account_owning(const char *path);
/* Like account_owning, for a result of lstat. */
struct account account_of(const struct stat *st);
/* Fail if an account other than the owner, root or the user of sudo owns a directory or a link on
 * the way to a path. That account could lead the owner to files of its choice at any time. */
MUST_USE enum rc account_check_path(const struct account *owner, const char *path, struct err *err);

/* Return whether the caller can switch to the account. Root of a user namespace, or without
 * CAP_SETUID, cannot. */
bool account_can_enter(const struct account *a);
/* Make the account the effective user, until account_leave. For a lasting switch, see separate.h.
 */
void account_enter(const struct account *a);
void account_leave(const struct account *a);

/* Create a directory with mode 0700 if it is missing, and give it to the account. */
MUST_USE enum rc account_make_dir(const struct account *a, const char *path, struct err *err);

#endif
