#include "server/audit/log.h"

#include "core/base/mem.h"
#include "server/audit/resume.h"

#include <stdlib.h>

#define SPARE_BYTES_MAX (1u << 20)

/* A queue is a sequence of entries. Each is a struct queued_entry and the user's name, followed by
 * its changes. Each change is a struct queued_change, followed by the bytes of its slices. */
struct queued_entry {
    uint64_t time_ms;
    uint64_t index;
    uint64_t revision;
    uint32_t parts;
    uint32_t user_n;
};

/* A struct state_change without pointers. Every byte of a queue moves between two processors'
 * caches, which is most of what a line costs the event loop. */
struct queued_change {
    uint64_t size;
    uint64_t count;
    uint64_t lease;
    uint64_t member;
    uint32_t lengths[6]; /* of CHANGE_SLICES */
    bool has_size;
    bool dir;
};

#define CHANGE_SLICES(c)                                                                           \
    {                                                                                              \
        &(c)->op, &(c)->key, &(c)->range_end, &(c)->name, &(c)->role, &(c)->detail                 \
    }

struct audit_log {
    struct changes_observer observer; /* `failure` is set on QUEUE_STORE, at most once */
    struct env *env;
    struct audit_file file; /* belongs to QUEUE_STORE while that has jobs */
    struct buf queue;
    struct buf sealed;         /* the entries of a database batch that waits for the WAL */
    bool held;                 /* `queue` may have entries that the WAL lacks */
    struct buf spare;          /* an empty queue; reusing its memory avoids page faults */
    size_t entry_at;           /* offset in `queue` of the entry that is being applied */
    struct queued_entry entry; /* that entry; `parts` is 0 between entries */
    struct timer due;
    uint64_t next_write_ns;
    uint64_t covered; /* see audit_resume */
    bool started;
    bool resumed; /* the last start has succeeded; unlike `started`, this outlasts a pause */
};

struct write_job {
    struct job job;
    struct audit_log *log;
    struct buf queue;
    bool syncs;
    struct err warning;
};

static struct audit_log *log_of(struct changes_observer *o)
{
    return CONTAINER_OF(o, struct audit_log, observer);
}

/* ---- On QUEUE_STORE ---- */

static struct slice take(struct slice *queue, size_t n)
{
    struct slice taken = slice_of(queue->p, n);
    *queue = slice_skip(*queue, n);
    return taken;
}

static enum rc write_entry(struct audit_file *f, struct slice *queue, struct err *err)
{
    struct queued_entry e;
    memcpy(&e, take(queue, sizeof(e)).p, sizeof(e));
    struct audit_record r = {.time = audit_time_text(&f->clock, e.time_ms),
                             .at = {e.index, 1, e.parts},
                             .revision = e.revision,
                             .user = take(queue, e.user_n)};
    struct slice *slices[] = CHANGE_SLICES(&r.change);
    enum rc rc = RC_OK;
    for (; rc == RC_OK && r.at.part <= e.parts; r.at.part++) {
        struct queued_change c;
        memcpy(&c, take(queue, sizeof(c)).p, sizeof(c));
        r.change.size = c.size;
        r.change.count = c.count;
        r.change.lease = c.lease;
        r.change.member = c.member;
        r.change.has_size = c.has_size;
        r.change.dir = c.dir;
        for (size_t i = 0; i < ARRAY_LEN(slices); i++)
            *slices[i] = take(queue, c.lengths[i]);
        if (audit_position_cmp(r.at, f->end.at) > 0) /* otherwise written before a crash */
            rc = audit_file_add(f, &r, err);
    }
    return rc;
}

static void write_run(struct job *job)
{
    struct write_job *w = CONTAINER_OF(job, struct write_job, job);
    struct audit_file *f = &w->log->file;
    struct err *err = &w->log->observer.failure;
    struct slice queue = buf_slice(&w->queue);
    enum rc rc = err->rc == RC_OK ? audit_file_follow(f, err) : err->rc;
    while (rc == RC_OK && queue.n > 0)
        rc = write_entry(f, &queue, err);
    if (rc == RC_OK)
        rc = audit_file_write(f, err);
    if (rc == RC_OK && w->syncs)
        (void)!audit_file_sync(f, err); /* the next batch reports a failure */
    w->warning = f->warning;
    f->warning = (struct err){0};
}

static bool persist(struct changes_observer *o, uint64_t index, uint8_t row[CHANGES_ROW_BYTES])
{
    struct audit_file *f = &log_of(o)->file;
    if (o->failure.rc != RC_OK || audit_file_sync(f, &o->failure) != RC_OK)
        return false;
    audit_checkpoint_encode(&(struct audit_checkpoint){f->cluster, f->member, index, f->end}, row);
    return true;
}

/* ---- On the event loop ---- */

static void write_done(struct job *job)
{
    struct write_job *w = CONTAINER_OF(job, struct write_job, job);
    if (w->warning.rc != RC_OK)
        log_warn(w->log->env->log, "audit.file_changed", "path", STR(w->log->file.path), "what",
                 STR(w->warning.text));
    buf_clear(&w->queue);
    if (w->log->spare.cap == 0 && w->queue.cap <= SPARE_BYTES_MAX)
        w->log->spare = w->queue;
    else
        buf_fini(&w->queue);
    free(w);
}

/* Remove the finished entries from the queue. An entry that is still being applied stays. */
static struct buf take_finished(struct audit_log *a)
{
    struct buf finished = {0};
    if (a->entry.parts == 0) {
        finished = a->queue;
        a->queue = a->spare;
        a->spare = (struct buf){0};
    } else if (a->entry_at > 0) {
        buf_append(&finished, a->queue.p, a->entry_at);
        buf_consume(&a->queue, a->entry_at);
        a->entry_at = 0;
    }
    return finished;
}

/* Takes ownership of the queue. */
static void submit_queue(struct audit_log *a, struct buf queue, bool syncs)
{
    struct write_job *w = mem_alloc(sizeof(*w));
    *w = (struct write_job){{write_run, write_done}, a, queue, syncs};
    uint64_t interval_ms = w->queue.n >= AUDIT_BUSY_BYTES ? AUDIT_BUSY_WRITE_MS : AUDIT_WRITE_MS;
    a->next_write_ns = env_now_ns(a->env) + interval_ms * NS_PER_MS;
    timer_stop(a->env->timers, &a->due);
    worker_submit(a->env->workers, QUEUE_STORE, &w->job);
}

static void submit(struct audit_log *a, bool syncs)
{
    submit_queue(a, a->held ? (struct buf){0} : take_finished(a), syncs);
}

static void on_due(struct timer *t)
{
    submit(CONTAINER_OF(t, struct audit_log, due), false);
}

static void drain(struct audit_log *a)
{
    if (a->started)
        submit(a, true);
    worker_drain(a->env->workers, QUEUE_STORE);
    a->started = false;
}

static enum rc start(struct changes_observer *o, const struct changes_start *at, struct err *err)
{
    struct audit_log *a = log_of(o);
    drain(a);
    buf_clear(&a->queue); /* an entry that the previous state machine did not finish */
    buf_fini(&a->sealed);
    a->held = false;
    a->entry.parts = 0;
    if (o->failure.rc != RC_OK)
        return err_set(err, o->failure.rc, "%s", o->failure.text);
    enum rc rc = audit_resume(&a->file, at, a->covered, err);
    a->started = a->resumed = rc == RC_OK;
    return rc;
}

static void changed(struct changes_observer *o, struct slice user, const struct state_change *c)
{
    struct audit_log *a = log_of(o);
    const struct slice *slices[] = CHANGE_SLICES(c);
    struct queued_change q = {c->size,      c->count, c->lease, c->member, .has_size = c->has_size,
                              .dir = c->dir};
    size_t n = sizeof(q);
    _Static_assert(ARRAY_LEN(slices) == ARRAY_LEN(q.lengths), "each slice has a length");
    for (size_t i = 0; i < ARRAY_LEN(slices); i++)
        n += q.lengths[i] = (uint32_t)slices[i]->n;
    if (a->entry.parts++ == 0) {
        a->entry_at = a->queue.n;
        a->entry.user_n = (uint32_t)user.n;
        buf_extend(&a->queue, sizeof(a->entry));
        buf_append_slice(&a->queue, user);
    }
    uint8_t *to = mempcpy(buf_extend(&a->queue, n), &q, sizeof(q));
    for (size_t i = 0; i < ARRAY_LEN(slices); i++)
        if (slices[i]->n > 0)
            to = mempcpy(to, slices[i]->p, slices[i]->n);
}

static void applied(struct changes_observer *o, uint64_t index, int64_t revision, bool valid)
{
    struct audit_log *a = log_of(o);
    a->entry.time_ms = a->env->clock->wall_ns(a->env->clock) / NS_PER_MS;
    a->entry.index = index;
    a->entry.revision = (uint64_t)revision;
    memcpy(a->queue.p + a->entry_at, &a->entry, sizeof(a->entry));
    a->entry.parts = 0;
    if (!valid)
        a->queue.n = a->entry_at;
    if (a->held || timer_active(&a->due))
        return;
    if (a->next_write_ns <= env_now_ns(a->env))
        submit(a, false);
    else
        timer_start(a->env->timers, &a->due, a->next_write_ns);
}

static void seal(struct changes_observer *o)
{
    struct audit_log *a = log_of(o);
    if (a->queue.n > 0 && a->held)
        a->sealed = take_finished(a);
    else if (a->queue.n > 0)
        submit(a, false);
}

static void hold(struct changes_observer *o, bool held)
{
    struct audit_log *a = log_of(o);
    a->held = held;
    if (!held && a->queue.n > 0)
        submit(a, false);
}

static void release(struct changes_observer *o)
{
    struct audit_log *a = log_of(o);
    if (a->sealed.cap > 0)
        submit_queue(a, a->sealed, false);
    a->sealed = (struct buf){0};
}

enum rc audit_log_open(struct env *env, const char *path, struct audit_log **out, struct err *err)
{
    struct audit_log *a = mem_alloc(sizeof(*a));
    *a = (struct audit_log){.observer = {start, changed, applied, seal, persist, hold, release},
                            .env = env,
                            .due.fire = on_due};
    enum rc rc = audit_file_open(&a->file, env, path, err);
    if (rc == RC_OK)
        *out = a;
    else
        audit_log_close(a);
    return rc;
}

void audit_log_close(struct audit_log *a)
{
    if (!a)
        return;
    drain(a);
    if (a->resumed && a->observer.failure.rc == RC_OK)
        log_info(a->env->log, "audit.closed", "path", STR(a->file.path), "last_hash",
                 STR(a->file.end.hash));
    audit_file_close(&a->file);
    buf_fini(&a->queue);
    buf_fini(&a->sealed);
    buf_fini(&a->spare);
    free(a);
}

struct changes_observer *audit_log_observer(struct audit_log *a)
{
    return a ? &a->observer : NULL;
}

enum rc audit_log_opened(struct audit_log *a, struct member *m, struct err *err)
{
    if (!a)
        return RC_OK;
    struct state *s = member_state(m);
    submit(a, false);
    worker_drain(a->env->workers, QUEUE_STORE);
    if (a->observer.failure.rc != RC_OK)
        return err_set(err, a->observer.failure.rc, "%s", a->observer.failure.text);
    /* An entry is in the WAL before its lines are written. So the data directory was replaced by an
     * older copy, and the indexes of the last lines will be used again for other changes. */
    if (a->file.end.at.index <= consensus_last_index(member_consensus(m)))
        return RC_OK;
    const struct audit_record gap = {
        .at = audit_position_after(state_applied(s)),
        .revision = (uint64_t)kv_revision(state_kv(s)),
        .change = {SLICE_LIT(AUDIT_GAP), .detail = SLICE_LIT("other-data")}};
    audit_warn_of_gap(&a->file, &gap);
    return audit_file_mark(&a->file, gap, err);
}

void audit_log_advise(const struct audit_log *a, const struct state *s)
{
    if (a && !changes_audit_anybody(s))
        log_warn(a->env->log, "audit.nobody_audited", "path", STR(a->file.path), "what",
                 STR("no user is audited, so the audit log records changes of users, roles and "
                     "members, but no changes of keys"),
                 "fix",
                 STR("add `audit: true` to the access file, for one user or at the top for "
                     "everybody, and run: moat access apply access.yaml"));
}

void audit_log_pause(struct audit_log *a, uint64_t applied)
{
    if (!a)
        return;
    drain(a);
    if (!a->held) /* otherwise the last changes were not written */
        a->covered = applied;
}

void audit_log_reopen(struct audit_log *a)
{
    if (a && a->started)
        submit(a, false);
}
