#include "db/raft/driver.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/raft/progress.h"

#include <stdio.h>

void driver_fail(struct consensus *q, const char *what, int raft_code)
{
    if (q->failed)
        return;
    q->failed = true;
    timer_stop(q->env->timers, &q->timeout);
    char sentence[ERR_TEXT_MAX];
    snprintf(sentence, sizeof(sentence), "consensus stopped: %s: %s", what,
             raft_strerror(raft_code));
    q->opt.on_fatal(q->opt.arg, sentence);
}

/* Remove the cached entries from index `from` on, which a new leader has overwritten, and call
 * on_drop for those that were proposed on this member. */
static void truncate_cache(struct consensus *q, uint64_t from)
{
    must(from > q->applied);
    while (entry_cache_next(&q->entry_cache) > from) {
        const struct cached_entry e =
            *entry_cache_at(&q->entry_cache, entry_cache_next(&q->entry_cache) - 1);
        AUTO(buf_fini) struct buf body = entry_cache_pop_last(&q->entry_cache);
        q->waiting_bytes -= body.n;
        if (e.ctx)
            q->opt.on_drop(q->opt.arg, e.ctx, &body, e.term);
    }
}

void driver_append(struct consensus *q, enum wal_entry_kind kind, uint64_t term, struct buf *body,
                   void *ctx)
{
    q->waiting_bytes += body->n;
    const struct cached_entry *e = entry_cache_push(&q->entry_cache, term, kind, body, ctx);
    const struct wal_entry entry = {entry_cache_next(&q->entry_cache) - 1, e->term, e->kind,
                                    buf_slice(&e->body)};
    wal_append(q->wal, &entry, 1);
}

static void put_mark(struct consensus *q, struct buf *barrier)
{
    buf_append_u64(barrier, rng_u64(q->env->rng) | 1);
}

/*~ 5. Append libraft's new entries to the entry cache and to the WAL. If an entry was proposed on
 * this member, its `batch` field points to the proposal, whose body is moved without a copy. The
 * bodies of other entries are copied. */
static void keep_entries(struct consensus *q, const struct raft_update *u, bool submission)
{
    bool marked = false;
    truncate_cache(q, u->entries.index);
    for (unsigned i = 0; i < u->entries.n; i++) {
        const struct raft_entry *e = &u->entries.batch[i];
        struct buf body = {0};
        void *ctx = NULL;
        if (submission) {
            struct proposal *p = e->batch;
            body = p->body;
            ctx = p->ctx;
            q->proposal_bytes -= body.n;
            *p = (struct proposal){0};
        } else if (e->type == RAFT_BARRIER && q->raft.state == RAFT_LEADER) {
            put_mark(q, &body);
        } else {
            buf_append(&body, e->buf.base, e->buf.len);
        }
        marked = marked || e->type == RAFT_BARRIER;
        driver_append(q, (enum wal_entry_kind)e->type, e->term, &body, ctx);
    }
    /* Unless this member proposed the entries, `batch` is an allocation that must be freed here. It
     * comes from libraft (for its own no-op entry) or from append_piece in receive.c. */
    if (!submission)
        raft_free(u->entries.batch[0].batch);
    if (marked && q->opt.on_mark)
        q->opt.on_mark(q->opt.arg);
}

/* Write a new term or vote to the WAL, before the entries that arrive with it (rule R1 in
 * docs/internals/architecture.md). This call does not wait for the disk. Instead, progress_queue
 * holds back vote messages until the write is durable. */
static void keep_hard_state(struct consensus *q)
{
    wal_set_hard_state(
        q->wal, (struct wal_hard_state){.term = q->raft.current_term, .vote = q->raft.voted_for});
}

/* Handle a change of the Raft role. A new leader needs a no-op entry ("barrier") of its own term,
 * to learn the commit index (Raft thesis, 6.4) and to change the configuration (rule R9 in
 * docs/internals/architecture.md). libraft appends a barrier only if it has entries that may be
 * uncommitted. If libraft did not, driver_step appends one. A sole voter needs no barrier. */
static void note_state(struct consensus *q)
{
    if (q->raft.state != RAFT_LEADER) {
        read_index_restart(&q->reads);
        return;
    }
    uint64_t last = entry_cache_next(&q->entry_cache) - 1;
    const struct cached_entry *e = entry_cache_at(&q->entry_cache, last);
    q->lacks_barrier = !driver_sole_voter(q) && !(e && e->term == q->raft.current_term);
    q->leader_since = last + q->lacks_barrier;
    q->elected_ms = q->raft.now;
    /* A sole voter can become leader before its term is durable. It must send nothing until
     * then. */
    q->muted = !wal_hard_is_durable(q->wal);
}

static void send(struct consensus *q, struct raft_message *m)
{
    struct raft_append_entries_result *r = &m->append_entries_result;
    struct raft_request_vote_result *v = &m->request_vote_result;
    /* When libraft rejects a pre-vote, it puts the candidate's term in the response. Send this
     * member's term instead. Otherwise a candidate with a longer log but an older term would never
     * learn the newer term, and both members would request pre-votes forever (rule R15 in
     * docs/internals/architecture.md). */
    if (m->type == RAFT_REQUEST_VOTE_RESULT && v->pre_vote && !v->vote_granted &&
        v->term < raft_current_term(&q->raft))
        v->term = raft_current_term(&q->raft);
    if (m->type == RAFT_APPEND_ENTRIES_RESULT && q->answer == ANSWER_NONE)
        return;
    /* Mark the response to a stale leader as a rejection. libraft leaves some of its fields
     * uninitialized, so it could look like a success (rule R7 in
     * docs/internals/architecture.md). */
    if (m->type == RAFT_APPEND_ENTRIES_RESULT && q->answer == ANSWER_STALE) {
        r->rejected = UINT64_MAX;
        r->last_log_index = 0;
    }
    /* Until the new term is durable, acknowledge only entries that are already committed. If this
     * member crashed and forgot the term, an earlier leader could still overwrite its uncommitted
     * entries. The new leader must therefore not count them towards a quorum yet (rule R1 in
     * docs/internals/architecture.md). */
    if (m->type == RAFT_APPEND_ENTRIES_RESULT && r->rejected == 0 && !wal_hard_is_durable(q->wal))
        r->last_log_index = min_u64(r->last_log_index, q->raft.commit_index);
    progress_queue(q, m);
}

static void carry_out(struct consensus *q, const struct raft_update *u, bool submission)
{
    if (u->flags & (RAFT_UPDATE_CURRENT_TERM | RAFT_UPDATE_VOTED_FOR))
        keep_hard_state(q);
    if ((u->flags & RAFT_UPDATE_VOTED_FOR) && q->raft.voted_for != 0)
        election_voted(q);
    if (u->flags & RAFT_UPDATE_ENTRIES)
        keep_entries(q, u, submission);
    must(!(u->flags & RAFT_UPDATE_SNAPSHOT)); /* receive.c handles snapshots without libraft */
    if (u->flags & RAFT_UPDATE_MESSAGES)
        for (unsigned i = 0; i < u->messages.n; i++)
            send(q, &u->messages.batch[i]);
    if (u->flags & RAFT_UPDATE_STATE)
        note_state(q);
    if (u->flags & (RAFT_UPDATE_TIMEOUT | RAFT_UPDATE_STATE))
        timer_start(q->env->timers, &q->timeout, raft_timeout(&q->raft) * NS_PER_MS);
    if (u->flags & RAFT_UPDATE_COMMIT_INDEX) {
        driver_apply(q);
        if (consensus_is_leader(q))
            progress_wake_all(q);
    }
}

static void step(struct consensus *q, struct raft_event *event)
{
    struct raft_update update = {0};
    bool submission = event->type == RAFT_SUBMIT;
    event->time = env_now_ns(q->env) / NS_PER_MS;
    event->capacity = UINT16_MAX;
    int rv = raft_step(&q->raft, event, &update);
    /* The errors listed here are expected. Any other error is fatal: it means that libraft is
     * broken or out of memory (rule R11 in docs/internals/architecture.md). */
    if (rv != 0 && rv != RAFT_NOTLEADER && rv != RAFT_CANTCHANGE && rv != RAFT_NOSPACE &&
        rv != RAFT_BADID && rv != RAFT_NOTFOUND) {
        driver_fail(q, "the Raft library rejected an event", rv);
        return;
    }
    carry_out(q, &update, submission);
    CHECKED(consensus_check(q));
}

void driver_step(struct consensus *q, struct raft_event *event)
{
    struct buf barrier = {0};
    if (!q->failed)
        step(q, event);
    if (!q->failed && q->lacks_barrier && consensus_is_leader(q)) {
        q->lacks_barrier = false;
        put_mark(q, &barrier);
        driver_submit(q, WAL_BARRIER, &barrier);
    }
}

void driver_receive(struct consensus *q, struct raft_message *m, enum answer answer)
{
    struct raft_event event = {.type = RAFT_RECEIVE};
    event.receive.message = m;
    q->answer = answer;
    driver_step(q, &event);
    q->answer = ANSWER_GIVEN;
}

void driver_submit(struct consensus *q, enum wal_entry_kind kind, struct buf *body)
{
    struct proposal p = {.body = *body};
    *body = (struct buf){0};
    q->proposal_bytes += p.body.n;
    struct raft_entry entry = {.term = raft_current_term(&q->raft),
                               .type = (enum raft_entry_type)kind,
                               .buf = {p.body.p, p.body.n},
                               .batch = &p};
    struct raft_event event = {.type = RAFT_SUBMIT};
    event.submit.entries = &entry;
    event.submit.n = 1;
    driver_step(q, &event);
    q->proposal_bytes -= p.body.n; /* p.body is empty unless libraft rejected the entry */
    buf_fini(&p.body);
}

enum rc driver_check(const struct consensus *q, enum wal_entry_kind kind, struct slice body,
                     struct err *err)
{
    struct raft_configuration conf;
    if (kind == WAL_COMMAND && q->opt.check)
        return q->opt.check(q->opt.arg, body, err);
    if (kind != WAL_CHANGE)
        return RC_OK;
    if (configuration_decode(body, &conf) != RC_OK)
        return err_set(err, RC_VERSION,
                       "contains a membership configuration that this moat cannot read");
    raft_configuration_close(&conf);
    return RC_OK;
}
