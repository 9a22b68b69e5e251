/* auth - users, roles and permissions: the replicated part of etcd's auth store.
 *
 * Only log entries change this data, with etcd's checks in etcd's order (server/auth/store.go), so
 * all members agree. Every change except enabling authentication increments the auth revision. A
 * request that was authorized under an older revision is rejected when it is applied. While
 * authentication is disabled, everything is allowed.
 *
 * An entry's header names the user. The permission is checked before a request is proposed, so that
 * a denied request creates no entry, and again when the entry is applied. */
#ifndef MOAT_DB_STATE_AUTH_H
#define MOAT_DB_STATE_AUTH_H

#include "db/authz/simple_token.h"
#include "wire/etcd.h"
#include "wire/status.h"

struct auth;
struct lease;
struct state;

/* The user who made a request, and the auth revision at which the user was authenticated. {0} means
 * no user. The name is borrowed. */
struct auth_who {
    struct slice user;
    uint64_t revision;
};

/* A caller's credentials, in a form that a member can pass on without consulting its own auth
 * store, which may be outdated. */
struct auth_caller {
    /* From a JWT, or from a certificate with the revision AUTH_ANY_REVISION; otherwise {0}. */
    struct auth_who who;
    uint64_t token_index; /* the log index in a simple token; 0 if there is no such token */
    uint8_t token_digest[SIMPLE_TOKEN_DIGEST_LEN];
};

#define AUTH_ANY_REVISION UINT64_MAX

enum auth_need {
    AUTH_NOTHING,
    AUTH_READ,  /* read permission for a key or range */
    AUTH_WRITE, /* write permission for a key or range */
    AUTH_LOGIN, /* any authenticated caller; with `tenants`, only an existing user */
    AUTH_OWNER, /* the lease's owner; occurs only in a denial */
    AUTH_ROOT,  /* the root role */
    /* The root role, or the reserved role for the task (wire/admin_roles.h). */
    AUTH_SNAPSHOT,
    AUTH_COMPACT,
    AUTH_INSPECT
};

/* The missing permission, used to explain a denial. The slices borrow from the request. */
struct auth_denial {
    enum auth_need need;
    struct slice user;
    struct slice key;
    struct slice range_end; /* in etcd's range notation */
    /* The key is attached to a lease and was not named in the request, so it must not be shown to
     * the caller. */
    bool leased;
};

/* Return the reserved role that satisfies `need` instead of root, or NULL if there is none. */
const char *auth_admin_role(enum auth_need need);

struct auth *state_auth(struct state *s);
bool auth_is_enabled(const struct auth *a);
bool auth_has_user(const struct auth *a, struct slice name);
uint64_t auth_revision(const struct auth *a);

/* Return the approximate memory use of users and roles. */
size_t auth_bytes(const struct auth *a);

/* Check that the user has a permission. key and range_end apply to AUTH_READ and AUTH_WRITE.
 * Returns ETCD_OK or one of etcd's errors: USER_EMPTY (no user), AUTH_OLD_REVISION, USER_NOT_FOUND
 * or PERMISSION_DENIED. `why` receives the missing permission. */
MUST_USE enum etcd_error auth_may(struct auth *a, const struct auth_who *who, enum auth_need need,
                                  struct slice key, struct slice range_end,
                                  struct auth_denial *why);

/* With `tenants` (db/state/limits.h), check that the user is the lease's owner or root, or that the
 * lease has no owner. l may be NULL. */
MUST_USE enum etcd_error auth_may_know_lease(struct auth *a, const struct auth_who *who,
                                             const struct lease *l, struct auth_denial *why);

/* Check auth_may_know_lease, and that the user has the permission for every key attached to the
 * lease. Root always has it. NULL is treated as a lease without keys. */
MUST_USE enum etcd_error auth_may_lease(struct auth *a, const struct auth_who *who,
                                        enum auth_need need, struct lease *l,
                                        struct auth_denial *why);

/* Identify the caller, and check that it may renew the lease, which may be NULL. Fails as
 * auth_may_lease does, or with INVALID_AUTH_TOKEN. */
MUST_USE enum etcd_error auth_may_renew(struct auth *a, const struct auth_caller *caller,
                                        struct lease *l);

/* Decode a request and check that the user may execute it now. field is the request's enum
 * raft_request_field. */
MUST_USE enum etcd_error auth_authorize(struct state *s, const struct auth_who *who, uint32_t field,
                                        struct slice request, struct auth_denial *why);

/* Check that the user may execute a read-only transaction, which does not go through the log. */
MUST_USE enum etcd_error auth_authorize_txn(struct state *s, const struct auth_who *who,
                                            const struct pb_txn_request *r,
                                            struct auth_denial *why);

/* Find the user of a simple token. Returns false if the token is unknown. The name is valid until
 * the next entry is applied. */
MUST_USE bool auth_find_token(struct auth *a, struct slice token, struct auth_who *out);

/* Get a user's password hash, which is valid until the next entry is applied. Fails with
 * AUTH_NOT_ENABLED, AUTH_FAILED (no such user) or NO_PASSWORD_USER. */
MUST_USE enum etcd_error auth_password_of(const struct auth *a, struct slice user,
                                          struct slice *hash);

#endif
