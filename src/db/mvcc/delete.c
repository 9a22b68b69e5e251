/* Deletes keys and ranges in two steps. First, each key gets a tombstone in the index and in the
 * write buffer, which readers cannot see yet. Then all tombstones take effect at once, which takes
 * almost no time. The first step can therefore be done incrementally before the transaction begins
 * (kv_plan_delete).
 *
 * kv_delete_deferred reverses the order: the keys disappear for readers at once, and their
 * tombstones are written afterwards. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/watch_inner.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define KEYS_AT_ONCE 64u

static bool delete_one(struct kv *kv, struct slice key)
{
    struct revision rev = {kv->revision + 1, kv->sub};
    must(kv->open && kv->plan.n == 0);
    /* Return false if the key does not exist. */
    if (index_tombstone(kv->index, key, rev) != RC_OK)
        return false;
    kv->sub++;
    hot_prefixes_count(&kv->hot_prefixes, key);
    write_buffer_publish(&kv->write_buffer, 1,
                         write_buffer_stage_tombstone(&kv->write_buffer, 0, rev, key));
    return true;
}

void kv_delete_leased(struct kv *kv, struct slice key)
{
    bool deleted = delete_one(kv, key);
    must(deleted);
}

/* ---- Ranges ---- */

static void deletion_begin(struct kv *kv, struct deletion *d, int64_t sub)
{
    d->first = (struct revision){kv->revision + 1, sub};
    index_iter_init(&d->walk, kv->index, &d->range, d->first.main);
}

/* Examine up to *max more keys, and write a tombstone for each that exists. Returns true when the
 * range is finished. */
static bool stage_tombstones(struct kv *kv, struct deletion *d, size_t *max)
{
    struct slice keys[KEYS_AT_ONCE];
    int64_t next = kv->open ? kv->sub : 0; /* sub-revision of the write buffer's next entry */
    while (*max > 0) {
        unsigned want = *max < KEYS_AT_ONCE ? (unsigned)*max : KEYS_AT_ONCE;
        struct revision rev = {d->first.main, d->first.sub + d->n};
        unsigned n = index_tombstone_next(&d->walk, kv->index, rev, keys, want);
        for (unsigned i = 0; i < n; i++, rev.sub++) {
            hot_prefixes_count(&kv->hot_prefixes, keys[i]);
            d->bytes += write_buffer_stage_tombstone(&kv->write_buffer, (size_t)(rev.sub - next),
                                                     rev, keys[i]);
            void *binding = kv->lease_ops->find(kv->lease_arg, keys[i]);
            if (binding)
                buf_append(&d->leased, &binding, sizeof(void *));
        }
        d->n += n;
        *max -= want;
        if (d->walk.over)
            return true;
    }
    return false;
}

static void publish(struct kv *kv, const struct deletion *d)
{
    must(kv->open && d->first.main == kv->revision + 1);
    must(d->first.sub == kv->sub);
    write_buffer_publish(&kv->write_buffer, (size_t)d->n, d->bytes);
    kv->sub += d->n;
    kv_update_visible(kv);
}

static int64_t take_effect(struct kv *kv, struct deletion *d)
{
    publish(kv, d);
    if (d->n == 0)
        return 0;
    index_commit_deletes(kv->index, &d->range);
    if (d->leased.n > 0)
        kv->lease_ops->ended(kv->lease_arg, (void *const *)(const void *)d->leased.p,
                             d->leased.n / sizeof(void *));
    return d->n;
}

static void deletion_fini(struct deletion *d)
{
    index_iter_fini(&d->walk);
    buf_fini(&d->leased);
    buf_fini(&d->bounds);
    buf_fini(&d->recounts);
}

int64_t kv_delete(struct kv *kv, struct slice key, struct slice range_end)
{
    if (kv->plan.n > 0) {
        must(kv->plan.done < kv->plan.ready);
        struct deletion *d = &kv->plan.v[kv->plan.done++];
        must(slice_eq(d->range.from, key));
        return take_effect(kv, d);
    }
    if (kv_range_is_point(range_end)) {
        if (!delete_one(kv, key))
            return 0;
        kv->lease_ops->named(kv->lease_arg, key, 0);
        return 1;
    }
    struct deletion d = {.range = kv_index_range(key, range_end)};
    deletion_begin(kv, &d, kv->sub);
    size_t all = SIZE_MAX;
    (void)stage_tombstones(kv, &d, &all);
    int64_t n = take_effect(kv, &d);
    deletion_fini(&d);
    return n;
}

/* ---- Deletes prepared before their transaction ---- */

static struct deletion *add_deletion(struct kv *kv, size_t puts)
{
    must(!kv->open && kv->plan.ready == 0 && !kv_is_deferring(kv));
    if (kv->plan.n == kv->plan.cap) {
        kv->plan.cap = kv->plan.cap ? kv->plan.cap * 2 : 4;
        kv->plan.v = mem_realloc(kv->plan.v, kv->plan.cap * sizeof(*kv->plan.v));
    }
    struct deletion *d = &kv->plan.v[kv->plan.n++];
    *d = (struct deletion){.puts = puts};
    return d;
}

void kv_plan_delete(struct kv *kv, size_t puts, struct slice key, struct slice range_end)
{
    struct deletion *d = add_deletion(kv, puts);
    buf_append_slice(&d->bounds, key);
    if (kv_range_is_point(range_end)) {
        buf_append_slice(&d->bounds, key);
        buf_append_u8(&d->bounds, 0); /* the range ends at the next possible key */
    } else {
        buf_append_slice(&d->bounds, range_end);
    }
    struct slice bounds = buf_slice(&d->bounds);
    d->range = kv_index_range(slice_of(bounds.p, key.n), slice_skip(bounds, key.n));
}

bool kv_prepare(struct kv *kv, size_t keys)
{
    must(!kv->open);
    for (; kv->plan.ready < kv->plan.n; kv->plan.ready++) {
        struct deletion *d = &kv->plan.v[kv->plan.ready];
        const struct deletion *before = kv->plan.ready > 0 ? d - 1 : NULL;
        if (!d->walk.x) {
            kv_update_visible(kv);
            deletion_begin(kv, d, (before ? before->first.sub + before->n : 0) + (int64_t)d->puts);
        }
        if (!stage_tombstones(kv, d, &keys))
            return false;
    }
    return true;
}

bool kv_planned_key(const struct kv *kv, size_t delete_no, size_t i, struct slice *key)
{
    must(!kv->open && delete_no < kv->plan.ready);
    const struct deletion *d = &kv->plan.v[delete_no];
    if (i >= (size_t)d->n)
        return false;
    *key = write_buffer_staged_key(&kv->write_buffer, (size_t)d->first.sub + i);
    return true;
}

void kv_plan_keys(struct kv *kv)
{
    must(kv->plan.n == 0);
    add_deletion(kv, 0)->first = (struct revision){kv->revision + 1, 0};
    /* Mark the delete as already prepared, so that kv_prepare skips it. kv_stage_key adds its
     * tombstones instead. */
    kv->plan.ready = 1;
    kv_update_visible(kv);
}

void kv_stage_key(struct kv *kv, struct slice key)
{
    must(!kv->open && kv->plan.n == 1);
    struct deletion *d = kv->plan.v;
    struct revision rev = {d->first.main, d->n++};
    index_stage_tombstone(kv->index, key, rev, &d->recounts);
    hot_prefixes_count(&kv->hot_prefixes, key);
    d->bytes += write_buffer_stage_tombstone(&kv->write_buffer, (size_t)rev.sub, rev, key);
}

void kv_delete_staged(struct kv *kv)
{
    must(kv->plan.n == 1 && kv->plan.done == 0);
    kv->plan.done = 1;
    publish(kv, kv->plan.v);
    index_commit_staged(&kv->plan.v->recounts);
}

bool kv_is_planned(const struct kv *kv)
{
    return kv->plan.n > 0;
}

const struct deletion *kv_deletion_of(const struct kv *kv, int64_t sub)
{
    size_t lo = 0;
    size_t hi = kv->plan.n;
    while (lo < hi) { /* find the first deletion that begins after `sub` */
        size_t mid = lo + (hi - lo) / 2;
        if (kv->plan.v[mid].first.sub <= sub)
            lo = mid + 1;
        else
            hi = mid;
    }
    const struct deletion *d = lo > 0 ? &kv->plan.v[lo - 1] : NULL;
    return d && sub < d->first.sub + d->n ? d : NULL;
}

void kv_drop_plan(struct kv *kv)
{
    for (size_t i = 0; i < kv->plan.n; i++) {
        struct deletion *d = &kv->plan.v[i];
        if (i >= kv->plan.done)
            write_buffer_unstage(&kv->write_buffer, (size_t)d->first.sub, (size_t)d->n);
        deletion_fini(d);
    }
    free(kv->plan.v);
    memset(&kv->plan, 0, sizeof(kv->plan));
}

/* ---- Deferred deletes ---- */

static void free_deferred_range(struct kv *kv)
{
    buf_fini(&kv->deferred_from);
    buf_fini(&kv->deferred_to);
}

bool kv_delete_deferred(struct kv *kv, const struct kv_key_set *keys)
{
    must(!kv->open && kv->plan.n == 0 && !kv_is_deferring(kv) && keys->n > 0);
    buf_append_slice(&kv->deferred_from, keys->from);
    buf_append_slice(&kv->deferred_to, keys->to);
    const struct index_deferred d = {.revision = kv->revision + 1,
                                     .range = {.from = buf_slice(&kv->deferred_from),
                                               .to = buf_slice(&kv->deferred_to),
                                               .open_end = kv->deferred_to.n == 0},
                                     .left = keys->n,
                                     .has = keys->has,
                                     .arg = keys->arg};
    if (listeners_may_hear(kv, &d)) {
        free_deferred_range(kv);
        return false;
    }
    index_defer(kv->index, &d);
    write_buffer_reserve(&kv->write_buffer, (struct revision){d.revision, 0}, keys->n);
    kv->revision = d.revision;
    watches_hold(kv, &d);
    return true;
}

void kv_write_deferred(struct kv *kv, struct slice key)
{
    must(!kv->open);
    CHECKED(must(index_is_pending(kv->index, key)));
    struct revision rev = write_buffer_fill(&kv->write_buffer, key);
    enum rc rc = index_tombstone(kv->index, key, rev);
    must(rc == RC_OK);
    hot_prefixes_count(&kv->hot_prefixes, key);
    if (kv_is_deferring(kv))
        return;
    free_deferred_range(kv);
    watches_release(kv, rev);
}

bool kv_is_deferring(const struct kv *kv)
{
    return kv->write_buffer.reserved.n > 0;
}

bool kv_has_pending(const struct kv *kv, struct slice key, struct slice range_end)
{
    if (kv_range_is_point(range_end))
        return index_is_pending(kv->index, key);
    struct index_range range = kv_index_range(key, range_end);
    return index_has_pending(kv->index, &range);
}

uint64_t kv_deferred_overlap(const struct kv *kv, struct slice key, struct slice range_end)
{
    if (kv_range_is_point(range_end))
        return 0;
    struct index_range range = kv_index_range(key, range_end);
    return index_deferred_overlap(kv->index, &range);
}
