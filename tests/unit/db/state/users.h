/* users - and roles for tests, made by entries. */
#ifndef MOAT_TESTS_STATE_USERS_H
#define MOAT_TESTS_STATE_USERS_H

#include "lab.h"
#include "wire/etcd.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* In base64; what it is a hash of does not matter here. */
#define USERS_HASH "JDJhJDEw"

/* The request is built in place: users_ok(&l, "root", USER_DELETE, user_delete, .name = …). */
#define users_do(l, who, FIELD, message, ...)                                                      \
    lab_apply_as(l, who, RAFT_REQUEST_AUTH_##FIELD, &wire_auth_##message##_request,                \
                 &(const struct pb_auth_##message##_request){__VA_ARGS__})
#define users_ok(...) assert_int_equal(users_do(__VA_ARGS__), ETCD_OK)

static inline void users_user(struct lab *l, const char *who, const char *name)
{
    users_ok(l, who, USER_ADD, user_add, .name = slice_str(name),
             .hashed_password = SLICE_LIT(USERS_HASH));
}

static inline void users_grant(struct lab *l, const char *who, const char *user, const char *role)
{
    users_ok(l, who, USER_GRANT_ROLE, user_grant_role, .user = slice_str(user),
             .role = slice_str(role));
}

static inline void users_permit(struct lab *l, const char *who, const char *role, int32_t type,
                                struct slice key, struct slice range_end)
{
    struct pb_permission perm = {.perm_type = type, .key = key, .range_end = range_end};
    users_ok(l, who, ROLE_GRANT_PERMISSION, role_grant_permission, .name = slice_str(role),
             .perm = &perm);
}

static inline void users_role(struct lab *l, const char *who, const char *role)
{
    users_ok(l, who, ROLE_ADD, role_add, .name = slice_str(role));
}

/* root; alice, who reads public/ and writes inbox/. Authentication is on. */
static inline void users_enable_auth(struct lab *l)
{
    users_user(l, NULL, "root");
    users_grant(l, NULL, "root", "root");
    users_user(l, NULL, "alice");
    users_role(l, NULL, "guest");
    users_permit(l, NULL, "guest", PB_PERMISSION_TYPE_READ, SLICE_LIT("public/"),
                 SLICE_LIT("public0"));
    users_permit(l, NULL, "guest", PB_PERMISSION_TYPE_WRITE, SLICE_LIT("inbox/"),
                 SLICE_LIT("inbox0"));
    users_grant(l, NULL, "alice", "guest");
    users_ok(l, NULL, ENABLE, enable, 0);
}

#endif
