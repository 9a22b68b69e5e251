/* interim - checks the term of each message, and passes messages and ticks to the current role. */
#include "switch/raft/interim.h"

#include "core/base/mem.h"
#include "switch/raft/inner.h"

#include <stdlib.h>

/* Sets of message types. */
#define FROM_LEADER    (TO(RAFTPB_APP) | TO(RAFTPB_HEARTBEAT) | TO(RAFTPB_SNAP))
#define TO_LEADER      (TO(RAFTPB_APP_RESP) | TO(RAFTPB_HEARTBEAT_RESP))
#define FROM_CANDIDATE (TO(RAFTPB_VOTE) | TO(RAFTPB_PRE_VOTE))
#define TO_CANDIDATE   (TO(RAFTPB_VOTE_RESP) | TO(RAFTPB_PRE_VOTE_RESP))
#define OTHERS         (TO(RAFTPB_TRANSFER_LEADER) | TO(RAFTPB_TIMEOUT_NOW) | TO(RAFTPB_READ_INDEX_RESP))

static bool is_in(const struct raftpb_message *m, unsigned types)
{
    return m->type <= RAFTPB_PRE_VOTE_RESP && (TO(m->type) & types);
}

static void on_tick(struct timer *t)
{
    struct interim *r = CONTAINER_OF(t, struct interim, timer);
    if (r->stopped)
        return;
    env_after(r->opt.env, t, (uint64_t)r->opt.heartbeat_ms * NS_PER_MS);
    r->now++;
    interim_proposals_expire(r, r->now);
    interim_reads_tick(r);
    if (r->role == LEADER)
        interim_leader_tick(r);
    else
        interim_election_tick(r);
}

static void configure(struct interim *r, const struct raftpb_conf_state *conf)
{
    size_t n = conf->voter_n + conf->learner_n;
    struct interim_peer *peers = mem_calloc(n, sizeof(*peers));
    struct progress initial = {.next = etcd_wal_last_index(r->wal) + 1, .heard_at = r->now};
    for (size_t i = 0; i < n; i++) {
        uint64_t id = i < conf->voter_n ? conf->voters[i] : conf->learners[i - conf->voter_n];
        const struct interim_peer *known = interim_peer(r, id);
        peers[i] = known ? *known : (struct interim_peer){.id = id, .progress = initial};
        peers[i].voter = i < conf->voter_n;
    }
    free(r->peers);
    r->peers = peers;
    r->peer_n = n;
    if (r->role != FOLLOWER && !interim_is_voter(r, r->id))
        interim_set_role(r, FOLLOWER);
    if (!interim_is_voter(r, r->leading.transferee))
        r->leading.transferee = 0;
}

static void load(struct interim *r)
{
    uint64_t before_first = etcd_wal_first_index(r->wal) - 1;
    uint64_t last = etcd_wal_last_index(r->wal);
    r->hard = etcd_wal_hard_state(r->wal);
    /* A crash can keep entries, and lose the state record that followed them. */
    if (etcd_wal_term(r->wal, last) > r->hard.term)
        interim_set_vote(r, etcd_wal_term(r->wal, last), 0);
    interim_commit(r, before_first);
    /* Older etcd releases apply entries before they write them. The leader sends those again. */
    if (r->applied <= last)
        interim_commit(r, r->applied);
    r->earlier_commit = r->hard.commit;
    for (uint64_t i = max_u64(r->applied, before_first) + 1; i <= last && !r->stopped; i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct raftpb_entry e;
        if (etcd_wal_entry(r->wal, i, &arena, &e) == RC_OK)
            interim_note_entry(r, &e);
        else
            r->stopped = true; /* the WAL has reported the error */
    }
}

struct interim *interim_new(const struct interim_options *opt)
{
    struct interim *r = mem_zalloc(sizeof(*r));
    r->opt = *opt;
    r->wal = opt->wal;
    r->id = etcd_wal_owner(opt->wal).member;
    r->applied = opt->applied;
    r->election_ticks = max_u64(opt->election_ms / opt->heartbeat_ms, 2);
    r->timer.fire = on_tick;
    list_init(&r->held);
    interim_reads_init(r);
    interim_set_role(r, FOLLOWER);
    configure(r, opt->conf);
    load(r);
    env_after(opt->env, &r->timer, (uint64_t)opt->heartbeat_ms * NS_PER_MS);
    return r;
}

void interim_free(struct interim *r)
{
    if (!r)
        return;
    timer_stop(r->opt.env->timers, &r->timer);
    interim_proposals_expire(r, UINT64_MAX);
    free(r->peers);
    free(r);
}

/* Return true if the message is to be handled, after adopting its term if that is necessary. */
static bool check_term(struct interim *r, const struct raftpb_message *m)
{
    if (m->term < r->hard.term) {
        /* The sender may ignore this member's vote requests, so a response must carry the term. A
         * member that cannot write its term must not depose a leader. */
        if (is_in(m, FROM_LEADER) && etcd_wal_vote_is_durable(r->wal))
            interim_send(r, m->from, (struct raftpb_message){.type = RAFTPB_APP_RESP});
        else if (m->type == RAFTPB_PRE_VOTE)
            interim_send(r, m->from,
                         (struct raftpb_message){.type = RAFTPB_PRE_VOTE_RESP, .reject = true});
        return false;
    }
    if (m->term == r->hard.term)
        return true;
    if (interim_election_is_disruptive(r, m))
        return false;
    if (m->type == RAFTPB_PRE_VOTE || (m->type == RAFTPB_PRE_VOTE_RESP && !m->reject))
        return true; /* that term has not begun */
    /* A returning etcd 3.4 deposes the leader even if its log is too short to win. */
    r->election.hurry |= r->role == LEADER;
    interim_set_role(r, FOLLOWER);
    interim_set_vote(r, m->term, 0);
    return true;
}

static void receive_with_term(struct interim *r, const struct raftpb_message *m)
{
    struct interim_peer *p = interim_peer(r, m->from);
    /* The leader or a candidate may have been added by an entry that this member still lacks. */
    unsigned accepted = FROM_LEADER | FROM_CANDIDATE | (p ? TO_LEADER | TO_CANDIDATE | OTHERS : 0);
    if (!is_in(m, accepted) || !check_term(r, m))
        return;
    if (is_in(m, FROM_LEADER))
        interim_follower_receive(r, m);
    else if (is_in(m, FROM_CANDIDATE))
        interim_election_request(r, m);
    else if (is_in(m, TO_CANDIDATE))
        interim_election_response(r, m);
    else if (is_in(m, TO_LEADER) && r->role == LEADER)
        interim_leader_response(r, p, m);
    else if (m->type == RAFTPB_READ_INDEX_RESP)
        interim_reads_receive(r, m);
    else if (m->type == RAFTPB_TIMEOUT_NOW)
        interim_election_force(r, m->from);
    else if (m->type == RAFTPB_TRANSFER_LEADER)
        (void)!interim_transfer(r, m->from); /* the protocol has no way to report a refusal */
}

void interim_receive(struct interim *r, const struct raftpb_message *m)
{
    /* The bounds keep arithmetic on terms and indexes from overflowing. */
    if (r->stopped || m->to != r->id || !m->from || m->term > INT64_MAX || m->index > INT64_MAX)
        return;
    /* etcd forwards the first two types with their original sender, which may be this member. */
    if (m->type == RAFTPB_PROP)
        for (size_t i = 0; i < m->entry_n; i++)
            interim_propose(r, m->entries[i].type, m->entries[i].data);
    else if (m->type == RAFTPB_READ_INDEX)
        interim_reads_receive(r, m);
    else if (m->term && m->from != r->id)
        receive_with_term(r, m);
}

void interim_connected(struct interim *r, uint64_t id)
{
    struct interim_peer *p = interim_peer(r, id);
    r->election.requests_due = true;
    if (r->role == LEADER && p)
        interim_leader_probe(r, p);
    else if (id == r->leader)
        r->reads.due |= r->reads.wanted > r->reads.answered;
}

void interim_flush(struct interim *r)
{
    if (r->stopped)
        return;
    interim_election_flush(r);
    interim_proposals_flush(r);
    if (r->role == LEADER)
        interim_leader_flush(r);
    else
        interim_follower_flush(r);
    interim_reads_flush(r);
    etcd_wal_submit(r->wal);
}

void interim_applied(struct interim *r, uint64_t index, const struct raftpb_conf_state *conf)
{
    r->applied = index;
    if (!conf)
        return;
    /* If the change removes either side, this is the last chance to announce its commit. */
    if (r->role == LEADER && !r->stopped)
        interim_leader_flush(r);
    configure(r, conf);
}

struct interim_status interim_status(const struct interim *r)
{
    return (struct interim_status){.term = r->hard.term,
                                   .leader = r->leader,
                                   .commit = interim_reported_commit(r),
                                   .term_start = r->leading.term_start,
                                   .transferee = r->leading.transferee,
                                   .changing = r->role == LEADER && r->last_change > r->applied,
                                   .ended = r->role == LEADER && r->end_index};
}

uint64_t interim_match(const struct interim *r, uint64_t id)
{
    const struct interim_peer *p = interim_peer(r, id);
    return r->role == LEADER && p ? p->progress.match : 0;
}
