/* --initial-auth: creates the root user and enables authentication before the member serves
 * clients.
 *
 * This takes three log entries: add the user, grant the role, and enable authentication. The auth
 * revision shows which comes next, so any leader can continue after a crash. After any other auth
 * change, including `auth disable`, the revision does not match and nothing is done. */
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"
#include "db/state/auth_table.h"
#include "db/state/v2.h"

#define ROOT SLICE_LIT("root")

static bool is_empty_or_restored(const struct member *m)
{
    return m->conflict->history.origin > HISTORY_FOUNDED || !state_had_keys(m->state);
}

uint32_t initial_auth_next(const struct member *m)
{
    if (!m->opt.initial_auth || m->delegate || auth_is_enabled(state_auth(m->state)))
        return 0;
    uint64_t revision = auth_revision(state_auth(m->state));
    const struct auth_record *root = auth_table_find(auth_users(state_auth(m->state)), ROOT);
    if (!root)
        return revision == 1 && is_empty_or_restored(m) ? RAFT_REQUEST_AUTH_USER_ADD : 0;
    /* Continue only if --initial-auth created this root user. Such a user has neither a password
     * hash nor the no_password option, whereas a user created by a client has one of the two. Root
     * can be given a password later. */
    const struct pb_user *u = &root->user;
    if (u->password.n > 0 || (u->options && u->options->no_password) || revision != 2 + u->roles_n)
        return 0;
    return u->roles_n == 0 ? RAFT_REQUEST_AUTH_USER_GRANT_ROLE : RAFT_REQUEST_AUTH_ENABLE;
}

static void on_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    p->ops = NULL;
}

bool initial_auth_step(struct member *m)
{
    static const struct member_proposal_ops ops = {.done = on_done};
    if (!m->opt.initial_auth || m->auth_proposal.ops)
        return false;
    uint32_t field = initial_auth_next(m);
    bool open = !field && !auth_is_enabled(state_auth(m->state));
    if (open && !m->auth_warned)
        log_warn(m->env->log, "server.flag_without_effect", "flag", STR("--initial-auth"), "why",
                 STR("authentication is disabled, and the cluster already has data or users; "
                     "every client has all rights until you run `moat ctl auth enable`"));
    m->auth_warned = open;
    /* Only a leader that has caught up may propose the step. With an outdated state, it could
     * enable authentication again after `auth disable`. */
    if (!field || !consensus_is_caught_up_leader(m->consensus))
        return false;
    AUTO(buf_fini) struct buf body = {0};
    if (field == RAFT_REQUEST_AUTH_USER_ADD)
        wire_encode(&wire_auth_user_add_request, &(struct pb_auth_user_add_request){ROOT}, &body);
    if (field == RAFT_REQUEST_AUTH_USER_GRANT_ROLE)
        wire_encode(&wire_auth_user_grant_role_request,
                    &(struct pb_auth_user_grant_role_request){ROOT, ROOT}, &body);
    m->auth_proposal = (struct member_proposal){.ops = &ops};
    if (!member_propose_now(m, &m->auth_proposal, field, buf_slice(&body)))
        m->auth_proposal.ops = NULL;
    return m->auth_proposal.ops;
}
