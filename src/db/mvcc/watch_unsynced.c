/* Sends past events to unsynced watchers. Each watcher is a cursor into the revision history: older
 * revisions are in storage, and those since the last flush are in the write buffer. Watchers take
 * turns. A turn lasts until the time slice ends, the batch of events is full, or the watcher has
 * caught up. A watcher that needs data from disk keeps its turn while one background read
 * (db/mvcc/load.h) completes. */
#include "core/base/must.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/watch.h"
#include "db/mvcc/watch_inner.h"

/* Maximum number of changes that one scan of the history collects. They are encoded as events after
 * the scan, because encoding reads from storage, which is not allowed during a scan. */
#define FOUND_MAX   64u
#define CLOCK_EVERY 64u /* revisions between checks of the clock */

static void on_timer(struct timer *t);
static void scan_loaded(struct kv_load *l);
static void previous_loaded(struct kv_load *l);

void watches_init(struct watches *w, const struct env *env)
{
    *w = (struct watches){.timer.fire = on_timer,
                          .batch.scan.done = scan_loaded,
                          .batch.previous.done = previous_loaded};
    interval_tree_init(&w->listeners, env->rng ? rng_u64(env->rng) : 1);
    interval_tree_init(&w->watchers, env->rng ? rng_u64(env->rng) : 2);
    list_init(&w->due);
    list_init(&w->unsynced);
    list_init(&w->paused);
}

static void wake(struct kv *kv)
{
    if (!timer_active(&kv->watches.timer))
        env_after(kv->env, &kv->watches.timer, 0);
}

static void loaded(struct kv *kv)
{
    kv->watches.batch.waited = true;
    wake(kv);
}

static void scan_loaded(struct kv_load *l)
{
    loaded(CONTAINER_OF(l, struct kv, watches.batch.scan));
}

static void previous_loaded(struct kv_load *l)
{
    loaded(CONTAINER_OF(l, struct kv, watches.batch.previous));
}

static bool is_loading(const struct watches *all)
{
    return kv_load_is_running(&all->batch.scan) || kv_load_is_running(&all->batch.previous);
}

void unsynced_add(struct watcher *w, enum watcher_state state)
{
    struct watches *all = &w->kv->watches;
    w->state = state;
    all->slow_n++;
    list_add_tail(state == WATCHER_PAUSED ? &all->paused : &all->unsynced, &w->turn);
    if (state == WATCHER_UNSYNCED)
        wake(w->kv);
}

void unsynced_postpone(struct watcher *w)
{
    unsynced_add(w, WATCHER_UNSYNCED);
    w->postponed = true;
    w->kv->watches.postponed_n++;
}

bool watches_need_before(const struct watches *all, int64_t revision)
{
    for (struct list *l = all->unsynced.next; all->postponed_n > 0 && l != &all->unsynced;
         l = l->next) {
        const struct watcher *w = CONTAINER_OF(l, struct watcher, turn);
        if (w->postponed && w->at.main < revision)
            return true;
    }
    return false;
}

void watches_abandon_before(struct watches *all, int64_t revision)
{
    for (struct list *l = all->unsynced.next; all->postponed_n > 0 && l != &all->unsynced;
         l = l->next) {
        struct watcher *w = CONTAINER_OF(l, struct watcher, turn);
        if (w->postponed && w->at.main < revision) {
            w->postponed = false;
            all->postponed_n--;
        }
    }
}

static void drop_batch(struct watches *all)
{
    all->batch.of = NULL;
    all->batch.revisions = 0;
    all->batch.waited = false;
    kv_load_cancel(&all->batch.scan);
    kv_load_cancel(&all->batch.previous);
    buf_fini(&all->batch.events);
}

void unsynced_remove(struct watcher *w)
{
    struct watches *all = &w->kv->watches;
    if (all->batch.of == w) {
        drop_batch(all);
        wake(w->kv); /* other watchers may have been waiting for this watcher's disk read */
    }
    list_remove(&w->turn);
    all->slow_n--;
    all->postponed_n -= w->postponed;
    w->postponed = false;
    if (list_empty(&all->unsynced))
        timer_stop(w->kv->env->timers, &all->timer);
}

void unsynced_resume(struct kv *kv)
{
    if (!list_empty(&kv->watches.unsynced))
        wake(kv);
}

/* `out` holds the up to `max` watchers that lag the most, sorted by revision. Insert w if it is one
 * of them, and return the new count. Rejecting a watcher costs only one comparison. */
static size_t insert(struct watcher **out, size_t n, size_t max, struct watcher *w)
{
    if (n == max && (max == 0 || revision_cmp(out[n - 1]->at, w->at) <= 0))
        return n;
    size_t i = n < max ? n++ : n - 1;
    for (; i > 0 && revision_cmp(out[i - 1]->at, w->at) > 0; i--)
        out[i] = out[i - 1];
    out[i] = w;
    return n;
}

size_t watch_slowest(const struct kv *kv, struct watcher **out, size_t max)
{
    const struct list *const lists[] = {&kv->watches.paused, &kv->watches.unsynced};
    size_t n = 0;
    unsigned looked = 0;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        for (struct list *l = lists[i]->next; l != lists[i] && looked < WATCH_LOOK_MAX;
             l = l->next, looked++)
            n = insert(out, n, max, CONTAINER_OF(l, struct watcher, turn));
    return n;
}

/* ---- Reading past revisions ---- */

struct reading {
    struct kv *kv;
    struct watcher *w;
    uint64_t until_ns;
    struct change found[FOUND_MAX];
    size_t found_n;
    size_t bytes; /* approximate size of the batch */
    unsigned visited;
    enum { READ_ON, READ_FULL, READ_LATER, READ_LOADING, READ_BAD } state;
    enum rc rc;
    /* If revisions are missing from the history (READ_BAD with rc == RC_OK), this is the first
     * revision after the missing ones. */
    int64_t compacted;
};

static void fail(struct reading *r, enum rc rc)
{
    r->state = READ_BAD;
    r->rc = rc;
}

/* Add a matching change to the batch. Returns false if the batch is full, so the change belongs to
 * the next batch. */
static bool admit(struct reading *r, const struct change *c)
{
    struct watches *all = &r->kv->watches;
    if (c->rev.main != all->batch.last) {
        if (all->batch.revisions == WATCH_BATCH_REVISIONS ||
            (all->batch.revisions > 0 && r->bytes >= WATCH_BATCH_BYTES))
            return false;
        all->batch.last = c->rev.main;
        all->batch.revisions++;
    }
    r->bytes += c->encoded.n;
    r->found[r->found_n++] = *c;
    return true;
}

/* Process one change. Returns false if the scan must stop for now; w->at is then the position to
 * continue from. */
static bool visit_change(struct reading *r, const struct change *c)
{
    const struct interval *interval = r->w->interval;
    if (interval_has(interval, c->key) && !change_is_filtered(c, interval->kind) && !admit(r, c)) {
        r->w->at = (struct revision){.main = c->rev.main};
        r->state = READ_FULL;
        return false;
    }
    r->w->at = (struct revision){c->rev.main, c->rev.sub + 1};
    if (++r->visited % CLOCK_EVERY == 0 && env_now_ns(r->kv->env) >= r->until_ns)
        r->state = READ_LATER;
    return r->state == READ_ON && r->found_n < FOUND_MAX;
}

static struct row_scan scan_of(const struct reading *r)
{
    return (struct row_scan){r->kv->storage, r->w->at, r->kv->compacted, r->kv->flushed};
}

static bool visit_stored(void *arg, struct slice key, struct slice stored)
{
    struct reading *r = arg;
    struct row_scan scan = scan_of(r);
    struct scanned_row row;
    enum rc rc = row_scan_next(&scan, key, stored, &row);
    if (rc != RC_OK || row.after_gap) {
        /* A history that was imported from a snapshot may lack some revisions. Tell the client that
         * they were compacted. */
        r->compacted = rc == RC_OK ? row.rev.main + (row.rev.sub > 0) : 0;
        fail(r, rc);
        return false;
    }
    struct change c = {.key = row.pair.key,
                       .rev = row.rev,
                       .deleted = row.tombstone,
                       .created = row.pair.create_revision == row.rev.main,
                       .encoded = row.encoded};
    return c.rev.main <= r->kv->flushed && visit_change(r, &c);
}

static void find_in_storage(struct reading *r)
{
    uint8_t from[REVISION_TOMBSTONE_LEN];
    revision_key_store(from, r->w->at, false);
    enum rc rc = kv_scan_cached(r->kv, &r->kv->watches.batch.scan, slice_of(from, REVISION_KEY_LEN),
                                visit_stored, r);
    bool ended = rc == RC_OK && r->state == READ_ON && r->found_n < FOUND_MAX;
    struct row_scan scan = scan_of(r);
    if (ended)
        rc = row_scan_end(&scan, r->kv->flushed);
    if (rc == RC_AGAIN)
        r->state = READ_LOADING;
    else if (rc != RC_OK)
        fail(r, rc);
    else if (ended)
        /* Storage has no more rows, so continue in the write buffer. */
        r->w->at = (struct revision){.main = r->kv->flushed + 1};
}

static void find_in_ring(struct reading *r)
{
    const struct write_buffer *write_buffer = &r->kv->write_buffer;
    for (size_t i = write_buffer_seek(write_buffer, r->w->at); i < write_buffer->n; i++) {
        struct change c = change_of(write_buffer_at(write_buffer, i));
        if (!visit_change(r, &c))
            return;
    }
    r->w->at = (struct revision){.main = r->kv->revision + 1};
}

/* The event for found[i] needs the key's previous value (prev_kv), which is not in memory. Start
 * reading it from disk. Remove this change and the later ones from the batch; the next scan finds
 * them again. `last` is the batch's last revision before found[0] was added.
 *
 * Setting scan.waited lets the next scan block on the disk for its first row. That scan then
 * reaches this change again even if the row has left the page cache. */
static void load_previous(struct reading *r, size_t i, int64_t last)
{
    struct watches *all = &r->kv->watches;
    r->w->at = r->found[i].rev;
    r->state = READ_LOADING;
    last = i > 0 ? r->found[i - 1].rev.main : last;
    all->batch.last = last;
    for (; i < r->found_n; i++) {
        all->batch.revisions -= r->found[i].rev.main != last;
        last = r->found[i].rev.main;
        event_note_previous(r->kv, &r->found[i], r->w->interval->kind, &all->batch.previous);
    }
    kv_load_cancel(&all->batch.scan);
    all->batch.scan.waited = true;
    kv_load_start(r->kv, &all->batch.previous);
}

/* Encode the changes that were found. The scan has ended, so previous values can now be read from
 * storage. */
static void encode_found(struct reading *r, int64_t last)
{
    struct watches *all = &r->kv->watches;
    struct buf *out = &all->batch.events;
    for (size_t i = 0; i < r->found_n; i++) {
        enum rc rc = event_append(r->kv, &r->found[i], r->w->interval->kind,
                                  all->batch.previous.waited, out);
        all->batch.previous.waited = false;
        if (rc == RC_AGAIN) {
            load_previous(r, i, last);
            break;
        }
        if (rc == RC_OK && out->n > WATCH_REVISION_MAX + WATCH_BATCH_BYTES)
            rc = RC_LIMIT;
        if (rc != RC_OK) {
            fail(r, rc);
            return;
        }
    }
    r->found_n = 0;
    r->bytes = out->n;
}

/* Fill the batch of the current watcher. The state becomes READ_FULL when the batch is ready to be
 * delivered. */
static void read_on(struct reading *r)
{
    while (r->state == READ_ON) {
        if (r->w->at.main > r->kv->revision) {
            r->state = READ_FULL;
            return;
        }
        int64_t last = r->kv->watches.batch.last;
        if (r->w->at.main <= r->kv->flushed)
            find_in_storage(r);
        else
            find_in_ring(r);
        if (r->state != READ_BAD)
            encode_found(r, last);
    }
}

/* ---- Serving the watchers in turn ---- */

static void end(struct watcher *w, int64_t compacted, enum rc rc)
{
    watcher_close(w);
    if (rc == RC_OK)
        w->ops->lost(w, compacted);
    else
        w->ops->failed(w, rc);
}

/* Stop serving w for now. It becomes synced if it has caught up. If not, it moves to the end of the
 * queue of unsynced watchers. */
static void next_turn(struct watcher *w)
{
    bool postponed = w->postponed;
    unsynced_remove(w);
    if (w->at.main > w->kv->revision)
        w->state = WATCHER_SYNCED;
    else if (postponed)
        unsynced_postpone(w);
    else
        unsynced_add(w, WATCHER_UNSYNCED);
}

static bool pause_unless_ready(struct watcher *w)
{
    if (w->ops->wants(w))
        return true;
    unsynced_remove(w);
    unsynced_add(w, WATCHER_PAUSED);
    return false;
}

/* Deliver the batch of events to w, and to other watchers of the same range that wait at the same
 * revision. Such watchers are common after many clients have reconnected. */
static void give_batch(struct watcher *w)
{
    struct watches *all = &w->kv->watches;
    struct revision from = all->batch.from;
    struct revision at = w->at;
    struct blob *b = blob_new(&all->batch.events);
    drop_batch(all);
    list_each (item, &w->interval->members) {
        struct watcher *o = CONTAINER_OF(item, struct watcher, member);
        if (o != w && (o->state != WATCHER_UNSYNCED || revision_cmp(o->at, from) != 0 ||
                       !pause_unless_ready(o)))
            continue;
        o->at = at;
        if (b->n > 0)
            watcher_deliver(o, at.main - 1, b);
        next_turn(o);
    }
    blob_release(b);
}

/* Serve w, the first watcher in the queue, until its batch is ready or the time is up. */
static void serve(struct kv *kv, struct watcher *w, uint64_t until_ns)
{
    struct watches *all = &kv->watches;
    if (w->at.main < kv->compacted && !w->postponed) {
        end(w, kv->compacted, RC_OK);
        return;
    }
    if (all->batch.of != w) {
        if (!pause_unless_ready(w))
            return;
        all->batch.of = w;
        all->batch.from = w->at;
        all->batch.last = 0;
    }
    struct reading r = {
        .kv = kv, .w = w, .until_ns = until_ns, .bytes = all->batch.events.n, .state = READ_ON};
    /* If storage is damaged, the last transaction may be incomplete (kv_end), so end the watch. */
    if (storage_damage(kv->storage))
        fail(&r, RC_CORRUPT);
    read_on(&r);
    /* Deliver a partial batch, so that a long series of disk reads does not block the other
     * watchers. A batch can end only between revisions. */
    bool yields = r.state == READ_LOADING && all->batch.waited && w->at.main > all->batch.last &&
                  revision_cmp(w->at, all->batch.from) > 0 && all->unsynced.prev != &w->turn;
    if (r.state == READ_BAD)
        end(w, r.compacted, r.rc);
    else if (r.state == READ_FULL || yields)
        give_batch(w);
}

static void on_timer(struct timer *t)
{
    struct kv *kv = CONTAINER_OF(t, struct kv, watches.timer);
    struct watches *all = &kv->watches;
    uint64_t until_ns = env_now_ns(kv->env) + WATCH_SLICE_NS;
    must(!kv->open);
    do {
        if (list_empty(&all->unsynced) || is_loading(all) || kv_is_deferring(kv))
            return;
        serve(kv, CONTAINER_OF(all->unsynced.next, struct watcher, turn), until_ns);
    } while (env_now_ns(kv->env) < until_ns);
    if (!list_empty(&all->unsynced))
        wake(kv);
}
