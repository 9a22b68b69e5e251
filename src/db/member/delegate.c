#include "db/member/delegate.h"

#include "db/member/inner.h"

/* Return true if the member starts on etcd's Raft log instead of its own WAL, as it does during a
 * migration from etcd (delegate.h). The migration ends with a takeover entry in the log. The member
 * uses etcd's log until its database contains an entry after the takeover entry. The takeover entry
 * alone is not enough, because moat's WAL may not exist yet. */
bool delegate_begin(struct member *m, const struct state_restored *restored)
{
    uint64_t takeover = state_level_mark(m->state).index;
    if (!m->opt.delegate || (takeover != 0 && restored->index > takeover))
        return false;
    m->delegate = m->opt.delegate;
    m->next_id = m->delegate->first_request_id;
    consensus_begin_delegation(m->consensus, &m->delegate->consensus, restored->index,
                               restored->term);
    return true;
}

struct member_delegate *member_delegate(const struct member *m)
{
    return m->delegate;
}

const struct member_options *member_options(const struct member *m)
{
    return &m->opt;
}

struct consensus *member_delegated_consensus(struct member *m)
{
    return m->consensus;
}

static bool sets_password(struct waiter *w)
{
    uint32_t field = CONTAINER_OF(w, struct member_proposal, waiter)->field;
    return field == RAFT_REQUEST_AUTH_USER_ADD || field == RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD;
}

enum rc member_take_over(struct member *m, uint64_t term, struct err *err)
{
    struct state_restored position = {.index = consensus_applied(m->consensus),
                                      .term = consensus_applied_term(m->consensus),
                                      .installed = true};
    enum rc rc = state_sync(m->state);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot write to %s: %s", m->opt.storage_name, rc_text(rc));
    member_end_delegation(m);
    m->next_id = rng_u64(m->env->rng);
    consensus_configuration(m->consensus, &position.conf_index, &position.conf);
    rc = member_open_log(m, &position, term, err);
    buf_fini(&position.conf);
    if (rc != RC_OK)
        return rc;
    m->members_seen--; /* force voters_follow to pass the member list to libraft */
    voters_follow(m);
    forward_resend_all(m);
    /* Reject queued requests that set a password. If they were built for etcd 3.4, they contain the
     * password as plain text, which must not enter moat's log. */
    for (struct waiter *w; (w = waiting_pick(&m->waiting, sets_password));)
        propose_refused(m, CONTAINER_OF(w, struct member_proposal, waiter), ETCD_LEADER_CHANGED,
                        MEMBER_WHY_ERROR);
    list_each (item, &m->leader_rpcs) {
        struct leader_rpc *a = CONTAINER_OF(item, struct leader_rpc, link);
        if (a->asked != m->id.member)
            a->asked = 0;
    }
    consensus_step_reads(m->consensus);
    return RC_OK;
}

void member_end_delegation(struct member *m)
{
    if (m->delegate)
        consensus_end_delegation(m->consensus);
    m->delegate = NULL;
}
