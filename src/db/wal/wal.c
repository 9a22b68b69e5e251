#include "db/wal/wal.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/env/metrics.h"
#include "db/wal/read.h"
#include "db/wal/recover.h"
#include "db/wal/segment.h"
#include "db/wal/terms.h"
#include "db/wal/write_times.h"

#include <stdlib.h>

#define RETRY_NS ((uint64_t)NS_PER_S) /* delay between attempts to get disk space */

enum wal_state {
    WAL_OPEN,
    WAL_TIGHT,   /* no disk space for another segment; removing old ones may free some */
    WAL_NO_ROOM, /* the disk is still full after an attempt to remove old segments */
    WAL_DEAD,
    WAL_STATE_COUNT
};

static const unsigned wal_moves[WAL_STATE_COUNT] = {
    [WAL_OPEN] = TO(WAL_TIGHT) | TO(WAL_DEAD),
    [WAL_TIGHT] = TO(WAL_OPEN) | TO(WAL_NO_ROOM) | TO(WAL_DEAD),
    [WAL_NO_ROOM] = TO(WAL_OPEN) | TO(WAL_DEAD),
};

/* A job for the WAL's worker thread (QUEUE_WAL), and its result. */
struct task {
    struct job job;
    struct wal *wal;
    bool busy;
    enum rc rc;
    struct err err;
    bool spare_left; /* after the task, a preallocated file is ready for the next segment */
};

/* Owned by the event loop, except that the worker thread uses `segments` while a task is busy. */
struct wal {
    struct wal_options opt;
    struct env *env;
    struct segments segments;
    enum wal_state state;
    enum rc dead_rc;
    bool closing;

    struct terms terms;
    struct wal_hard_state hard;
    uint64_t next_index;
    uint64_t durable_index;

    struct batch *filling;
    struct list sealed; /* completed batches that are not durable yet, oldest first */
    /* The first batch in `sealed`, while it is being written or waits for disk space. */
    struct batch *flying;
    struct batch *unused; /* an old batch whose memory is reused; may be NULL */
    uint64_t flying_since_ns;
    struct write_times times;

    struct task write;                       /* writes the batch `flying` */
    uint64_t write_begun_ns, write_ended_ns; /* measured on the worker thread */
    struct task chore;                       /* removes old segments; preallocates the next one */
    struct task reset;
    struct term_run reset_to; /* after a reset, the log continues after this entry */
    bool chore_again;         /* `chore` was requested again while it was running */
    bool needs_spare;         /* no preallocated file is ready for the next segment */
    bool lean;                /* disk space is short (wal_set_lean) */
    struct timer retry;
    size_t removals_max; /* maximum number of segments that `chore` may remove */
    uint64_t chore_ns;   /* how long the last run of `chore` took */
    struct timer removal;
};

static void write_run(struct job *job);
static void write_done(struct job *job);
static void chore_run(struct job *job);
static void chore_done(struct job *job);
static void reset_run(struct job *job);
static void reset_done(struct job *job);
static void retry_fire(struct timer *timer);
static void removal_fire(struct timer *timer);
static void submit_task(struct wal *w, struct task *t);
static void submit_chore(struct wal *w);
static void fail(struct wal *w, const struct task *t);
static void look_for_room(struct wal *w);

static struct task task_of(struct wal *w, void (*run)(struct job *), void (*done)(struct job *))
{
    return (struct task){.job = {.run = run, .done = done}, .wal = w};
}

static void wal_check(const struct wal *w)
{
    must(w->durable_index < w->next_index);
    must(w->filling != w->flying);
    must(!w->write.busy || w->flying);
    must(w->filling->first_index <= w->next_index);
}

static void free_batch(struct batch *b)
{
    if (b)
        batch_fini(b);
    free(b);
}

static void drop_sealed(struct wal *w)
{
    while (!list_empty(&w->sealed))
        free_batch(CONTAINER_OF(list_pop(&w->sealed), struct batch, link));
    w->flying = NULL;
}

static void wal_free(struct wal *w)
{
    segments_fini(&w->segments);
    terms_fini(&w->terms);
    drop_sealed(w);
    free_batch(w->filling);
    free_batch(w->unused);
    free(w);
}

static void begin_filling(struct wal *w)
{
    batch_begin(w->filling, w->next_index, terms_at(&w->terms, w->next_index - 1), w->hard);
}

static void seal(struct wal *w)
{
    list_add_tail(&w->sealed, &w->filling->link);
    w->filling = w->unused ? w->unused : mem_zalloc(sizeof(*w->filling));
    w->unused = NULL;
    begin_filling(w);
}

/* Start a new batch if the current one, with data_bytes more, would not fit into a segment of the
 * minimum size. It would need a larger segment, which cannot be created if the disk is full. */
static void make_room(struct wal *w, size_t data_bytes)
{
    uint64_t span = wal_batch_span(batch_body_bytes(w->filling) + WAL_ITEM_BYTES + data_bytes);
    if (!batch_empty(w->filling) && WAL_HEADER_BYTES + span > w->segments.segment_bytes)
        seal(w);
}

static bool has_batches(const struct wal *w)
{
    return !list_empty(&w->sealed) || !batch_empty(w->filling);
}

enum rc wal_open(const struct wal_options *opt, uint64_t from,
                 void (*visit)(void *arg, const struct wal_entry *e), struct wal **out,
                 struct wal_recovered *found, struct err *err)
{
    struct wal *w = mem_zalloc(sizeof(*w));
    w->opt = *opt;
    w->env = opt->env;
    w->write = task_of(w, write_run, write_done);
    w->chore = task_of(w, chore_run, chore_done);
    w->reset = task_of(w, reset_run, reset_done);
    w->retry.fire = retry_fire;
    w->removal.fire = removal_fire;
    segments_init(&w->segments, opt->env, opt->dir, opt->segment_bytes);
    w->segments.segment_bytes_max = max_u64(w->segments.segment_bytes, opt->segment_bytes_max);
    w->segments.beside_etcd = opt->beside_etcd;
    list_init(&w->sealed);
    struct recovered rec = {0};
    enum rc rc = wal_recover(&w->segments, opt, &rec, found, err);
    w->terms = rec.terms;
    if (rc == RC_OK && visit)
        rc = wal_visit_recovered(&w->segments, opt, from, visit, err);
    if (rc != RC_OK) {
        wal_free(w);
        return rc;
    }
    w->hard = rec.hard;
    w->next_index = rec.next_index;
    w->durable_index = rec.next_index - 1;
    w->filling = mem_zalloc(sizeof(*w->filling));
    begin_filling(w);
    submit_chore(w); /* preallocate the file for the next segment */
    *out = w;
    return RC_OK;
}

static void wait_for_lane(struct wal *w)
{
    while (w->write.busy || w->chore.busy || w->reset.busy)
        worker_drain(w->env->workers, QUEUE_WAL);
}

void wal_close(struct wal *w)
{
    if (!w)
        return;
    w->closing = true;
    wait_for_lane(w);
    timer_stop(w->env->timers, &w->retry);
    timer_stop(w->env->timers, &w->removal);
    wal_free(w);
}

/* The entries from `index` on are about to be overwritten, so never report them as durable. */
static void truncate_durable(struct wal *w, uint64_t index)
{
    list_each (item, &w->sealed) {
        struct batch *b = CONTAINER_OF(item, struct batch, link);
        b->last_index = min_u64(b->last_index, index - 1);
    }
    if (w->durable_index < index)
        return;
    w->durable_index = index - 1;
    segments_set_readable(&w->segments, index);
}

void wal_append(struct wal *w, const struct wal_entry *entries, size_t n)
{
    CHECKED(wal_check(w));
    if (w->state == WAL_DEAD)
        return;
    for (size_t i = 0; i < n; i++) {
        const struct wal_entry *e = &entries[i];
        must(i == 0 || e->index == entries[i - 1].index + 1);
        must(e->index > 0 && e->index <= w->next_index);
        make_room(w, e->body.n);
        if (e->index < w->next_index) {
            must(e->index >= wal_first_index(w));
            truncate_durable(w, e->index);
        }
        bool lowest = e->index < w->filling->first_index;
        batch_put_entry(w->filling, e, lowest ? terms_at(&w->terms, e->index - 1) : 0);
        terms_put(&w->terms, e->index, e->term);
        w->next_index = e->index + 1;
    }
}

void wal_set_hard_state(struct wal *w, struct wal_hard_state hs)
{
    if (w->state == WAL_DEAD)
        return;
    make_room(w, 0);
    w->hard = hs;
    batch_put_hard_state(w->filling, hs);
}

void wal_repeat_hard_state(struct wal *w)
{
    wal_set_hard_state(w, w->hard);
}

bool wal_hard_is_durable(const struct wal *w)
{
    list_each (item, &w->sealed)
        if (CONTAINER_OF(item, struct batch, link)->hard_changed)
            return false;
    return !w->filling->hard_changed;
}

void wal_submit(struct wal *w)
{
    CHECKED(wal_check(w));
    if (w->state == WAL_DEAD || w->flying || !has_batches(w))
        return;
    if (list_empty(&w->sealed))
        seal(w);
    w->flying = CONTAINER_OF(w->sealed.next, struct batch, link);
    w->flying_since_ns = env_now_ns(w->env);
    submit_task(w, &w->write);
}

enum rc wal_sync(struct wal *w)
{
    bool tried = false;
    while (w->state != WAL_DEAD && has_batches(w)) {
        bool waits = w->flying && !w->write.busy;
        if (waits && tried)
            return RC_NO_SPACE;
        tried = tried || waits;
        if (waits)
            submit_task(w, &w->write);
        wal_submit(w);
        worker_drain(w->env->workers, QUEUE_WAL);
    }
    return w->dead_rc;
}

void wal_trim(struct wal *w, uint64_t index)
{
    CHECKED(wal_check(w));
    must(index < w->next_index);
    if (w->state == WAL_DEAD || !segments_void(&w->segments, index))
        return;
    terms_trim(&w->terms, segments_first_index(&w->segments) - 1);
    bool removing = w->chore.busy || timer_active(&w->removal);
    if (!removing || w->lean || wal_is_tight(w))
        submit_chore(w);
}

uint64_t wal_index_beyond(const struct wal *w, uint64_t bytes)
{
    return segments_index_beyond(&w->segments, bytes);
}

void wal_set_small(struct wal *w, bool small)
{
    w->segments.small = small;
}

void wal_set_lean(struct wal *w, bool lean)
{
    if (w->lean == lean || w->state == WAL_DEAD)
        return;
    w->lean = lean;
    w->segments.lean = lean;
    submit_chore(w);
}

enum rc wal_reset(struct wal *w, uint64_t index, uint64_t term)
{
    wait_for_lane(w);
    if (w->state == WAL_DEAD)
        return w->dead_rc;
    w->reset_to = (struct term_run){.index = index, .term = term};
    submit_task(w, &w->reset);
    wait_for_lane(w);
    enum rc rc = w->reset.rc;
    if (rc == RC_NO_SPACE)
        return rc;
    if (rc != RC_OK) {
        fail(w, &w->reset);
        return rc;
    }
    drop_sealed(w);
    terms_init(&w->terms, index, term);
    w->durable_index = index;
    w->next_index = index + 1;
    begin_filling(w);
    w->needs_spare = true; /* submit_chore preallocates the file for the next segment */
    submit_chore(w);
    return RC_OK;
}

enum rc wal_hand_over(struct wal *w, uint64_t cluster_id, uint64_t index, uint64_t term)
{
    wait_for_lane(w);
    w->segments.cluster_id = cluster_id; /* stored in the header of the new segment */
    return wal_reset(w, index, term);
}

enum rc wal_read(struct wal *w, uint64_t first, size_t max_bytes, struct wal_read *out)
{
    return segments_read(&w->segments, first, max_bytes, out);
}

struct segments *wal_segments(struct wal *w)
{
    return &w->segments;
}

uint64_t wal_first_index(const struct wal *w)
{
    return segments_first_index(&w->segments);
}

uint64_t wal_next_index(const struct wal *w)
{
    return w->next_index;
}

uint64_t wal_durable_index(const struct wal *w)
{
    return w->durable_index;
}

uint64_t wal_term(const struct wal *w, uint64_t index)
{
    return terms_at(&w->terms, index);
}

uint64_t wal_writing_ns(const struct wal *w)
{
    return w->flying ? env_now_ns(w->env) - w->flying_since_ns : 0;
}

uint64_t wal_typical_write_ns(const struct wal *w, uint64_t age_ns)
{
    return env_now_ns(w->env) - w->times.ended_ns <= age_ns ? write_times_median(&w->times) : 0;
}

bool wal_is_tight(const struct wal *w)
{
    return w->state == WAL_TIGHT || w->state == WAL_NO_ROOM;
}

uint64_t wal_disk_bytes(const struct wal *w)
{
    return segments_disk_bytes(&w->segments);
}

/* Store a task's result, on the worker thread. Also record a permanent failure in s->failed,
 * because the worker may start the next task before the event loop has seen this result. */
static void run_end(struct task *t, enum rc rc)
{
    struct segments *s = &t->wal->segments;
    if (rc != RC_OK && rc != RC_NO_SPACE && s->failed == RC_OK)
        s->failed = rc;
    t->rc = rc;
    t->spare_left = segments_has_spare(s);
}

static void reset_run(struct job *job)
{
    struct task *t = CONTAINER_OF(job, struct task, job);
    struct wal *w = t->wal;
    struct segments *s = &w->segments;
    enum rc rc = s->failed;
    if (rc == RC_OK) {
        s->hard = w->hard;
        rc = segments_begin(s, w->reset_to.index + 1, w->reset_to.term, WAL_SEGMENT_RESET, &t->err);
    }
    if (rc == RC_OK)
        rc = segments_remove(s, SIZE_MAX, &t->err);
    run_end(t, rc);
}

static void reset_done(struct job *job)
{
    CONTAINER_OF(job, struct task, job)->busy = false;
}

static void wal_move(struct wal *w, enum wal_state next)
{
    must(wal_moves[w->state] & TO(next));
    w->state = next;
}

static void die(struct wal *w, const struct task *t)
{
    timer_stop(w->env->timers, &w->retry);
    timer_stop(w->env->timers, &w->removal);
    wal_move(w, WAL_DEAD);
    w->dead_rc = t->rc;
    w->opt.on_error(w->opt.arg, t->rc, t->err.text);
}

/* Handle a failed task. If the disk is full, retry later. Any other error fails the WAL
 * permanently. */
static void fail(struct wal *w, const struct task *t)
{
    if (w->closing || w->state == WAL_DEAD)
        return;
    if (t->rc != RC_NO_SPACE) {
        die(w, t);
        return;
    }
    bool tried = !timer_active(&w->retry); /* first failure, or the retry delay has passed */
    if (tried)
        env_after(w->env, &w->retry, RETRY_NS);
    bool tight = w->state == WAL_TIGHT;
    if (w->state == WAL_OPEN)
        wal_move(w, WAL_TIGHT);
    else if (!tried)
        return;
    w->opt.on_tight(w->opt.arg);
    if (tight) {
        wal_move(w, WAL_NO_ROOM);
        w->opt.on_error(w->opt.arg, t->rc, t->err.text);
    }
}

/* If the disk has space again, return to the state WAL_OPEN and call the on_room callback. */
static void look_for_room(struct wal *w)
{
    bool waits = w->flying && !w->write.busy;
    if (!wal_is_tight(w) || waits || w->needs_spare || w->closing)
        return;
    timer_stop(w->env->timers, &w->retry);
    wal_move(w, WAL_OPEN);
    w->opt.on_room(w->opt.arg);
}

/*~ 6. The batch is written and synced, on the WAL's worker thread. Back on the event loop,
 * write_done starts the next batch, and then reports the durable entries. */
static void write_run(struct job *job)
{
    struct task *t = CONTAINER_OF(job, struct task, job);
    struct wal *w = t->wal;
    struct segments *s = &w->segments;
    w->write_begun_ns = env_now_ns(w->env);
    run_end(t, s->failed ? s->failed : segments_write(s, w->flying, &t->err));
    w->write_ended_ns = env_now_ns(w->env);
}

static void count_write(const struct wal *w)
{
    const struct segments *s = &w->segments;
    env_count(w->env, wal_write_bytes, batch_body_bytes(w->flying));
    env_observe_ns(w->env, wal_write, s->sync_begun_ns - w->write_begun_ns);
    env_observe_ns(w->env, wal_fsync, w->write_ended_ns - s->sync_begun_ns);
}

static void write_done(struct job *job)
{
    struct task *t = CONTAINER_OF(job, struct task, job);
    struct wal *w = t->wal;
    t->busy = false;
    if (t->rc != RC_OK) {
        fail(w, t);
        return;
    }
    count_write(w);
    write_times_add(&w->times, w->flying_since_ns, w->write_ended_ns);
    bool news = w->flying->entries || w->flying->hard_changed;
    if (w->flying->entries)
        w->durable_index = w->flying->last_index;
    uint64_t durable = w->durable_index;
    segments_set_readable(&w->segments, durable + 1);
    list_remove(&w->flying->link);
    free_batch(w->unused);
    w->unused = w->flying;
    w->flying = NULL;
    if (w->closing)
        return;
    bool spare_left = t->spare_left;
    wal_submit(w); /* start the next write first, to keep the disk busy */
    if (!spare_left) {
        w->needs_spare = true;
        if (!w->chore.busy)
            submit_chore(w);
    }
    if (news)
        w->opt.on_durable(w->opt.arg, durable);
    look_for_room(w);
}

static void submit_task(struct wal *w, struct task *t)
{
    must(!t->busy);
    t->busy = true;
    t->rc = RC_OK;
    t->err = (struct err){0};
    worker_submit(w->env->workers, QUEUE_WAL, &t->job);
}

static void chore_run(struct job *job)
{
    struct task *t = CONTAINER_OF(job, struct task, job);
    struct wal *w = t->wal;
    struct segments *s = &w->segments;
    uint64_t begun_ns = env_now_ns(w->env);
    enum rc rc = s->failed ? s->failed : segments_remove(s, w->removals_max, &t->err);
    if (rc == RC_OK)
        rc = segments_prepare(s, &t->err);
    w->chore_ns = env_now_ns(w->env) - begun_ns;
    run_end(t, rc);
}

static void chore_done(struct job *job)
{
    struct task *t = CONTAINER_OF(job, struct task, job);
    struct wal *w = t->wal;
    t->busy = false;
    if (w->closing || w->state == WAL_DEAD)
        return;
    w->needs_spare = t->rc != RC_OK;
    if (w->needs_spare)
        fail(w, t);
    else if (w->flying && !w->write.busy)
        submit_task(w, &w->write);
    uint64_t pause_ns = w->chore_ns * WAL_REMOVAL_PAUSE_FACTOR;
    uint64_t pause_max_ns = (uint64_t)WAL_REMOVAL_PAUSE_MS_MAX * NS_PER_MS;
    if (w->chore_again && w->state != WAL_DEAD)
        submit_chore(w);
    else if (w->state != WAL_DEAD && !w->chore.busy && segments_can_remove(&w->segments))
        env_after(w->env, &w->removal, pause_ns < pause_max_ns ? pause_ns : pause_max_ns);
    look_for_room(w);
}

static void submit_chore(struct wal *w)
{
    w->chore_again = w->chore.busy;
    if (w->chore.busy)
        return;
    timer_stop(w->env->timers, &w->removal);
    w->removals_max = w->lean || wal_is_tight(w) ? SIZE_MAX : 1;
    submit_task(w, &w->chore);
}

static void removal_fire(struct timer *timer)
{
    submit_chore(CONTAINER_OF(timer, struct wal, removal));
}

static void retry_fire(struct timer *timer)
{
    submit_chore(CONTAINER_OF(timer, struct wal, retry));
}
