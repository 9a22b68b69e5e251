/* state - a cluster's users, roles and limits at one moment, as the server stores them.
 *
 * Nothing here does I/O; access/cluster/read.h fills the state from a server. */
#ifndef MOAT_ACCESS_CLUSTER_STATE_H
#define MOAT_ACCESS_CLUSTER_STATE_H

#include "access/rights/model.h"
#include "core/text/fields.h"
#include "wire/etcd.h"

#define ACCESS_ROOT SLICE_LIT("root") /* the name of a user and of a role */

struct access_role {
    struct slice name;
    struct pb_permission *perms; /* a range can be listed more than once */
    size_t perms_n;
};

struct access_account {
    struct slice name;
    struct slice *roles; /* the role root need not exist */
    size_t roles_n;
    bool enrolled; /* the cluster publishes a certificate for this user (wire/mailbox.h) */
};

enum access_server {
    ACCESS_SERVER_ETCD,
    ACCESS_SERVER_OLD_MOAT, /* 0.2 or older, which has neither limits nor the roles of `may:` */
    ACCESS_SERVER_MOAT,
};

/* {0} is an empty etcd with authentication disabled. */
struct access_cluster {
    enum access_server server;
    bool auth_enabled;
    uint64_t auth_revision;       /* 0 for etcd 3.4, which does not report it */
    struct access_account *users; /* sorted by name */
    size_t users_n;
    struct access_role *roles; /* sorted by name */
    size_t roles_n;
    const struct pb_member *members;
    size_t members_n;
    struct texts proxies; /* set only by access/cluster/proxies.h */
    struct pb_limits_document limits;
    uint64_t limits_version;
    uint64_t level; /* the feature level; 0 unless the server is ACCESS_SERVER_MOAT */
    struct arena arena;
};

void access_cluster_fini(struct access_cluster *c);

/* These return NULL if the name does not exist. */
struct access_account *access_cluster_user(const struct access_cluster *c, struct slice name);
struct access_role *access_cluster_role(const struct access_cluster *c, struct slice name);
bool access_account_has_role(const struct access_account *u, struct slice role);

/* Return the role that gives an entry of `may:`. */
struct slice access_may_role(enum access_may what);

/* Convert a permission as this server interprets it. Returns false if it allows nothing. */
MUST_USE bool access_cluster_grant(const struct access_cluster *c, const struct pb_permission *p,
                                   struct arena *a, struct access_grant *out);

/* Return the rights and limits of all users. They are in force only if c->auth_enabled is set. The
 * model borrows from c and from the arena. */
struct access_model access_cluster_model(const struct access_cluster *c, struct arena *a);

/* Return true if both have the same users, roles and authentication switch. */
bool access_cluster_same_rights(const struct access_cluster *x, const struct access_cluster *y);

#endif
