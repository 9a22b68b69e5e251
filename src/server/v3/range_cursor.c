#include "server/v3/range_cursor.h"

#include "core/base/must.h"

#define POLL_NS ((uint64_t)RANGE_CURSOR_POLL_MS * NS_PER_MS)

static struct env *env_of(const struct range_cursors *all)
{
    return all->spools.env;
}

/* Stop reading the range, after success or failure, and unpin its revision. */
static void finish_reading(struct range_cursor *a, enum rc end)
{
    a->end = end;
    kv_load_cancel(&a->load);
    list_remove(&a->link);
    list_add_tail(&a->all->others, &a->link);
    a->ops->unpin(a);
}

/* Abort the response. `limit` names the cause for the log, usually the constant of the exceeded
 * limit. */
static void lose(struct range_cursor *a, const char *limit, const char *explain)
{
    log_info(env_of(a->all)->log, "api.slow_reader_ended", "limit", STR(limit), "revision",
             I64(a->revision), "why", STR(explain));
    log_debug(env_of(a->all)->log, "api.slow_range", "revision",
              I64(a->revision)); /* also log the event under the name that it had in moat 0.1 */
    if (a->end == RC_OK)
        finish_reading(a, RC_CANCELED);
    a->end = RC_CANCELED;
    list_remove(&a->link);
    spool_free(a->spool);
    a->spool = NULL;
    a->ops->lost(a, explain);
}

static void on_ready(void *arg)
{
    struct range_cursor *a = arg;
    a->ops->ready(a);
}

static void on_lost(void *arg, enum rc why)
{
    const char *explain = "the response was buffered on disk because the client reads slowly, and "
                          "the server cannot read that buffer";
    const char *limit = why == RC_LIMIT ? "SPOOL_FILES_MAX" : "disk";
    if (why == RC_NO_SPACE)
        explain = "the revision was compacted while the client was reading, and the disk has no "
                  "space to buffer the rest of the response; read faster, or request fewer keys";
    else if (why == RC_LIMIT)
        explain = "the revision was compacted while the client was reading, and the buffer for "
                  "slow clients is full; read faster, or request fewer keys";
    lose(arg, limit, explain);
}

static void on_loaded(struct kv_load *load)
{
    struct range_cursor *a = CONTAINER_OF(load, struct range_cursor, load);
    bool awaited = a->awaits_load;
    a->awaits_load = false;
    if (kv_sweep_waits(a->all->kv))
        env_after(env_of(a->all), &a->all->slice, 0);
    if (awaited)
        a->ops->ready(a);
}

/* Append the next part of the range to `out`. Return RC_AGAIN only if nothing was appended because
 * values are still being loaded from disk. */
static enum rc read_range(struct range_cursor *a, struct buf *out, size_t max)
{
    size_t before = out->n;
    enum rc rc = a->ops->read(a, out, max);
    if (rc == RC_AGAIN) {
        kv_load_start(a->all->kv, &a->load);
        return out->n > before ? RC_OK : RC_AGAIN;
    }
    if (rc != RC_OK)
        finish_reading(a, rc);
    return rc;
}

/* ---- Spooling ---- */

/* Copy one piece of the range to the spool (the buffer for a slow client). This may free the
 * cursor. */
static void spool_piece(struct range_cursor *a)
{
    static const struct spool_ops ops = {on_ready, on_lost};
    struct buf piece = {0};
    if (!a->spool)
        a->spool = spool_new(&a->all->spools, &ops, a);
    buf_reserve(&piece, RANGE_CURSOR_PIECE_BYTES);
    (void)read_range(a, &piece, RANGE_CURSOR_PIECE_BYTES);
    if (piece.n == 0)
        buf_fini(&piece);
    else
        (void)!spool_add(a->spool, &piece);
}

/* Find a cursor that delays a compaction because it still reads a compacted revision. The caller
 * copies the rest of that cursor's range to a buffer (the spool). Skip cursors younger than
 * POLL_NS, because they may finish soon without a buffer. */
static struct range_cursor *next_to_spool(const struct range_cursors *all, uint64_t now)
{
    list_each (item, &all->pinned) {
        struct range_cursor *a = CONTAINER_OF(item, struct range_cursor, link);
        if (a->revision < kv_compacted(all->kv) && a->begun_ns + POLL_NS <= now &&
            !kv_load_is_running(&a->load))
            return a;
    }
    return NULL;
}

static void spool_slice(struct timer *t)
{
    struct range_cursors *all = CONTAINER_OF(t, struct range_cursors, slice);
    struct env *env = env_of(all);
    uint64_t begun = env_now_ns(env);
    uint64_t now = begun;
    struct storage_stats stats;
    struct range_cursor *a;
    storage_stats(all->storage, &stats);
    all->spools.disk_low = stats.room_low;
    while ((a = next_to_spool(all, now))) {
        bool busy = spools_busy(&all->spools);
        if (busy || now - begun >= RANGE_CURSOR_SLICE_NS) {
            env_after(env, t, busy ? NS_PER_MS : 0);
            return;
        }
        spool_piece(a);
        now = env_now_ns(env);
    }
}

/* ---- Aborting idle cursors ---- */

static void end_stopped(const struct list *cursors, uint64_t now)
{
    list_each (item, cursors) {
        struct range_cursor *a = CONTAINER_OF(item, struct range_cursor, link);
        if (a->moved_ns + (uint64_t)RANGE_CURSOR_IDLE_MS * NS_PER_MS <= now)
            lose(a, "RANGE_CURSOR_STOPPED_MS",
                 "the client did not read any of the response for ten minutes");
    }
}

static struct range_cursor *stalest(struct range_cursors *all)
{
    const struct list *lists[] = {&all->pinned, &all->others};
    struct range_cursor *stalest = NULL;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        list_each (item, lists[i]) {
            struct range_cursor *a = CONTAINER_OF(item, struct range_cursor, link);
            if (!stalest || a->moved_ns < stalest->moved_ns)
                stalest = a;
        }
    return stalest;
}

void range_cursors_make_room(struct range_cursors *all)
{
    struct range_cursor *a = stalest(all);
    uint64_t now = env_now_ns(env_of(all));
    if (a && a->moved_ns + (uint64_t)RANGE_CURSOR_EVICT_MS * NS_PER_MS <= now)
        lose(a, "API_LAZY_RANGES_MAX",
             "the client stopped reading the response, and the server cancelled it to serve other "
             "large responses");
}

static void poll_cursors(struct timer *t)
{
    struct range_cursors *all = CONTAINER_OF(t, struct range_cursors, poll_cursors);
    struct env *env = env_of(all);
    uint64_t now = env_now_ns(env);
    end_stopped(&all->others, now);
    end_stopped(&all->pinned, now);
    if (!timer_active(&all->slice) && kv_sweep_waits(all->kv))
        env_after(env, &all->slice, 0);
    if (!list_empty(&all->pinned) || !list_empty(&all->others))
        env_after(env, t, POLL_NS);
}

void range_cursors_init(struct range_cursors *all, struct env *env, struct http_budget *budget,
                        const char *path, struct storage *storage)
{
    *all = (struct range_cursors){
        .storage = storage, .poll_cursors.fire = poll_cursors, .slice.fire = spool_slice};
    spools_init(&all->spools, env, budget, path);
    list_init(&all->pinned);
    list_init(&all->others);
}

void range_cursors_fini(struct range_cursors *all)
{
    must(list_empty(&all->pinned) && list_empty(&all->others));
    timer_stop(env_of(all)->timers, &all->poll_cursors);
    timer_stop(env_of(all)->timers, &all->slice);
    spools_fini(&all->spools);
}

void range_cursor_begin(struct range_cursor *a, struct range_cursors *all,
                        const struct range_cursor_ops *ops, int64_t revision)
{
    uint64_t now = env_now_ns(env_of(all));
    *a = (struct range_cursor){.all = all,
                               .ops = ops,
                               .revision = revision,
                               .begun_ns = now,
                               .moved_ns = now,
                               .load.done = on_loaded};
    list_add_tail(&all->pinned, &a->link);
    if (!timer_active(&all->poll_cursors))
        env_after(env_of(all), &all->poll_cursors, POLL_NS);
}

void range_cursor_moved(struct range_cursor *a)
{
    a->moved_ns = env_now_ns(env_of(a->all));
}

enum rc range_cursor_read(struct range_cursor *a, struct buf *out, size_t max)
{
    enum rc rc = a->spool ? spool_take(a->spool, out, a->ops->whole ? SIZE_MAX : max) : RC_END;
    if (rc == RC_AGAIN)
        return rc;
    range_cursor_moved(a);
    if (rc == RC_OK)
        return a->end == RC_END && spool_empty(a->spool) ? RC_END : RC_OK;
    if (a->end != RC_OK)
        return a->end;
    rc = read_range(a, out, max);
    a->awaits_load = rc == RC_AGAIN;
    return rc;
}

void range_cursor_end(struct range_cursor *a)
{
    if (!a->all)
        return;
    kv_load_cancel(&a->load);
    list_remove(&a->link);
    spool_free(a->spool);
    a->spool = NULL;
}
