/* The write path: checks a write, queues it if necessary, proposes and applies it, and reports the
 * outcome. */
#include "core/base/must.h"
#include "core/env/metrics.h"
#include "db/member/conflict.h"
#include "db/member/inner.h"
#include "db/member/size.h"
#include "db/state/account.h"
#include "db/state/alarm.h"
#include "db/state/members.h"

static struct member_proposal *proposal_of(struct waiter *waiter)
{
    return CONTAINER_OF(waiter, struct member_proposal, waiter);
}

/* Report the outcome. The proposal's memory may be gone afterwards. */
static void finish_refused(struct member_proposal *p, struct state_reply *reply,
                           enum member_why why)
{
    list_remove(&p->link);
    forward_forget(p->member, p);
    buf_fini(&p->waiter.entry);
    if (reply->error == ETCD_NOT_CAPABLE && state_etcd_version(p->member->state) != 0)
        why = MEMBER_WHY_SWITCH;
    p->ops->done(p, reply, why);
}

static void fail(struct member_proposal *p, enum etcd_error e, enum member_why why)
{
    finish_refused(p, &(struct state_reply){.error = e}, why);
}

/* The proposal has left the log, or was applied. */
static void uncount(struct member *m, const struct member_proposal *p)
{
    m->deletes -= p->deletes;
    m->new_bytes -= p->new_bytes;
}

/* ---- Time limits ---- */

static bool is_overdue(void *arg, struct waiter *waiter)
{
    const uint64_t *now = arg;
    return proposal_of(waiter)->due_ns <= *now;
}

/* A large delete holds up all that comes after it, whatever else would. */
static enum member_why or_many_keys(const struct member *m, enum member_why why)
{
    return state_is_applying(m->state) ? MEMBER_WHY_MANY_KEYS : why;
}

static void give_up_waiting(struct member *m, uint64_t now)
{
    bool leads = consensus_connected_leader(m->consensus) != 0;
    for (struct waiter *w; (w = waiting_old(&m->waiting, is_overdue, &now));) {
        env_count(m->env, proposals_failed, 1);
        if (leads)
            fail(proposal_of(w), ETCD_REQUEST_TOO_MANY_REQUESTS,
                 or_many_keys(m, MEMBER_WHY_SLOW_DISK));
        else
            fail(proposal_of(w), ETCD_NOT_PROPOSED, MEMBER_WHY_VOTERS);
    }
}

static void give_up_proposed(struct member *m, uint64_t now)
{
    while (!list_empty(&m->proposed)) {
        struct member_proposal *p = CONTAINER_OF(m->proposed.next, struct member_proposal, link);
        if (p->due_ns > now)
            break;
        if (p->forwarded) { /* it may still take effect */
            bool same = p->term == consensus_term(m->consensus);
            propose_refused(m, p, same ? ETCD_TIMEOUT : ETCD_TIMEOUT_DUE_TO_LEADER_FAIL,
                            MEMBER_WHY_VOTERS);
            continue;
        }
        p->late = true;
        list_remove(&p->link);
        list_add_tail(&m->late, &p->link);
        if (!p->ops->late)
            continue;
        env_count(m->env, proposals_failed, 1);
        enum member_why why = member_has_room(m) ? MEMBER_WHY_VOTERS : MEMBER_WHY_DISK_FULL;
        p->ops->late(p, or_many_keys(m, why));
    }
}

void propose_time_out(struct member *m, uint64_t now)
{
    give_up_waiting(m, now);
    give_up_proposed(m, now);
}

/* ---- On the way into the log ---- */

bool member_has_room(const struct member *m)
{
    return !m->log_full && !m->storage_full;
}

/* libraft accepts no entries during a leadership transfer, so writes wait for its result. */
static bool is_handing_over(const struct member *m)
{
    return !m->delegate && consensus_transferee(m->consensus) != 0;
}

/* A full member leaves the decision to a leader, or to its own successor, that has room. */
static bool relies_on_leader(const struct member *m)
{
    uint64_t leader = is_handing_over(m) ? consensus_transferee(m->consensus)
                                         : consensus_connected_leader(m->consensus);
    const struct condition *c = monitor_report_of(m, leader);
    return c && c->disk != DISK_FULL;
}

static bool lacks_room_for(const struct member *m, const struct member_proposal *p)
{
    if (p->new_bytes == 0 || (member_has_room(m) && !m->monitor.quorum_full) || relies_on_leader(m))
        return false;
    return !p->remote || !is_handing_over(m); /* the sender will ask the next leader */
}

/* Only a state with every acknowledged write may refuse a request for its user's limits: the user
 * may just have deleted keys. On other members, the check when the entry is applied is enough. */
static bool has_all_writes(const struct member *m)
{
    return consensus_is_caught_up_leader(m->consensus) &&
           state_applied(m->state) >= consensus_committed(m->consensus);
}

/* The reason for which the user's limits refuse a request, or MEMBER_WHY_ERROR if there is none. */
static enum member_why limit_refusal(struct member *m, const struct member_proposal *p,
                                     const struct raft_request *r)
{
    struct raft_request parsed;
    enum pb_limit_kind kind;
    if (p->new_bytes == 0 || limits_version(m->state) == 0)
        return MEMBER_WHY_ERROR;
    if (!r) {
        enum rc rc = raft_request_parse(buf_slice(&p->waiter.entry), &parsed);
        must(rc == RC_OK); /* this member made the entry, or parsed it when it arrived */
        r = &parsed;
    }
    if (has_all_writes(m) && account_refuses(m->state, r, p->new_bytes, &kind))
        return kind == PB_LIMIT_KIND_BYTES  ? MEMBER_WHY_USER_BYTES
               : kind == PB_LIMIT_KIND_KEYS ? MEMBER_WHY_USER_KEYS
                                            : MEMBER_WHY_USER_LEASES;
    return account_spares_quota(m->state, r, p->new_bytes, m->new_bytes) ? MEMBER_WHY_RESERVE
                                                                         : MEMBER_WHY_ERROR;
}

/* Why a request cannot be proposed now. r describes the proposal's entry, which saves parsing it;
 * r may be NULL. */
static enum etcd_error refusal(struct member *m, const struct member_proposal *p,
                               const struct raft_request *r, enum member_why *why)
{
    size_t new_bytes = p->new_bytes;
    uint64_t deletes = p->deletes;
    if (m->stopped[0]) {
        *why = MEMBER_WHY_STOPPED;
        return ETCD_STOPPED;
    }
    enum etcd_error unsupported = level_allows(m, p) ? ETCD_OK : ETCD_NOT_CAPABLE;
    if (unsupported == ETCD_OK && m->delegate)
        unsupported = m->delegate->refusal(m->delegate, buf_slice(&p->waiter.entry));
    if (unsupported != ETCD_OK) {
        *why = MEMBER_WHY_ERROR;
        return unsupported;
    }
    if (lacks_room_for(m, p)) {
        *why = MEMBER_WHY_DISK_FULL;
        return ETCD_NO_SPACE;
    }
    if (new_bytes > 0 && state_has_alarm(m->state, PB_ALARM_TYPE_NOSPACE)) {
        /* The proposed alarm exists now; once disarmed, it may be raised again at once. */
        m->next_alarm_ns = 0;
        *why = MEMBER_WHY_QUOTA;
        return ETCD_NO_SPACE;
    }
    *why = limit_refusal(m, p, r);
    if (*why != MEMBER_WHY_ERROR)
        return ETCD_NO_SPACE;
    if (new_bytes > 0 && state_over_quota(m->state, new_bytes)) {
        background_raise_no_space(m);
        *why = MEMBER_WHY_QUOTA;
        return ETCD_NO_SPACE;
    }
    if (deletes > 0 && !state_can_delete(m->state, m->deletes + deletes)) {
        state_request_sync(m->state); /* the next batch tells whether there is more room by now */
        *why = MEMBER_WHY_DELETES;
        return ETCD_NO_SPACE;
    }
    /* While a timed-out proposal still waits, the log makes no progress, and more proposals would
     * only pile up. Without a leader none gets into the log. */
    if (!list_empty(&m->late) && consensus_is_leader(m->consensus)) {
        *why = or_many_keys(m, MEMBER_WHY_SLOW_DISK);
        return ETCD_REQUEST_TOO_MANY_REQUESTS;
    }
    return ETCD_OK;
}

static struct waiting_load load_of(const struct member *m)
{
    /* The buffers of a full member may never drain, so its clients must not wait for that. */
    if (!member_has_room(m) && relies_on_leader(m))
        return (struct waiting_load){m->forwarded_bytes, 0};
    size_t withheld = state_is_tight(m->state) ? m->waiting.limits->withheld : 0;
    /* What is accepted must fit into the reserve. One burst can reach the limits for a small
     * reserve, so they leave half of it for the requests that cross them, and for deletes. */
    unsigned shift = state_reserve_shift(m->state);
    shift += shift > 0;
    return (struct waiting_load){(consensus_pending_bytes(m->consensus) + m->forwarded_bytes)
                                     << shift,
                                 (state_unflushed_bytes(m->state) << shift) + withheld};
}

/* May an entry be proposed now, here or by the leader? Without one it waits, as in etcd. */
static bool may_pass(const struct member *m, size_t bytes)
{
    return consensus_connected_leader(m->consensus) != 0 &&
           waiting_may_pass(&m->waiting, bytes, load_of(m));
}

/* Keep the list in order of time limits: a proposal that has waited may be older than others that
 * have not. */
static void propose(struct member *m, struct member_proposal *p)
{
    struct list *after = m->proposed.prev;
    CHECKED(must(m->new_bytes == 0 || !list_empty(&m->proposed) || !list_empty(&m->late)));
    while (after != &m->proposed &&
           CONTAINER_OF(after, struct member_proposal, link)->due_ns > p->due_ns)
        after = after->prev;
    list_add_tail(after->next, &p->link);
    m->deletes += p->deletes;
    m->new_bytes += p->new_bytes;
    if (p->field == RAFT_REQUEST_LEVEL_RAISE)
        level_note_entry(m, buf_slice(&p->waiter.entry));
    if (consensus_is_leader(m->consensus) && !m->delegate)
        consensus_propose(m->consensus, &p->waiter.entry, p);
    else
        forward_send(m, p);
}

/* Propose now, or queue until there is room. */
static void propose_or_queue(struct member *m, struct member_proposal *p)
{
    p->due_ns = member_due(m);
    if (may_pass(m, p->waiter.entry.n) && !is_handing_over(m))
        propose(m, p);
    else
        waiting_add(&m->waiting, &p->waiter, p->origin);
}

static void make_entry(struct member *m, struct member_proposal *p, const struct auth_who *who,
                       uint32_t field, struct slice body)
{
    struct buf *entry = &p->waiter.entry;
    *p = (struct member_proposal){.ops = p->ops, .member = m, .id = ++m->next_id, .field = field};
    list_init(&p->link);
    buf_reserve(entry, body.n + who->user.n + 48);
    raft_request_begin_as(entry, p->id, who->user, who->revision);
    raft_request_embed(entry, field, body);
}

/*~ 4. The request becomes the body of a log entry, with its user's name. Whatever must be refused
 * is refused here. After this the proposal waits for its entry, in propose_applied or
 * propose_dropped. */
bool member_propose(struct member *m, struct member_proposal *p, const struct member_request *r)
{
    const struct auth_who author = {.user = r->author};
    const struct auth_who *who = r->who ? r->who : &author;
    const struct raft_request entry = {.username = who->user, .field = r->field, .body = r->body};
    struct state_reply reply = {0};
    enum member_why why = MEMBER_WHY_ERROR;
    bool authorizes = r->who && !r->authorized;
    make_entry(m, p, who, r->field, r->body);
    p->new_bytes = r->new_bytes;
    p->deletes = r->deletes;
    if (!size_is_allowed(m, who, r->field, r->body)) {
        reply.error = ETCD_REQUEST_TOO_LARGE;
        why = MEMBER_WHY_TOO_LARGE;
    } else if (authorizes && limits_version(m->state) != 0) {
        /* A denied request must not raise the NOSPACE alarm or learn the size of others' keys. */
        reply.error = auth_authorize(m->state, r->who, r->field, r->body, &reply.denial);
        authorizes = false;
    }
    if (reply.error == ETCD_OK)
        reply.error = refusal(m, p, &entry, &why);
    /* As in etcd, whoever asks. */
    if (reply.error == ETCD_OK && r->who)
        reply.error = alarm_refusal(m->state, r->field, 0);
    if (reply.error == ETCD_OK && authorizes) /* and once more when it is applied */
        reply.error = auth_authorize(m->state, r->who, r->field, r->body, &reply.denial);
    if (reply.error != ETCD_OK) {
        finish_refused(p, &reply, why);
        return false;
    }
    p->origin = r->origin;
    propose_or_queue(m, p);
    return true;
}

void propose_entry(struct member *m, struct member_proposal *p)
{
    enum member_why why = MEMBER_WHY_ERROR;
    enum etcd_error e = refusal(m, p, NULL, &why);
    if (e == ETCD_OK)
        propose_or_queue(m, p);
    else
        fail(p, e, why);
}

bool member_propose_now(struct member *m, struct member_proposal *p, uint32_t field,
                        struct slice body)
{
    static const struct auth_who nobody = {0};
    enum member_why why;
    make_entry(m, p, &nobody, field, body);
    p->stays = true;
    p->term = consensus_term(m->consensus);
    if (!consensus_is_leader(m->consensus) || refusal(m, p, NULL, &why) != ETCD_OK ||
        !may_pass(m, p->waiter.entry.n)) {
        buf_fini(&p->waiter.entry);
        return false;
    }
    p->due_ns = member_due(m);
    propose(m, p);
    return true;
}

static bool needs_room(struct waiter *waiter)
{
    return proposal_of(waiter)->new_bytes > 0;
}

void propose_waiting(struct member *m)
{
    struct waiter *w;
    while (m->filled && !is_handing_over(m) && !relies_on_leader(m) &&
           (w = waiting_pick(&m->waiting, needs_room)))
        fail(proposal_of(w), ETCD_NO_SPACE, MEMBER_WHY_DISK_FULL); /* it would wait in vain */
    m->filled = false;
    while ((w = waiting_excess(&m->waiting)))
        fail(proposal_of(w), ETCD_REQUEST_TOO_MANY_REQUESTS, MEMBER_WHY_SLOW_DISK);
    if (is_handing_over(m))
        return;
    for (struct waiter *next; consensus_connected_leader(m->consensus) != 0 &&
                              (next = waiting_next(&m->waiting, load_of(m)));) {
        struct member_proposal *p = proposal_of(next);
        enum member_why why = MEMBER_WHY_ERROR;
        enum etcd_error e = refusal(m, p, NULL, &why);
        if (e == ETCD_OK && p->ops->gone && p->ops->gone(p))
            e = ETCD_CANCELED;
        if (p->stays && p->term != consensus_term(m->consensus))
            e = ETCD_LEADER_CHANGED;
        if (e != ETCD_OK)
            fail(p, e, why);
        else
            propose(m, p);
    }
}

/* ---- Out of the log ---- */

/* Must the answer to an applied entry wait for storage? */
static bool must_wait_for_storage(const struct member *m, const struct state_reply *reply)
{
    if (reply->v2.index != 0)
        return !state_v2_is_declared(m->state);
    return reply->sweep != 0 && !state_swept(m->state, reply->sweep);
}

static void report_outcome(struct member *m, struct member_proposal *p, struct state_reply *reply)
{
    list_remove(&p->link);
    forward_forget(m, p);
    if (reply->error == ETCD_OK && must_wait_for_storage(m, reply)) {
        p->reply = *reply;
        list_add_tail(&m->sweeping, &p->link);
        return;
    }
    p->ops->done(p, reply, MEMBER_WHY_ERROR);
}

/* The leader counts a promotion, whichever member was asked for it. Call before voters_follow. */
static void count_promotion(struct member *m, struct slice entry)
{
    struct raft_request r;
    if (m->members_seen != state_members(m->state)->changes && consensus_is_leader(m->consensus) &&
        raft_request_parse(entry, &r) == RC_OK && r.field == RAFT_REQUEST_MEMBER_PROMOTE)
        env_count(m->env, learner_promotions, 1);
}

/* Does anybody need the reply? */
static bool is_observed(const struct member *m)
{
    list_each (item, &m->observers)
        if (CONTAINER_OF(item, struct member_observer, link)->answers)
            return true;
    return false;
}

/*~ 7. The entry is committed (db/raft/consensus.c, driver_apply): apply it, then
 * tell its proposer. p is NULL for entries that were in the log when the process started. */
bool propose_applied(struct member *m, const struct wal_entry *e, struct member_proposal *p)
{
    if (m->stopped[0]) /* the state may lack an earlier entry; the log has all of them */
        return true;
    if (repair_halt_if_damaged(m))
        return false;
    if (!p)
        p = forward_find(m, e);
    struct slice body = e->kind == WAL_COMMAND ? e->body : (struct slice){0};
    struct state_reply reply = {.raft_term = e->term, .disk_full = !member_has_room(m)};
    bool observed = is_observed(m);
    bool needs_reply = p || observed;
    if (p && p->ops->begin)
        p->ops->begin(p, &reply);
    reply.skip_body = reply.skip_body && !observed;
    if (m->wal && !m->delegate && e->index > wal_durable_index(m->wal))
        state_await_log(m->state, e->index);
    uint64_t begun_ns = env_now_ns(m->env);
    m->repair.applying = true;
    bool finished = state_apply(m->state, e->index, e->term, body, needs_reply ? &reply : NULL);
    finished = !repair_halt_if_damaged(m) && finished;
    m->repair.applying = false;
    m->applying_ns += env_now_ns(m->env) - begun_ns;
    if (!finished) {
        buf_fini(&reply.body);
        return false;
    }
    uint64_t took_ns = m->applying_ns;
    m->applying_ns = 0;
    conflict_applied(m->conflict, e);
    count_promotion(m, body);
    voters_follow(m);
    list_each (item, &m->observers) {
        struct member_observer *o = CONTAINER_OF(item, struct member_observer, link);
        o->applied(o, m->state, e, p, needs_reply ? &reply : NULL, took_ns);
    }
    if (p) {
        uncount(m, p);
        report_outcome(m, p, &reply);
    } else {
        buf_fini(&reply.body);
    }
    forward_resolve_term(m, e->term);
    forward_resend_lost(m);
    return true;
}

void propose_again(struct member *m, struct member_proposal *p)
{
    uncount(m, p);
    list_remove(&p->link);
    waiting_add_again(&m->waiting, &p->waiter, p->origin);
}

void propose_dropped(struct member *m, struct member_proposal *p, struct buf *body, uint64_t term)
{
    if (!p) /* our own: an alarm or compaction, which is asked for again */
        return;
    if (p->stays || p->late || m->stopped[0]) {
        propose_refused(m, p, ETCD_LEADER_CHANGED, MEMBER_WHY_ERROR);
        return;
    }
    p->waiter.entry = *body;
    *body = (struct buf){0};
    if (term == 0)
        propose_again(m, p);
    else
        forward_keep(m, p, term);
}

void propose_refused(struct member *m, struct member_proposal *p, enum etcd_error e,
                     enum member_why why)
{
    env_count(m->env, proposals_failed, 1);
    uncount(m, p);
    fail(p, e, why);
}

void propose_swept(struct member *m)
{
    bool damaged = kv_sweep_is_damaged(state_kv(m->state)); /* it will never end */
    list_each (item, &m->sweeping) {
        struct member_proposal *p = CONTAINER_OF(item, struct member_proposal, link);
        struct state_reply reply = p->reply;
        bool in_vain = damaged && reply.sweep != 0;
        if (!in_vain && must_wait_for_storage(m, &reply))
            continue;
        list_remove(&p->link);
        if (in_vain) {
            buf_fini(&reply.body);
            reply = (struct state_reply){.error = ETCD_CORRUPT};
        }
        p->ops->done(p, &reply, MEMBER_WHY_ERROR);
    }
}

static void refuse_list(struct list *proposals)
{
    while (!list_empty(proposals)) {
        struct member_proposal *p = CONTAINER_OF(proposals->next, struct member_proposal, link);
        buf_fini(&p->reply.body);
        fail(p, ETCD_STOPPED, MEMBER_WHY_ERROR);
    }
}

void propose_refuse_all(struct member *m)
{
    for (struct waiter *w; (w = waiting_any(&m->waiting));)
        fail(proposal_of(w), ETCD_STOPPED, MEMBER_WHY_ERROR);
    refuse_list(&m->proposed);
    refuse_list(&m->late);
    refuse_list(&m->sweeping);
}
