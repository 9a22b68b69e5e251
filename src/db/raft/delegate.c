#include "db/raft/delegate.h"

#include "core/base/must.h"
#include "db/raft/driver.h"
#include "db/raft/reads.h"

void consensus_begin_delegation(struct consensus *q, struct consensus_delegate *d, uint64_t index,
                                uint64_t term)
{
    must(q->phase == CONSENSUS_LOADING);
    q->delegate = d;
    q->applied = q->raft.configuration_committed_index = index;
    q->applied_term = term;
}

void consensus_end_delegation(struct consensus *q)
{
    q->delegate = NULL;
    read_index_restart(&q->reads);
    /* Client writes are blocked until a leader is elected. So allow an election to start before the
     * usual timeout (election.h), regardless of the configured options. */
    q->opt.no_pre_vote = q->opt.patient = false;
    raft_set_pre_vote(&q->raft, true);
}

bool consensus_apply_delegated(struct consensus *q, const struct wal_entry *e)
{
    must(q->delegate && e->index == q->applied + 1);
    if (q->halted || !q->opt.on_apply(q->opt.arg, e, NULL))
        return false;
    q->applied = q->raft.configuration_committed_index = e->index;
    q->applied_term = e->term;
    return true;
}

void consensus_confirm_read(struct consensus *q, uint64_t number, uint64_t index)
{
    read_index_leader_answer(&q->reads, q->reads.leader, number, index);
}

void consensus_step_reads(struct consensus *q)
{
    reads_step(q);
}
