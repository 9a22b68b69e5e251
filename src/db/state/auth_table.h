/* auth_table - an in-memory table of users or of roles, indexed by name. It also queues its changes
 * for the database.
 *
 * A record holds both the encoded message (authpb.User or authpb.Role) and the decoded one, so the
 * bytes that are stored, exported and compared between members are in etcd's format. A change
 * replaces the whole record. The database key is a number local to this member, because a name may
 * be longer than a key (docs/internals/formats/store.md). */
#ifndef MOAT_DB_STATE_AUTH_TABLE_H
#define MOAT_DB_STATE_AUTH_TABLE_H

#include "db/authz/range_set.h"
#include "db/state/account.h"
#include "db/state/auth.h"
#include "db/state/pending.h"
#include "wire/etcd.h"

struct auth_record {
    uint64_t id;
    struct slice name; /* points into `bytes` */
    struct buf bytes;  /* the encoded message */
    struct arena arena;
    union {
        struct pb_user user;
        struct pb_role role;
    };
    /* A user's merged permissions. known_at is the value of auth.changes when they were computed,
     * or 0 if they were not. */
    struct range_set read;
    struct range_set write;
    uint64_t known_at;
    struct account account; /* of a user; not replicated */
};

struct auth_table {
    enum table table; /* TABLE_AUTH_USER or TABLE_AUTH_ROLE */
    struct pending *pending;
    struct auth_record **v; /* sorted by name */
    size_t n;
    size_t cap;
    size_t bytes; /* approximate memory use */
    uint64_t last_id;
    size_t recent; /* where auth_table_find_again looks first; may be out of date */
};

const struct auth_table *auth_users(const struct auth *a);
const struct auth_table *auth_roles(const struct auth *a);
/* Check that a permission, which may be NULL, can be granted. */
enum etcd_error auth_check_permission(const struct pb_permission *perm);

void auth_table_fini(struct auth_table *t);
/* Load the table from the database. Returns RC_CORRUPT if the stored rows are damaged. */
MUST_USE enum rc auth_table_load(struct auth_table *t, struct storage *storage);

/* Return the record with this name, or NULL. The pointer is valid until that record is replaced or
 * deleted. */
struct auth_record *auth_table_find(const struct auth_table *t, struct slice name);
/* Like auth_table_find, but takes O(1) if the previous call had the same name. One write looks up
 * its user several times. */
struct auth_record *auth_table_find_again(struct auth_table *t, struct slice name);
/* Add a struct pb_user or struct pb_role, or replace the record with the same name. The message may
 * borrow from the record that it replaces. */
void auth_table_put(struct auth_table *t, const void *message);
void auth_table_delete(struct auth_table *t, struct slice name); /* the record must exist */
/* Sort the permissions of each role in the table by key, range end and type. */
void auth_table_sort_permissions(struct auth_table *t);

#endif
