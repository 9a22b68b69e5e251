/* Builds log objects, and uploads them in order. An idle writer uploads marks instead.
 *
 * The open object ends every --every, but not while an earlier one is still uploading, so a slow
 * bucket gets fewer and larger objects. When the queue is full, the session stops reading. */
#include "backup/seal/stream.h"
#include "backup/writer/inner.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define WRITER_LOG_BYTES      (4u << 20)  /* an object ends when its records reach this size */
#define WRITER_LOG_SEALED_MAX (16u << 20) /* sealed bytes of a revision that comes in fragments */
#define WRITER_QUEUE_BYTES    (8u << 20)  /* sealed bytes that may wait for the bucket */
#define SEAL_BYTES            (64u << 10) /* records are sealed in pieces of about this size */
#define LEASE_WAIT_NS         (300ull * NS_PER_MS) /* how long an object waits for TTLs */
#define MARK_MS_MIN           1000
#define MARK_MS_MAX           60000

struct upload {
    struct list link;
    const struct backup_keys *keys;
    unsigned timeline;
    struct backup_header header;
    struct buf bytes; /* the sealed body, until the lane makes it the signed object */
    size_t charged;   /* what it adds to queued_bytes */
    bool is_signed;
    char obsolete[BACKUP_NAME_MAX]; /* a mark to delete afterwards, or "" */
    bool delete_denied;
};

struct backup_header writer_logs_header(const struct writer *w, enum backup_kind kind)
{
    const struct backup_position *at = &w->logs.builder.at;
    struct backup_header h = {
        .name = {.kind = kind, .last = at->revision, .time_ms = w->now_ms, .run = w->run},
        .cluster_id = w->timeline.cluster_id,
        .term = w->timeline.term,
        .at = *at,
        .rank_ms = w->clock.rank_ms,
        .complete_ms = w->session.caught.time_ms};
    memcpy(h.name.timeline, w->timeline.id, sizeof(h.name.timeline));
    if (strcmp(w->meta.stored.timeline, w->timeline.id) == 0)
        h.meta = w->meta.stored;
    return h;
}

/* ---- The open object ---- */

static void restart_after(struct writer *w, struct backup_position after)
{
    struct writer_logs *l = &w->logs;
    sealer_free(l->sealer);
    l->sealer = NULL;
    buf_fini(&l->sealed);
    backup_log_builder_fini(&l->builder);
    backup_log_builder_init(&l->builder, w->config->keys.digest_key, &after);
}

void writer_logs_begin(struct writer *w, const struct backup_position *after)
{
    restart_after(w, *after);
    w->logs.stored = after->revision;
    w->logs.stored_ms = 0;
    memset(w->logs.marks, 0, sizeof(w->logs.marks)); /* they show when their timeline ended */
}

static void seal_records(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    if (!l->sealer)
        l->sealer = sealer_new(&w->config->keys);
    sealer_add(l->sealer, buf_slice(&l->builder.records), &l->sealed);
    buf_clear(&l->builder.records);
}

bool writer_logs_seal(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    if (l->builder.records.n >= SEAL_BYTES)
        seal_records(w);
    if (l->builder.in_revision)
        return l->sealed.n <= WRITER_LOG_SEALED_MAX &&
               l->builder.size <= BACKUP_LOG_RECORDS_MAX - BACKUP_OBJECT_MAX;
    if (l->builder.size >= WRITER_LOG_BYTES)
        writer_logs_cut(w);
    return true;
}

static struct upload *enqueue(struct writer *w, const struct backup_header *h, struct buf body)
{
    struct upload *u = mem_alloc(sizeof(*u));
    *u = (struct upload){.keys = &w->config->keys,
                         .timeline = w->timeline.number,
                         .header = *h,
                         .bytes = body,
                         .charged = sizeof(*u) + body.n};
    list_add_tail(&w->logs.queue, &u->link);
    w->logs.queued_bytes += u->charged;
    w->logs.named_meta_ms = h->meta.time_ms;
    return u;
}

void writer_logs_cut(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    if (l->builder.in_revision) {
        restart_after(w, l->builder.at);
        return;
    }
    if (l->builder.first == 0)
        return;
    struct backup_header h = writer_logs_header(w, BACKUP_LOG);
    backup_log_end_object(&l->builder, &h);
    h.log.following_ms = w->session.following_ms;
    seal_records(w);
    sealer_finish(l->sealer, &l->sealed);
    sealer_free(l->sealer);
    l->sealer = NULL;
    enqueue(w, &h, l->sealed);
    l->sealed = (struct buf){0};
}

void writer_logs_hurry(struct writer *w)
{
    if (w->logs.due_ns > w->now_ns)
        w->logs.due_ns = w->now_ns;
    w->again = true;
}

bool writer_logs_full(const struct writer *w)
{
    return w->logs.queued_bytes >= WRITER_QUEUE_BYTES;
}

const struct backup_name *writer_logs_waiting(const struct writer *w)
{
    list_each (at, &w->logs.queue) {
        const struct upload *u = CONTAINER_OF(at, struct upload, link);
        if (u->header.name.kind == BACKUP_LOG)
            return &u->header.name;
    }
    return NULL;
}

/* ---- Uploading ---- */

static enum rc put(void *arg, struct backup_store *store, struct err *err)
{
    struct upload *u = arg;
    char name[BACKUP_NAME_MAX];
    if (!u->is_signed) {
        struct buf object = {0};
        buf_reserve(&object, BACKUP_HEADER_MAX + u->bytes.n);
        backup_object_sign(&u->header, buf_slice(&u->bytes), u->keys, &object);
        buf_fini(&u->bytes);
        u->bytes = object;
        u->is_signed = true;
    }
    enum rc rc =
        backup_store_put(store, backup_name_text(&u->header.name, name), buf_slice(&u->bytes), err);
    if (rc == RC_OK && u->obsolete[0]) /* prune removes a mark that stays behind */
        u->delete_denied = backup_store_delete(store, u->obsolete, NULL) == RC_PERMISSION;
    return rc;
}

static struct upload *first_upload(const struct writer_logs *l)
{
    return CONTAINER_OF(l->queue.next, struct upload, link);
}

static void drop_first(struct writer_logs *l)
{
    struct upload *u = first_upload(l);
    list_remove(&u->link);
    l->queued_bytes -= u->charged;
    buf_fini(&u->bytes);
    free(u);
}

static void take_result(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    struct err err = {0};
    char name[BACKUP_NAME_MAX];
    enum rc rc = lane_poll(&l->lane, &err);
    if (rc == RC_AGAIN)
        return;
    if (rc != RC_OK) {
        l->retry_ns = writer_fail(w, WRITER_LOG, &err);
        return;
    }
    const struct upload *u = first_upload(l);
    writer_succeed(w, WRITER_LOG);
    log_debug(w->log, "backup.uploaded", "object", STR(backup_name_text(&u->header.name, name)),
              "bytes", U64(u->bytes.n));
    w->uploaded_bytes += u->bytes.n;
    l->keeps_marks |= u->delete_denied;
    if (u->timeline == w->timeline.number) {
        l->stored = u->header.name.last;
        l->stored_ms = u->header.complete_ms;
    }
    drop_first(l);
}

/* A mark lets `status` tell an idle cluster from a dead writer. It also names the last meta
 * object, if no log has done so. */
static void add_mark_if_due(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    int64_t news_ms = w->session.caught.time_ms - l->stored_ms;
    int64_t every_ms =
        l->keeps_marks ? MARK_MS_MAX : writer_clamp(w->config->every_ms, MARK_MS_MIN, MARK_MS_MAX);
    struct backup_header h = writer_logs_header(w, BACKUP_MARK);
    bool has_news = news_ms != 0 || h.meta.time_ms > l->named_meta_ms;
    if (!w->bases.usable || w->session.caught.revision == 0 || !has_news)
        return;
    /* The probes are not exactly periodic. */
    if (news_ms > 0 && news_ms < every_ms - every_ms / 8 && w->phase != WRITER_FLUSHING)
        return;
    h.name.time_ms = l->mark_ms = writer_clock_unique(w, l->mark_ms);
    struct upload *u = enqueue(w, &h, (struct buf){0});
    if (!l->keeps_marks)
        memcpy(u->obsolete, l->marks[0], BACKUP_NAME_MAX);
    memcpy(l->marks[0], l->marks[1], BACKUP_NAME_MAX);
    backup_name_text(&h.name, l->marks[1]);
}

static void cut_if_due(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    if (w->now_ns < l->due_ns || l->builder.in_revision)
        return;
    if (writer_leases_busy(w) && w->now_ns < l->due_ns + LEASE_WAIT_NS)
        return;
    l->due_ns = writer_after(w, w->config->every_ms);
    writer_logs_cut(w);
}

/* Revisions count as confirmed only if a base and the logs after it can restore them. */
static void confirm(struct writer *w)
{
    const struct writer_logs *l = &w->logs;
    const struct writer_probe *caught = &w->session.caught;
    if (!w->bases.usable)
        return;
    bool complete = caught->revision != 0 && caught->revision <= l->stored;
    int64_t complete_ms = complete ? caught->time_ms : l->stored_ms;
    w->confirmed = l->stored;
    if (complete || complete_ms > w->confirmed_ms)
        w->confirmed_ms = complete_ms;
    w->has_confirmed |= l->stored_ms != 0;
}

void writer_logs_step(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    take_result(w);
    if (list_empty(&l->queue) && w->timeline.open)
        cut_if_due(w);
    if (list_empty(&l->queue) && l->stored == l->builder.at.revision)
        add_mark_if_due(w);
    if (!list_empty(&l->queue) && !l->lane.busy && w->now_ns >= l->retry_ns)
        lane_start(&l->lane, put, first_upload(l));
    confirm(w);
}

void writer_logs_fini(struct writer *w)
{
    struct writer_logs *l = &w->logs;
    lane_close(&l->lane);
    while (!list_empty(&l->queue))
        drop_first(l);
    sealer_free(l->sealer);
    buf_fini(&l->sealed);
    backup_log_builder_fini(&l->builder);
}
