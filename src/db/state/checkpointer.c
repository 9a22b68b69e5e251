#include "db/state/checkpointer.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/checkpoint.h"
#include "db/state/inner.h"
#include "db/state/meta.h"

#include <stdlib.h>

enum phase {
    PHASE_IDLE,
    PHASE_ENCODING,
    PHASE_WRITING,    /* a worker writes one block to the temporary file */
    PHASE_RECORDING,  /* the checkpoint's ID waits for the next database commit */
    PHASE_COMMITTING, /* the commit that stores the ID is in progress */
    PHASE_RENAMING,   /* a worker renames the temporary file to its final name */
    PHASE_REMOVING    /* a worker removes the unfinished temporary file */
};

struct checkpointer {
    struct state *state;
    struct env *env;
    struct checkpointer_options opt;
    char *temporary;
    bool used;
    uint64_t first_index; /* no checkpoint begins before this entry is applied */
    bool tight;           /* the database is short of disk space */

    struct {
        uint64_t id; /* 0 if there is none */
        int64_t revision;
        uint64_t bytes;
    } current;            /* the checkpoint that the next start would find */
    uint64_t newer_bytes; /* size of the revisions since the last checkpoint began */
    uint64_t retry_ns;    /* no checkpoint begins before this time */
    uint64_t replace_ns;  /* earliest time to replace a checkpoint outdated by compaction */
    struct timer wake;    /* wakes the event loop at retry_ns or replace_ns */
    bool failing;         /* the last attempt failed, and that was logged */

    enum phase phase;
    struct checkpoint_header header;
    struct checkpoint_encoder encoder;
    bool replaces; /* the checkpoint in progress was caused by a compaction */
    bool encoded;  /* the encoder has reached the end */
    struct job job;
    struct file *file;
    uint64_t written;
    enum rc rc;
};

static void enter(struct checkpointer *c, enum phase next)
{
    static const unsigned allowed[] = {
        [PHASE_IDLE] = 1u << PHASE_ENCODING,
        [PHASE_ENCODING] = 1u << PHASE_WRITING | 1u << PHASE_REMOVING,
        [PHASE_WRITING] = 1u << PHASE_ENCODING | 1u << PHASE_RECORDING | 1u << PHASE_REMOVING,
        [PHASE_RECORDING] = 1u << PHASE_COMMITTING,
        [PHASE_COMMITTING] = 1u << PHASE_RENAMING,
        [PHASE_RENAMING] = 1u << PHASE_IDLE | 1u << PHASE_REMOVING,
        [PHASE_REMOVING] = 1u << PHASE_IDLE,
    };
    must(allowed[c->phase] & 1u << next);
    c->phase = next;
}

static bool has_job(const struct checkpointer *c)
{
    return c->phase == PHASE_WRITING || c->phase == PHASE_RENAMING || c->phase == PHASE_REMOVING;
}

/* ---- On the worker ---- */

static enum rc write_block(struct checkpointer *c)
{
    const struct buf *out = &c->encoder.out;
    enum rc rc = RC_OK;
    if (!c->file) {
        (void)disk_unlink(c->env->disk, c->temporary, NULL); /* left by a crash */
        rc = disk_open(c->env->disk, c->temporary, DISK_CREATE | DISK_EXCLUSIVE, &c->file, NULL);
    }
    if (rc == RC_OK)
        rc = file_pwrite(c->file, out->p, out->n, c->written);
    c->written += out->n;
    return rc == RC_OK ? file_sync(c->file) : rc;
}

/* The directory is not synced after the rename. If a crash undoes the rename, the previous
 * checkpoint is still valid for the database. */
static void run(struct job *job)
{
    struct checkpointer *c = CONTAINER_OF(job, struct checkpointer, job);
    if (c->phase == PHASE_WRITING) {
        c->rc = write_block(c);
        return;
    }
    file_close(c->file);
    c->file = NULL;
    if (c->phase == PHASE_RENAMING)
        c->rc = disk_rename(c->env->disk, c->temporary, c->opt.path, NULL);
    else
        (void)disk_unlink(c->env->disk, c->temporary, NULL);
}

/* ---- Writing ---- */

static void submit(struct checkpointer *c, enum phase phase)
{
    enter(c, phase);
    worker_submit(c->env->workers, QUEUE_POOL, &c->job);
}

static void give_up(struct checkpointer *c, enum rc rc)
{
    if (!c->failing)
        log_warn(c->env->log, "index.checkpoint_not_saved", "path", STR(c->opt.path), "why",
                 STR(rc_text(rc)), "effect", STR("no data is lost; the next start may be slower"));
    c->failing = true;
    c->retry_ns = env_now_ns(c->env) + (uint64_t)CHECKPOINT_RETRY_S * NS_PER_S;
    /* A checkpoint is due only after enough new data was written. Add that amount to newer_bytes,
     * so that the checkpoint is tried again at retry_ns. */
    c->newer_bytes += c->current.bytes * CHECKPOINT_GROWTH + c->opt.bytes;
    checkpoint_encoder_fini(&c->encoder);
    submit(c, PHASE_REMOVING);
}

/* Store the new checkpoint's ID with the next database batch. The row also keeps the ID of the
 * current checkpoint, in case the member crashes before the new file is renamed. */
static void record_id(struct checkpointer *c)
{
    uint8_t ids[16];
    store_u64(ids, c->header.id);
    store_u64(ids + 8, c->current.id);
    checkpoint_encoder_fini(&c->encoder);
    enter(c, PHASE_RECORDING);
    pending_put(&c->state->pending, TABLE_META, SLICE_LIT(META_CHECKPOINT),
                slice_of(ids, sizeof(ids)));
}

static void renamed(struct checkpointer *c)
{
    c->current.id = c->header.id;
    c->current.revision = c->header.revision;
    c->current.bytes = c->written;
    c->failing = false;
    if (c->replaces)
        c->replace_ns = env_now_ns(c->env) + c->written * (NS_PER_S / CHECKPOINT_BYTES_PER_S);
    enter(c, PHASE_IDLE);
    log_info(c->env->log, "index.checkpoint_saved", "revision", I64(c->header.revision), "bytes",
             U64(c->written));
}

static void done(struct job *job)
{
    struct checkpointer *c = CONTAINER_OF(job, struct checkpointer, job);
    if (c->phase == PHASE_REMOVING) {
        enter(c, PHASE_IDLE);
    } else if (c->rc != RC_OK) {
        give_up(c, c->rc);
    } else if (c->phase == PHASE_RENAMING) {
        renamed(c);
    } else if (c->encoded) {
        record_id(c);
    } else {
        buf_clear(&c->encoder.out);
        enter(c, PHASE_ENCODING);
    }
}

static int64_t lease_of(void *arg, struct slice key)
{
    const struct lease *l = leases_of_key(arg, key);
    return l ? l->id : 0;
}

static bool has_grown(const struct checkpointer *c)
{
    return c->newer_bytes >= c->opt.bytes && c->newer_bytes / CHECKPOINT_GROWTH >= c->current.bytes;
}

/* Return the time from which a checkpoint should be written, or TIMERS_NEVER. */
static uint64_t due_ns(const struct checkpointer *c)
{
    const struct state *s = c->state;
    if (!c->opt.path || s->used_bytes < c->opt.bytes || c->tight || s->flush.broken)
        return TIMERS_NEVER;
    if (s->applied < c->first_index)
        return TIMERS_NEVER;
    if (c->current.id == 0 || has_grown(c))
        return c->retry_ns;
    if (kv_compacted(s->kv) > c->current.revision)
        return c->replace_ns > c->retry_ns ? c->replace_ns : c->retry_ns;
    return TIMERS_NEVER;
}

static void begin(struct checkpointer *c)
{
    struct state *s = c->state;
    c->header = (struct checkpoint_header){.cluster_id = s->opt.cluster_id,
                                           .member_id = s->opt.member_id,
                                           .id = rng_u64(c->env->rng) | 1,
                                           .revision = kv_revision(s->kv)};
    c->encoder = (struct checkpoint_encoder){.lease_of = lease_of, .arg = &s->leases};
    c->replaces = c->current.id != 0 && !has_grown(c);
    c->newer_bytes = 0;
    c->written = 0;
    checkpoint_begin(&c->encoder, &c->header);
    enter(c, PHASE_ENCODING);
}

static void encode(struct checkpointer *c)
{
    if (c->tight) { /* leave the remaining disk space to the database */
        give_up(c, RC_NO_SPACE);
        return;
    }
    c->encoded = checkpoint_step(&c->encoder, c->state->kv, c->opt.step, c->opt.block_bytes);
    if (!c->encoded && c->encoder.out.n < c->opt.block_bytes)
        return;
    checkpoint_seal(&c->encoder);
    submit(c, PHASE_WRITING);
}

/* ---- Loading ---- */

static bool is_recorded(const struct state *s, const struct checkpoint_header *h)
{
    struct slice ids;
    return h->cluster_id == s->opt.cluster_id && h->member_id == s->opt.member_id && h->id != 0 &&
           storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_CHECKPOINT), &ids) == RC_OK &&
           ids.n == 16 && (load_u64(ids.p) == h->id || load_u64(ids.p + 8) == h->id);
}

/* Returns NULL, or the reason why the checkpoint was not loaded. */
static const char *load(struct checkpointer *c, struct file *f, const struct kv_marks *marks)
{
    struct checkpoint_header h = {0};
    uint64_t bytes = 0;
    enum rc rc = checkpoint_read_header(f, &h);
    if (rc == RC_OK && !is_recorded(c->state, &h))
        return "it was not written for this database file";
    if (rc == RC_OK)
        rc = file_size(f, &bytes);
    if (rc == RC_OK)
        rc = checkpoint_load(c->state->kv, f, marks, &c->newer_bytes);
    if (rc != RC_OK)
        return rc == RC_INVALID ? "it is older than the last compaction" : rc_text(rc);
    c->current.id = h.id;
    c->current.revision = h.revision;
    c->current.bytes = bytes;
    return NULL;
}

/* ---- Interface ---- */

static void wake(struct timer *t)
{
    (void)t; /* the timer only wakes the event loop, which then calls checkpointer_turn */
}

struct checkpointer *checkpointer_new(struct state *s, const struct checkpointer_options *opt)
{
    struct checkpointer *c = mem_zalloc(sizeof(*c));
    *c = (struct checkpointer){
        .state = s, .env = s->env, .opt = *opt, .wake.fire = wake, .job = {run, done, NULL}};
    c->opt.bytes = opt->bytes ? opt->bytes : CHECKPOINT_BYTES;
    c->opt.block_bytes = opt->block_bytes ? opt->block_bytes : CHECKPOINT_BLOCK_BYTES;
    c->opt.step = opt->step ? opt->step : CHECKPOINT_STEP;
    c->temporary = opt->path ? mem_printf("%s.new", opt->path) : NULL;
    return c;
}

void checkpointer_free(struct checkpointer *c)
{
    if (!c)
        return;
    while (has_job(c))
        worker_drain(c->env->workers, QUEUE_POOL);
    timer_stop(c->env->timers, &c->wake);
    file_close(c->file);
    checkpoint_encoder_fini(&c->encoder);
    free(c->temporary);
    free(c);
}

bool checkpointer_load(struct checkpointer *c, const struct kv_marks *marks)
{
    struct file *f = NULL;
    if (!c->opt.path)
        return false;
    (void)disk_unlink(c->env->disk, c->temporary, NULL);
    enum rc rc = disk_open(c->env->disk, c->opt.path, DISK_READ, &f, NULL);
    if (rc == RC_NOT_FOUND)
        return false;
    const char *why = rc == RC_OK ? load(c, f, marks) : rc_text(rc);
    file_close(f);
    c->used = !why;
    if (c->used) {
        log_info(c->env->log, "index.checkpoint_loaded", "revision", I64(c->current.revision),
                 "newer-bytes", U64(c->newer_bytes));
        return true;
    }
    log_info(c->env->log, "index.checkpoint_ignored", "path", STR(c->opt.path), "why", STR(why),
             "effect", STR("no data is lost; this start reads the whole database"));
    (void)disk_unlink(c->env->disk, c->opt.path, NULL);
    return false;
}

void checkpointer_wait_for(struct checkpointer *c, uint64_t index)
{
    c->first_index = index;
}

bool checkpointer_was_used(const struct checkpointer *c)
{
    return c->used;
}

bool checkpointer_awaits_batch(const struct checkpointer *c)
{
    return c->phase == PHASE_RECORDING;
}

void checkpointer_batch_begins(struct checkpointer *c, size_t bytes)
{
    c->newer_bytes += bytes;
    if (c->phase == PHASE_RECORDING)
        enter(c, PHASE_COMMITTING);
}

void checkpointer_batch_committed(struct checkpointer *c)
{
    if (c->phase == PHASE_COMMITTING)
        submit(c, PHASE_RENAMING);
}

bool checkpointer_turn(struct checkpointer *c, bool tight)
{
    c->tight = tight;
    uint64_t due = c->phase == PHASE_IDLE ? due_ns(c) : TIMERS_NEVER;
    if (due != TIMERS_NEVER && due <= env_now_ns(c->env))
        begin(c);
    else if (due != TIMERS_NEVER && !timer_active(&c->wake))
        timer_start(c->env->timers, &c->wake, due);
    if (c->phase == PHASE_ENCODING)
        encode(c);
    return c->phase == PHASE_ENCODING;
}

bool checkpointer_hurry(struct checkpointer *c, bool tight)
{
    c->tight = tight;
    for (;;) {
        if (c->phase == PHASE_ENCODING)
            encode(c);
        else if (has_job(c))
            worker_drain(c->env->workers, QUEUE_POOL);
        else if (c->phase == PHASE_IDLE && !c->failing && due_ns(c) != TIMERS_NEVER)
            begin(c);
        else
            return c->phase != PHASE_IDLE;
    }
}
