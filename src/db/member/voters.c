/* Passes the state machine's member list to consensus. */
#include "db/member/inner.h"
#include "db/state/members.h"

bool member_has_left(const struct member *m, uint64_t id)
{
    return members_was_removed(state_members(m->state), id) &&
           !consensus_has_server(m->consensus, id);
}

void voters_follow(struct member *m)
{
    const struct members *ms = state_members(m->state);
    if (m->members_seen == ms->changes)
        return;
    struct consensus_member all[MEMBERS_MAX];
    m->members_seen = ms->changes;
    for (size_t i = 0; i < ms->n; i++)
        all[i] = (struct consensus_member){ms->v[i]->m.id, ms->v[i]->m.is_learner};
    consensus_set_members(m->consensus, all, ms->n);
}

bool voters_removed_by(struct slice command)
{
    struct raft_request r;
    return raft_request_parse(command, &r) == RC_OK &&
           (r.field == RAFT_REQUEST_MEMBER_REMOVE || r.field == RAFT_REQUEST_MEMBER_ALONE);
}

void voters_leave(struct member *m)
{
    if (m->left || !member_has_left(m, m->id.member))
        return;
    m->left = true;
    if (m->opt.on_removed)
        m->opt.on_removed(m->opt.arg);
}
