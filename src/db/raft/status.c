/* Answers questions about Raft's current state and configuration. Nothing here changes either. */
#include "db/raft/driver.h"

size_t driver_voters(const struct consensus *q, uint64_t ids[READ_INDEX_VOTERS_MAX])
{
    const struct raft_configuration *c = &q->raft.configuration;
    size_t n = 0;
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].role == RAFT_VOTER && n < READ_INDEX_VOTERS_MAX)
            ids[n++] = c->servers[i].id;
    return n;
}

bool driver_sole_voter(const struct consensus *q)
{
    return configuration_sole_voter(&q->raft.configuration, q->opt.member_id);
}

void consensus_configuration(const struct consensus *q, uint64_t *index, struct buf *out)
{
    *index = q->raft.configuration_committed_index;
    buf_clear(out);
    configuration_encode(&q->raft.configuration_committed, out);
}

uint64_t consensus_configuration_index(const struct consensus *q)
{
    const struct raft *r = &q->raft;
    return r->configuration_uncommitted_index ? r->configuration_uncommitted_index
                                              : r->configuration_committed_index;
}

bool consensus_is_changing(const struct consensus *q)
{
    return q->raft.configuration_uncommitted_index != 0;
}

size_t consensus_servers(const struct consensus *q, struct consensus_server *out, size_t max)
{
    const struct raft_configuration *c = &q->raft.configuration;
    size_t n = 0;
    while (n < c->n && n < max) {
        out[n] = (struct consensus_server){c->servers[n].id, c->servers[n].address};
        n++;
    }
    return n;
}

size_t consensus_voters_of(struct slice conf, struct arena *arena, struct consensus_server *out,
                           size_t max)
{
    struct raft_configuration c;
    size_t n = 0;
    if (configuration_decode(conf, &c) != RC_OK)
        return 0;
    for (unsigned i = 0; i < c.n && n < max; i++) {
        const struct raft_server *s = &c.servers[i];
        struct slice address = slice_of((const uint8_t *)s->address, strlen(s->address) + 1);
        if (s->role == RAFT_VOTER)
            out[n++] = (struct consensus_server){s->id, (const char *)arena_copy(arena, address).p};
    }
    raft_configuration_close(&c);
    return n;
}

const char *consensus_address(const struct consensus *q, uint64_t id)
{
    const struct raft_configuration *c = &q->raft.configuration;
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].id == id)
            return c->servers[i].address;
    return NULL;
}

bool consensus_has_server(const struct consensus *q, uint64_t id)
{
    const struct raft_configuration *c = &q->raft.configuration_committed;
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].id == id)
            return true;
    return consensus_address(q, id);
}

uint64_t consensus_match(const struct consensus *q, uint64_t id)
{
    if (q->delegate)
        return q->delegate->match(q->delegate, id);
    raft_index index = 0;
    if (q->phase == CONSENSUS_LOADING || raft_match_index(&q->raft, id, &index) != 0)
        return 0;
    return index;
}

uint64_t consensus_transferee(const struct consensus *q)
{
    if (q->delegate)
        return q->delegate->view(q->delegate).transferee;
    return consensus_is_leader(q) ? raft_transferee(&q->raft) : 0;
}

uint64_t consensus_transfer_term(const struct consensus *q)
{
    return q->transfer_term;
}

struct consensus_quorum consensus_quorum(const struct consensus *q)
{
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    size_t n = driver_voters(q, ids);
    return (struct consensus_quorum){n / 2 + 1, n};
}

bool consensus_is_leader(const struct consensus *q)
{
    if (q->delegate)
        return consensus_leader(q) == q->opt.member_id;
    return q->phase != CONSENSUS_LOADING && !q->failed && q->raft.state == RAFT_LEADER;
}

bool consensus_is_caught_up_leader(const struct consensus *q)
{
    uint64_t since = q->delegate ? q->delegate->view(q->delegate).term_start : q->leader_since;
    return consensus_is_leader(q) && q->applied >= since;
}

uint64_t consensus_leader(const struct consensus *q)
{
    if (q->delegate)
        return q->delegate->view(q->delegate).leader;
    /* libraft still reports the old leader after the term has changed, so check the term. */
    if (q->raft.state == RAFT_FOLLOWER)
        return q->led_term == q->raft.current_term ? q->raft.follower_state.current_leader.id : 0;
    return consensus_is_leader(q) ? q->opt.member_id : 0;
}

uint64_t consensus_term(const struct consensus *q)
{
    if (q->delegate)
        return q->delegate->view(q->delegate).term;
    return q->raft.current_term;
}

uint64_t consensus_applied(const struct consensus *q)
{
    return q->applied;
}

uint64_t consensus_committed(const struct consensus *q)
{
    if (q->delegate)
        return q->delegate->view(q->delegate).committed;
    return q->raft.commit_index;
}

bool consensus_awaits_disk(const struct consensus *q)
{
    const struct raft *r = &q->raft;
    return q->phase == CONSENSUS_RUNNING && !q->unfinished && q->applied >= r->last_stored &&
           r->last_stored < consensus_last_index(q) &&
           (q->applied < r->commit_index || q->applied < q->leader_commit);
}

size_t consensus_pending_bytes(const struct consensus *q)
{
    return q->proposal_bytes + q->waiting_bytes;
}
