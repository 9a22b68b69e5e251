/* accounts - where the v2 API's users, roles and switch are stored: in the store's second root.
 *
 *   /users/NAME, /roles/NAME   JSON (server/v2/record.h); the role root is not stored
 *   /enabled                   "true": v2's authentication is on
 *                              "opened": … since v3's root has opened the v2 API
 *
 * What is found borrows until the next entry is applied. */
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

/* The path of a user or role, in the arena; empty if none can have that name. */
struct slice v2_accounts_path(const char *dir, struct slice name, struct arena *arena);

/* The JSON of a role; empty: there is none. */
struct slice v2_accounts_role_json(const struct v2_store *s, struct slice name,
                                   struct arena *arena);
MUST_USE bool v2_accounts_role(const struct v2_store *s, struct slice name, struct arena *arena,
                               struct v2_role *out);
MUST_USE bool v2_accounts_user(const struct v2_store *s, struct slice name, struct arena *arena,
                               struct v2_user *out);
bool v2_accounts_have_root(const struct v2_store *s); /* the user */

size_t v2_accounts_bytes(struct v2_store *s); /* that all users and roles take, roughly */

#endif
