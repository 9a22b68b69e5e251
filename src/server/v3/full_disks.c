/* Explains a write that was refused because of full disks. */
#include "db/member/monitor.h"
#include "db/state/auth.h"
#include "server/v3/inner.h"

#include <inttypes.h>

/* Append a member's ID and name. Omit the name if authentication is enabled, because then only
 * MemberList may reveal names (--auth-member-list). */
static void append_member(const struct api *a, const struct pb_member *m, struct buf *out)
{
    buf_printf(out, "%s%" PRIx64, out->n > 0 ? ", " : "", m->id);
    if (m->name.n > 0 && !auth_is_enabled(state_auth(a->state)))
        buf_printf(out, " (%.*s)", (int)m->name.n, (const char *)m->name.p);
}

const char *api_explain_full_disks(struct api *a)
{
    const struct members *ms = state_members(a->state);
    AUTO(buf_fini) struct buf names = {0};
    bool full_here = !member_has_room(a->member);
    size_t full = 0;
    size_t full_voters = 0;
    if (ms->n <= 1)
        return "the disk is full: free some space; compactions and deletes are still accepted";
    for (size_t i = 0; i < ms->n; i++) {
        const struct pb_member *m = &ms->v[i]->m;
        struct condition c;
        bool is_full = m->id == a->opt.self.id
                           ? full_here
                           : member_condition(a->member, m->id, &c) && c.disk == DISK_FULL;
        if (!is_full)
            continue;
        append_member(a, m, &names);
        full++;
        full_voters += !m->is_learner;
    }
    struct consensus_quorum quorum = consensus_quorum(a->consensus);
    buf_clear(&a->full_disks);
    /* This member may not know yet whose disk is full. The leader's report on the members' disks
     * may not have arrived, or the leader may run an earlier release. */
    if (full == 0)
        buf_append_str(&a->full_disks,
                       "the disk is full on another member, which `moat doctor` names");
    else
        buf_printf(&a->full_disks, "the disk is full on member%s %.*s", full > 1 ? "s" : "",
                   (int)names.n, (const char *)names.p);
    if (full_voters + quorum.needed > quorum.voters)
        buf_append_str(&a->full_disks, ", so no quorum has room: free some space there");
    else if (full_here)
        buf_append_str(&a->full_disks, ": use another member's endpoint, or free some space");
    else
        buf_append_str(&a->full_disks,
                       ": free some space there, and start any member that is down");
    buf_append_str(&a->full_disks, "; compactions and deletes are still accepted");
    buf_append_u8(&a->full_disks, 0);
    return (const char *)a->full_disks.p;
}
