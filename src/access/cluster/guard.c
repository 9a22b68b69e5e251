#include "access/cluster/guard.h"

#include "access/cluster/replay.h"
#include "core/base/must.h"

void access_guard_init(struct access_guard *g, struct calls *c, const struct access_cluster *read)
{
    *g = (struct access_guard){.calls = c};
    access_replay_init(&g->expected, read);
}

void access_guard_fini(struct access_guard *g)
{
    access_cluster_fini(&g->expected);
}

void access_guard_note(struct access_guard *g, const struct access_step *step)
{
    if (g->expected.auth_revision != 0) {
        g->expected.auth_revision += step->kind != ACCESS_STEP_LIMITS;
        return;
    }
    bool accepted = access_replay_step(&g->expected, step);
    must(accepted); /* the planner makes no step that a server refuses */
    g->raft_index++;
    g->reads_earned += ACCESS_GUARD_READS_PER_STEP;
}

static enum rc compare_revision(struct access_guard *g, struct err *err)
{
    bool enabled = false;
    uint64_t revision = 0;
    enum rc rc = access_cluster_read_auth(g->calls, &enabled, &revision, err);
    bool same = enabled == g->expected.auth_enabled && revision == g->expected.auth_revision;
    return rc == RC_OK && !same ? RC_AGAIN : rc;
}

static enum rc compare_contents(struct access_guard *g, bool thorough, struct err *err)
{
    enum { LISTS = 2 }; /* the requests for the lists of users and of roles */
    AUTO(access_cluster_fini) struct access_cluster now = {0};
    struct pb_status_response status = {0};
    size_t reads = g->expected.users_n + g->expected.roles_n;
    enum rc rc = calls_run(g->calls, METHOD_STATUS, &(struct pb_status_request){0}, &status);
    if (rc != RC_OK)
        return calls_explain(g->calls, rc, "read the server's status", err);
    if (status.raft_index == g->raft_index ||
        (!thorough && reads > ACCESS_GUARD_SMALL && reads > g->reads_earned))
        return RC_OK;
    g->raft_index = status.raft_index + LISTS + reads; /* each of these requests is an entry */
    g->reads_earned = 0;
    rc = access_cluster_read_rights(g->calls, &now, err);
    return rc == RC_OK && !access_cluster_same_rights(&g->expected, &now) ? RC_AGAIN : rc;
}

enum rc access_guard_check(struct access_guard *g, bool thorough, struct err *err)
{
    enum rc rc = g->expected.auth_revision != 0 ? compare_revision(g, err)
                                                : compare_contents(g, thorough, err);
    if (rc != RC_AGAIN)
        return rc;
    return err_set(err, RC_LOCKED, ACCESS_GUARD_CONFLICT);
}
