/* Linearizable reads, which wait until consensus confirms them or they time out. Consensus cannot
 * confirm a read without a leader, or while a new leader cannot write its first entry and therefore
 * does not know the commit index. */
#include "core/env/metrics.h"
#include "db/member/conflict.h"
#include "db/member/inner.h"

static void ready(struct read_waiter *w, enum rc rc)
{
    struct member_read *r = CONTAINER_OF(w, struct member_read, waiter);
    list_remove(&r->link);
    if (rc != RC_OK)
        env_count(r->member->env, read_indexes_failed, 1);
    /* Fail the read if this member's Raft history conflicts with a peer's (conflict.h). Raft alone
     * would allow such a read on a sole voter, which confirms its own reads. */
    if (rc == RC_OK && *member_conflict(r->member))
        r->done(r, RC_TIMEOUT);
    else
        r->done(r, rc == RC_OK && !storage_damage(r->member->storage) ? RC_OK : RC_CLOSED);
}

void member_read(struct member *m, struct member_read *r)
{
    r->waiter = (struct read_waiter){.ready = ready};
    r->member = m;
    r->due_ns = member_due(m);
    list_init(&r->link);
    list_add_tail(&m->reads, &r->link);
    consensus_read(m->consensus, &r->waiter); /* r may have been freed on return */
}

void member_read_cancel(struct member_read *r)
{
    if (!r->member || list_empty(&r->link))
        return;
    list_remove(&r->link);
    consensus_read_cancel(&r->waiter);
}

static void finish_oldest_read(struct member *m, enum rc rc)
{
    struct member_read *r = CONTAINER_OF(m->reads.next, struct member_read, link);
    member_read_cancel(r);
    r->done(r, rc);
}

void read_time_out(struct member *m, uint64_t now)
{
    while (!list_empty(&m->reads) &&
           CONTAINER_OF(m->reads.next, struct member_read, link)->due_ns <= now) {
        env_count(m->env, slow_read_indexes, 1);
        env_count(m->env, read_indexes_failed, 1);
        finish_oldest_read(m, RC_TIMEOUT);
    }
}

void read_refuse_all(struct member *m)
{
    while (!list_empty(&m->reads))
        finish_oldest_read(m, RC_CLOSED);
}
