#include "setup/authority/accounts.h"

#include "core/base/mem.h"
#include "etcd/client/calls.h"
#include "setup/authority/authority.h"
#include "wire/admin_roles.h"
#include "wire/mailbox.h"

#define ROOT "root"

/* A role with the user's own name might exist already, and belong to other users too. */
static char *role_of(const char *user)
{
    return mem_printf("moat-user-%s", user);
}

static enum rc add_user(struct calls *c, const char *user, const char *role)
{
    struct pb_user_add_options options = {.no_password = true};
    const struct pb_auth_user_add_request add = {.name = slice_str(user), .options = &options};
    const struct pb_auth_user_grant_role_request grant = {slice_str(user), slice_str(role)};
    enum rc rc = calls_ensure(c, METHOD_ROLE_ADD, &(struct pb_auth_role_add_request){grant.role},
                              ETCD_ROLE_ALREADY_EXIST);
    if (rc == RC_OK)
        rc = calls_ensure(c, METHOD_USER_ADD, &add, ETCD_USER_ALREADY_EXIST);
    return rc == RC_OK ? calls_run(c, METHOD_USER_GRANT_ROLE, &grant, NULL) : rc;
}

enum rc accounts_enable_auth(struct client *client, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc = add_user(&c, ROOT, ROOT);
    if (rc == RC_OK)
        rc = add_user(&c, AUTHORITY_USER, ROOT);
    if (rc == RC_OK)
        rc = calls_run(&c, METHOD_AUTH_ENABLE, &(struct pb_auth_enable_request){0}, NULL);
    return calls_explain(&c, rc, "enable authentication", err);
}

static struct pb_permission permission_of(struct arena *arena, const char *pattern, int32_t type)
{
    struct pb_permission p = {.perm_type = type, .key = slice_str(pattern)};
    if (!slice_has_suffix(p.key, SLICE_LIT("*")))
        return p;
    p.key.n--;
    p.range_end = calls_prefix_end(arena, p.key);
    if (p.key.n == 0)
        p.key = SLICE_LIT("\0"); /* the lowest key */
    return p;
}

/* A grant replaces the role's permission on the same range, so it must not take writing away. */
static enum rc grant(struct calls *c, const char *role, const struct pb_auth_role_get_response *has,
                     const char *pattern, int32_t type)
{
    struct pb_permission p = permission_of(&c->arena, pattern, type);
    for (size_t i = 0; i < has->perm_n; i++) {
        const struct pb_permission *old = &has->perm[i];
        if (slice_eq(old->key, p.key) && slice_eq(old->range_end, p.range_end) &&
            old->perm_type != PB_PERMISSION_TYPE_READ)
            p.perm_type = PB_PERMISSION_TYPE_READWRITE;
    }
    const struct pb_auth_role_grant_permission_request r = {slice_str(role), &p};
    return calls_run(c, METHOD_ROLE_GRANT_PERMISSION, &r, NULL);
}

const char *accounts_task_role(const char *task)
{
    static const char *const roles[][2] = {{"snapshot", ADMIN_ROLE_SNAPSHOT},
                                           {"compact", ADMIN_ROLE_COMPACT},
                                           {"inspect", ADMIN_ROLE_INSPECT}};
    for (size_t i = 0; i < ARRAY_LEN(roles); i++)
        if (strcmp(task, roles[i][0]) == 0)
            return roles[i][1];
    return NULL;
}

static enum rc add_with_rights(struct calls *c, const char *user,
                               const struct accounts_rights *rights)
{
    AUTO(mem_free_at) char *role = role_of(user);
    AUTO(mem_free_at) char *renewed = mem_printf(MAILBOX_CERT_PREFIX "%s", user);
    struct pb_auth_role_get_response has = {0};
    enum rc rc = add_user(c, user, role);
    if (rc == RC_OK)
        rc = calls_run(c, METHOD_ROLE_GET, &(struct pb_auth_role_get_request){slice_str(role)},
                       &has);
    if (rc == RC_OK && !slice_has_prefix(slice_str(user), SLICE_LIT(ACCOUNTS_INVITATION_PREFIX)))
        rc = grant(c, role, &has, renewed, PB_PERMISSION_TYPE_READ);
    for (size_t i = 0; i < rights->read.n && rc == RC_OK; i++)
        rc = grant(c, role, &has, rights->read.v[i], PB_PERMISSION_TYPE_READ);
    for (size_t i = 0; i < rights->write.n && rc == RC_OK; i++)
        rc = grant(c, role, &has, rights->write.v[i], PB_PERMISSION_TYPE_READWRITE);
    for (size_t i = 0; i < rights->may.n && rc == RC_OK; i++) {
        const char *reserved = accounts_task_role(rights->may.v[i]);
        if (reserved) /* a task that only a later release knows grants nothing */
            rc = add_user(c, user, reserved);
    }
    return rc;
}

enum rc accounts_add(struct client *client, const char *user, const struct accounts_rights *rights,
                     struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    AUTO(mem_free_at) char *action = mem_printf("create the user %s", user);
    enum rc rc = rights->root ? add_user(&c, user, ROOT) : add_with_rights(&c, user, rights);
    return calls_explain(&c, rc, action, err);
}

/* `moat access apply` may have given the user's own role another number, and an operator may have
 * replaced it. Returns an empty name for a user that has no role, or has the role root. */
static struct slice choose_role(const struct pb_auth_user_get_response *user)
{
    struct slice role = {0};
    for (size_t i = 0; i < user->roles_n; i++) {
        if (slice_is(user->roles[i], ROOT))
            return (struct slice){0};
        if (i == 0 || slice_has_prefix(user->roles[i], SLICE_LIT("moat-user-")))
            role = user->roles[i];
    }
    return role;
}

enum rc accounts_lend_key(struct calls *c, const char *user, const char *key, bool lend)
{
    struct pb_permission p = permission_of(&c->arena, key, PB_PERMISSION_TYPE_READWRITE);
    struct pb_auth_user_get_response found = {0};
    struct pb_auth_role_get_response has = {0};
    bool lent = false;
    enum rc rc =
        calls_run(c, METHOD_USER_GET, &(struct pb_auth_user_get_request){slice_str(user)}, &found);
    const struct slice role = choose_role(&found);
    if (role.n > 0)
        rc = calls_run(c, METHOD_ROLE_GET, &(struct pb_auth_role_get_request){role}, &has);
    for (size_t i = 0; i < has.perm_n; i++)
        lent = lent || slice_eq(has.perm[i].key, p.key);
    if (rc == RC_OK && role.n > 0 && lend && !lent)
        rc = calls_run(c, METHOD_ROLE_GRANT_PERMISSION,
                       &(struct pb_auth_role_grant_permission_request){role, &p}, NULL);
    else if (rc == RC_OK && !lend && lent)
        rc = calls_run(c, METHOD_ROLE_REVOKE_PERMISSION,
                       &(struct pb_auth_role_revoke_permission_request){role, p.key}, NULL);
    return rc == RC_INVALID ? RC_OK : rc;
}

enum rc accounts_remove(struct client *client, const char *user, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    AUTO(mem_free_at) char *action = mem_printf("delete the user %s", user);
    AUTO(mem_free_at) char *role = role_of(user);
    enum rc rc =
        calls_ensure(&c, METHOD_USER_DELETE, &(struct pb_auth_user_delete_request){slice_str(user)},
                     ETCD_USER_NOT_FOUND);
    if (rc == RC_OK)
        rc = calls_ensure(&c, METHOD_ROLE_DELETE,
                          &(struct pb_auth_role_delete_request){slice_str(role)},
                          ETCD_ROLE_NOT_FOUND);
    return calls_explain(&c, rc, action, err);
}

static enum rc has_role(struct calls *c, struct slice user, const char *role, bool *out)
{
    struct pb_auth_user_get_response has = {0};
    enum rc rc = calls_run(c, METHOD_USER_GET, &(struct pb_auth_user_get_request){user}, &has);
    *out = false;
    for (size_t i = 0; rc == RC_OK && i < has.roles_n; i++)
        *out = *out || slice_is(has.roles[i], role);
    return rc == RC_INVALID && calls_failed_with(c, ETCD_USER_NOT_FOUND) ? RC_OK : rc;
}

enum rc accounts_is_root(struct client *client, const char *user, bool *out, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc = has_role(&c, slice_str(user), ROOT, out);
    return calls_explain(&c, rc, "read the cluster's users", err);
}

enum rc accounts_clear_role(struct client *client, const char *user, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    AUTO(mem_free_at) char *role = role_of(user);
    struct pb_auth_user_list_response all = {0};
    enum rc rc =
        calls_run(&c, METHOD_ROLE_GET, &(struct pb_auth_role_get_request){slice_str(role)}, NULL);
    if (rc == RC_INVALID && calls_failed_with(&c, ETCD_ROLE_NOT_FOUND))
        return RC_OK;
    if (rc == RC_OK)
        rc = calls_run(&c, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0}, &all);
    for (size_t i = 0; rc == RC_OK && i < all.users_n; i++) {
        bool shared = false;
        rc = has_role(&c, all.users[i], role, &shared);
        if (shared)
            return err_set(err, RC_EXISTS,
                           "the new user %s would get the existing role %s, which the user %s has: "
                           "choose another user name, or first run: moat ctl role delete %s",
                           user, role, arena_string(&c.arena, all.users[i]), role);
    }
    if (rc == RC_OK)
        rc = calls_ensure(&c, METHOD_ROLE_DELETE,
                          &(struct pb_auth_role_delete_request){slice_str(role)},
                          ETCD_ROLE_NOT_FOUND);
    return calls_explain(&c, rc, "delete the role of an earlier user", err);
}

enum rc accounts_find(struct client *client, const char *user, bool *exists, struct err *err)
{
    AUTO(calls_fini) struct calls c = {.client = client, .retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc =
        calls_run(&c, METHOD_USER_GET, &(struct pb_auth_user_get_request){slice_str(user)}, NULL);
    *exists = rc == RC_OK;
    if (rc == RC_INVALID && calls_failed_with(&c, ETCD_USER_NOT_FOUND))
        return RC_OK;
    return calls_explain(&c, rc, "read the cluster's users", err);
}

static bool is_token_user(const char *user)
{
    const size_t n = strlen(ACCOUNTS_INVITATION_PREFIX);
    return strncmp(user, ACCOUNTS_INVITATION_PREFIX, n) == 0 &&
           strspn(user + n, "0123456789abcdef") == TOKEN_ID_LEN && !user[n + TOKEN_ID_LEN];
}

enum rc accounts_remove_tokens(struct calls *c, struct texts others, struct err *err)
{
    struct pb_auth_user_list_response all = {0};
    enum rc rc = calls_delete(c, MAILBOX_INVITE_PREFIX, true);
    if (rc == RC_OK)
        rc = calls_run(c, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0}, &all);
    for (size_t i = 0; i < all.users_n && rc == RC_OK; i++) {
        const char *user = arena_string(&c->arena, all.users[i]);
        if (is_token_user(user) || texts_contain(others, user))
            rc = accounts_remove(c->client, user, err);
    }
    return calls_explain(c, rc, "delete the tokens' users", err);
}
