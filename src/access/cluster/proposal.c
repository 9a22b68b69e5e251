#include "access/cluster/proposal.h"

#include "access/cluster/enable.h"
#include "access/cluster/limits.h"
#include "access/cluster/proxies.h"
#include "access/cluster/tracking.h"
#include "access/rights/key_text.h"

void access_disconnect(struct access_connection *c)
{
    access_cluster_fini(&c->cluster);
    connect_close(&c->link);
    *c = (struct access_connection){0};
}

void access_proposal_fini(struct access_proposal *p)
{
    access_disconnect(&p->connection);
    access_remarks_fini(&p->notes);
    access_remarks_fini(&p->warnings);
    access_remarks_fini(&p->refusals);
    arena_fini(&p->arena);
}

void access_proposal_note_failures(struct access_proposal *p, const struct access_proof *proof)
{
    for (size_t i = 0; i < proof->failures_n; i++)
        access_remark(&p->refusals, "%s:%u: %s", p->file->path, proof->failures[i].test->line,
                      proof->failures[i].text);
}

static bool has_root(const struct access_model *m, struct slice name)
{
    const struct access_user *u = access_model_find(m, name);
    return u && u->may[ACCESS_MAY_ROOT];
}

static bool can_enable_auth(struct access_proposal *p)
{
    const struct access_model *file = &p->file->model;
    const struct access_caller *caller = &p->caller;
    if (access_model_find(file, ACCESS_ROOT) && !has_root(file, ACCESS_ROOT))
        return false;
    if (!has_root(file, caller->name) && !slice_eq(caller->name, ACCESS_ROOT))
        return false;
    return caller->kind == CALLER_PASSWORD || (caller->kind == CALLER_CERTIFICATE &&
                                               !access_ignores_certificates(&p->connection.link));
}

static void describe_auth(struct access_proposal *p)
{
    if (p->connection.cluster.auth_enabled)
        return;
    access_remark(&p->notes,
                  "Authentication is disabled, so every client has all rights and no limits.");
    const char *caller = key_text_word_str(&p->arena, p->caller.name);
    if (!p->enables_auth)
        access_remark(&p->notes, "apply enables authentication only with --user root, or with a "
                                 "root user's certificate.");
    else if (p->caller.kind == CALLER_PASSWORD)
        access_remark(&p->notes,
                      "apply gives %s the password that you supply, and enables "
                      "authentication.",
                      caller);
    else
        access_remark(&p->notes, "apply enables authentication. Your certificate logs in as %s.",
                      caller);
}

static void describe_unlisted(struct access_proposal *p)
{
    for (size_t i = 0; i < p->target.unlisted_n; i++) {
        const struct access_unlisted *u = &p->target.unlisted[i];
        if (u->needed)
            access_remark(&p->notes, "%s%s is not in the file, but is always kept, because %s.",
                          key_text_word_str(&p->arena, u->user->name),
                          u->user->may[ACCESS_MAY_ROOT] ? " (may: root)" : "", u->needed);
        else if (!u->deleted)
            access_diff_withheld(&p->diff, u->user);
    }
    const struct pb_limits_document *limits = &p->connection.cluster.limits;
    for (size_t i = 0; i < limits->users_n; i++) {
        struct slice name = limits->users[i].name;
        if (!access_model_find(&p->target.before, name) &&
            !access_model_find(&p->target.after, name))
            access_remark(&p->notes,
                          "The cluster has limits for %s, which is not a user. --prune removes "
                          "them.",
                          key_text_word_str(&p->arena, name));
    }
}

/* A file without users is more likely to come from a failed script than to be meant. */
static void refuse_empty_file(struct access_proposal *p)
{
    bool deletes = false;
    bool loosens = false;
    if (p->file->model.users_n > 0 || (p->track && !p->prune))
        return;
    for (size_t i = 0; i < p->target.unlisted_n; i++)
        deletes = deletes || (p->prune && !p->target.unlisted[i].needed);
    for (size_t i = 0; i < p->diff.n; i++)
        loosens = loosens || (p->diff.v[i].gain && p->diff.v[i].user.n == 0);
    if (deletes || loosens)
        access_remark(&p->refusals,
                      "%s lists no users, %s. If you mean that, list the user root, with `may: "
                      "[root]`.",
                      p->file->path,
                      deletes ? "so --prune would delete all of them"
                              : "and would loosen the cluster's limits, `tenants` or `audit`");
}

static enum rc review(struct access_proposal *p, struct err *err)
{
    struct access_connection *c = &p->connection;
    const struct access_review r = {p->file, &c->cluster, &p->target, &p->arena};
    bool moat = c->cluster.server == ACCESS_SERVER_MOAT;
    struct pb_level_response levels = {0};
    struct pb_diagnose_response settings = {0};
    enum rc rc = RC_OK;
    /* The caller has read all users, so a name without root is not the one that the server saw. A
     * proxy in between has its own certificate, for example. */
    bool known = has_root(&p->target.before, p->caller.name);
    access_review_lockout(&r, known ? p->caller.name : (struct slice){0}, &p->refusals);
    if (c->cluster.auth_enabled || p->enables_auth)
        access_review_connections(&r, known || p->enables_auth ? p->caller.name : (struct slice){0},
                                  &p->refusals);
    refuse_empty_file(p);
    access_review_unenforced(&r, p->strict ? &p->refusals : &p->warnings);
    access_review_names(&r, &p->refusals);
    access_review_unlisted(&r, p->strict ? &p->refusals : &p->warnings, &p->notes);
    access_proxies_read(&c->link, &c->cluster, &p->warnings);
    access_review_proxies(&r, p->strict ? &p->refusals : &p->warnings, &p->warnings);
    if (access_needs_level(&c->cluster, &p->target)) {
        if (moat)
            rc =
                calls_run(&c->link.calls, METHOD_LEVEL_GET, &(struct pb_level_request){0}, &levels);
        access_review_level(&r, &levels, p->raise_level, c->ctl_flags, &p->refusals);
    }
    if (rc != RC_OK)
        return calls_explain(&c->link.calls, rc, "read the cluster's feature level", err);
    if (moat && p->target.limits.users_n + p->target.limits.defaults_n > 0 &&
        calls_run(&c->link.calls, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &settings) ==
            RC_OK)
        access_review_quota(&r, &settings, &p->warnings);
    return RC_OK;
}

/* Return the target as far as the server stores it. */
static struct access_model storable(struct access_proposal *p)
{
    struct access_model m = p->target.after;
    if (p->connection.cluster.server != ACCESS_SERVER_ETCD)
        return m;
    m = (struct access_model){.users = arena_alloc(&p->arena, (m.users_n + 1) * sizeof(*m.users)),
                              .users_n = m.users_n};
    for (size_t i = 0; i < m.users_n; i++) {
        m.users[i] = p->target.after.users[i];
        m.users[i].limits = (struct access_limits){0};
        m.users[i].audit = false;
    }
    return m;
}

enum rc access_proposal_make(struct access_proposal *p, struct err *err)
{
    const struct access_cluster *cluster = &p->connection.cluster;
    struct err refused = {0};
    p->caller = access_caller_of(&p->connection.link.settings, &p->arena);
    p->enables_auth = !cluster->auth_enabled && can_enable_auth(p);
    struct access_target_options options = {p->prune, p->enables_auth};
    access_ticket_take(p);
    enum rc rc = access_tracking_read(p, &options, err);
    if (rc != RC_OK)
        return rc;
    p->target = access_target_of(cluster, &p->file->model, options, &p->arena);
    p->has_password_file = arena_zalloc(&p->arena, (p->target.after.users_n + 1) * sizeof(bool));
    bool sets_password = p->enables_auth && p->caller.kind == CALLER_PASSWORD;
    if (access_steps_plan(cluster, &p->target, sets_password ? p->caller.name : (struct slice){0},
                          &p->arena, &p->steps, &refused) != RC_OK)
        access_remark(&p->refusals, "%s%s", refused.text, p->connection.ctl_flags);
    if (sets_password && p->caller.password.n > BCRYPT_BYTES_MAX)
        access_remark(&p->refusals, "the password is too long: use at most %u bytes",
                      BCRYPT_BYTES_MAX);
    const struct access_model after = storable(p);
    p->diff.arena = &p->arena;
    access_diff_models(&p->diff, &p->target.before, &after);
    describe_unlisted(p);
    describe_auth(p);
    rc = access_passwords_sync(p, false, err);
    if (rc != RC_OK)
        return rc;
    access_tracking_plan(p);
    return review(p, err);
}

enum rc access_proposal_apply(struct access_proposal *p, struct access_execution *e,
                              struct err *err)
{
    struct access_connection *c = &p->connection;
    *e = (struct access_execution){&c->link.calls, &c->cluster, p->steps, .progress = e->progress,
                                   .arg = e->arg};
    if (p->enables_auth && p->caller.kind == CALLER_PASSWORD) {
        e->user = p->caller.name;
        e->password = p->caller.password;
    }
    if (access_needs_level(&c->cluster, &p->target)) {
        enum rc rc = calls_run(&c->link.calls, METHOD_LEVEL_RAISE,
                               &(struct pb_level_raise_request){ACCESS_LIMITS_LEVEL}, NULL);
        if (rc != RC_OK)
            return calls_explain(&c->link.calls, rc, "raise the cluster's feature level", err);
    }
    enum rc rc = access_execute(e, err);
    if (rc != RC_OK || !p->enables_auth)
        return rc;
    rc = access_enable(&c->link, &p->caller, err);
    c->cluster.auth_enabled = rc == RC_OK;
    return rc == RC_PERMISSION ? RC_OK : rc;
}
