#include "db/raft/consensus.h"
#include "core/env/metrics.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/raft/configuration.h"
#include "db/raft/contact.h"
#include "db/raft/driver.h"
#include "db/raft/membership.h"
#include "db/raft/progress.h"
#include "db/raft/reads.h"

#include <stdlib.h>

/* Entries that stay in memory for others, once they are applied, … */
#define CONSENSUS_KEPT       10000u
#define CONSENSUS_KEPT_BYTES (8u << 20) /* … and bytes of them */

/* The synthetic candidate of R8: an ID no member can have by chance (a member ID is a hash). */
#define NOBODY 1u

static void apply_entries(struct consensus *q);
/* As in etcd, a heartbeat has failed if more than two intervals have passed since the last one. */
static void count_late_heartbeats(struct consensus *q)
{
    uint64_t latest_ms = raft_timeout(&q->raft) + q->raft.heartbeat_timeout;
    if (consensus_is_leader(q) && env_now_ns(q->env) / NS_PER_MS > latest_ms)
        env_count(q->env, heartbeat_send_failures, q->peer_n);
}

static void on_timeout(struct timer *t);
static void on_slow_sync(struct timer *t);

struct consensus *consensus_new(const struct consensus_options *opt)
{
    struct consensus *q = mem_zalloc(sizeof(*q));
    q->opt = *opt;
    q->env = opt->env;
    int rv = raft_init(&q->raft, NULL, NULL, opt->member_id, opt->address);
    must(rv == 0);         /* only memory can be missing */
    q->raft.tracer = NULL; /* it would format text at every step */
    raft_seed(&q->raft, (unsigned)rng_u64(q->env->rng));
    raft_set_pre_vote(&q->raft, !opt->no_pre_vote);
    raft_set_election_timeout(&q->raft,
                              opt->election_ms ? opt->election_ms : CONSENSUS_ELECTION_MS);
    raft_set_heartbeat_timeout(&q->raft,
                               opt->heartbeat_ms ? opt->heartbeat_ms : CONSENSUS_HEARTBEAT_MS);
    raft_set_max_inflight_entries(&q->raft, CONSENSUS_INFLIGHT_MAX); /* R10 */
    /* R18: once the leader has trimmed its log again, libraft ignores the rejections of a follower
     * that needs a snapshot, until this timeout. Repeating the offer does not restart a transfer.
     */
    raft_set_install_snapshot_timeout(&q->raft, q->raft.election_timeout);
    q->timeout.fire = on_timeout;
    q->slow_sync.fire = on_slow_sync;
    reads_init(q);
    election_init(q);
    return q;
}

void consensus_free(struct consensus *q)
{
    if (!q)
        return;
    timer_stop(q->env->timers, &q->timeout);
    timer_stop(q->env->timers, &q->slow_sync);
    election_fini(q);
    reads_fini(q);
    progress_free_all(q);
    raft_close(&q->raft, NULL);
    entry_cache_fini(&q->entry_cache);
    for (size_t i = 0; i < q->proposal_n; i++)
        buf_fini(&q->proposals[i].body);
    free(q->proposals);
    free(q->scratch);
    free(q);
}

void consensus_propose(struct consensus *q, struct buf *body, void *ctx)
{
    if (q->proposal_n == q->proposal_cap) {
        q->proposal_cap = q->proposal_cap ? q->proposal_cap * 2 : 64;
        q->proposals = mem_realloc(q->proposals, q->proposal_cap * sizeof(*q->proposals));
    }
    q->proposals[q->proposal_n++] =
        (struct proposal){.body = *body, .ctx = ctx, .term = q->raft.current_term};
    q->proposal_bytes += body->n;
    *body = (struct buf){0};
}

static void drop_proposals(struct consensus *q, size_t from, size_t to)
{
    for (size_t i = from; i < to; i++) {
        struct proposal p = q->proposals[i]; /* on_drop may propose anew and move the array */
        q->proposals[i] = (struct proposal){0};
        q->proposal_bytes -= p.body.n;
        if (p.ctx)
            q->opt.on_drop(q->opt.arg, p.ctx, &p.body, 0);
        buf_fini(&p.body);
    }
}

/* Submit up to CONSENSUS_SUBMIT_MAX proposals in one step. The update returns our entries, where
 * keep_entries moves their bodies into the entry cache; it finds them by position. */
static void submit(struct consensus *q, size_t from, size_t n)
{
    if (n > q->scratch_cap) {
        q->scratch_cap = n;
        q->scratch = mem_realloc(q->scratch, n * sizeof(*q->scratch));
    }
    for (size_t i = 0; i < n; i++) {
        struct proposal *p = &q->proposals[from + i];
        q->scratch[i] = (struct raft_entry){.term = raft_current_term(&q->raft),
                                            .type = RAFT_COMMAND,
                                            .buf = {p->body.p, p->body.n},
                                            .batch = p};
    }
    struct raft_event event = {.type = RAFT_SUBMIT};
    event.submit.entries = q->scratch;
    event.submit.n = (unsigned)n;
    driver_step(q, &event);
    /* Proposals that the core refused; accepted ones are empty now. */
    drop_proposals(q, from, from + n);
}

void consensus_flush(struct consensus *q)
{
    if (q->delegate)
        q->delegate->flush(q->delegate);
    if (q->phase == CONSENSUS_LOADING)
        return;
    size_t n = q->proposal_n;
    for (size_t from = 0; from < n; from += CONSENSUS_SUBMIT_MAX) {
        size_t count = n - from < CONSENSUS_SUBMIT_MAX ? n - from : CONSENSUS_SUBMIT_MAX;
        /* Who proposes counts on the term (consensus_propose); the first has the oldest. */
        bool timely = q->proposals[from].term == q->raft.current_term;
        if (consensus_is_leader(q) && !raft_transferee(&q->raft) && timely)
            submit(q, from, count);
        else
            drop_proposals(q, from, from + count);
    }
    /* Dropping a request may have caused new proposals: keep those for the next turn. */
    if (n > 0)
        memmove(q->proposals, q->proposals + n, (q->proposal_n - n) * sizeof(*q->proposals));
    q->proposal_n -= n;
    if (!q->failed)
        wal_submit(q->wal);
    if (q->unfinished) {
        apply_entries(q);
        driver_apply(q);
    }
}

bool consensus_is_applying(const struct consensus *q)
{
    return q->unfinished && !q->halted;
}

void consensus_finish(struct consensus *q)
{
    if (q->delegate) {
        q->delegate->finish(q->delegate);
        return;
    }
    while (consensus_is_applying(q) && !q->failed)
        apply_entries(q);
    driver_apply(q);
}

void consensus_stop_applying(struct consensus *q)
{
    q->halted = true;
}

void consensus_durable(struct consensus *q, uint64_t index)
{
    /* R2: report only entries that are in the log now, and that the core does not know as durable
     * yet. wal reports indexes after any truncation; entries that the core has not appended yet do
     * not concern it. */
    if (q->phase == CONSENSUS_LOADING || q->failed)
        return;
    if (wal_hard_is_durable(q->wal))
        progress_release_votes(q);
    progress_wake_all(q); /* hard state may have held them back */
    if (index <= q->raft.last_stored)
        return;
    struct raft_event event = {.type = RAFT_PERSISTED_ENTRIES};
    event.persisted_entries.index = index;
    driver_step(q, &event);
    driver_take_lead(q);
    driver_apply(q);
}

void driver_commit_change(struct consensus *q, uint64_t index)
{
    struct raft_event event = {.type = RAFT_CONFIGURATION};
    const struct buf *body = &entry_cache_at(&q->entry_cache, index)->body;
    event.configuration.index = index;
    if (configuration_decode(buf_slice(body), &event.configuration.conf) != RC_OK) {
        driver_fail(q, "cannot read a membership entry in the Raft log", RAFT_MALFORMED);
        return;
    }
    driver_step(q, &event);
}

static void on_slow_sync(struct timer *t)
{
    driver_apply(CONTAINER_OF(t, struct consensus, slow_sync));
}

/* If the write in progress is not slow yet, a timer checks it again when it would be. */
static bool is_disk_slow(struct consensus *q)
{
    const uint64_t slow_ns = (uint64_t)CONSENSUS_SLOW_SYNC_MS * NS_PER_MS;
    uint64_t writing_ns = wal_writing_ns(q->wal);
    if (writing_ns >= slow_ns || wal_typical_write_ns(q->wal, UINT64_MAX) >= slow_ns)
        return true;
    if (!timer_active(&q->slow_sync))
        env_after(q->env, &q->slow_sync, slow_ns - writing_ns);
    return false;
}

static bool may_apply_early(struct consensus *q)
{
    const struct cached_entry *e = entry_cache_at(&q->entry_cache, q->applied + 1);
    if (!e || !q->opt.may_apply_early || q->phase != CONSENSUS_RUNNING || !is_disk_slow(q))
        return false;
    if (e->kind == WAL_CHANGE || q->entry_cache.bytes - q->waiting_bytes >= CONSENSUS_AHEAD_BYTES)
        return false;
    return q->opt.may_apply_early(q->opt.arg,
                                  e->kind == WAL_COMMAND ? buf_slice(&e->body) : (struct slice){0});
}

/* R3: a committed entry is durable on a quorum, but perhaps not yet on this member. */
static bool has_more(struct consensus *q)
{
    return q->applied < raft_commit_index(&q->raft) &&
           (q->applied < q->raft.last_stored || may_apply_early(q));
}

/* Entries that are applied stay in memory for a while if there are others, who may need them. An
 * entry that is not durable cannot be read from the WAL, so it stays in any case. */
static void forget_applied(struct consensus *q)
{
    bool alone = q->raft.configuration.n <= 1;
    while (q->entry_cache.first <= q->applied && q->entry_cache.first <= q->raft.last_stored &&
           (alone || q->entry_cache.bytes - q->waiting_bytes > CONSENSUS_KEPT_BYTES ||
            q->applied - q->entry_cache.first >= CONSENSUS_KEPT))
        entry_cache_pop_first(&q->entry_cache);
}

static void apply_entries(struct consensus *q)
{
    q->applying = true;
    if (q->phase == CONSENSUS_RUNNING) /* entries that were applied early may be durable by now */
        forget_applied(q);
    while (!q->failed && !q->halted && (q->unfinished || has_more(q))) {
        uint64_t index = q->applied + 1;
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, index);
        struct wal_entry entry = {index, e->term, e->kind, buf_slice(&e->body)};
        if (!q->unfinished && e->kind == WAL_CHANGE)
            driver_commit_change(q, index);
        q->unfinished = true;
        bool finished = q->opt.on_apply(q->opt.arg, &entry, e->ctx);
        /* First others are served; at a start there are none. */
        if (!finished && q->phase == CONSENSUS_RUNNING)
            break;
        if (!finished)
            continue;
        q->unfinished = false;
        entry_cache_at(&q->entry_cache, index)->ctx = NULL; /* who proposed it may be gone */
        q->applied = index;
        q->applied_term = entry.term;
        q->waiting_bytes -= entry.body.n;
        forget_applied(q);
    }
    q->applying = false;
}

void driver_apply(struct consensus *q)
{
    if (q->applying) /* changes by the inner step are seen by the outer loop */
        return;
    if (!q->unfinished) /* else consensus_flush goes on with it */
        apply_entries(q);
    /* Before anything else can commit: who votes may have changed. */
    membership_follow(q);
    if (!q->failed)
        reads_step(q);
}

/* R13: who does not vote by its own log never becomes a candidate, and the core would never forget
 * a leader that is gone. It would refuse its vote to every other. */
static void forget_lost_leader(struct consensus *q)
{
    bool over = env_now_ns(q->env) / NS_PER_MS >= raft_timeout(&q->raft);
    if (raft_state(&q->raft) == RAFT_FOLLOWER && over)
        q->raft.follower_state.current_leader.id = 0;
}

/* R17: the core repeats a failed election without a pre-vote, and after a leadership transfer it
 * also keeps the right to depose a leader. A candidate that cannot win would do so forever. */
static void end_failed_election(struct consensus *q)
{
    bool over = env_now_ns(q->env) / NS_PER_MS >= raft_timeout(&q->raft);
    if (raft_state(&q->raft) != RAFT_CANDIDATE || !over)
        return;
    q->raft.candidate_state.disrupt_leader = false;
    q->raft.candidate_state.in_pre_vote = !q->opt.no_pre_vote;
}

static void on_timeout(struct timer *t)
{
    struct consensus *q = CONTAINER_OF(t, struct consensus, timeout);
    count_late_heartbeats(q);
    contact_widen_window(q, t->due_ns);
    forget_lost_leader(q);
    end_failed_election(q);
    /* R8, when an election timeout makes a sole voter leader: a fake vote request for the next
     * term, which cannot be granted, makes the core adopt that term first, durably. */
    if (raft_state(&q->raft) == RAFT_FOLLOWER && driver_sole_voter(q)) {
        struct raft_message m = {
            .type = RAFT_REQUEST_VOTE, .server_id = NOBODY, .server_address = "nobody"};
        m.request_vote = (struct raft_request_vote){.version = 2,
                                                    .term = raft_current_term(&q->raft) + 1,
                                                    .candidate_id = NOBODY,
                                                    .disrupt_leader = true};
        struct raft_event nudge = {.type = RAFT_RECEIVE};
        nudge.receive.message = &m;
        driver_step(q, &nudge);
    }
    struct raft_event event = {.type = RAFT_TIMEOUT};
    driver_step(q, &event);
    driver_apply(q);
    uint64_t due = raft_timeout(&q->raft) * NS_PER_MS;
    uint64_t soonest = env_now_ns(q->env) + NS_PER_MS;
    if (!q->failed)
        timer_start(q->env->timers, &q->timeout, due > soonest ? due : soonest);
}

static void core_trim(struct consensus *q, uint64_t index, uint64_t trailing)
{
    /* The configuration can be empty: the core uses it only if its index is newer than the
     * committed one, which it never is. */
    struct raft_event event = {.type = RAFT_SNAPSHOT};
    event.snapshot.metadata.index = index;
    event.snapshot.metadata.configuration_index = q->raft.configuration_committed_index;
    event.snapshot.trailing = (unsigned)trailing;
    raft_configuration_init(&event.snapshot.metadata.configuration);
    driver_step(q, &event);
}

void consensus_trim(struct consensus *q, uint64_t index, uint64_t trailing)
{
    const struct raft_trail *t = &q->raft.trail;
    if (q->phase == CONSENSUS_LOADING) /* consensus_start has failed */
        return;
    if (index == 0 || index < t->snapshot.index || index > q->applied ||
        index > q->raft.last_stored)
        return;
    /* After a takeover or an installed snapshot, only the core's snapshot has the term of the entry
     * before the log. Keep it, so that a follower whose log ends there still gets entries. */
    bool keeps_base = t->offset > 0 && t->snapshot.index == t->offset;
    if (index > t->offset + trailing || (index > t->snapshot.index && !keeps_base))
        core_trim(q, index, trailing);
    wal_trim(q->wal, index > trailing ? index - trailing : 0);
}

void consensus_prefer_snapshot(struct consensus *q, uint64_t stored)
{
    /* The core forgets only entry 1, so it still sends entries to every other member. */
    const struct raft_trail *t = &q->raft.trail;
    uint64_t index = t->snapshot.index > 2 ? t->snapshot.index : 2;
    if (q->phase == CONSENSUS_RUNNING && t->offset == 0 && index <= stored &&
        index <= q->raft.last_stored)
        core_trim(q, index, index - 1);
}

void consensus_send(struct consensus *q, uint64_t to, struct slice message)
{
    progress_send(q, to, message);
}

void consensus_connected(struct consensus *q, uint64_t to, bool up)
{
    progress_connected(q, to, up);
    reads_connection_changed(q);
    if (up)
        election_connected(q);
}

void consensus_accepted(struct consensus *q, uint64_t from)
{
    (void)from;
    reads_connection_changed(q);
    election_connected(q);
}

enum rc consensus_transfer(struct consensus *q, uint64_t to)
{
    if (q->delegate)
        return q->delegate->transfer(q->delegate, to);
    if (!consensus_is_leader(q) || raft_transferee(&q->raft))
        return RC_NOT_LEADER;
    if (to == 0)
        return RC_NOT_FOUND;
    struct raft_event event = {.type = RAFT_TRANSFER};
    event.transfer.server_id = to;
    driver_step(q, &event);
    return !consensus_is_leader(q) || raft_transferee(&q->raft) ? RC_OK : RC_NOT_FOUND;
}

void consensus_check(const struct consensus *q)
{
    if (q->phase == CONSENSUS_LOADING)
        return;
    must(q->applied <= q->raft.commit_index);
    must(q->entry_cache.first <= q->raft.last_stored + 1);
    must(q->entry_cache.first <= q->applied + 1);
}
