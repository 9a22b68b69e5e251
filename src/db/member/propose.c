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

/* Report a refusal to the proposer. The callback may free the proposal. */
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

/* Subtract a proposal from the pending totals, after it was applied or dropped from the log. */
static void uncount(struct member *m, const struct member_proposal *p)
{
    m->deletes -= p->deletes;
    m->new_bytes -= p->new_bytes;
}

/* ---- Timeouts ---- */

static bool is_overdue(void *arg, struct waiter *waiter)
{
    const uint64_t *now = arg;
    return proposal_of(waiter)->due_ns <= *now;
}

/* Return the reason to report for a delayed or refused write. While a large delete is being
 * applied, it blocks all later entries, so the reason is MEMBER_WHY_MANY_KEYS. At other times it is
 * `why`. */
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
        /* Report a timeout for a forwarded proposal, although the leader may still commit it. */
        if (p->forwarded) {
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

/* ---- Proposing ---- */

bool member_has_room(const struct member *m)
{
    return !m->log_full && !m->storage_full;
}

/* libraft accepts no entries during a leadership transfer, so writes wait for its result. */
static bool is_handing_over(const struct member *m)
{
    return !m->delegate && consensus_transferee(m->consensus) != 0;
}

/* Return true if the leader reports that its disk is not full. During a leadership transfer, check
 * the next leader instead. If the result is true, a member whose own disk is full still accepts
 * writes, and lets the leader decide whether to refuse them. */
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
    /* During a transfer, do not refuse a forwarded write: its sender will resend it to the next
     * leader. */
    return !p->remote || !is_handing_over(m);
}

/* Return true if this member has applied every acknowledged write. Only then may it refuse a
 * request for exceeding a per-user limit, because an unapplied entry might delete some of the
 * user's keys. If the result is false, the limits are checked later, when the request's entry is
 * applied. */
static bool has_all_writes(const struct member *m)
{
    return consensus_is_caught_up_leader(m->consensus) &&
           state_applied(m->state) >= consensus_committed(m->consensus);
}

/* Return the reason if the user's limits forbid the request, or MEMBER_WHY_ERROR if they allow
 * it. */
static enum member_why limit_refusal(struct member *m, const struct member_proposal *p,
                                     const struct raft_request *r)
{
    struct raft_request parsed;
    enum pb_limit_kind kind;
    if (p->new_bytes == 0 || limits_version(m->state) == 0)
        return MEMBER_WHY_ERROR;
    if (!r) {
        enum rc rc = raft_request_parse(buf_slice(&p->waiter.entry), &parsed);
        must(rc == RC_OK); /* this member built the entry, or parsed it on arrival */
        r = &parsed;
    }
    if (has_all_writes(m) && account_refuses(m->state, r, p->new_bytes, &kind))
        return kind == PB_LIMIT_KIND_BYTES  ? MEMBER_WHY_USER_BYTES
               : kind == PB_LIMIT_KIND_KEYS ? MEMBER_WHY_USER_KEYS
                                            : MEMBER_WHY_USER_LEASES;
    return account_spares_quota(m->state, r, p->new_bytes, m->new_bytes) ? MEMBER_WHY_RESERVE
                                                                         : MEMBER_WHY_ERROR;
}

/* Return the error if the request cannot be proposed now, or ETCD_OK. r is the parsed entry of the
 * proposal, or NULL if the caller has not parsed it. */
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
        /* The NOSPACE alarm is active, so reset the rate limit on raising it. If an operator
         * disarms the alarm while the quota is still exceeded, the next write can then raise it
         * again at once. */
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
        state_request_sync(m->state); /* the next commit updates the free space figure */
        *why = MEMBER_WHY_DELETES;
        return ETCD_NO_SPACE;
    }
    /* While a timed-out proposal is still pending, the log is not making progress, and more
     * proposals would only accumulate. This applies only to the leader, because other members add
     * nothing to their own log. */
    if (!list_empty(&m->late) && consensus_is_leader(m->consensus)) {
        *why = or_many_keys(m, MEMBER_WHY_SLOW_DISK);
        return ETCD_REQUEST_TOO_MANY_REQUESTS;
    }
    return ETCD_OK;
}

static struct waiting_load load_of(const struct member *m)
{
    /* This member's disk is full, but the leader's is not. The local write buffers may never drain,
     * so limit new writes only by the bytes that are forwarded to the leader. */
    if (!member_has_room(m) && relies_on_leader(m))
        return (struct waiting_load){m->forwarded_bytes, 0};
    size_t withheld = state_is_tight(m->state) ? m->waiting.limits->withheld : 0;
    /* Accepted writes must fit in the disk space that the database has preallocated. A small
     * database preallocates less, by a factor of 2^shift. Scale up the pending bytes, so that new
     * writes start to wait when half of that smaller space is used. The other half is for deletes,
     * and for requests that overshoot the limits. */
    unsigned shift = state_reserve_shift(m->state);
    shift += shift > 0;
    return (struct waiting_load){(consensus_pending_bytes(m->consensus) + m->forwarded_bytes)
                                     << shift,
                                 (state_unflushed_bytes(m->state) << shift) + withheld};
}

/* Return true if an entry of this size can be proposed or forwarded now. As in etcd, a proposal
 * waits while there is no leader. */
static bool may_pass(const struct member *m, size_t bytes)
{
    return consensus_connected_leader(m->consensus) != 0 &&
           waiting_may_pass(&m->waiting, bytes, load_of(m));
}

/* Add the proposal to the log, or forward it to the leader. m->proposed is kept sorted by deadline,
 * because a proposal that has waited in the queue may be older than others that have not. */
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

/* Propose now if possible. Otherwise queue the proposal until there is a leader and fewer writes
 * are pending. */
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

/*~ 4. The request and its user's name become the body of a log entry. Requests that must be
 * refused are refused here. The proposal then waits until propose_applied or propose_dropped is
 * called for its entry. */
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
        /* Authorize first: a denied request must not raise the NOSPACE alarm or reveal the size of
         * other users' keys. */
        reply.error = auth_authorize(m->state, r->who, r->field, r->body, &reply.denial);
        authorizes = false;
    }
    if (reply.error == ETCD_OK)
        reply.error = refusal(m, p, &entry, &why);
    /* As in etcd, check for an active alarm before authorization, so that every user gets the
     * alarm's error. */
    if (reply.error == ETCD_OK && r->who)
        reply.error = alarm_refusal(m->state, r->field, 0);
    if (reply.error == ETCD_OK && authorizes) /* checked again when the entry is applied */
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
        /* The disk has just filled up. Fail each queued write that needs space, because waiting
         * cannot help. */
        fail(proposal_of(w), ETCD_NO_SPACE, MEMBER_WHY_DISK_FULL);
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

/* ---- Applying ---- */

/* Return true if the reply to an applied entry must wait for a database write. */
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

/* Increment the metric of learner promotions on the leader, whichever member received the request.
 * Call this before voters_follow, which marks the change of the member list as seen. */
static void count_promotion(struct member *m, struct slice entry)
{
    struct raft_request r;
    if (m->members_seen != state_members(m->state)->changes && consensus_is_leader(m->consensus) &&
        raft_request_parse(entry, &r) == RC_OK && r.field == RAFT_REQUEST_MEMBER_PROMOTE)
        env_count(m->env, learner_promotions, 1);
}

/* Return true if an observer needs the replies to applied entries. */
static bool is_observed(const struct member *m)
{
    list_each (item, &m->observers)
        if (CONTAINER_OF(item, struct member_observer, link)->answers)
            return true;
    return false;
}

/*~ 7. The entry is committed (db/raft/consensus.c, driver_apply): apply it, then notify its
 * proposer. p is NULL for entries that were in the log when the process started. */
bool propose_applied(struct member *m, const struct wal_entry *e, struct member_proposal *p)
{
    /* A member that has stopped after a fatal error may have skipped an entry, so it must not apply
     * later ones. The entries remain in the log. */
    if (m->stopped[0])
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
    /* An entry without a proposal was not requested by a client (an alarm or a compaction). It is
     * proposed again later. */
    if (!p)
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
    /* If the deletion of compacted revisions has stopped at damaged data, requests that wait for it
     * must fail. */
    bool damaged = kv_sweep_is_damaged(state_kv(m->state));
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
