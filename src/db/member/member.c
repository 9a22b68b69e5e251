#include "db/member/corrupt_check.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/env/metrics.h"
#include "db/member/address.h"
#include "db/member/conflict.h"
#include "db/member/repair.h"
#include "db/member/scrub.h"
#include "db/state/changes.h"
#include "db/state/entry.h"
#include "db/state/lessor.h"
#include "db/state/members.h"
#include "db/state/meta.h"

#include <stdio.h>
#include <stdlib.h>

#define NOBODY_TOLD UINT64_MAX

/* ---- Timeouts ---- */

static void time_out_overdue(struct timer *t)
{
    struct member *m = CONTAINER_OF(t, struct member, overdue);
    uint64_t now = env_now_ns(m->env);
    propose_time_out(m, now);
    read_time_out(m, now);
    leader_rpc_time_out(m, now);
    if (!waiting_empty(&m->waiting) || !list_empty(&m->proposed) || !list_empty(&m->reads) ||
        !list_empty(&m->leader_rpcs))
        env_after(m->env, &m->overdue, (uint64_t)MEMBER_OVERDUE_POLL_MS * NS_PER_MS);
}

/* ---- Fatal errors ---- */

static void stop_for(struct member *m, enum rc rc, const char *sentence)
{
    if (m->stopped[0])
        return;
    m->fatal = rc;
    snprintf(m->stopped, sizeof(m->stopped), "%s", sentence);
    m->opt.on_stop(m->opt.arg, rc, sentence);
}

static void on_fatal(void *arg, const char *sentence)
{
    stop_for(arg, RC_CORRUPT, sentence);
}

/* ---- WAL callbacks ---- */

/* Report to Raft that entries up to `index` are durable. A follower withholds this report while too
 * much data is waiting for a database commit. As a result, the follower stops applying entries, and
 * the leader stops sending them. member_turn calls this function again until the backlog has
 * shrunk. */
static void on_durable(void *arg, uint64_t index)
{
    struct member *m = arg;
    state_logged(m->state, index);
    m->holds_back = !consensus_is_leader(m->consensus) && state_congested(m->state);
    consensus_durable(m->consensus, m->holds_back ? 0 : index);
}

/* Record and log that the WAL or the database has run out of disk space. `sentence` describes the
 * problem, or is NULL if there is space again. */
static void note_space(struct member *m, bool *full, const char *sentence)
{
    if (*full == (sentence != NULL))
        return;
    *full = sentence;
    m->filled = m->filled || sentence;
    if (sentence)
        log_warn(m->env->log, "server.no_space", "what", STR(sentence), "do",
                 STR(m->delegate ? "free disk space" : "free disk space, or delete keys"));
    else
        log_info(m->env->log, "server.room_again");
    /* Also log the event under its name from release 0.1, which existing monitoring may expect. */
    bool is_wal = full == &m->log_full;
    if (sentence)
        log_warn(m->env->log, is_wal ? "wal.no_space" : "store.no_space", is_wal ? "what" : "file",
                 STR(sentence), "effect", STR("writes are refused until there is room"));
    else
        log_info(m->env->log, is_wal ? "wal.room_again" : "store.room_again");
}

static void on_log_tight(void *arg)
{
    struct member *m = arg;
    state_request_sync(m->state); /* on_flushed then trims the WAL */
}

void member_report_log(struct member *m, enum rc rc, const char *sentence)
{
    if (rc == RC_OK || rc == RC_NO_SPACE)
        note_space(m, &m->log_full, sentence);
    else
        stop_for(m, rc, sentence);
}

static void on_log_error(void *arg, enum rc rc, const char *sentence)
{
    member_report_log(arg, rc, sentence);
}

static void on_log_room(void *arg)
{
    member_report_log(arg, RC_OK, NULL);
}

static void load_entry(void *arg, const struct wal_entry *e)
{
    struct member *m = arg;
    own_address_load(m, e);
    if (e->index <= m->unmarked.applied)
        unmarked_load(&m->unmarked, e);
    else
        consensus_load(m->consensus, e);
}

/* ---- Consensus callbacks ---- */

static bool on_apply(void *arg, const struct wal_entry *e, void *ctx)
{
    return propose_applied(arg, e, ctx);
}

/* Return true if a committed entry may be applied before it is durable in this member's WAL. These
 * entries must wait:
 *
 * - Changes to membership or permissions, because a member that restarts without a quorum serves
 *   only what is on its own disk.
 * - All entries, if too much data awaits a database commit, or if a commit has failed.
 * - All entries, if the disk is nearly full. The WAL can free space only after a database commit,
 *   and entries applied early would make that commit wait for the WAL. */
static bool may_apply_early(void *arg, struct slice body)
{
    const struct member *m = arg;
    if (state_congested(m->state) || state_is_tight(m->state) || wal_is_tight(m->wal))
        return false;
    return body.n == 0 || entry_changes_only_data(body);
}

static void on_drop(void *arg, void *ctx, struct buf *body, uint64_t term)
{
    propose_dropped(arg, ctx, body, term);
}

static void on_wake(void *arg, uint64_t to)
{
    const struct member *m = arg;
    if (m->opt.wake)
        m->opt.wake(m->opt.arg, to);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    const struct member *m = arg;
    if (m->opt.on_snapshot)
        m->opt.on_snapshot(m->opt.arg, leader, index);
}

static void on_mark(void *arg)
{
    const struct member *m = arg;
    conflict_marked(m->conflict);
}

static void on_conflict(void *arg, uint64_t from, enum consensus_conflict kind)
{
    const struct member *m = arg;
    conflict_found(m->conflict, from, kind);
}

/* ---- State machine callbacks ---- */

static void configuration(void *arg, uint64_t *index, struct buf *out)
{
    struct member *m = arg;
    consensus_configuration(m->consensus, index, out);
}

static void on_flushed(void *arg, uint64_t safe_index)
{
    struct member *m = arg;
    if (m->wal)
        trim_log(m, safe_index);
    propose_swept(m);
    m->safe_index = safe_index;
    m->stored_ns = env_now_ns(m->env);
}

static void on_storage(void *arg, enum rc rc)
{
    struct member *m = arg;
    if (changes_failure(m->state)) {
        stop_for(m, rc, changes_failure(m->state));
        return;
    }
    if (rc == RC_CORRUPT)
        storage_report_damage(m->storage, "a write found malformed data");
    if (repair_halt_if_damaged(m))
        return;
    if (rc != RC_OK && rc != RC_NO_SPACE) {
        char sentence[ERR_TEXT_MAX];
        snprintf(sentence, sizeof(sentence),
                 "%s: %s; all acknowledged writes are in the WAL and will be applied again at the "
                 "next start, after the disk is fixed",
                 m->opt.storage_name, rc_text(rc));
        stop_for(m, rc, sentence);
        return;
    }
    note_space(m, &m->storage_full, rc == RC_NO_SPACE ? m->opt.storage_name : NULL);
}

/* ---- Start ---- */

static enum rc open_state(struct member *m, struct state_restored *restored, struct err *err)
{
    enum rc rc = m->opt.open_storage(m->opt.arg, &m->id, &m->storage, err);
    m->id.address = m->address;
    if (rc != RC_OK)
        return rc;
    size_t keys_at_once = m->opt.keys_at_once ? m->opt.keys_at_once : STATE_KEYS_AT_ONCE;
    m->state = state_new(&(struct state_options){.env = m->env,
                                                 .storage = m->storage,
                                                 .cluster_id = m->id.cluster,
                                                 .member_id = m->id.member,
                                                 .quota_bytes = m->opt.quota_bytes,
                                                 .verify = m->opt.verify,
                                                 .token_ttl_ns = m->opt.token_ttl_ns,
                                                 .keys_at_once = keys_at_once,
                                                 .checkpoints = m->opt.checkpoints,
                                                 .arg = m,
                                                 .configuration = configuration,
                                                 .on_flushed = on_flushed,
                                                 .on_storage = on_storage});
    *state_etcd_flags(m->state) = m->opt.etcd_flags;
    rc = state_restore(m->state, restored, err);
    if (rc == RC_OK && state_level(m->state) > m->opt.level_max)
        rc = err_set(err, RC_VERSION,
                     "%s is at feature level %u, but this moat supports only level %u; run the "
                     "version that wrote it, or a newer one",
                     m->opt.storage_name, state_level(m->state), m->opt.level_max);
    return m->opt.loaded ? m->opt.loaded(m->opt.arg, rc, restored->index, err) : rc;
}

/* Check that this release supports an entry from a peer or from the WAL. The cluster's current
 * feature level is not the limit, because an entry may arrive before this member has applied the
 * level increase that allows it. */
static enum rc check_entry(void *arg, struct slice body, struct err *err)
{
    struct member *m = arg;
    enum rc rc = entry_check(body, m->opt.level_max, err);
    if (rc == RC_OK && m->level.logged < m->opt.level_max &&
        state_level(m->state) < m->opt.level_max)
        level_note_entry(m, body);
    return rc;
}

/* After a restore, take the initial members of the new cluster from the restored data. */
static void take_beginning(struct member *m)
{
    const struct members *ms = state_members(m->state);
    struct consensus_server *servers = arena_alloc(&m->arena, MEMBERS_MAX * sizeof(*servers));
    for (size_t i = 0; i < ms->n; i++) {
        AUTO(mem_free_at) char *urls = address_join(ms->v[i]->m.peer_urls, ms->v[i]->m.peer_urls_n);
        size_t n = strlen(urls) + 1;
        char *kept = arena_alloc(&m->arena, n);
        memcpy(kept, urls, n);
        servers[i] = (struct consensus_server){ms->v[i]->m.id, kept};
    }
    m->beginning = (struct consensus_bootstrap){.servers = servers, .server_n = ms->n};
    m->opt.beginning = ms->n > 1 ? &m->beginning : NULL;
    m->opt.joins = false;
}

static struct consensus *make_consensus(struct member *m)
{
    return consensus_new(&(struct consensus_options){.env = m->env,
                                                     .member_id = m->id.member,
                                                     .address = m->address,
                                                     .election_ms = m->opt.election_ms,
                                                     .heartbeat_ms = m->opt.heartbeat_ms,
                                                     .alone = m->opt.alone,
                                                     .beginning = m->opt.beginning,
                                                     .joins = m->opt.joins,
                                                     .no_pre_vote = m->opt.no_pre_vote,
                                                     .patient = m->opt.patient,
                                                     .arg = m,
                                                     .on_apply = on_apply,
                                                     .may_apply_early = may_apply_early,
                                                     .on_drop = on_drop,
                                                     .check = check_entry,
                                                     .removes = voters_removed_by,
                                                     .wake = on_wake,
                                                     .on_snapshot = on_snapshot,
                                                     .on_mark = on_mark,
                                                     .on_conflict = on_conflict,
                                                     .on_fatal = on_fatal});
}

/* Record in a restored database that it now has a WAL, so that no other WAL is accepted later. */
static enum rc record_log_exists(struct member *m, struct err *err)
{
    enum rc rc = wal_sync(m->wal); /* this also applies the bootstrap entries */
    if (rc == RC_OK)
        rc = state_sync(m->state);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot write to the database: %s", rc_text(rc));
}

/* --force-new-cluster: this member is now the only voter. Remove the other members permanently
 * before serving any request. If the process crashes before that, all of them remain members. */
static enum rc forget_others(struct member *m, struct err *err)
{
    background_forget_others(m);
    consensus_flush(m->consensus);
    enum rc rc = wal_sync(m->wal); /* this also applies the removal */
    return rc == RC_OK ? rc : err_set(err, rc, "cannot write to the WAL: %s", rc_text(rc));
}

/* Return the minimum size of a WAL segment, which must hold the largest request. */
static uint64_t smallest_segment(const struct member *m)
{
    uint64_t entry = min_u64(m->opt.entry_bytes_max, WAL_ENTRY_BYTES_MAX);
    if (m->opt.segment_bytes)
        return m->opt.segment_bytes / 2;
    return (entry + entry / 8) / WAL_FIRST_BYTES * WAL_FIRST_BYTES + WAL_FIRST_BYTES;
}

static enum rc open_wal(struct member *m, const struct state_restored *restored,
                        struct wal_recovered *found, struct err *err)
{
    uint64_t from = conflict_lacks_marks(m->conflict, restored->term) ? 1 : restored->index + 1;
    /* During a repair, the database is an empty placeholder, so accept a WAL that starts at any
     * index. The database that is fetched later must reach that index. */
    uint64_t optional = m->opt.repairs ? UINT64_MAX : restored->index;
    m->unmarked = (struct unmarked){.applied = restored->index, .applied_term = restored->term};
    enum rc rc = wal_open(&(struct wal_options){.env = m->env,
                                                .dir = m->opt.log_dir,
                                                .cluster_id = m->id.cluster,
                                                .member_id = m->id.member,
                                                .segment_bytes = smallest_segment(m),
                                                .segment_bytes_max = m->opt.segment_bytes
                                                                         ? m->opt.segment_bytes
                                                                         : WAL_SEGMENT_BYTES,
                                                .skip_index = trim_first_index(m, from - 1),
                                                .stored_index = from - 1,
                                                .optional_index = optional,
                                                .beside_etcd = m->opt.delegate,
                                                .arg = m,
                                                .on_durable = on_durable,
                                                .on_error = on_log_error,
                                                .on_tight = on_log_tight,
                                                .on_room = on_log_room},
                          from, m->opt.repairs ? NULL : load_entry, &m->wal, found, err);
    if (rc == RC_OK && found->torn)
        log_info(m->env->log, "wal.torn_tail", "note",
                 STR("removed an incomplete write from the end of the WAL; the write was never "
                     "acknowledged"));
    return rc;
}

enum rc member_open_log(struct member *m, const struct state_restored *restored, uint64_t term_min,
                        struct err *err)
{
    struct wal_recovered found = {0};
    enum rc rc = open_wal(m, restored, &found, err);
    if (rc == RC_OK && m->opt.repairs) {
        consensus_start_idle(m->consensus, m->wal);
        return conflict_start(m->conflict, err);
    }
    /* The database is older than the WAL's start, for example because a damaged header page made
     * LMDB use an earlier commit. */
    if (rc == RC_OK && !restored->restored && found.first_index > restored->index + 1)
        return storage_report_damage(
            m->storage, "the WAL begins at entry %llu, but the database ends at entry %llu",
            (unsigned long long)found.first_index, (unsigned long long)restored->index);
    /* For a new cluster, record the feature level that this member supports. A cluster is new if it
     * was just restored, or has never had a leader (the bootstrap entries have term 1). */
    if (rc == RC_OK && m->opt.raises_new_cluster && !m->opt.joins && !m->opt.delegate &&
        (restored->restored || found.hard.term <= 1))
        state_set_founding_level(m->state, m->opt.level_max);
    if (rc == RC_OK)
        rc = consensus_start(m->consensus, m->wal, &found,
                             &(struct consensus_snapshot){.index = restored->index,
                                                          .term = restored->term,
                                                          .conf_index = restored->conf_index,
                                                          .conf = buf_slice(&restored->conf),
                                                          .restored = restored->restored,
                                                          .installed = restored->installed,
                                                          .term_min = term_min},
                             err);
    if (rc == RC_OK)
        rc = conflict_start(m->conflict, err);
    if (rc == RC_OK && restored->restored)
        rc = record_log_exists(m, err);
    if (rc == RC_OK)
        own_address_resolve(m);
    if (rc == RC_OK && m->opt.alone)
        rc = forget_others(m, err);
    return rc;
}

static void note_leader(struct member *m)
{
    uint64_t leader = consensus_leader(m->consensus);
    if (leader == m->leader)
        return;
    m->leader = leader;
    if (leader != 0) {
        m->last_leader = leader;
        env_count(m->env, leader_changes, 1);
    }
    list_each (item, &m->observers) {
        struct member_observer *o = CONTAINER_OF(item, struct member_observer, link);
        if (o->led)
            o->led(o, leader);
    }
}

static void begin(struct member *m)
{
    m->stored_ns = env_now_ns(m->env);
    /* Force voters_follow to pass on the member list, even if it has not changed since startup. */
    m->members_seen = state_members(m->state)->changes - 1;
    voters_follow(m);
    conflict_flush(m->conflict);
    background_compactor(m);
    m->corrupt_check = corrupt_check_new(m, on_fatal);
    m->scrub = scrub_new(m);
    note_leader(m);
    background_follow_role(m);
    serving_begin(m);
}

enum rc member_open(const struct member_options *opt, struct member **out, struct err *err)
{
    struct member *m = mem_zalloc(sizeof(*m));
    struct state_restored restored = {0};
    *m = (struct member){.opt = *opt, .env = opt->env, .leader = NOBODY_TOLD};
    /* In a migration from etcd, the database's path changes, so messages do not name it. */
    if (opt->delegate)
        m->opt.storage_name = "moat's database";
    m->opt.level_max = opt->level_max ? opt->level_max : LEVEL_NEWEST;
    own_address_set(m, mem_strdup(opt->address));
    m->overdue.fire = time_out_overdue;
    m->next_id = rng_u64(opt->env->rng);
    waiting_init(&m->waiting, opt->waiting ? opt->waiting : &waiting_defaults);
    list_init(&m->observers);
    list_init(&m->proposed);
    list_init(&m->late);
    list_init(&m->sweeping);
    list_init(&m->reads);
    list_init(&m->leader_rpcs);
    list_init(&m->remote);
    map_init(&m->forwarded, opt->env->rng);
    if (opt->observer)
        list_add_tail(&m->observers, &opt->observer->link);
    *out = m;
    enum rc rc = open_state(m, &restored, err);
    /* In a migration from etcd, the imported data continues etcd's Raft log, so do not treat it as
     * a restore. */
    restored.restored = restored.restored && !opt->delegate;
    if (rc == RC_CORRUPT)
        err_set(&m->repair.open_failure, rc, "%s", err ? err->text : rc_text(rc));
    /* Tell the observer of changes (opt->changes) whether the database was rebuilt. Both a repair
     * and a migration from etcd rebuild it. */
    if (rc == RC_OK && opt->changes)
        rc =
            changes_observe(m->state, opt->changes, &restored, opt->repaired || opt->delegate, err);
    if (rc == RC_OK) {
        (void)own_address_take_listed(m);
        if (restored.restored)
            take_beginning(m);
        m->conflict = conflict_new(m, restored.restored, stop_for);
        m->consensus = make_consensus(m);
        if (!delegate_begin(m, &restored))
            rc = member_open_log(m, &restored, restored.restored ? meta_first_term(m->storage) : 0,
                                 err);
    }
    buf_fini(&restored.conf);
    if (member_damage(m))
        return err_set(err, RC_CORRUPT, "%s is damaged: %s", opt->storage_name, member_damage(m));
    if (rc == RC_OK) /* on_stop has already reported any fatal error */
        rc = m->fatal;
    if (rc == RC_OK && !opt->repairs)
        begin(m);
    return rc;
}

void member_observe(struct member *m, struct member_observer *o)
{
    list_add_tail(&m->observers, &o->link);
    if (o->led)
        o->led(o, m->leader);
}

/* The order of the steps matters. consensus_flush starts the next WAL write, and must come before
 * state_turn, which spends time on long-running entries and on deleting compacted revisions. */
bool member_turn(struct member *m)
{
    if (m->opt.repairs || repair_halt_if_damaged(m)) {
        lessor_follow(state_lessor(m->state));
        consensus_flush(m->consensus);
        return false;
    }
    if (m->holds_back)
        on_durable(m, wal_durable_index(m->wal));
    note_leader(m);
    background_follow_role(m);
    voters_leave(m);
    leader_rpc_step(m);
    level_step(m);
    publish_step(m);
    expiry_step(m);
    scrub_turn(m->scrub);
    background_renew_tokens(m);
    /* If the disk has just filled up, try to transfer leadership before refusing writes that
     * another leader could accept. */
    if (m->filled)
        handover_consider(m);
    propose_waiting(m);
    consensus_flush(m->consensus);
    monitor_turn(m);
    trim_turn(m);
    bool began_serving = serving_step(m);
    return state_turn(m->state) || began_serving || storage_damage(m->storage);
}

/* ---- Stop ---- */

void member_refuse_all(struct member *m)
{
    if (!m->state)
        return;
    lessor_follow(state_lessor(m->state));
    leader_rpc_refuse_all(m);
    read_refuse_all(m);
    propose_refuse_all(m);
}

void member_stop(struct member *m)
{
    if ((m->wal || m->delegate) && !m->stopped[0] && !m->opt.repairs && !member_damage(m)) {
        /* Propose the queued writes before stopping. They may release the locks or leases of
         * clients that have disconnected. */
        propose_waiting(m);
        consensus_flush(m->consensus);
        conflict_flush(m->conflict);
        worker_drain(m->env->workers, QUEUE_WAL);
        consensus_finish(m->consensus);
        enum rc rc = state_sync(m->state);
        if (rc != RC_OK)
            log_warn(m->env->log, "server.unfinished_flush", "why", STR(rc_text(rc)), "note",
                     STR("no data is lost: the next start replays the WAL"));
        else
            state_finish_checkpoint(m->state);
    }
    worker_drain(m->env->workers, QUEUE_STORE);
    member_refuse_all(m);
}

void member_free(struct member *m)
{
    if (!m)
        return;
    scrub_free(m->scrub);
    worker_drain(m->env->workers, QUEUE_STORE);
    member_refuse_all(m);
    timer_stop(m->env->timers, &m->overdue);
    timer_stop(m->env->timers, &m->expiry.poll);
    monitor_fini(m);
    buf_fini(&m->lease_handover.kept.deadlines);
    compactor_free(m->compactor);
    corrupt_check_free(m->corrupt_check);
    conflict_halt(m->conflict);
    consensus_free(m->consensus);
    if (m->wal)
        wal_close(m->wal);
    conflict_free(m->conflict);
    state_free(m->state);
    map_fini(&m->forwarded);
    buf_fini(&m->lost_check.proposals);
    free(m->address);
    free(m->logged_address);
    arena_fini(&m->arena);
    free(m);
}
