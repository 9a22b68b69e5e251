/* account - the system's databases of accounts and groups.
 *
 * Any thread may call these functions. They may block, because a database can be on the network;
 * see also core/os/nss.h. RC_NOT_FOUND means that there is no such entry. Any other failure means
 * that the lookup failed, so the entry may exist. */
#ifndef MOAT_CORE_OS_ACCOUNT_H
#define MOAT_CORE_OS_ACCOUNT_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

struct os_account { /* {0} is empty */
    uid_t uid;
    gid_t gid;
    char *name;
    char *home;
    char *shell;
};

MUST_USE enum rc os_account_find(const char *name, struct os_account *out, struct err *err);
MUST_USE enum rc os_account_find_uid(uid_t uid, struct os_account *out, struct err *err);
void os_account_fini(struct os_account *a);

/* Store the account's groups, including the primary one. Returns their number, or 0 if there are
 * more than `max`. */
size_t os_account_groups(const struct os_account *a, gid_t *out, size_t max);
/* Return the expiry from shadow(5) in Unix seconds; 0 if there is none, or it is not readable. */
uint64_t os_account_expiry_s(const struct os_account *a);
/* Append the names of all accounts that the system can enumerate, each NUL-terminated. */
void os_account_names(struct buf *out);

/* The caller frees *name. On failure, errno has the cause. */
MUST_USE enum rc os_group_name(gid_t gid, char **name);
/* Return true if the group does not exist, and false if it does or the lookup fails. */
bool os_group_is_absent(const char *name);
/* Return true if the group has a member, lists nobody but `owner`, and is the primary group of no
 * account but `user`. A group without members usually belongs to a setgid program. */
bool os_group_is_private(gid_t gid, uid_t owner, uid_t user);

#endif
