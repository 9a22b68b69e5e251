/* The steps before the end of etcd's log: compare the members' data, lock etcd out on every member,
 * and append the takeover entry. Writes continue meanwhile.
 *
 * The leader appends an empty entry, the marker, and each member reports a digest of its state at
 * that entry. Only the lock-out is stored, so after a crash or an election the leader starts again
 * with a new marker. */
#include "core/base/fnv.h"
#include "db/state/level.h"
#include "switch/engine/inner.h"
#include "switch/entries/entries.h"
#include "wire/raft_request.h"

#define RETRY_NS      (1ull * NS_PER_S)
#define RETRY_SLOW_NS (30ull * NS_PER_S) /* after a difference; a comparison reads all data */

/* ---- Every member ---- */

/* of_kept, unlike the hash for clients, does not depend on how far the last compaction has come. */
static uint64_t add_keys(uint64_t tables_digest, const struct kv_hash *h)
{
    return fnv_add(fnv_add(tables_digest, (uint64_t)h->rows.revision), h->rows.of_kept) | 1;
}

static void on_hashed(struct kv_hash *h, enum rc rc)
{
    struct switch_engine *e = CONTAINER_OF(h, struct switch_engine, hash);
    if (rc == RC_OK) {
        e->own.digest = add_keys(e->tables_digest, h);
        e->own.unordered_digest = add_keys(e->unordered_tables_digest, h);
    } else {
        e->own.marker = 0;
    }
    e->report_due = true;
    switch_wake(e);
}

void takeover_begin_digest(struct switch_engine *e)
{
    takeover_cancel_digest(e);
    e->own.marker = state_applied(e->state);
    e->tables_digest = entries_digest(e->state);
    e->unordered_tables_digest = entries_unordered_digest(e->state);
    e->hash = (struct kv_hash){.done = on_hashed};
    kv_hash_queue(state_kv(e->state), kv_revision(state_kv(e->state)), &e->hash);
}

void takeover_cancel_digest(struct switch_engine *e)
{
    if (e->own.marker != 0 && e->own.digest == 0)
        kv_hash_cancel(&e->hash);
    e->own.marker = e->own.digest = 0;
}

static void lock_out(struct switch_engine *e)
{
    if (e->own.locked || e->own.holds || e->own.suspended || e->entry.index != 0 ||
        env_now_ns(e->env) < e->lock_retry_ns)
        return;
    e->lock_failure = (struct err){0};
    enum rc rc = state_sync(e->state);
    if (rc == RC_OK)
        rc = e->opt.lock_out(e->opt.arg, &e->lock_failure);
    if (rc != RC_OK) {
        err_set(&e->lock_failure, rc, "cannot write to the database: %s", rc_text(rc));
        e->lock_retry_ns = env_now_ns(e->env) + RETRY_NS;
        return;
    }
    e->own.locked = e->report_due = true;
    log_info(e->env->log, "switch.locked", "what",
             STR("the takeover has begun; etcd can no longer start on this data directory"));
    switch_wake(e);
}

/* ---- The leader ---- */

static void abandon(struct switch_engine *e, uint64_t pause_ns)
{
    e->attempt.marker = e->attempt.compared_at = e->own.agreed = 0;
    e->attempt.retry_ns = env_now_ns(e->env) + pause_ns;
}

static uint64_t digest_of(const struct switch_engine *e, uint64_t id)
{
    const struct takeover_report *r = switch_report_of(e, id);
    return e->attempt.sorts_roles ? r->unordered_digest : r->digest;
}

/* Return the value for takeover_report.differing. */
static uint64_t find_differing(const struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    bool has_majority = false;
    uint64_t found = 0;
    for (size_t i = 0; i < ms->n; i++) {
        uint64_t digest = digest_of(e, ms->v[i]->m.id);
        size_t equal = 0;
        for (size_t k = 0; k < ms->n; k++)
            equal += digest_of(e, ms->v[k]->m.id) == digest;
        if (equal > ms->n / 2)
            has_majority = true;
        else
            found = ms->v[i]->m.id;
    }
    return has_majority ? found : TAKEOVER_NO_MAJORITY;
}

/* Return true if all members have reported the same digest for this attempt's marker. */
static bool compare(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    bool all_sort = true;
    e->own.applied = state_applied(e->state);
    for (size_t i = 0; i < ms->n; i++) {
        const struct takeover_report *r = switch_report_of(e, ms->v[i]->m.id);
        all_sort = all_sort && r->sorts_roles;
        if (r->marker == e->attempt.marker && r->digest != 0)
            continue;
        if (r->marker != e->attempt.marker && r->applied >= e->attempt.marker)
            abandon(e, RETRY_NS); /* that member has restarted */
        return false;
    }
    e->attempt.sorts_roles = false;
    e->own.differing = find_differing(e);
    if (e->own.differing != 0 && all_sort) {
        e->attempt.sorts_roles = true;
        e->own.differing = find_differing(e);
    }
    if (e->own.differing != 0)
        abandon(e, RETRY_SLOW_NS);
    return e->own.differing == 0;
}

/* The takeover entry raises the feature level. It would crash an etcd member that reads it. */
static void end_log_if_all_locked(struct switch_engine *e)
{
    const struct members *ms = state_members(e->state);
    struct level_raise raise = {.level = e->own.level, .sorts_roles = e->attempt.sorts_roles};
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf entry = {0};
    for (size_t i = 0; i < ms->n; i++) {
        const struct takeover_report *r = switch_report_of(e, ms->v[i]->m.id);
        if (!r->locked)
            return;
        if (r->level < raise.level)
            raise.level = r->level;
    }
    raise.mark = rng_u64(e->env->rng) | 1;
    level_raise_encode(&raise, &body);
    raft_request_begin(&entry, 0);
    raft_request_embed(&entry, RAFT_REQUEST_LEVEL_RAISE, buf_slice(&body));
    interim_append(e->raft, buf_slice(&entry));
}

static void lead(struct switch_engine *e)
{
    /* A sole member has nothing to compare. */
    if (state_members(e->state)->n == 1) {
        lock_out(e);
        end_log_if_all_locked(e);
        return;
    }
    if (e->attempt.marker == 0 && env_now_ns(e->env) >= e->attempt.retry_ns)
        e->attempt.marker = interim_append(e->raft, (struct slice){0});
    if (e->attempt.marker == 0 || !compare(e))
        return;
    /* A late proposal of the last etcd member may follow the marker, and suspend the members. They
     * must then still be able to go back. */
    if (e->attempt.compared_at == 0)
        e->attempt.compared_at = etcd_wal_last_index(e->opt.wal);
    if (state_applied(e->state) < e->attempt.compared_at)
        return;
    e->report_due = e->report_due || e->own.agreed == 0;
    e->own.agreed = e->attempt.marker;
    end_log_if_all_locked(e);
}

void takeover_step(struct switch_engine *e)
{
    struct interim_status s = interim_status(e->raft);
    bool leads = consensus_is_caught_up_leader(e->consensus) && !s.changing && !s.ended;
    if (leads && s.term == e->attempt.term && !switch_is_blocked(e, NULL)) {
        lead(e);
    } else {
        abandon(e, 0);
        e->attempt.term = s.term;
        e->own.differing = 0;
    }
    const struct takeover_report *leader = switch_report_of(e, s.leader);
    if (leader && leader->agreed != 0 && leader->agreed == e->own.marker)
        lock_out(e);
}
