#include "db/raft/election.h"

#include "db/raft/progress.h"

static uint64_t ms_from_now(const struct consensus *q, uint64_t ms)
{
    return env_now_ns(q->env) + ms * NS_PER_MS;
}

static bool is_in_pre_vote(const struct consensus *q)
{
    return q->raft.state == RAFT_CANDIDATE && q->raft.candidate_state.in_pre_vote;
}

/* Return true if this member could win an election without the vote of member `except`. Returns
 * false for a sole voter, which needs no election: consensus.c increases its term and makes it the
 * leader (rule R8 in docs/internals/architecture.md). */
static bool can_win_without(const struct consensus *q, uint64_t except)
{
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    size_t n = driver_voters(q, ids);
    size_t reachable = 1;
    for (size_t i = 0; i < n; i++)
        reachable += ids[i] != except && progress_is_connected(q, ids[i]);
    return q->phase == CONSENSUS_RUNNING && !q->failed && n > 1 &&
           consensus_is_voter(q, q->opt.member_id) && reachable > n / 2;
}

/* ---- Requesting pre-votes ---- */

static unsigned *randomized_timeout(struct raft *r)
{
    return r->state == RAFT_FOLLOWER ? &r->follower_state.randomized_election_timeout
                                     : &r->candidate_state.randomized_election_timeout;
}

/* Send pre-vote requests now. libraft has no event for that, so force its election timer to expire,
 * and then restore the timer. */
static void request_pre_votes(struct consensus *q)
{
    struct raft *r = &q->raft;
    raft_time start = r->election_timer_start;
    unsigned timeout = *randomized_timeout(r);
    r->election_timer_start = 0;
    *randomized_timeout(r) = 0;
    driver_step(q, &(struct raft_event){.type = RAFT_TIMEOUT});
    if (q->failed)
        return;
    r->election_timer_start = start;
    *randomized_timeout(r) = timeout;
    timer_start(q->env->timers, &q->timeout, raft_timeout(r) * NS_PER_MS);
}

/* Repeat the pre-vote requests. An earlier attempt can fail for two reasons: the other voters had
 * not yet noticed that the leader is gone, or libraft did not become a candidate because it was
 * writing entries. */
static void on_request(struct timer *t)
{
    struct consensus *q = CONTAINER_OF(t, struct consensus, election.request);
    uint64_t now = env_now_ns(q->env);
    bool may_request = q->raft.state == RAFT_FOLLOWER || is_in_pre_vote(q);
    if (now >= q->election.until_ns || !may_request || consensus_leader(q) != 0 ||
        !can_win_without(q, 0))
        return;
    env_after(q->env, t,
              (uint64_t)q->raft.heartbeat_timeout * NS_PER_MS / ELECTION_REQUESTS_PER_HEARTBEAT);
    if (now >= q->election.yield_until_ns)
        request_pre_votes(q);
}

/* Start an election without waiting for libraft's randomized timeout. This requires pre-vote:
 * without it, a candidate would increase its term and could depose a healthy leader. */
static void begin_early_election(struct consensus *q)
{
    struct election *e = &q->election;
    uint64_t timeout_ms = q->raft.election_timeout;
    if (q->opt.no_pre_vote)
        return;
    if (env_now_ns(q->env) >= e->resume_ns) {
        e->pause_ns = ms_from_now(q, timeout_ms);
        e->resume_ns = ms_from_now(q, 3 * timeout_ms);
    }
    uint64_t until_ns = ms_from_now(q, timeout_ms / 2);
    e->until_ns = until_ns < e->pause_ns ? until_ns : e->pause_ns;
    /* Send the pre-vote requests from a timer, not at once. A new connection must first carry the
     * message with which members check that they share the same history (db/member/lineage.h). */
    env_after(q->env, &e->request, 0);
}

/* ---- When an election is needed ---- */

/* Forget the current leader, and start an election at once. While libraft knows a leader, it
 * rejects every vote request until its own randomized timeout expires. Without this function, an
 * election would have to wait until that timeout had expired on a quorum of voters. */
static void replace_leader(struct consensus *q)
{
    uint64_t leader = q->raft.follower_state.current_leader.id;
    if (!can_win_without(q, leader))
        return;
    q->raft.follower_state.current_leader.id = 0;
    begin_early_election(q);
}

static void on_silence(struct timer *t)
{
    struct consensus *q = CONTAINER_OF(t, struct consensus, election.silence);
    uint64_t due_ns = (q->raft.election_timer_start + q->raft.election_timeout) * NS_PER_MS;
    uint64_t heartbeat_ns = (uint64_t)q->raft.heartbeat_timeout * NS_PER_MS;
    uint64_t now = env_now_ns(q->env);
    if (q->raft.state != RAFT_FOLLOWER || consensus_leader(q) == 0)
        return;
    if (now < due_ns)
        timer_start(q->env->timers, t, due_ns);
    else if (now > t->due_ns + heartbeat_ns)
        /* If the timer fired late, this process was paused and may have missed heartbeats. Wait for
         * two more heartbeat intervals before replacing the leader. */
        env_after(q->env, t, 2 * heartbeat_ns);
    else
        replace_leader(q);
}

void consensus_unreachable(struct consensus *q, uint64_t id)
{
    if (q->raft.state == RAFT_FOLLOWER && id == consensus_leader(q) && !q->opt.no_pre_vote)
        replace_leader(q);
}

void election_init(struct consensus *q)
{
    q->election = (struct election){.silence.fire = on_silence, .request.fire = on_request};
}

void election_fini(struct consensus *q)
{
    timer_stop(q->env->timers, &q->election.silence);
    timer_stop(q->env->timers, &q->election.request);
}

void election_heard_leader(struct consensus *q)
{
    struct election *e = &q->election;
    e->voting_until_ns = e->yield_until_ns = e->resume_ns = 0;
    timer_stop(q->env->timers, &e->request);
    if (!timer_active(&e->silence))
        timer_start(q->env->timers, &e->silence, ms_from_now(q, q->raft.election_timeout));
}

void election_connected(struct consensus *q)
{
    bool awaits_first_timeout = q->opt.patient && q->led_term == 0;
    if (!awaits_first_timeout && consensus_leader(q) == 0 && can_win_without(q, 0) &&
        env_now_ns(q->env) >= q->election.voting_until_ns)
        begin_early_election(q);
}

/* ---- The order of the candidates ---- */

void election_voted(struct consensus *q)
{
    timer_stop(q->env->timers, &q->election.request);
    q->election.voting_until_ns = ms_from_now(q, q->raft.election_timeout);
}

/* Positive if the candidate's log is newer than this member's, and negative if it is older. */
static int compare_log(const struct consensus *q, const struct raft_request_vote *v)
{
    uint64_t last = consensus_last_index(q);
    uint64_t term = last > 0 ? wal_term(q->wal, last) : 0;
    if (v->last_log_term != term)
        return v->last_log_term > term ? 1 : -1;
    return (v->last_log_index > last) - (v->last_log_index < last);
}

bool election_admits_request(struct consensus *q, const struct raft_request_vote *v)
{
    struct election *e = &q->election;
    if (consensus_leader(q) != 0 || v->term <= q->raft.current_term)
        return true;
    if (!v->pre_vote) {
        election_voted(q);
        return true;
    }
    int order = compare_log(q, v);
    if (order < 0) /* libraft rejects a candidate with an older log */
        return true;
    bool competes =
        timer_active(&e->request) && is_in_pre_vote(q) && env_now_ns(q->env) >= e->yield_until_ns;
    if (competes && order == 0 && q->opt.member_id < v->candidate_id)
        return false;
    e->yield_until_ns = ms_from_now(q, q->raft.heartbeat_timeout);
    return true;
}

bool election_admits_result(const struct consensus *q, const struct raft_request_vote_result *v)
{
    bool yields =
        timer_active(&q->election.request) && env_now_ns(q->env) < q->election.yield_until_ns;
    return !(yields && v->pre_vote && v->vote_granted);
}
