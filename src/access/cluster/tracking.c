#include "access/cluster/tracking.h"

#include "access/cluster/limits.h"
#include "access/rights/key_text.h"
#include "core/base/secret.h"

#include <inttypes.h>

#define RECORD_PREFIX  "moat-tracked-"
#define ENTRY_USER     "user/"
#define ENTRY_PASSWORD "password/"
#define ENTRY_SETTINGS "settings" /* the cluster's limits, `tenants` and `audit` */
#define TICKET_GONE                                                                                \
    "the role %s does not exist, so another apply may have used a newer file. If this file is "    \
    "current, create the role again, and repeat the command."

/* ---- The ticket ---- */

void access_ticket_take(struct access_proposal *p)
{
    struct access_cluster *c = &p->connection.cluster;
    if (!p->ticket)
        return;
    struct access_role *role = access_cluster_role(c, slice_str(p->ticket));
    if (c->auth_revision == 0)
        access_remark(&p->refusals, "--ticket requires moat, or etcd 3.5 or later.");
    else if (!role)
        access_remark(&p->refusals, TICKET_GONE, p->ticket);
    else
        memmove(role, role + 1, (size_t)(c->roles + --c->roles_n - role) * sizeof(*role));
}

enum rc access_ticket_check(struct access_proposal *p, struct err *err)
{
    struct calls *c = &p->connection.link.calls;
    if (!p->ticket)
        return RC_OK;
    enum rc rc = calls_run(c, METHOD_ROLE_GET,
                           &(struct pb_auth_role_get_request){slice_str(p->ticket)}, NULL);
    if (rc != RC_OK && calls_failed_with(c, ETCD_ROLE_NOT_FOUND))
        return err_set(err, RC_LOCKED, TICKET_GONE, p->ticket);
    return calls_explain(c, rc, "read the role of --ticket", err);
}

/* ---- The record ---- */

static bool gives_anything(const struct access_model *file)
{
    return file->users_n > 0 || access_limits_are_set(&file->defaults) || file->tenants ||
           file->audit;
}

static struct slice entry_of(struct access_proposal *p, const char *kind, struct slice name)
{
    struct slice prefix = slice_str(kind);
    uint8_t *entry = arena_alloc(&p->arena, prefix.n + name.n);
    memcpy(entry, prefix.p, prefix.n);
    if (name.n > 0)
        memcpy(entry + prefix.n, name.p, name.n);
    return slice_of(entry, prefix.n + name.n);
}

/* Return the user that an entry of this kind names, or an empty slice. */
static struct slice name_in(struct slice entry, const char *kind)
{
    return slice_has_prefix(entry, slice_str(kind)) ? slice_skip(entry, strlen(kind))
                                                    : (struct slice){0};
}

static bool is_recorded(const struct access_role *record, struct slice entry)
{
    for (size_t i = 0; record && i < record->perms_n; i++)
        if (slice_eq(record->perms[i].key, entry))
            return true;
    return false;
}

static bool is_given(const struct access_proposal *p, struct slice entry)
{
    const struct access_model *file = &p->file->model;
    const struct access_user *u =
        access_model_find(&p->target.after, name_in(entry, ENTRY_PASSWORD));
    if (u)
        return p->has_password_file[u - p->target.after.users];
    return slice_is(entry, ENTRY_SETTINGS)
               ? gives_anything(file)
               : access_model_find(file, name_in(entry, ENTRY_USER)) != NULL;
}

enum rc access_tracking_read(struct access_proposal *p, struct access_target_options *options,
                             struct err *err)
{
    struct calls *c = &p->connection.link.calls;
    const struct access_cluster *cluster = &p->connection.cluster;
    struct pb_response_header header = {0};
    if (!p->track)
        return RC_OK;
    enum rc rc = calls_get_header(c, (struct slice){0}, &header);
    if (rc != RC_OK)
        return calls_explain(c, rc, "read the cluster's ID", err);
    p->record = slice_str(arena_printf(&p->arena, RECORD_PREFIX "%" PRIx64, header.cluster_id));
    const struct access_role *record = access_cluster_role(cluster, p->record);
    bool *withdrawn = arena_zalloc(&p->arena, (cluster->users_n + 1) * sizeof(*withdrawn));
    for (size_t i = 0; record && i < record->perms_n; i++) {
        const struct access_account *u =
            access_cluster_user(cluster, name_in(record->perms[i].key, ENTRY_USER));
        if (u)
            withdrawn[u - cluster->users] = true;
    }
    options->withdrawn = withdrawn;
    options->keeps_settings = !p->prune && !gives_anything(&p->file->model) &&
                              !is_recorded(record, SLICE_LIT(ENTRY_SETTINGS));
    return RC_OK;
}

static void plan_entry(struct access_proposal *p, struct slice entry, struct buf *steps)
{
    const struct access_role *record = access_cluster_role(&p->connection.cluster, p->record);
    const struct access_step add = {ACCESS_STEP_ROLE_ADD, ACCESS_PHASE_NEW_ROLES,
                                    .role = p->record};
    const struct access_step grant = {ACCESS_STEP_ROLE_GRANT, ACCESS_PHASE_FILL_ROLES,
                                      .role = p->record, .perm.key = entry};
    if (!record && steps->n == 0)
        buf_append(steps, &add, sizeof(add));
    if (!is_recorded(record, entry))
        buf_append(steps, &grant, sizeof(grant));
}

void access_tracking_plan(struct access_proposal *p)
{
    AUTO(buf_fini) struct buf steps = {0};
    const struct access_model *file = &p->file->model;
    if (!p->track)
        return;
    const struct access_role *record = access_cluster_role(&p->connection.cluster, p->record);
    struct slice own = entry_of(p, ENTRY_PASSWORD, p->caller.name);
    if (p->caller.kind == CALLER_PASSWORD && is_recorded(record, own) && !is_given(p, own))
        access_remark(&p->refusals,
                      "--track would end your own password, because --password-dir no longer has "
                      "it. Log in with a certificate.");
    if (gives_anything(file))
        plan_entry(p, SLICE_LIT(ENTRY_SETTINGS), &steps);
    for (size_t i = 0; i < file->users_n; i++)
        plan_entry(p, entry_of(p, ENTRY_USER, file->users[i].name), &steps);
    for (size_t i = 0; i < p->target.after.users_n; i++)
        if (p->has_password_file[i])
            plan_entry(p, entry_of(p, ENTRY_PASSWORD, p->target.after.users[i].name), &steps);
    if (steps.n == 0)
        return;
    buf_append(&steps, p->steps.v, p->steps.n * sizeof(*p->steps.v));
    p->steps = (struct access_steps){memcpy(arena_alloc(&p->arena, steps.n), steps.p, steps.n),
                                     steps.n / sizeof(*p->steps.v)};
}

static enum rc end_password(struct access_proposal *p, struct slice name, struct err *err)
{
    struct calls *c = &p->connection.link.calls;
    AUTO(secret_buf_fini) struct buf random = {0};
    access_random_password(&random);
    const struct pb_auth_user_change_password_request change = {name, buf_slice(&random)};
    enum rc rc = calls_run(c, METHOD_USER_CHANGE_PASSWORD, &change, NULL);
    p->passwords_ended += rc == RC_OK;
    return calls_explain(
        c, rc,
        arena_printf(&p->arena, "end the password of %s", key_text_word_str(&p->arena, name)), err);
}

static enum rc withdraw(struct access_proposal *p, struct slice entry, struct err *err)
{
    struct calls *c = &p->connection.link.calls;
    struct slice name = name_in(entry, ENTRY_PASSWORD);
    enum rc rc = access_ticket_check(p, err);
    if (rc == RC_OK && access_model_find(&p->target.after, name))
        rc = end_password(p, name, err);
    if (rc != RC_OK)
        return rc;
    rc = calls_ensure(c, METHOD_ROLE_REVOKE_PERMISSION,
                      &(struct pb_auth_role_revoke_permission_request){p->record, entry},
                      ETCD_PERMISSION_NOT_GRANTED);
    return calls_explain(c, rc, "update the record of --track", err);
}

static enum rc delete_role(struct calls *c, struct slice role, const char *action, struct err *err)
{
    enum rc rc = calls_ensure(c, METHOD_ROLE_DELETE, &(struct pb_auth_role_delete_request){role},
                              ETCD_ROLE_NOT_FOUND);
    return calls_explain(c, rc, action, err);
}

enum rc access_tracking_finish(struct access_proposal *p, struct err *err)
{
    struct calls *c = &p->connection.link.calls;
    const struct access_cluster *cluster = &p->connection.cluster;
    const struct access_role *record = p->track ? access_cluster_role(cluster, p->record) : NULL;
    enum rc rc = RC_OK;
    for (size_t i = 0; record && i < record->perms_n && rc == RC_OK; i++)
        if (!is_given(p, record->perms[i].key))
            rc = withdraw(p, record->perms[i].key, err);
    for (size_t i = 0; p->track && i < cluster->roles_n && rc == RC_OK; i++) {
        const struct access_role *role = &cluster->roles[i];
        if (role != record && slice_has_prefix(role->name, SLICE_LIT(RECORD_PREFIX)))
            rc = delete_role(c, role->name, "delete the record of an earlier cluster", err);
    }
    if (rc == RC_OK && p->ticket)
        rc = delete_role(c, slice_str(p->ticket), "delete the role of --ticket", err);
    return rc;
}
