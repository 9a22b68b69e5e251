/* state - the term, vote, commit index and configuration, as all roles use them. */
#include "switch/raft/inner.h"

#include "core/base/must.h"

#include <stdlib.h>

struct interim_peer *interim_peer(const struct interim *r, uint64_t id)
{
    for (size_t i = 0; i < r->peer_n; i++)
        if (r->peers[i].id == id)
            return &r->peers[i];
    return NULL;
}

bool interim_is_voter(const struct interim *r, uint64_t id)
{
    const struct interim_peer *p = interim_peer(r, id);
    return p && p->voter;
}

uint64_t interim_quorum(const struct interim *r, uint64_t (*value)(const struct interim_peer *p))
{
    uint64_t values[RAFTPB_MEMBERS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < r->peer_n; i++)
        if (r->peers[i].voter)
            values[n++] = value(&r->peers[i]);
    qsort(values, n, sizeof(values[0]), compare_u64);
    return n ? values[(n - 1) / 2] : 0;
}

void interim_send(struct interim *r, uint64_t to, struct raftpb_message m)
{
    m.to = to;
    m.from = r->id;
    /* An etcd follower forwards these two types, and panics if they have a term. */
    if (m.term == 0 && m.type != RAFTPB_PROP && m.type != RAFTPB_READ_INDEX)
        m.term = r->hard.term;
    if (to != r->id && !r->stopped)
        r->opt.send(r->opt.arg, &m);
}

void interim_set_role(struct interim *r, enum interim_role role)
{
    static const unsigned allowed[] = {
        [FOLLOWER] = TO(FOLLOWER) | TO(PRE_CANDIDATE) | TO(CANDIDATE),
        [PRE_CANDIDATE] = TO(FOLLOWER) | TO(PRE_CANDIDATE) | TO(CANDIDATE),
        [CANDIDATE] = TO(FOLLOWER) | TO(PRE_CANDIDATE) | TO(LEADER),
        [LEADER] = TO(FOLLOWER)};
    must(allowed[r->role] & TO(role));
    r->role = role;
    r->leader = role == LEADER ? r->id : 0;
    r->leading = (struct leading){0};
    r->election.jitter = rng_below(r->opt.env->rng, r->election_ticks);
    r->reads.due |= r->reads.wanted > r->reads.answered; /* ask the next leader */
}

void interim_set_vote(struct interim *r, uint64_t term, uint64_t vote)
{
    r->earlier_commit = interim_reported_commit(r);
    if (term != r->hard.term) {
        r->following = (struct following){0};
        r->election.grant_due = false;
    }
    r->hard.term = term;
    r->hard.vote = vote;
    etcd_wal_set_hard_state(r->wal, r->hard);
}

void interim_commit(struct interim *r, uint64_t index)
{
    if (index <= r->hard.commit)
        return;
    r->hard.commit = index;
    etcd_wal_set_hard_state(r->wal, r->hard);
}

/* If an entry were applied before the term that committed it is durable, this member could follow
 * an older leader after a crash, whose log lacks the entry. */
uint64_t interim_reported_commit(const struct interim *r)
{
    return etcd_wal_vote_is_durable(r->wal) ? r->hard.commit : r->earlier_commit;
}

void interim_note_entry(struct interim *r, const struct raftpb_entry *e)
{
    if (r->end_index >= e->index)
        r->end_index = 0;
    if (r->last_change >= e->index)
        r->last_change = r->previous_change;
    if (e->type != RAFTPB_ENTRY_NORMAL) {
        /* A leader appends a change only after it has applied the previous one. A crash may have
         * lost that commit index, and a candidate must not be two configurations behind. */
        interim_commit(r, r->last_change);
        r->previous_change = r->last_change;
        r->last_change = e->index;
    } else if (!r->end_index && r->opt.ends_log(e)) {
        r->end_index = e->index;
    }
}

uint64_t interim_skip_later_terms(const struct interim *r, uint64_t index, uint64_t term)
{
    index = min_u64(index, etcd_wal_last_index(r->wal));
    while (index > 0 && etcd_wal_term(r->wal, index) > term)
        index--;
    return index;
}
