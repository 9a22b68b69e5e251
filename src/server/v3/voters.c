/* Explains errors that are caused by unreachable voting members, and ends the streams that require
 * a leader when there is none. */
#include "db/member/conflict.h"
#include "db/member/reach.h"
#include "db/state/auth.h"
#include "db/state/members.h"
#include "server/v3/inner.h"

#include <inttypes.h>

/* A follower needs no link to the other followers, so it does not miss those that run. */
static bool is_missed(const struct api *a, uint64_t id)
{
    return consensus_is_leader(a->consensus) ? !member_reaches(a->member, id)
                                             : !member_is_running(a->member, id);
}

/* Return the number of unreachable voters. If `names` is true, also append their IDs, names and
 * URLs to a->missing. */
static size_t find_missing(struct api *a, bool names)
{
    const struct members *ms = state_members(a->state);
    struct consensus_server all[MEMBERS_MAX];
    size_t n = consensus_servers(a->consensus, all, MEMBERS_MAX);
    size_t missing = 0;
    for (size_t i = 0; i < n; i++) {
        const struct pb_member *m = members_find(ms, all[i].id);
        if ((m && m->is_learner) || !is_missed(a, all[i].id))
            continue;
        struct slice url = m && m->peer_urls_n > 0 ? m->peer_urls[0] : slice_str(all[i].address);
        struct slice name = m && m->name.n > 0 ? m->name : SLICE_LIT("");
        if (names)
            buf_printf(&a->missing, "%s %" PRIx64 " (%.*s%s%.*s)",
                       missing ? "" : "these members are unreachable:", all[i].id, (int)name.n,
                       (const char *)name.p, name.n > 0 ? ", " : "", (int)url.n,
                       (const char *)url.p);
        missing++;
    }
    return missing;
}

/* Explain why there is no quorum or leader. Return NULL if this member is the only voter. */
static const char *explain(struct api *a, bool names)
{
    struct consensus_quorum majority = consensus_quorum(a->consensus);
    if (*member_conflict(a->member))
        return member_conflict(a->member);
    /* This member has no log yet, or only a snapshot from before it was added. */
    if (!consensus_address(a->consensus, a->opt.self.id))
        return "this member has joined the cluster but has not heard from the leader yet";
    if (majority.needed == 1 && !api_is_learner(a))
        return NULL;
    buf_clear(&a->missing);
    bool reachable = majority.voters - find_missing(a, false) >= majority.needed;
    if (!reachable || consensus_leader(a->consensus) == 0)
        buf_append_str(&a->missing, reachable ? "no leader: " : "no quorum: ");
    buf_printf(&a->missing, "a quorum needs %zu of %zu voting members, and ", majority.needed,
               majority.voters);
    size_t missing = find_missing(a, names);
    if (missing == 0)
        buf_append_str(&a->missing, "no leader has been elected yet");
    else
        buf_printf(&a->missing, "%s; start the missing members",
                   names ? "" : "some members do not respond");
    if (!reachable && a->opt.has_route && *a->opt.has_route)
        buf_append_str(&a->missing, "; if they are running, a rate limit or ban on their SSH port "
                                    "may refuse this member: run `moat doctor`");
    else if (!reachable)
        buf_append_str(&a->missing, "; if they are permanently lost, use `moat recover` to "
                                    "continue with the remaining members");
    if (!reachable && a->opt.members_file)
        buf_append_str(&a->missing, " (with the Helm chart, follow docs/howto/kubernetes.md)");
    buf_append_u8(&a->missing, 0);
    return (const char *)a->missing.p;
}

/* Omit the members' names if authentication is enabled, because then only MemberList may reveal
 * them (--auth-member-list). */
const char *api_explain_voters(struct api *a)
{
    return explain(a, !auth_is_enabled(state_auth(a->state)));
}

bool api_lacks_quorum(struct api *a)
{
    struct consensus_quorum majority = consensus_quorum(a->consensus);
    if (!consensus_is_leader(a->consensus))
        return consensus_connected_leader(a->consensus) == 0;
    return majority.voters - find_missing(a, false) < majority.needed;
}

/* Timer callback: the member has had no leader for too long, so fail the calls that require a
 * leader, like etcd's monitorLeader. A normal election finishes before this timer fires and causes
 * no client errors. */
void api_leaderless(struct timer *t)
{
    struct api *a = CONTAINER_OF(t, struct api, leaderless);
    const char *why = explain(a, true);
    if (why && !member_stopped(a->member)[0])
        log_warn(a->opt.env->log, "cluster.no_leader", "why", STR(why), "effect",
                 STR("writes and linearizable reads wait and then time out; serializable reads "
                     "still work"));
    rpc_refuse_leaderless(a->rpc, etcd_error_code(ETCD_NO_LEADER), etcd_error_text(ETCD_NO_LEADER),
                          api_explain_voters(a));
}

void api_led(struct member_observer *o, uint64_t leader)
{
    struct api *a = CONTAINER_OF(o, struct api, observer);
    uint64_t election_ms = a->opt.election_ms ? a->opt.election_ms : CONSENSUS_ELECTION_MS;
    if (leader == 0 && a->readiness.has_leader)
        a->readiness.election_until_ns = env_now_ns(a->opt.env) + election_ms * NS_PER_MS;
    a->readiness.has_leader = leader != 0;
    if (leader != 0)
        timer_stop(a->opt.env->timers, &a->leaderless);
    else if (!timer_active(&a->leaderless))
        env_after(a->opt.env, &a->leaderless, API_LEADERLESS_MAX * election_ms * NS_PER_MS);
}

bool api_is_learner(const struct api *a)
{
    const struct pb_member *self = members_find(state_members(a->state), a->opt.self.id);
    return self && self->is_learner;
}
