/* accounts - reads the v2 API's users and roles, and whether v2 authentication is enabled. This
 * data is stored in a separate tree of the v2 store (V2_ADMIN):
 *
 * - /users/NAME and /roles/NAME hold JSON (server/v2/record.h). The role "root" is not stored.
 * - /enabled is "true" if v2 authentication is on, or "opened" if a v3 root user has enabled it to
 * unblock the v2 API (server/v2/rights.h).
 *
 * Results point into the store and are valid until the next log entry is applied. */
#ifndef MOAT_SERVER_V2_ACCOUNTS_H
#define MOAT_SERVER_V2_ACCOUNTS_H

#include "db/v2store/store.h"
#include "server/v2/record.h"

#define V2_ACCOUNTS_USERS  "/users"
#define V2_ACCOUNTS_ROLES  "/roles"
#define V2_ACCOUNTS_SWITCH "/enabled"
#define V2_ACCOUNTS_ON     "true"
#define V2_ACCOUNTS_OPENED "opened"

enum v2_switch { V2_SWITCH_OFF, V2_SWITCH_ON, V2_SWITCH_OPENED };

enum v2_switch v2_accounts_switch(const struct v2_store *s);

/* Return the store path of a user or role, allocated in the arena. The result is empty if the name
 * is not valid. */
struct slice v2_accounts_path(const char *dir, struct slice name, struct arena *arena);

/* Return the JSON of a role, or an empty slice if the role does not exist. */
struct slice v2_accounts_role_json(const struct v2_store *s, struct slice name,
                                   struct arena *arena);
MUST_USE bool v2_accounts_role(const struct v2_store *s, struct slice name, struct arena *arena,
                               struct v2_role *out);
MUST_USE bool v2_accounts_user(const struct v2_store *s, struct slice name, struct arena *arena,
                               struct v2_user *out);
bool v2_accounts_have_root(const struct v2_store *s); /* true if the user root exists */

size_t v2_accounts_bytes(struct v2_store *s); /* approximate size of all users and roles */

#endif
