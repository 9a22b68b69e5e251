/* user_members - the members that an ordinary user has set up on this machine without --dir. */
#ifndef MOAT_SETUP_NODE_USER_MEMBERS_H
#define MOAT_SETUP_NODE_USER_MEMBERS_H

#include "setup/command/setup.h"
#include "setup/node/plan.h"

struct user_member {
    const char *dir_name; /* the name of its directory, for node_open */
    const char *dir;
    struct plan plan;
};

struct user_members {
    struct user_member *v; /* in the setup's arena */
    size_t n;
    int lock;
};

/* List the account's members; there are none for root and with --dir. Until user_members_close,
 * other commands of the account wait here, so that no two choose the same name or ports. */
MUST_USE enum rc user_members_open(struct user_members *all, struct setup *s);
void user_members_close(struct user_members *all); /* the list stays valid */
/* List the members without keeping the lock, and without creating their parent directory. */
MUST_USE enum rc user_members_list(struct user_members *all, struct setup *s);

/* Return the member that was set up with this invitation, or by `moat init` for "". */
const struct user_member *user_members_find(const struct user_members *all, const char *invitation);

/* Return true if a `moat init` or `moat join` is running in the member's directory. */
bool user_members_is_running(const struct user_member *b);

/* Fail if a new server is about to use a directory that holds a member: the member's own directory,
 * or its account's home directory, which is the volume of the container image. */
MUST_USE enum rc user_members_check_new_data_dir(const char *data_dir, struct err *err);

/* List the configured members that the flags can mean, also for root and with --dir. */
MUST_USE enum rc user_members_select(struct setup *s, struct user_members *all);

#endif
