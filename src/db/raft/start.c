/* Starts consensus: checks that the WAL and the database match, passes their positions to libraft,
 * and writes the first entries of a new log. */
#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/raft/membership.h"

#include <stdlib.h>

/* Maximum number of already applied entries that are passed to libraft at startup. */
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

/* Write the first entries of a new cluster's log, and sync them. Entry 1 is the configuration:
 * libraft needs it to start, and it must be identical on all members. Its term is 1, or 2 if the
 * database was restored from a snapshot; lacks_past uses the term to tell the two cases apart. */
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
        must(rv == 0); /* fails only when out of memory */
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

/* Return true if the log was started on a restored database, whose data is not in the log. */
static bool lacks_past(const struct consensus *q)
{
    return wal_first_index(q->wal) == 1 && wal_next_index(q->wal) > 1 && wal_term(q->wal, 1) != 1;
}

/* If the database was restored from a snapshot, make sure that the log has at least two entries.
 * The restored data is not in the log, so a joining member must get a snapshot. To force that,
 * libraft is started as if entry 1 had been trimmed. libraft cannot offer a snapshot that ends at
 * entry 1, so entry 2 must exist. */
static enum rc add_second(struct consensus *q, uint64_t term)
{
    struct buf nothing = {0};
    if (!lacks_past(q) || wal_next_index(q->wal) > 2)
        return RC_OK;
    driver_append(q, WAL_BARRIER, term, &nothing, NULL);
    return wal_sync(q->wal);
}

/* After a restore from a snapshot, raise the current term to at least `term`. The log's first two
 * entries keep term 2. They must match the entries on members that were restored by an earlier moat
 * release. */
static enum rc raise_term(struct consensus *q, uint64_t term, struct wal_hard_state *hard)
{
    if (term <= hard->term)
        return RC_OK;
    *hard = (struct wal_hard_state){.term = term};
    wal_set_hard_state(q->wal, *hard);
    return wal_sync(q->wal);
}

/* On a restored database, treat the first two entries as committed, because every member has
 * them. */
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

/* Build the list of entries for libraft's start. It includes entries that are already applied, so
 * that a follower that lags only a little needs no snapshot. For those entries, libraft needs only
 * the terms. */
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
        must(rc == RC_OK); /* check_log has already decoded it */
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
    /* No leader has been heard yet, so shorten the first election timeout. */
    if (!q->opt.patient && q->raft.state == RAFT_FOLLOWER) {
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
    /* Compare the terms too, not only the indexes. Suppose that a WAL write replaced entries of an
     * earlier term, and that write was lost. The old entries then reappear, so the WAL reaches the
     * database's index but has the wrong entries. */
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

/* Refuse to start if the database was restored from a snapshot but the old WAL was left in place.
 * Applying the old WAL would undo the restore.
 *
 * Any command in the WAL shows that the WAL is old. A restored database starts a new log, and
 * snap->restored is no longer set by the time the member serves clients (consensus.h). */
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

/* Reject a WAL that continues from a restored database if that database is missing. The log can
 * rebuild its own changes, but not the restored data. */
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

/* Check that all loaded entries can be decoded before libraft starts. If libraft cannot decode a
 * configuration, it frees memory that start_core and the entry cache still own. Other entries must
 * be checked now because they cannot be rejected once they are being applied. */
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

/* Adapt the WAL to a snapshot that was installed from the leader. If the WAL contains the
 * snapshot's last entry, keep the WAL. If the WAL ends earlier or has another term at that index,
 * reset it. If there is a gap between the snapshot and the WAL, leave the WAL unchanged, because it
 * holds acknowledged entries; check_log then reports the error. */
static enum rc take_installed(struct consensus *q, struct wal_recovered *found,
                              const struct consensus_snapshot *snap, struct err *err)
{
    enum rc rc = RC_OK;
    if (!snap->installed || snap->index + 1 < found->first_index)
        return RC_OK;
    if (snap->index < found->next_index && wal_term(q->wal, snap->index) == snap->term)
        return RC_OK;
    uint64_t term = max_u64(snap->term, snap->term_min);
    /* The stored term may be outdated, because a member misses new terms while it repairs its
     * database. */
    if (found->hard.term < term) {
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
    if (snap->restored) /* discard the bootstrap entries of an earlier, unfinished start */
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
    /* libraft makes a sole voter the leader without an election and without a new term. The member
     * may have voted for another candidate in the old term, so increment and sync the term first
     * (rule R8 in docs/internals/architecture.md). */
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
