/* Tells consensus who belongs to the cluster, according to the state. After --force-new-cluster
 * only this member is left. */
#include "member/address.h"
#include "member/inner.h"
#include "state/members.h"

bool member_has_left(const struct member *m, uint64_t id)
{
    return members_was_removed(state_members(m->state), id) && !quorum_knows(m->quorum, id);
}

void voters_follow(struct member *m)
{
    const struct members *ms = state_members(m->state);
    struct quorum_member all[MEMBERS_MAX];
    if (m->members_seen == ms->changes)
        return;
    m->members_seen = ms->changes;
    for (size_t i = 0; i < ms->n; i++)
        all[i] = (struct quorum_member){ms->v[i]->m.id, ms->v[i]->m.is_learner};
    quorum_members(m->quorum, all, ms->n);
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

/* etcd's line. */
static void log_dropped(const struct member *m, const struct pb_member *other)
{
    struct buf urls = {0};
    for (size_t i = 0; i < other->peer_urls_n; i++)
        buf_printf(&urls, "%s%.*s", i ? "," : "", (int)other->peer_urls[i].n,
                   (const char *)other->peer_urls[i].p);
    buf_append_u8(&urls, 0);
    log_warn(m->env->log, "removed member", "local-member-id", HEX64(m->id.member),
             "removed-remote-peer-id", HEX64(other->id), "removed-remote-peer-urls",
             STR((const char *)urls.p), "why",
             STR("--force-new-cluster: this member goes on alone, with its data"));
    buf_fini(&urls);
}

void voters_forget_others(struct member *m)
{
    const struct members *ms = state_members(m->state);
    struct arena arena = {0};
    struct pb_member self = {.id = m->id.member};
    const struct pb_member_change_request r = {.self = &self};
    size_t others = 0;
    self.peer_urls = address_split(m->address, &arena, &self.peer_urls_n);
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.id != self.id) {
            log_dropped(m, &ms->v[i]->m);
            others++;
        }
    if (others > 0)
        background_propose(m, RAFT_REQUEST_MEMBER_ALONE, &wire_member_change_request, &r);
    arena_fini(&arena);
}
