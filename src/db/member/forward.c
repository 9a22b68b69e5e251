/* Forwards a follower's writes to the leader. When the follower applies the resulting entry, it
 * finds the waiting proposal by request ID, so the leader responds only if it rejects the write.
 *
 * No write is applied twice, and none is lost when the leader changes. A write is sent for one term
 * and enters the log in that term or not at all. Terms in the log never decrease. Once an entry of
 * a later term is applied, a write that has not been applied never will be, so it can be sent
 * again. The same holds for entries that a former leader had in its own log and a new leader
 * overwrote.
 *
 * A connection can also break while the leader stays the same. The follower then asks the leader to
 * finish all forwarded writes that have arrived and to report its applied index
 * (MEMBER_FORWARDS_DONE). The request travels on the new connection, so no earlier write can arrive
 * after it. A write that is not applied by that index was lost and is sent again. moat 0.2 responds
 * that it has no such index; the write is then not sent again in this term. */
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/state/entry.h"
#include "db/state/members.h"

#include <stdlib.h>

/* ---- Proposals that this member forwards ---- */

static struct slice key_of(const uint64_t *id)
{
    return slice_of(id, sizeof(*id));
}

static struct member_proposal *find_forwarded(const struct member *m, uint64_t id)
{
    uint64_t hash = map_hash(&m->forwarded, key_of(&id));
    for (struct map_node *n = map_find(&m->forwarded, hash); n; n = map_find_next(n)) {
        struct member_proposal *p = CONTAINER_OF(n, struct member_proposal, by_id);
        if (p->id == id)
            return p;
    }
    return NULL;
}

void forward_keep(struct member *m, struct member_proposal *p, uint64_t term)
{
    p->forwarded = true;
    p->term = term;
    map_add(&m->forwarded, &p->by_id, map_hash(&m->forwarded, key_of(&p->id)));
    m->forwarded_bytes += p->waiter.entry.n;
}

void forward_send(struct member *m, struct member_proposal *p)
{
    struct buf message = {0};
    const struct buf *entry = &p->waiter.entry;
    forward_keep(m, p, consensus_term(m->consensus));
    if (m->delegate) {
        m->delegate->propose(m->delegate, buf_slice(entry), p->stays);
        return;
    }
    buf_reserve(&message, 33 + entry->n);
    buf_append_u8(&message, MEMBER_MESSAGE_FORWARD);
    buf_append_u64(&message, p->term);
    buf_append_u64(&message, p->new_bytes);
    buf_append_u64(&message, p->deletes);
    buf_append_u64(&message, p->origin);
    buf_append_slice(&message, buf_slice(entry));
    consensus_send(m->consensus, consensus_connected_leader(m->consensus), buf_slice(&message));
    buf_fini(&message);
}

static void take_back(struct member *m, struct member_proposal *p)
{
    p->forwarded = false;
    map_remove(&m->forwarded, &p->by_id);
    m->forwarded_bytes -= p->waiter.entry.n;
}

void forward_forget(struct member *m, struct member_proposal *p)
{
    if (!p->forwarded)
        return;
    take_back(m, p);
    buf_fini(&p->waiter.entry);
}

static void resend_before(struct member *m, uint64_t term)
{
    list_each (item, &m->proposed) {
        struct member_proposal *p = CONTAINER_OF(item, struct member_proposal, link);
        if (!p->forwarded || p->term >= term)
            continue;
        /* During a migration from etcd, do not send the proposal again. It went into etcd's Raft,
         * which may still commit it in a later term. */
        if (m->delegate && !p->stays)
            continue;
        take_back(m, p);
        propose_again(m, p);
    }
}

void forward_resolve_term(struct member *m, uint64_t term)
{
    if (term <= m->resolved_term)
        return;
    m->resolved_term = term;
    resend_before(m, term);
}

void forward_resend_all(struct member *m)
{
    resend_before(m, UINT64_MAX);
}

struct member_proposal *forward_find(struct member *m, const struct wal_entry *e)
{
    struct raft_request r;
    if (m->forwarded.n == 0 || e->kind != WAL_COMMAND || raft_request_parse(e->body, &r) != RC_OK)
        return NULL;
    return find_forwarded(m, r.id);
}

static enum rc receive_refusal(struct member *m, struct rd *r)
{
    struct member_proposal *p = find_forwarded(m, rd_u64(r));
    uint64_t term = rd_u64(r);
    unsigned why = rd_u8(r);
    enum etcd_error known = etcd_error_of(r->in);
    if (r->failed)
        return RC_MALFORMED;
    /* Ignore a refusal from an earlier term: the proposal was already sent to another leader. */
    if (p && p->term == term)
        propose_refused(m, p, known < ETCD_ERROR_COUNT ? known : ETCD_NOT_PROPOSED,
                        why <= MEMBER_WHY_RESERVE ? (enum member_why)why : MEMBER_WHY_ERROR);
    return RC_OK;
}

/* ---- After a broken connection ---- */

/* A forwarded proposal that may have been lost with a broken connection, and that this member has
 * asked the leader about. If the proposal's term has changed since then, it was already sent
 * again. */
struct doubted {
    uint64_t id;
    uint64_t term;
};

void forward_resend_lost(struct member *m)
{
    if (m->lost_check.index == 0 || state_applied(m->state) < m->lost_check.index)
        return;
    const struct doubted *all = (const void *)m->lost_check.proposals.p;
    for (size_t i = 0; i < m->lost_check.proposals.n / sizeof(*all); i++) {
        struct member_proposal *p = find_forwarded(m, all[i].id);
        if (!p || p->term != all[i].term)
            continue;
        take_back(m, p);
        propose_again(m, p);
    }
    m->lost_check.index = 0;
    buf_fini(&m->lost_check.proposals);
}

static void forwards_done(struct leader_rpc *a, enum rc rc, int64_t index)
{
    struct member *m = CONTAINER_OF(a, struct member, lost_check.ask);
    if (rc == RC_OK) {
        m->lost_check.index = (uint64_t)index;
        forward_resend_lost(m);
    } else {
        buf_fini(&m->lost_check.proposals);
    }
}

void forward_check_lost(struct member *m)
{
    leader_rpc_cancel(&m->lost_check.ask);
    m->lost_check.index = 0;
    buf_fini(&m->lost_check.proposals);
    if (m->forwarded.n == 0)
        return;
    list_each (item, &m->proposed) {
        const struct member_proposal *p = CONTAINER_OF(item, struct member_proposal, link);
        if (p->forwarded)
            buf_append(&m->lost_check.proposals, &(struct doubted){p->id, p->term},
                       sizeof(struct doubted));
    }
    m->lost_check.ask.done = forwards_done;
    leader_rpc(m, MEMBER_PROGRESS, MEMBER_FORWARDS_DONE, &m->lost_check.ask);
}

/* ---- Proposals forwarded by other members ---- */

/* A proposal that another member waits for. */
struct remote_proposal {
    struct member_proposal proposal;
    struct list link; /* in member.remote */
    uint64_t number;  /* arrival order; leader_rpc.number comes from the same counter */
    uint64_t from;
    bool applied;
};

bool forward_pending_before(const struct member *m, uint64_t number)
{
    if (list_empty(&m->remote))
        return false;
    const struct remote_proposal *oldest =
        CONTAINER_OF(m->remote.next, struct remote_proposal, link);
    return (int64_t)(number - oldest->number) > 0; /* the counter may wrap around */
}

static void remote_begin(struct member_proposal *p, struct state_reply *reply)
{
    CONTAINER_OF(p, struct remote_proposal, proposal)->applied = true;
    reply->skip_body = true;
}

static void remote_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct remote_proposal *f = CONTAINER_OF(p, struct remote_proposal, proposal);
    struct buf message = {0};
    buf_fini(&reply->body);
    if (!f->applied && reply->error != ETCD_LEADER_CHANGED) {
        buf_append_u8(&message, MEMBER_MESSAGE_REFUSED);
        buf_append_u64(&message, p->id);
        buf_append_u64(&message, p->term);
        buf_append_u8(&message, (uint8_t)why);
        buf_append_str(&message, etcd_error_text(reply->error));
        consensus_send(p->member->consensus, f->from, buf_slice(&message));
        buf_fini(&message);
    }
    list_remove(&f->link);
    free(f);
}

static enum rc receive_proposal(struct member *m, uint64_t from, struct rd *r, struct err *err)
{
    static const struct member_proposal_ops ops = {.done = remote_done, .begin = remote_begin};
    struct raft_request request;
    uint64_t term = rd_u64(r);
    uint64_t new_bytes = rd_u64(r);
    uint64_t deletes = rd_u64(r);
    uint64_t origin = rd_u64(r);
    struct slice entry = r->in;
    if (r->failed || entry.n > WAL_ENTRY_BYTES_MAX || raft_request_parse(entry, &request) != RC_OK)
        return RC_MALFORMED;
    enum rc rc = entry_check(entry, m->opt.level_max, err);
    if (rc != RC_OK || !consensus_is_leader(m->consensus) || term != consensus_term(m->consensus))
        return rc;
    struct remote_proposal *f = mem_zalloc(sizeof(*f));
    *f = (struct remote_proposal){.number = ++m->next_id, .from = from};
    list_add_tail(&m->remote, &f->link);
    f->proposal = (struct member_proposal){.ops = &ops,
                                           .member = m,
                                           .id = request.id,
                                           .origin = origin ^ from,
                                           .field = request.field,
                                           .remote = true,
                                           .stays = true,
                                           .term = term,
                                           .new_bytes = (size_t)new_bytes,
                                           .deletes = deletes};
    list_init(&f->proposal.link);
    buf_append_slice(&f->proposal.waiter.entry, entry);
    propose_entry(m, &f->proposal);
    return RC_OK;
}

enum rc forward_receive(struct member *m, uint64_t from, unsigned kind, struct slice body,
                        struct err *err)
{
    struct rd r = {.in = body};
    return kind == MEMBER_MESSAGE_FORWARD ? receive_proposal(m, from, &r, err)
                                          : receive_refusal(m, &r);
}
