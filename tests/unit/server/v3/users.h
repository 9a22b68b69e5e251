/* users - those for the tests of api: root, and alice, who reads public/. */
#ifndef MOAT_TESTS_API_USERS_H
#define MOAT_TESTS_API_USERS_H

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define AUTH "/etcdserverpb.Auth/"

#define users_ok(l, method, message, ...)                                                          \
    caller_message(lab_call(l, AUTH method, &wire_auth_##message##_request,                        \
                            &(const struct pb_auth_##message##_request){__VA_ARGS__}))

/* Add the users, and enable authentication. */
static inline void users_enable_auth(struct lab *l)
{
    struct pb_permission perm = {.key = SLICE_LIT("public/"), .range_end = SLICE_LIT("public0")};
    users_ok(l, "UserAdd", user_add, .name = SLICE_LIT("root"), .password = SLICE_LIT("root-pw"));
    users_ok(l, "UserGrantRole", user_grant_role, .user = SLICE_LIT("root"),
             .role = SLICE_LIT("root"));
    users_ok(l, "UserAdd", user_add, .name = SLICE_LIT("alice"), .password = SLICE_LIT("alice-pw"));
    users_ok(l, "RoleAdd", role_add, .name = SLICE_LIT("reader"));
    users_ok(l, "RoleGrantPermission", role_grant_permission, .name = SLICE_LIT("reader"),
             .perm = &perm);
    users_ok(l, "UserGrantRole", user_grant_role, .user = SLICE_LIT("alice"),
             .role = SLICE_LIT("reader"));
    users_ok(l, "AuthEnable", enable, 0);
}

static inline struct caller_reply *users_authenticate(struct lab *l, const char *name,
                                                      const char *password)
{
    const struct pb_authenticate_request r = {slice_str(name), slice_str(password)};
    return lab_call(l, AUTH "Authenticate", &wire_authenticate_request, &r);
}

/* Log in: further calls are made as this user. */
static inline void users_log_in(struct lab *l, const char *name, const char *password)
{
    struct pb_authenticate_response got;
    free(l->own_token);
    l->token = l->own_token = NULL;
    lab_response(l, users_authenticate(l, name, password), &wire_authenticate_response, &got);
    l->own_token = malloc(got.token.n + 1);
    memcpy(l->own_token, got.token.p, got.token.n);
    l->own_token[got.token.n] = '\0';
    l->token = l->own_token;
}

static inline void users_close(struct lab *l)
{
    lab_close(l);
    free(l->own_token);
}

static inline void lab_put_ok(struct lab *l, const char *key)
{
    caller_message(lab_put(l, key, "v"));
}

#endif
