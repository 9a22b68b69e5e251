/* accounts - the users and roles that a cluster with invitations needs. All functions block, and
 * can be repeated after an interruption. */
#ifndef MOAT_SETUP_AUTHORITY_ACCOUNTS_H
#define MOAT_SETUP_AUTHORITY_ACCOUNTS_H

#include "core/text/fields.h"
#include "etcd/client/client.h"

/* The user of a token has this name, followed by the invitation's ID. */
#define ACCOUNTS_INVITATION_PREFIX "invite-"

/* Create the users root and AUTHORITY_USER, without passwords and with the role root, and enable
 * authentication. `moat init` calls this before the first member opens a port. */
MUST_USE enum rc accounts_enable_auth(struct client *c, struct err *err);

/* A pattern that ends in "*" is a prefix, and any other pattern is one key. */
struct accounts_rights {
    bool root;
    struct texts read;
    struct texts write; /* includes the right to read */
    struct texts may;   /* administrative tasks, such as "snapshot" */
};

/* Return the reserved role that allows an administrative task, or NULL for an unknown task. */
const char *accounts_task_role(const char *task);

/* Create a user without a password, unless it exists, and add the rights to those that it has. The
 * user may also read its renewed certificate. */
MUST_USE enum rc accounts_add(struct client *c, const char *user,
                              const struct accounts_rights *rights, struct err *err);

/* Give a user access to one more key, or take that back. A missing user is ignored. */
struct calls;
MUST_USE enum rc accounts_lend_key(struct calls *c, const char *user, const char *key, bool lend);

/* Delete a user and the role that accounts_add made for it. Either may be missing. */
MUST_USE enum rc accounts_remove(struct client *c, const char *user, struct err *err);
/* Delete the mailboxes and users of all tokens, and these other users. */
MUST_USE enum rc accounts_remove_tokens(struct calls *c, struct texts others, struct err *err);

/* Find out whether a user exists and has the role root. */
MUST_USE enum rc accounts_is_root(struct client *c, const char *user, bool *out, struct err *err);

/* For a user that does not exist: delete the role that a deleted user of that name has left.
 * Returns RC_EXISTS if another user has that role. */
MUST_USE enum rc accounts_clear_role(struct client *c, const char *user, struct err *err);

MUST_USE enum rc accounts_find(struct client *c, const char *user, bool *exists, struct err *err);

#endif
