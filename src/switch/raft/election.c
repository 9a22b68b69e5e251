/* election - voting and campaigning. No vote is sent or counted before it is durable. */
#include "switch/raft/inner.h"

/* The context of a vote request that the leader has asked for. */
#define FORCED_CONTEXT "CampaignTransfer"

static void restart_timer(struct interim *r)
{
    r->election.since = r->now;
    r->election.hurry = false;
}

/* Raft thesis 4.2.3: a member that hears from a leader ignores other candidates. */
bool interim_election_is_disruptive(const struct interim *r, const struct raftpb_message *m)
{
    return (m->type == RAFTPB_VOTE || m->type == RAFTPB_PRE_VOTE) && r->leader &&
           r->leader != m->from && r->now - r->election.since < r->election_ticks &&
           !slice_is(m->context, FORCED_CONTEXT);
}

/* A learner votes too, because it may not yet know that it has been promoted. */
void interim_election_request(struct interim *r, const struct raftpb_message *m)
{
    uint64_t last = etcd_wal_last_index(r->wal);
    uint64_t last_term = etcd_wal_term(r->wal, last);
    bool up_to_date = m->log_term > last_term || (m->log_term == last_term && m->index >= last);
    bool available = r->hard.vote == m->from || (!r->hard.vote && !r->leader);
    bool grants = up_to_date && (m->term > r->hard.term || available);
    if (m->type == RAFTPB_PRE_VOTE) {
        interim_send(
            r, m->from,
            (struct raftpb_message){.type = RAFTPB_PRE_VOTE_RESP,
                                    .term = grants || !r->hard.term ? m->term : r->hard.term,
                                    .reject = !grants});
    } else if (grants) {
        if (r->role == PRE_CANDIDATE)
            interim_set_role(r, FOLLOWER);
        interim_set_vote(r, r->hard.term, m->from);
        r->election.grant_due = true;
        restart_timer(r);
    } else {
        /* The timer keeps running, or etcd 3.4 with a short log could prevent every election. */
        interim_send(r, m->from, (struct raftpb_message){.type = RAFTPB_VOTE_RESP, .reject = true});
    }
}

static uint64_t campaign_term(const struct interim *r)
{
    return r->hard.term + (r->role == PRE_CANDIDATE);
}

void interim_election_response(struct interim *r, const struct raftpb_message *m)
{
    struct interim_peer *p = interim_peer(r, m->from);
    enum interim_role asker = m->type == RAFTPB_VOTE_RESP ? CANDIDATE : PRE_CANDIDATE;
    if (p && r->role == asker && m->term == campaign_term(r) && !m->reject)
        p->granted = true;
}

static bool may_campaign(const struct interim *r)
{
    uint64_t committed_change =
        r->last_change <= r->hard.commit ? r->last_change : r->previous_change;
    return interim_is_voter(r, r->id) && committed_change <= r->applied &&
           r->applied <= etcd_wal_last_index(r->wal) && etcd_wal_vote_is_durable(r->wal);
}

static void campaign(struct interim *r, enum interim_role role, bool forced)
{
    interim_set_role(r, role);
    if (role == CANDIDATE)
        interim_set_vote(r, r->hard.term + 1, r->id);
    for (size_t i = 0; i < r->peer_n; i++)
        r->peers[i].granted = r->peers[i].id == r->id;
    r->election.forced = forced;
    r->election.requests_due = true;
    restart_timer(r);
}

void interim_election_force(struct interim *r, uint64_t from)
{
    if (r->role != FOLLOWER || !may_campaign(r))
        return;
    interim_transfer_received(r, from);
    campaign(r, CANDIDATE, true);
}

/* Return true if a voter other than the lost leader may be running etcd. */
static bool etcd_may_campaign(const struct interim *r)
{
    for (const struct interim_peer *p = r->peers; p < r->peers + r->peer_n; p++)
        if (p->voter && p->id != r->id && p->id != r->election.last_leader &&
            !r->opt.runs_moat(r->opt.arg, p->id))
            return true;
    return false;
}

void interim_election_tick(struct interim *r)
{
    uint64_t elapsed = r->now - r->election.since;
    uint64_t timeout = r->election_ticks * (etcd_may_campaign(r) ? 2 : 1) + r->election.jitter;
    if (elapsed <= timeout && !r->election.hurry) {
        /* Ask once more: a voter may have heard from the leader slightly later than this member. */
        r->election.requests_due |= elapsed == 2;
    } else if (may_campaign(r)) {
        campaign(r, PRE_CANDIDATE, false);
    } else if (r->leader) {
        interim_set_role(r, FOLLOWER);
    }
}

static void request_votes(struct interim *r)
{
    uint64_t last = etcd_wal_last_index(r->wal);
    struct raftpb_message m = {.type = r->role == CANDIDATE ? RAFTPB_VOTE : RAFTPB_PRE_VOTE,
                               .term = campaign_term(r),
                               .index = last,
                               .log_term = etcd_wal_term(r->wal, last),
                               .context = slice_str(r->election.forced ? FORCED_CONTEXT : "")};
    for (size_t i = 0; i < r->peer_n; i++)
        if (r->peers[i].voter && !r->peers[i].granted)
            interim_send(r, r->peers[i].id, m);
    r->election.requests_due = false;
}

static bool has_other_voters(const struct interim *r)
{
    for (size_t i = 0; i < r->peer_n; i++)
        if (r->peers[i].voter && r->peers[i].id != r->id)
            return true;
    return false;
}

static uint64_t granted(const struct interim_peer *p)
{
    return p->granted;
}

void interim_election_flush(struct interim *r)
{
    if (r->role == FOLLOWER && !r->leader && !has_other_voters(r) && may_campaign(r))
        campaign(r, PRE_CANDIDATE, false);
    if (r->role == PRE_CANDIDATE && interim_quorum(r, granted))
        campaign(r, CANDIDATE, false);
    if (!etcd_wal_vote_is_durable(r->wal))
        return;
    if (r->election.grant_due)
        interim_send(r, r->hard.vote, (struct raftpb_message){.type = RAFTPB_VOTE_RESP});
    r->election.grant_due = false;
    if (r->role == CANDIDATE && interim_quorum(r, granted))
        interim_leader_begin(r);
    else if ((r->role == CANDIDATE || r->role == PRE_CANDIDATE) && r->election.requests_due)
        request_votes(r);
}
