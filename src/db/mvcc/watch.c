#include "db/mvcc/watch.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/watch_inner.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

/* Searching the tree of watched ranges for one key costs about as much as visiting this many ranges
 * in a full traversal. */
#define WALK_GAIN 8u
/* Watchers that get the same events share one encoding of them. This is the maximum number of such
 * encodings that are cached per transaction. */
#define SHARED_MAX 8u

_Static_assert(WATCH_LIVE_CHANGES_MAX % 64 == 0, "sets of changes are words of bits");

/* A bit set of a transaction's changes, indexed by their position in the transaction. */
struct change_set {
    uint64_t bits[WATCH_LIVE_CHANGES_MAX / 64];
};

struct touched {
    struct interval *interval;
    struct change_set set;
};

void watches_fini(struct watches *w)
{
    must(w->watcher_n == 0 && list_empty(&w->unsynced));
    interval_tree_fini(&w->listeners);
    interval_tree_fini(&w->watchers);
    free(w->touched);
}

/* ---- Changes and events ---- */

struct change change_of(const struct write_buffer_entry *e)
{
    struct pb_key_value pair;
    enum rc rc = codec_key_value_parse(write_buffer_entry_value(e), &pair);
    must(rc == RC_OK);
    return (struct change){.key = pair.key,
                           .rev = e->rev,
                           .deleted = e->key_len == REVISION_TOMBSTONE_LEN,
                           .created = pair.create_revision == e->rev.main,
                           .encoded = write_buffer_entry_value(e)};
}

bool change_is_filtered(const struct change *c, unsigned kind)
{
    return kind & (c->deleted ? WATCH_NO_DELETE : WATCH_NO_PUT);
}

/* Find the key's pair from before the transaction, for WATCH_PREV_KV. Returns false if the
 * transaction created the key, or if the pair was compacted. */
static bool find_previous(struct kv *kv, const struct change *c, unsigned kind,
                          struct index_hit *hit)
{
    int64_t before = c->rev.main - 1;
    return kind & WATCH_PREV_KV && !c->created && before >= kv->compacted &&
           index_get(kv->index, c->key, before, hit) == RC_OK;
}

enum rc event_append(struct kv *kv, const struct change *c, unsigned kind, bool may_block,
                     struct buf *out)
{
    struct index_hit hit;
    struct slice stored;
    struct slice previous = {0};
    if (find_previous(kv, c, kind, &hit)) {
        kv_cached_begin(kv);
        enum rc rc =
            may_block ? kv_find_stored(kv, hit.mod, &stored) : kv_find_cached(kv, hit.mod, &stored);
        if (rc == RC_OK)
            rc = stored_put(kv->storage, hit.mod, stored, &previous);
        if (rc != RC_OK)
            return rc;
    }
    codec_event(c->deleted ? c->rev.main : 0, c->encoded, previous, out);
    return RC_OK;
}

void event_note_previous(struct kv *kv, const struct change *c, unsigned kind, struct kv_load *l)
{
    struct index_hit hit;
    if (find_previous(kv, c, kind, &hit))
        (void)kv_load_note(kv, l, hit.mod, hit.size);
}

/* ---- Listeners ---- */

void listener_begin(struct listener *l, struct kv *kv, struct slice key, struct slice range_end)
{
    must(!l->kv);
    l->kv = kv;
    l->interval = interval_tree_take(&kv->watches.listeners, key, range_end, 0);
    list_add_tail(&l->interval->members, &l->link);
}

void listener_end(struct listener *l)
{
    if (!l->kv)
        return;
    list_remove(&l->link);
    interval_tree_drop(&l->kv->watches.listeners, l->interval);
    l->kv = NULL;
}

static void note_listeners(void *arg, struct interval *interval)
{
    struct watches *w = arg;
    list_each (item, &interval->members) {
        list_remove(item);
        list_add_tail(&w->due, item);
    }
}

/* Call the listeners for a change, and return false if there were none. A callback may add or
 * remove listeners, so the ones to be called are first moved to a separate list. */
static bool notify_listeners(struct watches *w, const struct change *c)
{
    interval_tree_find(&w->listeners, c->key, note_listeners, w);
    bool any = !list_empty(&w->due);
    for (struct list *item = list_pop(&w->due); item; item = list_pop(&w->due)) {
        struct listener *l = CONTAINER_OF(item, struct listener, link);
        list_add_tail(&l->interval->members, &l->link);
        l->changed(l, c);
    }
    return any;
}

/* ---- Watchers ---- */

void watcher_open(struct watcher *w, struct kv *kv, struct slice key, struct slice range_end,
                  unsigned kind, int64_t from)
{
    must(!kv->open && w->state == WATCHER_CLOSED && from >= 0 && kind < WATCH_KINDS);
    struct watches *all = &kv->watches;
    w->kv = kv;
    w->interval = interval_tree_take(&all->watchers, key, range_end, (uint8_t)kind);
    w->at = (struct revision){.main = from};
    list_init(&w->turn);
    list_add_tail(&w->interval->members, &w->member);
    all->watcher_n++;
    /* A watcher that starts at the next or a future revision has no past events to read. */
    if (from == 0 || from > kv->revision)
        w->state = WATCHER_SYNCED;
    else
        unsynced_add(w, WATCHER_UNSYNCED);
}

void watcher_close(struct watcher *w)
{
    if (w->state == WATCHER_CLOSED)
        return;
    struct watches *all = &w->kv->watches;
    if (w->state != WATCHER_SYNCED)
        unsynced_remove(w);
    list_remove(&w->member);
    interval_tree_drop(&all->watchers, w->interval);
    all->watcher_n--;
    w->state = WATCHER_CLOSED;
}

void watcher_resume(struct watcher *w)
{
    if (w->state != WATCHER_PAUSED)
        return;
    unsynced_remove(w);
    unsynced_add(w, WATCHER_UNSYNCED);
}

void watcher_deliver(struct watcher *w, int64_t revision, struct blob *encoded)
{
    const struct watch_events e = {.revision = revision, .encoded = encoded};
    w->kv->watches.given++;
    w->ops->events(w, &e);
}

void watch_stats(const struct kv *kv, struct watch_stats *out)
{
    const struct watches *all = &kv->watches;
    *out =
        (struct watch_stats){.watchers = all->watcher_n, .slow = all->slow_n, .events = all->given};
}

/* ---- Notification at the end of a transaction ---- */

/* The changes of the finished transaction, which are the last n entries of the write buffer. */
struct live {
    struct kv *kv;
    size_t n;
    size_t at; /* position of the change being examined */
    struct {
        struct change_set set;
        unsigned kind; /* the WATCH_* flags with which the events were encoded */
        struct blob *encoded;
    } shared[SHARED_MAX];
    size_t shared_n;
};

static struct change live_change(const struct live *l, size_t i)
{
    return change_of(write_buffer_at(&l->kv->write_buffer, l->kv->write_buffer.n - l->n + i));
}

/* Return the first change in [from, end) whose key is >= key. The changes must be sorted by key.
 * The search is exponential, because the result is usually near `from`. */
static size_t find_change(const struct live *l, size_t from, size_t end, struct slice key)
{
    size_t lo = from;
    size_t hi = from;
    for (size_t step = 1; hi < end && slice_cmp(live_change(l, hi).key, key) < 0; step *= 2) {
        lo = hi + 1;
        hi = end - hi > step ? hi + step : end;
    }
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (slice_cmp(live_change(l, mid).key, key) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static void touch(void *arg, struct interval *interval)
{
    struct live *l = arg;
    struct watches *w = &l->kv->watches;
    if (interval->mark != l->kv->revision) {
        if (w->touched_n == w->touched_cap) {
            w->touched_cap = w->touched_cap ? w->touched_cap * 2 : 64;
            w->touched = mem_realloc(w->touched, w->touched_cap * sizeof(*w->touched));
        }
        interval->mark = l->kv->revision;
        interval->slot = (uint32_t)w->touched_n;
        w->touched[w->touched_n++] = (struct touched){.interval = interval};
    }
    if (l->at < WATCH_LIVE_CHANGES_MAX)
        w->touched[interval->slot].set.bits[l->at / 64] |= (uint64_t)1 << l->at % 64;
}

/* State for matching the keys of a large delete against all watched ranges in a single pass. The
 * keys and the ranges are both sorted. */
struct touching {
    struct live *live;
    size_t end;
};

static void touch_if_changed(void *arg, struct interval *interval)
{
    const struct touching *t = arg;
    struct live *l = t->live;
    l->at = find_change(l, l->at, t->end, interval->from);
    if (l->at < t->end && interval_has(interval, live_change(l, l->at).key))
        touch(l, interval);
}

/* Return the multi-key delete that the change at l->at belongs to, if that delete is large. Large
 * means that one pass over all watched ranges is cheaper than a search for each deleted key.
 * Returns NULL in all other cases. */
static const struct deletion *worth_a_walk(const struct live *l)
{
    const struct deletion *d =
        l->n > WATCH_LIVE_CHANGES_MAX ? kv_deletion_of(l->kv, (int64_t)l->at) : NULL;
    return d && (size_t)d->n > l->kv->watches.watchers.n / WALK_GAIN ? d : NULL;
}

static void touch_all(struct live *l)
{
    for (l->at = 0; l->at < l->n;) {
        const struct deletion *d = worth_a_walk(l);
        if (d) {
            struct touching t = {l, l->at + (size_t)d->n};
            interval_tree_each(&l->kv->watches.watchers, touch_if_changed, &t);
            l->at = t.end;
        } else {
            interval_tree_find(&l->kv->watches.watchers, live_change(l, l->at).key, touch, l);
            l->at++;
        }
    }
}

/* Encode the changes in `set` as watch events, except those that the flags in `kind` filter out.
 * Returns NULL if no event remains. If a read fails, returns NULL and sets *rc. */
static struct blob *encode(const struct live *l, const struct change_set *set, unsigned kind,
                           enum rc *rc)
{
    struct buf out = {0};
    *rc = RC_OK;
    for (size_t i = 0; i < l->n && *rc == RC_OK; i++) {
        if (!(set->bits[i / 64] >> i % 64 & 1))
            continue;
        struct change c = live_change(l, i);
        if (!change_is_filtered(&c, kind))
            *rc = event_append(l->kv, &c, kind, false, &out);
    }
    if (*rc == RC_OK && out.n > 0)
        return blob_new(&out);
    buf_fini(&out);
    return NULL;
}

/* Like `encode`, but reuse the result for watched ranges with the same changes and flags. */
static struct blob *encode_shared(struct live *l, const struct touched *t, enum rc *rc)
{
    for (size_t i = 0; i < l->shared_n; i++)
        if (l->shared[i].kind == t->interval->kind &&
            memcmp(&l->shared[i].set, &t->set, sizeof(t->set)) == 0)
            return blob_share(l->shared[i].encoded);
    struct blob *b = encode(l, &t->set, t->interval->kind, rc);
    if (b && l->shared_n < SHARED_MAX) {
        l->shared[l->shared_n].set = t->set;
        l->shared[l->shared_n].kind = t->interval->kind;
        l->shared[l->shared_n++].encoded = blob_share(b);
    }
    return b;
}

static bool is_due(const struct watcher *w, int64_t revision)
{
    return w->state == WATCHER_SYNCED && w->at.main <= revision;
}

static void notify_members(struct kv *kv, struct interval *interval, struct blob *encoded)
{
    list_each (item, &interval->members) {
        struct watcher *w = CONTAINER_OF(item, struct watcher, member);
        if (!is_due(w, kv->revision))
            continue;
        w->at = (struct revision){.main = kv->revision};
        if (!encoded)
            unsynced_postpone(w);
        else if (w->ops->wants(w))
            watcher_deliver(w, kv->revision, encoded);
        else
            unsynced_add(w, WATCHER_PAUSED);
    }
}

static void notify_interval(struct live *l, const struct touched *t)
{
    enum rc rc = RC_OK;
    /* If there are too many events, or encoding them fails or needs a disk read, b is NULL. The
     * watchers then become unsynced, and later read these events from the history. */
    struct blob *b = l->n <= WATCH_LIVE_CHANGES_MAX ? encode_shared(l, t, &rc) : NULL;
    if (b || rc != RC_OK || l->n > WATCH_LIVE_CHANGES_MAX)
        notify_members(l->kv, t->interval, b);
    blob_release(b);
}

static void notify_watchers(struct kv *kv, size_t changes)
{
    struct watches *w = &kv->watches;
    struct live l = {.kv = kv, .n = changes};
    w->touched_n = 0;
    touch_all(&l);
    for (size_t i = 0; i < w->touched_n; i++)
        notify_interval(&l, &w->touched[i]);
    for (size_t i = 0; i < l.shared_n; i++)
        blob_release(l.shared[i].encoded);
}

/* Return the position of the next change after i that may affect a listener (an in-process watcher,
 * see watch.h). `heard` is true if change i had a listener. If change i had no listener and is part
 * of a multi-key delete, skip the deleted keys up to the next listener's range. */
static size_t next_change(const struct live *l, size_t i, bool heard)
{
    const struct deletion *d = heard ? NULL : kv_deletion_of(l->kv, (int64_t)i);
    if (!d)
        return i + 1;
    size_t end = (size_t)(d->first.sub + d->n);
    const struct interval *next =
        interval_tree_after(&l->kv->watches.listeners, live_change(l, i).key);
    return next ? find_change(l, i + 1, end, next->from) : end;
}

static void notify_all_listeners(struct kv *kv, size_t changes)
{
    const struct live l = {.kv = kv, .n = changes};
    for (size_t i = 0; i < changes && kv->watches.listeners.n > 0;) {
        struct change c = live_change(&l, i);
        i = next_change(&l, i, notify_listeners(&kv->watches, &c));
    }
}

void watches_notify(struct kv *kv, size_t changes)
{
    if (kv->watches.watchers.n > 0)
        notify_watchers(kv, changes);
    if (kv->watches.listeners.n > 0)
        notify_all_listeners(kv, changes);
}

/* ---- Deferred deletes ---- */

struct deferring {
    struct kv *kv;
    const struct index_deferred *d;
    bool heard;
};

static bool may_concern(const struct index_deferred *d, const struct interval *interval)
{
    if (interval_is_point(interval))
        return d->has(d->arg, interval->from);
    return (d->range.open_end || slice_cmp(interval->from, d->range.to) < 0) &&
           (interval->open_end || slice_cmp(d->range.from, interval->to) < 0);
}

static void note_if_concerned(void *arg, struct interval *interval)
{
    struct deferring *now = arg;
    now->heard = now->heard || may_concern(now->d, interval);
}

bool listeners_may_hear(const struct kv *kv, const struct index_deferred *d)
{
    struct deferring now = {.d = d};
    interval_tree_each(&kv->watches.listeners, note_if_concerned, &now);
    return now.heard;
}

static void hold_if_concerned(void *arg, struct interval *interval)
{
    const struct deferring *now = arg;
    if (may_concern(now->d, interval))
        notify_members(now->kv, interval, NULL);
}

void watches_hold(struct kv *kv, const struct index_deferred *d)
{
    interval_tree_each(&kv->watches.watchers, hold_if_concerned,
                       &(struct deferring){.kv = kv, .d = d});
}

/* A deferred delete takes effect at once, and writes its tombstones later. They are now all
 * written, so resume the watchers that waited for them. A watcher whose range contains none of the
 * deleted keys skips the delete's revision. */
void watches_release(struct kv *kv, struct revision last)
{
    const struct revision first = {last.main, 0};
    const size_t n = (size_t)last.sub + 1;
    const struct live l = {.kv = kv,
                           .n = kv->write_buffer.n - write_buffer_seek(&kv->write_buffer, first)};
    list_each (item, &kv->watches.unsynced) {
        struct watcher *w = CONTAINER_OF(item, struct watcher, turn);
        if (revision_cmp(w->at, first) != 0)
            continue;
        size_t i = find_change(&l, 0, n, w->interval->from);
        if (i == n || !interval_has(w->interval, live_change(&l, i).key))
            w->at.main++;
    }
    unsynced_resume(kv);
}
