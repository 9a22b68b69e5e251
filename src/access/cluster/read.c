#include "access/cluster/read.h"

#include "access/cluster/pipeline.h"
#include "core/base/compare.h"
#include "wire/mailbox.h"

#include <stdlib.h>

static bool is_unimplemented(const struct calls *c, enum rc rc)
{
    return rc != RC_OK && c->status.code == GRPC_UNIMPLEMENTED;
}

/* ---- Users and roles ---- */

struct getting {
    struct client *client;
    const struct access_cluster *state;
    struct pb_auth_user_get_response *users;
    struct pb_auth_role_get_response *roles;
};

/* The requests for all users are followed by those for all roles. */
static struct client_unary *begin_get(void *arg, size_t i, void **response)
{
    const struct getting *g = arg;
    if (i < g->state->users_n) {
        const struct pb_auth_user_get_request user = {g->state->users[i].name};
        *response = &g->users[i];
        return client_unary_begin(
            g->client, &(struct client_request){METHOD_USER_GET, &user, BLOCKING_FOREVER});
    }
    const struct pb_auth_role_get_request role = {g->state->roles[i - g->state->users_n].name};
    *response = &g->roles[i - g->state->users_n];
    return client_unary_begin(g->client,
                              &(struct client_request){METHOD_ROLE_GET, &role, BLOCKING_FOREVER});
}

static enum rc get_all(struct calls *c, struct access_cluster *out)
{
    struct getting g = {c->client, out,
                        arena_zalloc(&out->arena, (out->users_n + 1) * sizeof(*g.users)),
                        arena_zalloc(&out->arena, (out->roles_n + 1) * sizeof(*g.roles))};
    enum rc rc = access_pipeline_run(
        c, &(struct access_pipeline){out->users_n + out->roles_n, begin_get, &g, &out->arena});
    for (size_t i = 0; i < out->users_n && rc == RC_OK; i++) {
        out->users[i].roles = g.users[i].roles;
        out->users[i].roles_n = g.users[i].roles_n;
    }
    for (size_t i = 0; i < out->roles_n && rc == RC_OK; i++) {
        out->roles[i].perms = g.roles[i].perm;
        /* During a rotation, the attendant lends each client one key, and takes it back itself. */
        for (size_t k = 0; k < g.roles[i].perm_n; k++) {
            const struct pb_permission *p = &g.roles[i].perm[k];
            if (p->range_end.n > 0 || !slice_has_prefix(p->key, SLICE_LIT(MAILBOX_RENEWED_PREFIX)))
                out->roles[i].perms[out->roles[i].perms_n++] = *p;
        }
    }
    return rc;
}

/* Returns RC_AGAIN if a listed user or role has disappeared. */
static enum rc read_users_and_roles(struct calls *c, struct access_cluster *out, struct err *err)
{
    struct pb_auth_user_list_response users = {0};
    struct pb_auth_role_list_response roles = {0};
    enum rc rc = calls_run_in(c, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0},
                              &out->arena, &users);
    if (rc != RC_OK && (calls_failed_with(c, ETCD_USER_EMPTY) ||
                        calls_failed_with(c, ETCD_USER_NOT_FOUND) || rc == RC_PERMISSION))
        return calls_explain(c, RC_PERMISSION, "read the cluster's users", err);
    if (rc == RC_OK)
        rc = calls_run_in(c, METHOD_ROLE_LIST, &(struct pb_auth_role_list_request){0}, &out->arena,
                          &roles);
    out->users = arena_zalloc(&out->arena, (users.users_n + 1) * sizeof(*out->users));
    out->roles = arena_zalloc(&out->arena, (roles.roles_n + 1) * sizeof(*out->roles));
    for (out->users_n = 0; out->users_n < users.users_n; out->users_n++)
        out->users[out->users_n].name = users.users[out->users_n];
    for (out->roles_n = 0; out->roles_n < roles.roles_n; out->roles_n++)
        out->roles[out->roles_n].name = roles.roles[out->roles_n];
    qsort(out->users, out->users_n, sizeof(*out->users), compare_slices);
    qsort(out->roles, out->roles_n, sizeof(*out->roles), compare_slices);
    if (rc == RC_OK)
        rc = get_all(c, out);
    if (rc != RC_OK &&
        (calls_failed_with(c, ETCD_USER_NOT_FOUND) || calls_failed_with(c, ETCD_ROLE_NOT_FOUND)))
        return RC_AGAIN;
    /* etcd 3.5 and later report a permission for the role root that is not stored. */
    struct access_role *root = access_cluster_role(out, ACCESS_ROOT);
    if (root)
        root->perms_n = 0;
    return calls_explain(c, rc, "read the cluster's users and roles", err);
}

enum rc access_cluster_read_auth(struct calls *c, bool *enabled, uint64_t *revision,
                                 struct err *err)
{
    struct pb_auth_status_response status = {0};
    enum rc rc = calls_run(c, METHOD_AUTH_STATUS, &(struct pb_auth_status_request){0}, &status);
    if (is_unimplemented(c, rc)) {
        /* etcd 3.4 reveals the switch only by how it refuses a login without a name. */
        rc = calls_run(c, METHOD_AUTHENTICATE, &(struct pb_authenticate_request){0}, NULL);
        status.enabled = calls_failed_with(c, ETCD_AUTH_FAILED);
        if (status.enabled || calls_failed_with(c, ETCD_AUTH_NOT_ENABLED))
            rc = RC_OK;
    }
    if (calls_failed_with(c, ETCD_USER_EMPTY) || calls_failed_with(c, ETCD_USER_NOT_FOUND))
        rc = rc == RC_OK ? rc : RC_PERMISSION;
    if (rc == RC_OK) {
        *enabled = status.enabled;
        *revision = status.auth_revision;
    }
    return calls_explain(c, rc, "read the cluster's authentication status", err);
}

enum rc access_cluster_read_rights(struct calls *c, struct access_cluster *out, struct err *err)
{
    enum rc rc = access_cluster_read_auth(c, &out->auth_enabled, &out->auth_revision, err);
    return rc == RC_OK ? read_users_and_roles(c, out, err) : rc;
}

/* Returns RC_AGAIN if users or roles have changed since the state was read. */
static enum rc confirm(struct calls *c, const struct access_cluster *state, struct err *err)
{
    AUTO(access_cluster_fini) struct access_cluster again = {0};
    enum rc rc;
    bool same;
    if (state->auth_revision == 0) {
        rc = access_cluster_read_rights(c, &again, err);
        same = rc == RC_OK && access_cluster_same_rights(state, &again);
    } else {
        rc = access_cluster_read_auth(c, &again.auth_enabled, &again.auth_revision, err);
        same = again.auth_revision == state->auth_revision &&
               again.auth_enabled == state->auth_enabled;
    }
    return rc == RC_OK && !same ? RC_AGAIN : rc;
}

/* ---- What only moat has ---- */

static enum rc read_limits(struct calls *c, struct access_cluster *out, struct err *err)
{
    struct pb_limits_response limits = {0};
    enum rc rc = calls_run_in(c, METHOD_LIMITS_GET, &(struct pb_limits_get_request){0}, &out->arena,
                              &limits);
    if (is_unimplemented(c, rc)) {
        /* Every release of moat knows this method. Any other error also shows that. */
        rc = calls_run(c, METHOD_USAGE,
                       &(struct pb_usage_request){.prefix = SLICE_LIT(MAILBOX_PREFIX)}, NULL);
        out->server = is_unimplemented(c, rc) ? ACCESS_SERVER_ETCD : ACCESS_SERVER_OLD_MOAT;
        return calls_explain(c, rc == RC_INVALID ? RC_OK : rc, "identify the server", err);
    }
    out->server = ACCESS_SERVER_MOAT;
    out->limits = limits.document ? *limits.document : (struct pb_limits_document){0};
    out->limits_version = limits.version;
    out->level = limits.level;
    return calls_explain(c, rc, "read the cluster's limits", err);
}

/* Find out which users `moat init` and `moat join` have made. */
static enum rc read_enrollment(struct calls *c, struct access_cluster *out, struct err *err)
{
    const struct slice prefix = SLICE_LIT(MAILBOX_CERT_PREFIX);
    struct pb_member_list_response list = {0};
    struct pb_range_response published = {0};
    enum rc rc = calls_run_in(c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0},
                              &out->arena, &list);
    if (rc == RC_OK)
        rc = calls_get_prefix(c, MAILBOX_CERT_PREFIX, true, &published);
    out->members = list.members;
    out->members_n = list.members_n;
    for (size_t i = 0; i < published.kvs_n; i++) {
        struct slice key = published.kvs[i].key;
        struct access_account *u = slice_has_prefix(key, prefix)
                                       ? access_cluster_user(out, slice_skip(key, prefix.n))
                                       : NULL;
        if (u)
            u->enrolled = true;
    }
    return calls_explain(c, rc, "read the cluster's members and published certificates", err);
}

enum rc access_cluster_read(struct calls *c, struct access_cluster *out, struct err *err)
{
    *out = (struct access_cluster){0};
    for (unsigned attempt = 0; attempt < ACCESS_READ_ATTEMPTS_MAX; attempt++) {
        access_cluster_fini(out);
        enum rc rc = access_cluster_read_rights(c, out, err);
        if (rc == RC_OK)
            rc = read_limits(c, out, err);
        if (rc == RC_OK)
            rc = read_enrollment(c, out, err);
        if (rc == RC_OK)
            rc = confirm(c, out, err);
        if (rc != RC_AGAIN)
            return rc;
    }
    return err_set(err, RC_LOCKED,
                   "cannot read the cluster's users and roles, because another client keeps "
                   "changing them: try again when that client has finished");
}
