#include "access/cluster/execute.h"

#include "access/cluster/guard.h"
#include "access/cluster/pipeline.h"
#include "core/base/base64.h"
#include "core/base/secret.h"
#include "core/os/random.h"
#include "wire/unset_password.h"

void access_random_password(struct buf *out)
{
    uint8_t bytes[ACCESS_PASSWORD_BYTES];
    os_random(bytes, sizeof(bytes));
    base64_encode(slice_of(bytes, sizeof(bytes)), out);
    secret_wipe(bytes, sizeof(bytes));
}

static struct client_unary *begin(const struct access_execution *e, enum wire_method_id method,
                                  const void *request)
{
    return client_unary_begin(e->calls->client,
                              &(struct client_request){method, request, BLOCKING_FOREVER});
}

static struct client_unary *begin_user_add(const struct access_execution *e, struct slice name)
{
    AUTO(secret_buf_fini) struct buf random = {0};
    access_random_password(&random);
    struct pb_auth_user_add_request add = {.name = name,
                                           .password = buf_slice(&random),
                                           .hashed_password = SLICE_LIT(UNSET_PASSWORD_MARK)};
    if (slice_eq(name, e->user))
        add = (struct pb_auth_user_add_request){.name = name, .password = e->password};
    return begin(e, METHOD_USER_ADD, &add);
}

static struct client_unary *begin_step(void *arg, size_t i, void **response)
{
    const struct access_execution *e = arg;
    const struct access_step *s = &e->steps.v[e->done + i];
    struct pb_permission perm = s->perm;
    /* All of these responses consist of a header. */
    *response = arena_alloc(&e->calls->arena, sizeof(struct pb_auth_role_add_response));
    switch (s->kind) {
    case ACCESS_STEP_ROLE_ADD:
        return begin(e, METHOD_ROLE_ADD, &(struct pb_auth_role_add_request){s->role});
    case ACCESS_STEP_ROLE_DELETE:
        return begin(e, METHOD_ROLE_DELETE, &(struct pb_auth_role_delete_request){s->role});
    case ACCESS_STEP_ROLE_GRANT:
        return begin(e, METHOD_ROLE_GRANT_PERMISSION,
                     &(struct pb_auth_role_grant_permission_request){s->role, &perm});
    case ACCESS_STEP_ROLE_REVOKE:
        return begin(
            e, METHOD_ROLE_REVOKE_PERMISSION,
            &(struct pb_auth_role_revoke_permission_request){s->role, perm.key, perm.range_end});
    case ACCESS_STEP_USER_ADD:
        return begin_user_add(e, s->user);
    case ACCESS_STEP_USER_DELETE:
        return begin(e, METHOD_USER_DELETE, &(struct pb_auth_user_delete_request){s->user});
    case ACCESS_STEP_USER_GRANT:
        return begin(e, METHOD_USER_GRANT_ROLE,
                     &(struct pb_auth_user_grant_role_request){s->user, s->role});
    case ACCESS_STEP_USER_REVOKE:
    case ACCESS_STEP_LIMITS: /* set_limits carries out this step */
        break;
    }
    return begin(e, METHOD_USER_REVOKE_ROLE,
                 &(struct pb_auth_user_revoke_role_request){s->user, s->role});
}

static enum rc set_limits(struct access_execution *e, uint64_t *version, struct err *err)
{
    struct pb_limits_document document = *e->steps.v[e->done].limits;
    struct pb_limits_response response = {0};
    enum rc rc = calls_run(e->calls, METHOD_LIMITS_SET,
                           &(struct pb_limits_set_request){&document, *version}, &response);
    if (rc != RC_OK && e->calls->status.code == GRPC_ABORTED)
        return err_set(err, RC_LOCKED, "another client changed the limits while apply was running");
    *version = response.version;
    return calls_explain(e->calls, rc, "set the limits", err);
}

/* Return how many steps can be sent together. */
static size_t group_size(const struct access_execution *e)
{
    const struct access_step *next = &e->steps.v[e->done];
    size_t most =
        next->phase == ACCESS_PHASE_NEW_USERS ? ACCESS_NEW_USERS_MAX : ACCESS_PIPELINE_MAX;
    size_t n = 1;
    if (e->steps.n <= ACCESS_SERIAL_STEPS_MAX || next->phase >= ACCESS_PHASE_GRANT ||
        next->kind == ACCESS_STEP_LIMITS)
        return 1;
    while (n < most && e->done + n < e->steps.n && next[n].phase == next->phase)
        n++;
    return n;
}

/* The plan was made for another state if a step finds its work done, or its subject missing. */
static bool is_conflict(const struct calls *c)
{
    static const enum etcd_error errors[] = {ETCD_USER_ALREADY_EXIST, ETCD_ROLE_ALREADY_EXIST,
                                             ETCD_USER_NOT_FOUND,     ETCD_ROLE_NOT_FOUND,
                                             ETCD_ROLE_NOT_GRANTED,   ETCD_PERMISSION_NOT_GRANTED};
    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        if (calls_failed_with(c, errors[i]))
            return true;
    return false;
}

static enum rc send_group(struct access_execution *e, size_t n, struct err *err)
{
    AUTO(buf_fini) struct buf action = {0};
    enum rc rc = access_pipeline_run(e->calls,
                                     &(struct access_pipeline){n, begin_step, e, &e->calls->arena});
    if (rc == RC_OK)
        return rc;
    if (is_conflict(e->calls))
        return err_set(err, RC_LOCKED, ACCESS_GUARD_CONFLICT);
    access_step_text(&action, &e->steps.v[e->done]);
    if (n > 1)
        buf_printf(&action, ", or one of the next %zu steps", n - 1);
    buf_append_u8(&action, '\0');
    return calls_explain(e->calls, rc, (const char *)action.p, err);
}

enum rc access_execute(struct access_execution *e, struct err *err)
{
    AUTO(access_guard_fini) struct access_guard guard = {0};
    uint64_t limits_version = e->cluster->limits_version;
    enum rc rc = RC_OK;
    access_guard_init(&guard, e->calls, e->cluster);
    while (rc == RC_OK && e->done < e->steps.n) {
        const struct access_step *next = &e->steps.v[e->done];
        size_t n = group_size(e);
        rc = access_guard_check(&guard, e->done == 0 || next[-1].phase != next->phase, err);
        if (rc == RC_OK)
            rc = next->kind == ACCESS_STEP_LIMITS ? set_limits(e, &limits_version, err)
                                                  : send_group(e, n, err);
        for (size_t i = 0; rc == RC_OK && i < n; i++)
            access_guard_note(&guard, &e->steps.v[e->done++]);
        if (e->progress)
            e->progress(e);
    }
    return rc == RC_OK && e->steps.n > 0 ? access_guard_check(&guard, true, err) : rc;
}
