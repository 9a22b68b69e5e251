/* auth - users, roles and permissions: the replicated part of etcd's auth store.
 *
 * Only log entries change them, with etcd's checks in etcd's order (server/auth/store.go), so all
 * members agree. Each change except enabling increases the auth revision. A request that was
 * checked under an older revision is refused when it is applied. While authentication is off
 * everything is allowed.
 *
 * An entry's header names the user. The permission is checked before a request is proposed, so that
 * a refused one costs no entry, and again when it is applied. */
#ifndef MOAT_DB_STATE_AUTH_H
#define MOAT_DB_STATE_AUTH_H

#include "wire/etcd.h"
#include "wire/status.h"

struct auth;
struct lease;
struct state;

/* The user behind a request, and the auth revision under which the user was identified; {0}:
 * nobody. Borrows. */
struct auth_who {
    struct slice user;
    uint64_t revision;
};

enum auth_need {
    AUTH_NOTHING,
    AUTH_READ,  /* of a key or range */
    AUTH_WRITE, /* likewise */
    AUTH_LOGIN, /* a login */
    AUTH_ROOT   /* the role root */
};

/* The missing permission, to explain a refusal; borrows from the request. */
struct auth_denial {
    enum auth_need need;
    struct slice user;
    struct slice key;
    struct slice range_end; /* etcd's notation, as in a request */
};

struct auth *state_auth(struct state *s);
bool auth_is_enabled(const struct auth *a);
uint64_t auth_revision(const struct auth *a);

/* The memory that users and roles take, roughly. */
size_t auth_bytes(const struct auth *a);

/* May the user do this? key and range_end are for AUTH_READ and AUTH_WRITE. ETCD_OK, or etcd's
 * error: USER_EMPTY (nobody), AUTH_OLD_REVISION, USER_NOT_FOUND, PERMISSION_DENIED; why gets the
 * missing permission. */
MUST_USE enum etcd_error auth_may(struct auth *a, const struct auth_who *who, enum auth_need need,
                                  struct slice key, struct slice range_end,
                                  struct auth_denial *why);

/* May the user do this with every key of the lease? Root always may. NULL is a lease without
 * keys. */
MUST_USE enum etcd_error auth_may_lease(struct auth *a, const struct auth_who *who,
                                        enum auth_need need, struct lease *l,
                                        struct auth_denial *why);

/* May the user have this request of an entry (enum raft_request_field) carried out now? It decodes
 * the request. */
MUST_USE enum etcd_error auth_authorize(struct state *s, const struct auth_who *who, uint32_t field,
                                        struct slice request, struct auth_denial *why);

/* The same for a transaction that only reads, and is in no entry. */
MUST_USE enum etcd_error auth_authorize_txn(struct state *s, const struct auth_who *who,
                                            const struct pb_txn_request *r,
                                            struct auth_denial *why);

/* Find the user of a simple token. The name borrows until the next entry is applied. False: unknown
 * token. */
MUST_USE bool auth_find_token(struct auth *a, struct slice token, struct auth_who *out);

/* The hash that a login's password must match, borrowed until the next entry is applied.
 * AUTH_NOT_ENABLED, AUTH_FAILED (no such user), NO_PASSWORD_USER. */
MUST_USE enum etcd_error auth_password_of(const struct auth *a, struct slice user,
                                          struct slice *hash);

#endif
