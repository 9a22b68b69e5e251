#include "switch/datadir/checkpoint.h"

#include "core/base/mem.h"
#include "db/snapshot/stream.h"
#include "db/state/etcd_version.h"
#include "switch/datadir/inner.h"
#include "switch/datadir/snap_write.h"
#include "switch/entries/entries.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TEMPORARY_NAME    "db.tmp.checkpoint" /* a returning etcd deletes db.tmp* */
#define SYNC_BYTES        (8u << 20)          /* one large sync would delay those of the WAL */
#define AMPLIFICATION_MAX 16u
#define RETRY_NS          (60 * (uint64_t)NS_PER_S)

/* A checkpoint passes through these steps in order. */
enum step {
    STEP_IDLE,
    STEP_FLUSH,   /* wait until the database has the member list that was encoded */
    STEP_COPY,    /* jobs write the database to the temporary file */
    STEP_VERIFY,  /* wait for a matching hash comparison */
    STEP_PUBLISH, /* a job creates INDEX.snap.db and TERM-INDEX.snap */
    STEP_RECORD,  /* wait until the WAL's snapshot record is durable */
    STEP_PURGE    /* a job deletes older files */
};

struct switch_checkpoints {
    struct switch_checkpoints_options opt;
    struct state *state;
    char *dir;
    char *temporary;
    uint64_t start_index; /* the WAL's last entry when the member started */
    uint64_t retry_ns;
    enum step step;
    bool busy; /* the job owns all fields below */

    struct job job;
    enum rc (*run)(struct switch_checkpoints *c);
    struct err err;
    uint64_t previous;      /* the index of the previous snapshot */
    uint64_t first_segment; /* that the previous snapshot needs */
    struct raftpb_snapshot snapshot;
    struct buf store;
    uint64_t member_changes;
    unsigned minor;
    char version[16];
    struct kv_hold hold;
    struct snapshot_stream *stream; /* exists together with the hold */
    struct buf piece;
    struct file *file;
    uint64_t size;
    bool copied;
};

/* ---- On a worker thread ---- */

static enum rc copy_piece(struct switch_checkpoints *c)
{
    buf_clear(&c->piece);
    enum rc rc = snapshot_stream_step(c->stream, &c->err);
    c->copied = rc == RC_END;
    if (c->copied)
        rc = RC_OK;
    if (rc == RC_OK && !c->file)
        rc = disk_open(c->opt.env->disk, c->temporary, DISK_CREATE | DISK_EXCLUSIVE, &c->file,
                       &c->err);
    if (rc != RC_OK || c->piece.n == 0)
        return rc;
    if (c->size == 0) /* fail at once, instead of filling the disk */
        rc = file_allocate(c->file, snapshot_stream_size(c->stream));
    if (rc == RC_OK)
        rc = file_pwrite(c->file, c->piece.p, c->piece.n, c->size);
    c->size += c->piece.n;
    if (rc == RC_OK && (c->copied || c->size % SYNC_BYTES < c->piece.n))
        rc = file_sync(c->file);
    return rc;
}

static enum rc publish(struct switch_checkpoints *c)
{
    struct disk *disk = c->opt.env->disk;
    AUTO(mem_free_at)
    char *path = mem_printf("%s/%016" PRIx64 ".snap.db", c->dir, c->snapshot.index);
    enum rc rc = snap_write(disk, c->dir, &c->snapshot, &c->err);
    if (rc == RC_OK)
        rc = disk_rename(disk, c->temporary, path, &c->err);
    return rc == RC_OK ? disk_sync_dir(disk, c->dir, &c->err) : rc;
}

/* The entries since the previous snapshot stay, because an interim leader sends no snapshots. */
static enum rc purge(struct switch_checkpoints *c)
{
    snap_purge(c->opt.env->disk, c->dir, c->snapshot.index);
    return etcd_wal_purge(c->opt.wal, c->first_segment, &c->err);
}

static void job_run(struct job *job)
{
    struct switch_checkpoints *c = CONTAINER_OF(job, struct switch_checkpoints, job);
    enum rc rc = c->run(c);
    if (rc != RC_OK)
        err_set(&c->err, rc, "cannot write %s: %s; check the disk and its free space", c->temporary,
                rc_text(rc));
}

/* ---- On the event loop ---- */

static void job_done(struct job *job)
{
    CONTAINER_OF(job, struct switch_checkpoints, job)->busy = false;
}

static void submit(struct switch_checkpoints *c, enum step step,
                   enum rc (*run)(struct switch_checkpoints *c))
{
    c->step = step;
    c->run = run;
    c->busy = true;
    worker_submit(c->opt.env->workers, QUEUE_POOL, &c->job);
}

static void end_copy(struct switch_checkpoints *c)
{
    if (c->stream)
        kv_hold_release(&c->hold);
    snapshot_stream_free(c->stream);
    c->stream = NULL;
    file_close(c->file);
    c->file = NULL;
    buf_fini(&c->piece);
}

static void abandon(struct switch_checkpoints *c)
{
    end_copy(c);
    (void)disk_unlink(c->opt.env->disk, c->temporary, NULL);
    c->err = (struct err){0};
    c->step = STEP_IDLE;
}

static bool is_due(const struct switch_checkpoints *c)
{
    const struct etcd_wal *wal = c->opt.wal;
    uint64_t previous = etcd_wal_snapshot_index(wal);
    uint64_t applied = state_applied(c->state);
    if (applied <= previous)
        return false;
    uint64_t entries = applied - previous;
    uint64_t bytes = etcd_wal_bytes_after(wal, previous) - etcd_wal_bytes_after(wal, applied);
    /* etcd may have left a long WAL. A checkpoint right after the swap would slow the next swap. */
    if (bytes >= SWITCH_CHECKPOINT_BYTES || entries >= SWITCH_CHECKPOINT_ENTRIES)
        return etcd_wal_bytes_after(wal, c->start_index) >= ETCD_WAL_SEGMENT_BYTES;
    /* A low --snapshot-count must not make the member copy a large database continuously. */
    return entries / SWITCH_CHECKPOINT_FACTOR >= c->opt.snapshot_count &&
           bytes >= c->size / AMPLIFICATION_MAX;
}

/* The etcd members may list such a learner as a voter. A checkpoint would hide that from the engine
 * and from the next swap, which find the update in the entries after the newest snapshot. */
static bool has_updated_learner(const struct switch_checkpoints *c)
{
    const struct members *ms = state_members(c->state);
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.is_learner &&
            etcd_wal_updates_member(c->opt.wal, ms->v[i]->m.id, state_applied(c->state)))
            return true;
    return false;
}

static void begin(struct switch_checkpoints *c)
{
    if (has_updated_learner(c)) {
        err_set(&c->err, RC_UNSUPPORTED,
                "etcd's WAL cannot be shortened after `member update` on a learner; remove the "
                "learner from the cluster, and add it again");
        return;
    }
    c->previous = etcd_wal_snapshot_index(c->opt.wal);
    c->member_changes = state_members(c->state)->changes;
    c->minor = state_etcd_version(c->state);
    snprintf(c->version, sizeof(c->version), "3.%u.0", c->minor);
    buf_clear(&c->store);
    snap_encode_store(state_members(c->state), c->version, &c->store);
    c->snapshot =
        (struct raftpb_snapshot){.index = state_applied(c->state), .data = buf_slice(&c->store)};
    entries_conf_state(c->state, &c->snapshot.conf);
    struct snapshot_source source = {.storage_version = c->version, .etcd_minor = c->minor};
    c->stream = snapshot_stream_new(c->opt.storage, &source, &c->piece);
    c->size = 0;
    kv_hold_sweep(state_kv(c->state), &c->hold);
    state_request_sync(c->state);
    c->step = STEP_FLUSH;
}

/* The stream's first step chooses the index. The encoded members must still be valid there. */
static void continue_copy(struct switch_checkpoints *c)
{
    if (c->snapshot.term == 0 && (c->member_changes != state_members(c->state)->changes ||
                                  c->minor != state_etcd_version(c->state))) {
        abandon(c);
        return;
    }
    c->snapshot.index = snapshot_stream_index(c->stream);
    c->snapshot.term = etcd_wal_term(c->opt.wal, c->snapshot.index);
    if (!c->copied) {
        submit(c, STEP_COPY, copy_piece);
        return;
    }
    end_copy(c);
    c->step = STEP_VERIFY;
}

static void advance(struct switch_checkpoints *c, uint64_t verified)
{
    switch (c->step) {
    case STEP_IDLE:
        if (verified > 0 && is_due(c) && env_now_ns(c->opt.env) >= c->retry_ns)
            begin(c);
        break;
    case STEP_FLUSH:
        if (state_flushed(c->state) >= c->snapshot.index && kv_hold_in_force(state_kv(c->state)))
            submit(c, STEP_COPY, copy_piece);
        break;
    case STEP_COPY:
        continue_copy(c);
        break;
    case STEP_VERIFY:
        if (verified >= c->snapshot.index)
            submit(c, STEP_PUBLISH, publish);
        break;
    case STEP_PUBLISH:
        etcd_wal_add_snapshot(c->opt.wal, &c->snapshot);
        etcd_wal_submit(c->opt.wal);
        c->step = STEP_RECORD;
        break;
    case STEP_RECORD:
        if (!etcd_wal_snapshot_is_durable(c->opt.wal))
            break;
        c->first_segment = etcd_wal_release(c->opt.wal, c->previous);
        submit(c, STEP_PURGE, purge);
        break;
    case STEP_PURGE:
        log_info(c->opt.env->log, "switch.checkpoint", "index", U64(c->snapshot.index), "bytes",
                 U64(c->size));
        c->step = STEP_IDLE;
        break;
    }
}

struct switch_checkpoints *switch_checkpoints_new(const struct switch_checkpoints_options *opt)
{
    struct switch_checkpoints *c = mem_zalloc(sizeof(*c));
    c->opt = *opt;
    c->state = member_state(opt->member);
    c->start_index = etcd_wal_last_index(opt->wal);
    c->dir = mem_strdup(opt->snap_dir);
    c->temporary = mem_printf("%s/" TEMPORARY_NAME, c->dir);
    c->job = (struct job){.run = job_run, .done = job_done};
    abandon(c); /* the checkpoint that a crash has interrupted */
    return c;
}

void switch_checkpoints_free(struct switch_checkpoints *c)
{
    if (!c)
        return;
    if (c->busy)
        worker_drain(c->opt.env->workers, QUEUE_POOL);
    abandon(c);
    buf_fini(&c->store);
    free(c->temporary);
    free(c->dir);
    free(c);
}

void switch_checkpoints_turn(struct switch_checkpoints *c, uint64_t verified)
{
    if (c->busy || state_etcd_version(c->state) == 0)
        return;
    if (c->err.rc != RC_OK) {
        log_warn(c->opt.env->log, "switch.checkpoint_failed", "why", STR(c->err.text), "retry_in",
                 NS(RETRY_NS));
        c->retry_ns = env_now_ns(c->opt.env) + RETRY_NS;
        abandon(c);
    }
    /* A leader's snapshot has overtaken the checkpoint. */
    if (c->step > STEP_IDLE && c->step < STEP_RECORD &&
        c->previous != etcd_wal_snapshot_index(c->opt.wal))
        abandon(c);
    enum step before;
    do {
        before = c->step;
        advance(c, verified);
    } while (!c->busy && c->step != before);
}

uint64_t switch_checkpoints_waiting(const struct switch_checkpoints *c)
{
    return c->step == STEP_VERIFY ? c->snapshot.index : 0;
}

/* After a restart, etcd applies its WAL again from an index that its database has already passed.
 * If it sends a snapshot meanwhile, the snapshot has that lower index. */
enum rc switch_check_snapshot(const char *path, uint64_t index, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(etcd_database_close) struct etcd_database db = {0};
    enum rc rc = etcd_database_open(&db, path, &arena, NULL);
    if (rc != RC_OK)
        return err_set(err, rc,
                       "cannot read the database in the leader's snapshot: %s; if this repeats, "
                       "check the disks of the leader and of this member",
                       rc_text(rc));
    if (db.index != index)
        return err_set(err, RC_CORRUPT,
                       "the leader's snapshot is at entry %" PRIu64
                       ", but its database is at entry "
                       "%" PRIu64 "; this member waits for the leader's next snapshot",
                       index, db.index);
    return RC_OK;
}

enum rc switch_store_snapshot(struct env *env, const char *snap_dir, struct etcd_wal *wal,
                              const struct raftpb_snapshot *snapshot, struct err *err)
{
    enum rc rc = snap_write(env->disk, snap_dir, snapshot, err);
    if (rc != RC_OK)
        return rc;
    etcd_wal_add_snapshot(wal, snapshot);
    rc = etcd_wal_sync(wal);
    if (rc != RC_OK)
        return err_set(err, rc,
                       "cannot record the leader's snapshot in etcd's WAL: %s; check the disk and "
                       "its free space",
                       rc_text(rc));
    snap_purge(env->disk, snap_dir, snapshot->index);
    return RC_OK;
}
