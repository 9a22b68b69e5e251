/* Queries that let members compare their logs. They use the terms of committed entries, and "term
 * marks": the random number that each leader puts in the first entry of its term. */
#include "core/base/rd.h"
#include "db/raft/driver.h"

uint64_t consensus_mark_of(const struct wal_entry *e)
{
    struct rd r = {.in = e->body};
    return e->kind == WAL_BARRIER && e->body.n == sizeof(uint64_t) ? rd_u64(&r) : 0;
}

void consensus_each_mark(const struct consensus *q, uint64_t from,
                         void (*visit)(void *arg, const struct wal_entry *e, uint64_t mark),
                         void *arg)
{
    for (uint64_t i = from > q->applied ? from : q->applied + 1;
         i < entry_cache_next(&q->entry_cache); i++) {
        const struct cached_entry *t = entry_cache_at(&q->entry_cache, i);
        const struct wal_entry e = {i, t->term, t->kind, buf_slice(&t->body)};
        uint64_t mark = consensus_mark_of(&e);
        if (mark != 0)
            visit(arg, &e, mark);
    }
}

bool consensus_term_matches(const struct consensus *q, uint64_t index, uint64_t term)
{
    uint64_t oldest = wal_first_index(q->wal) - 1; /* the oldest index whose term is known */
    /* While libraft is processing new entries, its commit index may be beyond the end of the
     * WAL. */
    if (index == 0 || index > raft_commit_index(&q->raft) || index >= wal_next_index(q->wal))
        return true;
    return index >= oldest ? term == wal_term(q->wal, index) : term <= wal_term(q->wal, oldest);
}

bool consensus_is_voter(const struct consensus *q, uint64_t id)
{
    const struct raft_configuration *c = &q->raft.configuration;
    for (unsigned i = 0; i < c->n; i++)
        if (c->servers[i].id == id)
            return c->servers[i].role == RAFT_VOTER;
    return false;
}

uint64_t consensus_last_index(const struct consensus *q)
{
    if (q->delegate)
        return q->delegate->view(q->delegate).last_index;
    return entry_cache_next(&q->entry_cache) - 1;
}

uint64_t consensus_applied_term(const struct consensus *q)
{
    return q->applied_term;
}
