#include "db/member/reach.h"

#include "core/base/compare.h"
#include "core/text/outbound.h"
#include "db/member/inner.h"

bool member_reaches(const struct member *m, uint64_t id)
{
    return id == m->id.member || consensus_is_connected(m->consensus, id);
}

static bool is_outbound(const struct member *m, uint64_t id)
{
    const struct pb_member *known = members_find(state_members(m->state), id);
    return known && outbound_in_urls(known->peer_urls, known->peer_urls_n);
}

bool member_lacks_link(const struct member *m, uint64_t id)
{
    const struct monitor_link *l = monitor_link_to(m, id);
    if (!l || member_reaches(m, id))
        return false;
    return monitor_is_missing(l) ||
           (!l->has_worked && is_outbound(m, id) && is_outbound(m, m->id.member));
}

/* If a link has just failed, the member may have crashed, and the others still report it for a
 * second. So use their reports only if this member has no link to lose. */
bool member_is_running(const struct member *m, uint64_t id)
{
    const struct monitor_link *l = monitor_link_to(m, id);
    if (member_reaches(m, id))
        return true;
    return l && (!l->has_worked || monitor_is_missing(l)) && monitor_others_reach(m, id);
}

/* Return true if the member has sent reports for long enough to show all its links. */
static bool is_settled(const struct member *m, uint64_t id)
{
    const struct monitor_link *l = monitor_link_to(m, id);
    return l && l->up_ms >= MONITOR_SETTLE_MS;
}

/* `from` is this member, or is connected to it. */
static bool has_link(const struct member *m, uint64_t from, uint64_t to)
{
    if (from == m->id.member)
        return member_reaches(m, to);
    if (to == from || to == m->id.member)
        return true;
    const struct condition *report = monitor_report_of(m, from);
    const struct condition_link *l = report ? condition_link_to(report, to) : NULL;
    if (l && l->state == LINK_UP)
        return member_is_running(m, to);
    /* A member that has just started, or that runs an earlier release, reports no links. Assume the
     * usual case, in which all members that accept connections reach each other. */
    return member_reaches(m, to) && !(is_settled(m, from) && is_settled(m, to)) &&
           !(is_outbound(m, from) && is_outbound(m, to));
}

size_t member_best_reach(const struct member *m, uint64_t except)
{
    const struct members *ms = state_members(m->state);
    uint64_t voters[MEMBERS_MAX];
    size_t n = 0;
    size_t best = 0;
    for (size_t i = 0; i < ms->n; i++)
        if (!ms->v[i]->m.is_learner && ms->v[i]->m.id != except)
            voters[n++] = ms->v[i]->m.id;
    for (size_t i = 0; i < n; i++) {
        size_t reached = 0;
        if (!member_reaches(m, voters[i]))
            continue;
        for (size_t k = 0; k < n; k++)
            reached += has_link(m, voters[i], voters[k]);
        best = max_u64(best, reached);
    }
    return best;
}
