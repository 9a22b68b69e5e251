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

/* Maximum number and total size of the applied entries that stay cached, so that they can be sent
 * to followers without reading the WAL. */
#define CONSENSUS_KEPT       10000u
#define CONSENSUS_KEPT_BYTES (8u << 20)

/* A candidate ID for the fake vote request that on_timeout uses to start a new term (rule R8 in
 * docs/internals/architecture.md). Member IDs are hashes, so in practice no real member has this
 * ID. */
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
    must(rv == 0);         /* fails only when out of memory */
    q->raft.tracer = NULL; /* the default tracer would format text at every step */
    raft_seed(&q->raft, (unsigned)rng_u64(q->env->rng));
    raft_set_pre_vote(&q->raft, !opt->no_pre_vote);
    raft_set_election_timeout(&q->raft,
                              opt->election_ms ? opt->election_ms : CONSENSUS_ELECTION_MS);
    raft_set_heartbeat_timeout(&q->raft,
                               opt->heartbeat_ms ? opt->heartbeat_ms : CONSENSUS_HEARTBEAT_MS);
    /* Raise libraft's default of 32 unacknowledged entries per follower, which would limit
     * throughput (rule R10 in docs/internals/architecture.md). */
    raft_set_max_inflight_entries(&q->raft, CONSENSUS_INFLIGHT_MAX);
    /* Keep the snapshot timeout short. If the leader trims its log again while a follower needs a
     * snapshot, libraft ignores that follower's AppendEntries rejections until this timeout
     * expires. The leader then offers the snapshot again, which does not restart a running transfer
     * (rule R18 in docs/internals/architecture.md). */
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
        /* Copy the proposal, because on_drop may propose again, which can reallocate the array. */
        struct proposal p = q->proposals[i];
        q->proposals[i] = (struct proposal){0};
        q->proposal_bytes -= p.body.n;
        if (p.ctx)
            q->opt.on_drop(q->opt.arg, p.ctx, &p.body, 0);
        buf_fini(&p.body);
    }
}

/* Submit up to CONSENSUS_SUBMIT_MAX proposals to libraft in one step. Each entry's `batch` field
 * points to its proposal, so that keep_entries can move the proposal's body into the entry
 * cache. */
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
    /* Drop the proposals that libraft rejected. The accepted proposals are already empty. */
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
        /* consensus_propose promises that a proposal enters the log only in the term in which it
         * was made. The first proposal has the oldest term, so checking it is enough. */
        bool timely = q->proposals[from].term == q->raft.current_term;
        if (consensus_is_leader(q) && !raft_transferee(&q->raft) && timely)
            submit(q, from, count);
        else
            drop_proposals(q, from, from + count);
    }
    /* on_drop may have queued new proposals. Keep them for the next call. */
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
    /* Report each entry to libraft as durable only once, and only if the entry is still in the log
     * (rule R2 in docs/internals/architecture.md). `index` comes from the WAL, which has already
     * corrected it for truncations. */
    if (q->phase == CONSENSUS_LOADING || q->failed)
        return;
    if (wal_hard_is_durable(q->wal))
        progress_release_votes(q);
    progress_wake_all(q); /* send what waited for the term and vote to be durable */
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

/* Return true if WAL writes are slow. If they are not, start a timer that checks again when the
 * write in progress reaches CONSENSUS_SLOW_SYNC_MS. */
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

/* Return true if the next entry can be applied. It must be committed, and also durable on this
 * member unless may_apply_early allows an exception (rule R3 in docs/internals/architecture.md). */
static bool has_more(struct consensus *q)
{
    return q->applied < raft_commit_index(&q->raft) &&
           (q->applied < q->raft.last_stored || may_apply_early(q));
}

/* Evict applied entries from the cache. If the cluster has other members, the newest applied
 * entries stay cached for replication. An entry that is not yet durable always stays, because it
 * cannot be read from the WAL. */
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
    /* Evict the entries that were applied before they were durable, if they are durable by now. */
    if (q->phase == CONSENSUS_RUNNING)
        forget_applied(q);
    while (!q->failed && !q->halted && (q->unfinished || has_more(q))) {
        uint64_t index = q->applied + 1;
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, index);
        struct wal_entry entry = {index, e->term, e->kind, buf_slice(&e->body)};
        if (!q->unfinished && e->kind == WAL_CHANGE)
            driver_commit_change(q, index);
        q->unfinished = true;
        bool finished = q->opt.on_apply(q->opt.arg, &entry, e->ctx);
        /* A large entry is applied in several steps. Let the event loop do other work between them.
         * During startup there is no other work, so continue at once. */
        if (!finished && q->phase == CONSENSUS_RUNNING)
            break;
        if (!finished)
            continue;
        q->unfinished = false;
        entry_cache_at(&q->entry_cache, index)->ctx = NULL; /* the proposer may have freed ctx */
        q->applied = index;
        q->applied_term = entry.term;
        q->waiting_bytes -= entry.body.n;
        forget_applied(q);
    }
    q->applying = false;
}

void driver_apply(struct consensus *q)
{
    if (q->applying) /* a nested call; the outer apply loop will see the changes */
        return;
    if (!q->unfinished) /* if an entry is partly applied, consensus_flush continues it */
        apply_entries(q);
    /* The applied entries may have changed the voters. Update the Raft configuration before any
     * further entry can commit. */
    membership_follow(q);
    if (!q->failed)
        reads_step(q);
}

/* Forget the leader when the election timer expires. This matters on a member that is not a voter
 * according to its own log, because such a member never becomes a candidate. libraft would remember
 * a dead leader forever, and so reject every vote request (rule R13 in
 * docs/internals/architecture.md). */
static void forget_lost_leader(struct consensus *q)
{
    bool over = env_now_ns(q->env) / NS_PER_MS >= raft_timeout(&q->raft);
    if (raft_state(&q->raft) == RAFT_FOLLOWER && over)
        q->raft.follower_state.current_leader.id = 0;
}

/* Make a candidate whose election has timed out start again with a pre-vote. libraft would retry
 * without a pre-vote, and after a leadership transfer it would keep disrupt_leader set. A candidate
 * that cannot win would then force every new leader to step down (rule R17 in
 * docs/internals/architecture.md). */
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
    /* libraft is about to make this sole voter the leader, but would not start a new term. So first
     * pass libraft a fake vote request for the next term. It refuses the vote, but adopts and
     * stores that term (rule R8 in docs/internals/architecture.md). */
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
    /* The snapshot's configuration can be left empty. libraft would use it only if
     * configuration_index were higher than the index of the committed configuration, and here the
     * two are equal. */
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
    /* After a takeover from etcd or a snapshot installation, only libraft's snapshot metadata has
     * the term of the entry just before the log's start. Without that term, a follower whose log
     * ends at that entry would need a snapshot instead of entries. core_trim replaces the metadata,
     * so in this case call it only when there are entries to trim. */
    bool keeps_base = t->offset > 0 && t->snapshot.index == t->offset;
    if (index > t->offset + trailing || (index > t->snapshot.index && !keeps_base))
        core_trim(q, index, trailing);
    wal_trim(q->wal, index > trailing ? index - trailing : 0);
}

void consensus_prefer_snapshot(struct consensus *q, uint64_t stored)
{
    /* Make libraft trim only entry 1. A member with an empty log then needs a snapshot, and all
     * other members still receive entries. */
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
