/* Starts consensus: checks that the WAL and the database match, passes their positions to libraft,
 * and writes the first entries of a new log. */
#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/raft/membership.h"

#include <stdlib.h>

/* Entries before the stored state that the core knows of after a start. */
#define CONSENSUS_START_ENTRIES 5000u

void consensus_load(struct consensus *q, const struct wal_entry *e)
{
    must(q->phase == CONSENSUS_LOADING);
    if (q->entry_cache.first == 0)
        entry_cache_init(&q->entry_cache, e->index);
    must(e->index == entry_cache_next(&q->entry_cache));
    struct buf body = {0};
    buf_append_slice(&body, e->body);
    q->waiting_bytes += body.n;
    entry_cache_push(&q->entry_cache, e->term, e->kind, &body, NULL);
}

/* A new cluster begins with its configuration as entry 1 of term 1, durable before anything else,
 * because the core requires the first entry at its start, and the same one on all members. On
 * restored state the term is 2, so that nobody takes the log for a complete history (lacks_past).
 */
static enum rc bootstrap(struct consensus *q, bool restored, struct wal_hard_state *hard)
{
    const struct consensus_server self = {q->opt.member_id, q->opt.address};
    const struct consensus_bootstrap alone = {.servers = &self, .server_n = 1};
    const struct consensus_bootstrap *b = q->opt.beginning ? q->opt.beginning : &alone;
    struct raft_configuration conf;
    struct buf body = {0};
    raft_configuration_init(&conf);
    for (size_t i = 0; i < b->server_n; i++) {
        int rv = raft_configuration_add(&conf, b->servers[i].id, b->servers[i].address, RAFT_VOTER);
        must(rv == 0); /* only memory can be missing */
    }
    configuration_encode(&conf, &body);
    raft_configuration_close(&conf);
    *hard = (struct wal_hard_state){.term = restored ? 2 : 1};
    wal_set_hard_state(q->wal, *hard);
    driver_append(q, WAL_CHANGE, hard->term, &body, NULL);
    buf_append_slice(&body, b->command);
    if (body.n > 0)
        driver_append(q, WAL_COMMAND, hard->term, &body, NULL);
    return wal_sync(q->wal);
}

/* Does the log go on from restored state, which is in storage alone? */
static bool lacks_past(const struct consensus *q)
{
    return wal_first_index(q->wal) == 1 && wal_next_index(q->wal) > 1 && wal_term(q->wal, 1) != 1;
}

/* Who joins needs that state, too, and not just the log from entry 1 on. So the core begins with a
 * snapshot and does not hear of entry 1. It can offer none that ends there: hence entry 2. */
static enum rc add_second(struct consensus *q, uint64_t term)
{
    struct buf nothing = {0};
    if (!lacks_past(q) || wal_next_index(q->wal) > 2)
        return RC_OK;
    driver_append(q, WAL_BARRIER, term, &nothing, NULL);
    return wal_sync(q->wal);
}

/* Only the current term rises. The first two entries keep term 2, so that they are the same on
 * members that an earlier release has restored. */
static enum rc raise_term(struct consensus *q, uint64_t term, struct wal_hard_state *hard)
{
    if (term <= hard->term)
        return RC_OK;
    *hard = (struct wal_hard_state){.term = term};
    wal_set_hard_state(q->wal, *hard);
    return wal_sync(q->wal);
}

/* Every member has the first two entries. */
static void commit_bootstrap_entries(const struct consensus *q,
                                     struct consensus_snapshot *committed)
{
    if (!lacks_past(q) || committed->index >= 2)
        return;
    if (committed->index == 0) {
        committed->conf_index = 1;
        committed->conf = buf_slice(&entry_cache_at(&q->entry_cache, 1)->body);
    }
    committed->index = 2;
    committed->term = wal_term(q->wal, 2);
}

/* What the core learns of the log: also of older entries than ours in memory, so that a follower
 * that is only a little behind needs no snapshot. Of these it needs the terms. */
static struct raft_entry *list_entries(const struct consensus *q, uint64_t first, size_t n)
{
    struct raft_entry *entries = mem_calloc(n, sizeof(*entries));
    for (size_t i = 0; i < n; i++) {
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, first + i);
        entries[i] = (struct raft_entry){.type = RAFT_COMMAND, .batch = entries};
        entries[i].term = e ? e->term : wal_term(q->wal, first + i);
        if (!e)
            continue;
        entries[i].type = (enum raft_entry_type)e->kind;
        entries[i].buf = (struct raft_buffer){e->body.p, e->body.n};
    }
    return entries;
}

static uint64_t first_index_for_core(const struct consensus *q)
{
    uint64_t first = wal_first_index(q->wal) + lacks_past(q);
    uint64_t before = q->entry_cache.first > CONSENSUS_START_ENTRIES
                          ? q->entry_cache.first - CONSENSUS_START_ENTRIES
                          : 1;
    return first > before ? first : before;
}

static void start_core(struct consensus *q, struct wal_hard_state hard,
                       const struct consensus_snapshot *snap)
{
    struct raft_snapshot_metadata metadata = {
        .index = snap->index, .term = snap->term, .configuration_index = snap->conf_index};
    uint64_t first = snap->index > 0 ? first_index_for_core(q) : q->entry_cache.first;
    size_t n = (size_t)(entry_cache_next(&q->entry_cache) - first);
    struct raft_entry *entries = list_entries(q, first, n);
    if (snap->index > 0) {
        enum rc rc = configuration_decode(snap->conf, &metadata.configuration);
        must(rc == RC_OK); /* check_log has seen it */
    }
    struct raft_event event = {.type = RAFT_START};
    event.start.term = hard.term;
    event.start.voted_for = hard.vote;
    event.start.metadata = snap->index > 0 ? &metadata : NULL;
    event.start.start_index = first;
    event.start.entries = n > 0 ? entries : NULL;
    event.start.n_entries = (unsigned)n;
    q->phase = CONSENSUS_STARTING;
    driver_step(q, &event);
    free(entries);
    if (!q->opt.patient && q->raft.state == RAFT_FOLLOWER) { /* nobody has been heard of anyway */
        q->raft.election_timer_start -= q->raft.election_timeout / 2;
        timer_start(q->env->timers, &q->timeout, raft_timeout(&q->raft) * NS_PER_MS);
    }
}

static enum rc check_log(const struct wal *wal, const struct wal_recovered *found,
                         const struct consensus_snapshot *snap, struct err *err)
{
    if (found->created && snap->index > 0)
        return err_set(err, RC_CORRUPT,
                       "the write-ahead log (WAL) is missing, but the database has applied entries "
                       "up to %llu; put the WAL directory back (--wal-dir, or wal under "
                       "--data-dir), or restore a snapshot into an empty data directory",
                       (unsigned long long)snap->index);
    if (!found->created && found->first_index > snap->index + 1)
        return err_set(err, RC_CORRUPT,
                       "the WAL begins at entry %llu, but the database ends at entry %llu, so "
                       "entries are missing; put the matching database back (moat/db under "
                       "--data-dir), or restore a snapshot into an empty data directory",
                       (unsigned long long)found->first_index, (unsigned long long)snap->index);
    /* A lost batch may also have replaced older entries, which then reappear. */
    if (!found->created && (found->next_index <= snap->index ||
                            (snap->index > 0 && wal_term(wal, snap->index) < snap->term)))
        return err_set(
            err, RC_CORRUPT,
            "the WAL ends at entry %llu, but the database has applied entries up to %llu, so the "
            "WAL is older than the database; put the newer WAL back. If it is lost, replace this "
            "member, or recover all but the latest writes: moat etcdutl snapshot restore "
            "DIR/moat/db --salvage --data-dir NEW",
            (unsigned long long)(found->next_index - 1), (unsigned long long)snap->index);
    struct raft_configuration conf;
    if (snap->index > 0) {
        if (configuration_decode(snap->conf, &conf) != RC_OK)
            return err_set(err, RC_CORRUPT,
                           "cannot read the membership configuration in the database; restore a "
                           "snapshot into an empty data directory");
        raft_configuration_close(&conf);
    }
    return RC_OK;
}

/* Restored state gets a log of its own, which it records before anybody is served (consensus.h). If
 * there is another log with requests, it belongs to the data before the restore. Applying it would
 * undo the restore. */
static enum rc check_restored(const struct consensus *q, const struct wal_recovered *found,
                              const struct consensus_snapshot *snap, struct err *err)
{
    bool foreign = !found->created && found->first_index > 1;
    for (uint64_t i = q->entry_cache.first; i < entry_cache_next(&q->entry_cache); i++)
        foreign = foreign || entry_cache_at(&q->entry_cache, i)->kind == WAL_COMMAND;
    if (!snap->restored || !foreign)
        return RC_OK;
    return err_set(err, RC_FOREIGN,
                   "the database was restored from a snapshot, but the WAL (--wal-dir, or wal "
                   "under --data-dir) belongs to another database, perhaps the previous one: move "
                   "the WAL away, and the server will create a new one");
}

/* A log can rebuild lost state, but not a snapshot from which the state was restored. */
static enum rc check_beginning(const struct consensus *q, const struct consensus_snapshot *snap,
                               struct err *err)
{
    if (snap->index > 0 || snap->restored || !lacks_past(q))
        return RC_OK;
    return err_set(
        err, RC_CORRUPT,
        "the WAL continues from a restored snapshot, but the restored database is missing: put it "
        "back (moat/db under --data-dir), or restore a snapshot into an empty data directory");
}

/* The core must never see a configuration that it cannot decode: a failed start frees the entries'
 * memory (start_core), which is ours. And an applied entry can no longer be refused. */
static enum rc check_entries(const struct consensus *q, struct err *err)
{
    struct err why = {0};
    for (uint64_t i = q->entry_cache.first; i < entry_cache_next(&q->entry_cache); i++) {
        const struct cached_entry *e = entry_cache_at(&q->entry_cache, i);
        if (driver_check(q, e->kind, buf_slice(&e->body), &why) != RC_OK)
            return err_set(err, RC_VERSION,
                           "WAL entry %llu %s; start the version of moat that wrote it",
                           (unsigned long long)i, why.text);
    }
    return RC_OK;
}

static void forget_cached(struct consensus *q)
{
    entry_cache_fini(&q->entry_cache);
    q->waiting_bytes = 0;
}

/* The leader's snapshot is here. A log that has its last entry goes on from there, with what comes
 * after it. A log that ends earlier or differs there is reset. A log that begins later holds
 * acknowledged entries, so it is left for check_log to refuse. */
static enum rc take_installed(struct consensus *q, struct wal_recovered *found,
                              const struct consensus_snapshot *snap, struct err *err)
{
    enum rc rc = RC_OK;
    if (!snap->installed || snap->index + 1 < found->first_index)
        return RC_OK;
    if (snap->index < found->next_index && wal_term(q->wal, snap->index) == snap->term)
        return RC_OK;
    uint64_t term = max_u64(snap->term, snap->term_min);
    if (found->hard.term < term) { /* during a repair, the member hears of no new term */
        found->hard = (struct wal_hard_state){.term = term};
        wal_set_hard_state(q->wal, found->hard);
        rc = wal_sync(q->wal);
    }
    if (rc == RC_OK)
        rc = wal_reset(q->wal, snap->index, snap->term);
    if (rc != RC_OK)
        return err_set(err, rc, "cannot reset the WAL after installing the leader's snapshot: %s",
                       rc_text(rc));
    forget_cached(q);
    found->first_index = found->next_index = snap->index + 1;
    found->prev_term = snap->term;
    found->created = false;
    return RC_OK;
}

enum rc consensus_start(struct consensus *q, struct wal *wal, const struct wal_recovered *recovered,
                        const struct consensus_snapshot *snap, struct err *err)
{
    struct wal_recovered log = *recovered;
    const struct wal_recovered *found = &log;
    must(q->phase == CONSENSUS_LOADING);
    q->wal = wal;
    enum rc rc = take_installed(q, &log, snap, err);
    if (rc == RC_OK)
        rc = check_restored(q, found, snap, err);
    if (rc == RC_OK)
        rc = check_log(wal, found, snap, err);
    if (rc == RC_OK)
        rc = check_beginning(q, snap, err);
    if (rc == RC_OK)
        rc = check_entries(q, err);
    if (rc != RC_OK)
        return rc;
    struct wal_hard_state hard = found->hard;
    struct membership m;
    q->applied = snap->index;
    q->applied_term = snap->term;
    if (snap->restored) /* its log begins now, also where another one had only begun */
        forget_cached(q);
    if (q->entry_cache.first == 0)
        entry_cache_init(&q->entry_cache, snap->index + 1);
    if (snap->index == 0 && q->entry_cache.n == 0 && !q->opt.joins)
        rc = bootstrap(q, snap->restored, &hard);
    if (rc == RC_OK)
        rc = add_second(q, hard.term);
    if (rc == RC_OK && snap->restored)
        rc = raise_term(q, snap->term_min, &hard);
    membership_read(q, snap, &m);
    if (rc == RC_OK && q->opt.alone && !m.alone) {
        rc = membership_force(q, &hard);
        membership_read(q, snap, &m);
    }
    /* R8: a sole voter becomes leader without asking anyone, and the core does that in the old
     * term, in which it may have voted for another member. So the term is increased first,
     * durably. */
    if (rc == RC_OK && m.alone) {
        hard.term++;
        hard.vote = 0;
        wal_set_hard_state(wal, hard);
        rc = wal_sync(wal);
    }
    if (rc != RC_OK)
        return err_set(err, rc, "cannot write to the WAL: %s", rc_text(rc));
    commit_bootstrap_entries(q, &m.committed);
    start_core(q, hard, &m.committed);
    q->phase = CONSENSUS_RUNNING;
    return q->failed ? err_set(err, RC_CORRUPT, "the Raft library rejected the contents of the WAL")
                     : RC_OK;
}

void consensus_start_idle(struct consensus *q, struct wal *wal)
{
    must(q->phase == CONSENSUS_LOADING);
    q->wal = wal;
    entry_cache_init(&q->entry_cache, wal_next_index(wal));
}

bool consensus_log_is_complete(const struct consensus *q)
{
    return wal_first_index(q->wal) == 1 && !lacks_past(q);
}
