#include "db/mvcc/range.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/inner.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define CACHE_LINE   64
#define PREFETCH_MAX 512 /* bytes to prefetch of each value; the CPU fetches the rest itself */
/* How many values are prefetched ahead of the one being copied. The processor can wait for only
 * a few dozen cache lines at once. */
#define PREFETCH_PAIRS 4

static bool has_filters(const struct kv_range *r)
{
    return r->min_mod != 0 || r->max_mod != 0 || r->min_create != 0 || r->max_create != 0;
}

static bool passes(const struct kv_range *r, const struct index_hit *hit)
{
    return (r->max_mod == 0 || hit->mod.main <= r->max_mod) &&
           (r->min_mod == 0 || hit->mod.main >= r->min_mod) &&
           (r->max_create == 0 || hit->create.main <= r->max_create) &&
           (r->min_create == 0 || hit->create.main >= r->min_create);
}

/* Build a keys_only pair from the index. As in etcd, it has neither a value nor a lease. */
static struct pb_key_value bare_pair(const struct index_hit *hit)
{
    return (struct pb_key_value){.key = hit->key,
                                 .create_revision = hit->create.main,
                                 .mod_revision = hit->mod.main,
                                 .version = hit->version};
}

/* Return the size of the pair in the response. */
static size_t pair_len(const struct kv_range *r, const struct index_hit *hit)
{
    if (!r->keys_only)
        return hit->size;
    struct pb_key_value pair = bare_pair(hit);
    size_t len = codec_key_value_len(&pair);
    return codec_range_prefix_len(len) + len;
}

/* An iterator over the selected keys in key order, for a single key or a range. */
struct scan {
    struct index_iter it;
    bool point;
    bool done;
};

static void scan_begin(struct scan *s, const struct kv_range *r, int64_t at)
{
    *s = (struct scan){.point = r->point};
    if (!s->point)
        index_iter_init(&s->it, r->kv->index, &r->range, at);
}

static bool scan_next(struct scan *s, const struct kv_range *r, int64_t at, struct index_hit *hit)
{
    while (!s->done) {
        if (s->point) {
            s->done = true;
            if (index_get(r->kv->index, r->range.from, at, hit) != RC_OK)
                return false;
        } else if (!index_iter_next(&s->it, hit)) {
            s->done = true;
            return false;
        }
        if (passes(r, hit))
            return true;
    }
    return false;
}

static void scan_end(struct scan *s)
{
    if (!s->point)
        index_iter_fini(&s->it);
}

static void set_bounds(struct kv_range *r, const struct pb_range_request *req)
{
    r->point = kv_range_is_point(req->range_end);
    buf_append_slice(&r->bounds, req->key);
    buf_append_slice(&r->bounds, req->range_end);
    bool open_end = kv_range_is_open(req->range_end);
    r->range.from = slice_of(r->bounds.p, req->key.n);
    r->range.open_end = open_end;
    if (!open_end)
        r->range.to = slice_skip(buf_slice(&r->bounds), req->key.n);
}

static bool default_order(const struct pb_range_request *req)
{
    int32_t order = req->sort_order;
    if (req->sort_target != PB_SORT_TARGET_KEY && order == PB_SORT_ORDER_NONE)
        order = PB_SORT_ORDER_ASCEND;
    return order == PB_SORT_ORDER_NONE ||
           (req->sort_target == PB_SORT_TARGET_KEY && order == PB_SORT_ORDER_ASCEND);
}

static void count_all(struct kv_range *r, int64_t at)
{
    struct index_hit hit;
    if (r->point)
        r->count = index_get(r->kv->index, r->range.from, at, &hit) == RC_OK;
    else
        r->count = (int64_t)index_count(r->kv->index, &r->range, at, NULL);
}

/* Compute the size of an unfiltered range at the current revision from the index's totals. Only the
 * range's bounds are looked up. */
static void size_span(struct kv_range *r, int64_t limit)
{
    struct index_range span = r->range;
    struct index_hit end;
    uint64_t bytes;
    r->left = index_count(r->kv->index, &span, INDEX_NOW, &bytes);
    r->more = limit > 0 && r->left > (uint64_t)limit;
    if (r->more) {
        enum rc rc = index_nth(r->kv->index, &span, (uint64_t)limit, &end);
        must(rc == RC_OK);
        span.to = end.key;
        span.open_end = false;
        r->left = index_count(r->kv->index, &span, INDEX_NOW, &bytes);
        must(r->left == (uint64_t)limit);
    }
    r->body_len += bytes;
}

/* Compute the result's size for one key. Cache the hit in r->only: a revision never changes. */
static void size_point(struct kv_range *r, int64_t at)
{
    struct index_hit hit;
    if (index_get(r->kv->index, r->range.from, at, &hit) != RC_OK || !passes(r, &hit))
        return;
    r->left = 1;
    r->body_len += pair_len(r, &hit);
    r->only = hit;
    r->only.key = r->range.from;
}

/* Count the selected pairs and their bytes by iterating in key order. */
static void size_walk(struct kv_range *r, int64_t at, int64_t limit)
{
    struct scan s;
    struct index_hit hit;
    scan_begin(&s, r, at);
    while (scan_next(&s, r, at, &hit)) {
        if (limit > 0 && r->left == (uint64_t)limit) {
            r->more = true;
            break;
        }
        r->left++;
        r->body_len += pair_len(r, &hit);
    }
    scan_end(&s);
}

static int64_t sort_number(int32_t target, const struct index_hit *hit)
{
    switch (target) {
    case PB_SORT_TARGET_VERSION:
        return hit->version;
    case PB_SORT_TARGET_CREATE:
        return hit->create.main;
    default:
        return hit->mod.main;
    }
}

/* Return how many pairs to collect before sorting, or 0 for all. If the request has no sort order,
 * etcd first truncates the list to limit + 1 pairs and sorts only those. */
static uint64_t collect_max(const struct kv_range *r, const struct pb_range_request *req)
{
    bool cut = req->sort_order == PB_SORT_ORDER_NONE && req->limit > 0 && !has_filters(r);
    return cut ? (uint64_t)req->limit + 1 : 0;
}

static enum rc find_value(struct kv *kv, struct revision rev, struct slice *value)
{
    struct slice encoded;
    struct pb_key_value pair;
    enum rc rc = kv_get_revision(kv, rev, &encoded);
    if (rc == RC_OK)
        rc = codec_key_value_parse(encoded, &pair);
    if (rc == RC_OK)
        *value = pair.value;
    return rc;
}

/* Collect the selected pairs with their sort keys. Returns RC_CORRUPT if a value cannot be read. */
static enum rc collect(struct kv_range *r, int64_t at, const struct pb_range_request *req,
                       struct range_sort *sort)
{
    int32_t target = req->sort_target;
    uint64_t max = collect_max(r, req);
    struct scan s;
    struct index_hit hit;
    enum rc rc = RC_OK;
    scan_begin(&s, r, at);
    while (rc == RC_OK && (max == 0 || sort->seen < max) && scan_next(&s, r, at, &hit)) {
        struct range_row row = {.rev = hit.mod, .size = hit.size};
        if (target == PB_SORT_TARGET_KEY)
            row.bytes = hit.key;
        else if (target == PB_SORT_TARGET_VALUE)
            rc = find_value(r->kv, hit.mod, &row.bytes);
        else
            row.number = sort_number(target, &hit);
        range_sort_add(sort, &row);
    }
    scan_end(&s);
    return rc;
}

/* For a sorted keys_only response, encode the stored pair into r->built without its value. */
static enum rc build_bare(struct kv_range *r, struct revision rev)
{
    struct slice encoded;
    struct pb_key_value pair;
    enum rc rc = kv_get_revision(r->kv, rev, &encoded);
    if (rc == RC_OK)
        rc = codec_key_value_parse(encoded, &pair);
    if (rc != RC_OK)
        return rc;
    pair.value = (struct slice){0};
    if (!r->keep_lease)
        pair.lease = 0;
    buf_clear(&r->built);
    codec_key_value(&pair, &r->built);
    return RC_OK;
}

static enum rc size_rows(struct kv_range *r)
{
    enum rc rc = RC_OK;
    r->left = r->sorted_n;
    for (size_t i = 0; i < r->sorted_n && rc == RC_OK; i++) {
        size_t len = r->sorted[i].size;
        if (r->keys_only) {
            rc = build_bare(r, r->sorted[i].rev);
            len = codec_range_prefix_len(r->built.n) + r->built.n;
        }
        r->body_len += len;
    }
    return rc;
}

/* For a descending key sort with a limit, narrow the range to its last `limit` keys. */
static void narrow_to_last(struct kv_range *r, const struct pb_range_request *req, int64_t at)
{
    struct index_hit first;
    uint64_t n;
    if (req->sort_target != PB_SORT_TARGET_KEY || req->limit <= 0 || r->point || at != INDEX_NOW ||
        has_filters(r))
        return;
    n = index_count(r->kv->index, &r->range, at, NULL);
    r->more = n > (uint64_t)req->limit;
    if (!r->more)
        return;
    enum rc rc = index_nth(r->kv->index, &r->range, n - (uint64_t)req->limit, &first);
    must(rc == RC_OK);
    r->range.from = first.key;
}

static enum rc size_sorted(struct kv_range *r, const struct pb_range_request *req, int64_t at)
{
    int32_t target = req->sort_target;
    struct range_sort sort = {.want = req->limit > 0 ? (uint64_t)req->limit : 0,
                              .by_bytes =
                                  target == PB_SORT_TARGET_KEY || target == PB_SORT_TARGET_VALUE,
                              .descend = req->sort_order == PB_SORT_ORDER_DESCEND};
    struct index_range whole = r->range;
    narrow_to_last(r, req, at);
    enum rc rc = collect(r, at, req, &sort);
    r->range = whole;
    if (rc == RC_OK)
        range_sort_finish(&sort);
    r->sorted = sort.v;
    r->sorted_n = sort.n;
    r->more = r->more || sort.seen > sort.n;
    r->keep_lease = target == PB_SORT_TARGET_VALUE;
    return rc == RC_OK ? size_rows(r) : rc;
}

static enum rc size_pairs(struct kv_range *r, const struct pb_range_request *req, int64_t at)
{
    if (!default_order(req))
        return size_sorted(r, req, at);
    if (r->point)
        size_point(r, at);
    else if (at == INDEX_NOW && !r->keys_only && !has_filters(r))
        size_span(r, req->limit);
    else
        size_walk(r, at, req->limit);
    return RC_OK;
}

enum etcd_error kv_range_open(struct kv *kv, const struct pb_range_request *req, struct kv_range *r)
{
    int64_t revision = kv_open_revision(kv);
    if (req->revision > revision)
        return ETCD_FUTURE_REV;
    int64_t at = req->revision > 0 ? req->revision : revision;
    if (at < kv->compacted)
        return ETCD_COMPACTED;
    *r = (struct kv_range){.kv = kv,
                           .keys_only = req->keys_only,
                           .revision = revision,
                           .at = at,
                           .min_mod = req->min_mod_revision,
                           .max_mod = req->max_mod_revision,
                           .min_create = req->min_create_revision,
                           .max_create = req->max_create_revision,
                           .state = RANGE_NEXT};
    set_bounds(r, req);
    int64_t look = at == revision ? INDEX_NOW : at;
    enum rc rc = RC_OK;
    if (req->count_only || !r->point || has_filters(r))
        count_all(r, look);
    if (!req->count_only)
        rc = size_pairs(r, req, look);
    if (r->point && !req->count_only && !has_filters(r))
        r->count = (int64_t)r->left;
    r->body_len += codec_range_tail_len(r->more, r->count);
    if (rc == RC_OK)
        return ETCD_OK;
    kv_range_close(r);
    return ETCD_CORRUPT;
}

static void prefetch(struct slice bytes)
{
    for (size_t i = 0; i < bytes.n && i < PREFETCH_MAX; i += CACHE_LINE)
        __builtin_prefetch(bytes.p + i);
}

/* Look up the values of the pairs in r->ahead, up to the first one that is not in memory. */
static enum rc find_ahead(struct kv_range *r)
{
    enum rc rc = RC_OK;
    for (unsigned i = r->ahead_next; i < r->ahead_end && rc == RC_OK; i++)
        rc = r->load ? kv_find_cached(r->kv, r->ahead[i].rev, &r->ahead[i].stored)
                     : kv_find_stored(r->kv, r->ahead[i].rev, &r->ahead[i].stored);
    for (unsigned i = r->ahead_next; i < r->ahead_end && i < r->ahead_next + PREFETCH_PAIRS; i++)
        prefetch(r->ahead[i].stored);
    return rc == RC_AGAIN ? RC_OK : rc;
}

/* Add the current value and the following ones to r->load, which reads them from disk. */
static void note_next_values(struct kv_range *r)
{
    uint64_t left = r->left;
    bool room = kv_load_note(r->kv, r->load, r->current, r->current_size);
    for (size_t i = r->next_sorted; i < r->sorted_n && room; i++)
        room = kv_load_note(r->kv, r->load, r->sorted[i].rev, r->sorted[i].size);
    for (unsigned i = r->ahead_next; i < r->ahead_end && room; i++, left--)
        room = kv_load_note(r->kv, r->load, r->ahead[i].rev, r->ahead[i].size);
    if (!r->walking)
        return;
    struct index_range rest = r->range;
    struct index_iter it;
    struct index_hit hit;
    rest.from = buf_slice(&r->walk.last);
    index_iter_init(&it, r->kv->index, &rest, r->at);
    for (unsigned i = 0; i < LOAD_CHECKS_MAX && room && left > 0 && index_iter_next(&it, &hit); i++)
        if (passes(r, &hit) && !slice_eq(hit.key, rest.from)) {
            room = kv_load_note(r->kv, r->load, hit.mod, hit.size);
            left--;
        }
    index_iter_fini(&it);
}

static enum rc find_current(struct kv_range *r)
{
    if (!r->load || r->load->waited) {
        if (r->load)
            r->load->waited = false;
        return kv_find_stored(r->kv, r->current, &r->stored);
    }
    enum rc rc = kv_find_cached(r->kv, r->current, &r->stored);
    if (rc == RC_AGAIN)
        note_next_values(r);
    return rc;
}

/* Prepare to read more pairs. Look up the values in r->ahead again, because the pointers into
 * storage that an earlier read obtained may now be invalid. */
static enum rc begin_reading(struct kv_range *r)
{
    if (r->load && kv_load_is_running(r->load))
        return RC_AGAIN;
    if (r->load)
        kv_cached_begin(r->kv);
    r->stored = (struct slice){0};
    for (unsigned i = r->ahead_next; i < r->ahead_end; i++)
        r->ahead[i].stored = (struct slice){0};
    return find_ahead(r);
}

/* Get the next max pairs that pass the filters. Returns RC_CORRUPT if the index has too few. */
static enum rc walk_on(struct kv_range *r, struct index_hit *hits, unsigned max)
{
    if (!r->walking)
        index_iter_init(&r->walk, r->kv->index, &r->range, r->at);
    r->walking = true;
    for (unsigned n = 0; n < max;) {
        unsigned taken = index_iter_take(&r->walk, &hits[n], max - n);
        if (taken == 0)
            return RC_CORRUPT;
        for (unsigned end = n + taken, i = n; i < end; i++)
            if (passes(r, &hits[i]))
                hits[n++] = hits[i];
    }
    return RC_OK;
}

static enum rc look_ahead(struct kv_range *r)
{
    struct index_hit hits[RANGE_AHEAD];
    unsigned n = r->left < RANGE_AHEAD ? (unsigned)r->left : RANGE_AHEAD;
    r->ahead_next = r->ahead_end = 0;
    if (walk_on(r, hits, n) != RC_OK)
        return RC_CORRUPT;
    for (; r->ahead_end < n; r->ahead_end++) {
        const struct index_hit *hit = &hits[r->ahead_end];
        r->ahead[r->ahead_end] = (struct range_next){.rev = hit->mod, .size = hit->size};
    }
    return find_ahead(r);
}

/* Advance to the next pair of a range in key order, using the values in r->ahead. */
static enum rc next_stored(struct kv_range *r)
{
    enum rc rc = r->ahead_next < r->ahead_end ? RC_OK : look_ahead(r);
    if (rc != RC_OK)
        return rc;
    if (r->ahead_next + PREFETCH_PAIRS < r->ahead_end)
        prefetch(r->ahead[r->ahead_next + PREFETCH_PAIRS].stored);
    const struct range_next *next = &r->ahead[r->ahead_next++];
    r->current = next->rev;
    r->current_size = next->size;
    r->stored = next->stored;
    return RC_OK;
}

static enum rc next_pair(struct kv_range *r)
{
    struct index_hit hit = {0};
    r->offset = 0;
    r->stored = (struct slice){0};
    r->source = r->keys_only ? RANGE_BUILT : RANGE_STORED;
    if (!r->sorted && !r->point && !r->keys_only) {
        enum rc rc = next_stored(r);
        r->left--;
        return rc;
    }
    r->left--;
    if (r->sorted) {
        const struct range_row *p = &r->sorted[r->next_sorted++];
        r->current = p->rev;
        r->current_size = p->size;
        return r->keys_only ? build_bare(r, p->rev) : RC_OK;
    }
    if (r->point)
        hit = r->only;
    else if (walk_on(r, &hit, 1) != RC_OK)
        return RC_CORRUPT;
    r->current = hit.mod;
    r->current_size = hit.size;
    if (r->keys_only) {
        struct pb_key_value pair = bare_pair(&hit);
        buf_clear(&r->built);
        codec_key_value(&pair, &r->built);
    }
    return RC_OK;
}

static void append_from(struct kv_range *r, struct slice part, size_t part_at, struct buf *out,
                        size_t room_end)
{
    if (r->offset < part_at || r->offset >= part_at + part.n || out->n >= room_end)
        return;
    struct slice rest = slice_skip(part, r->offset - part_at);
    size_t room = room_end - out->n;
    size_t n = rest.n < room ? rest.n : room;
    buf_append(out, rest.p, n);
    r->offset += n;
}

/* Append the current pair with its protobuf tag and length. Skip the first r->offset bytes, which
 * were appended earlier, and stop when out->n reaches room_end. */
static enum rc read_pair(struct kv_range *r, struct buf *out, size_t room_end)
{
    struct slice pair = buf_slice(&r->built);
    if (r->source != RANGE_BUILT) {
        enum rc rc = r->stored.p ? RC_OK : find_current(r);
        if (rc == RC_OK && r->source == RANGE_VERIFIED) /* an earlier call verified the CRC */
            pair = slice_of(r->stored.p, r->stored.n - STORED_CRC_LEN);
        else if (rc == RC_OK)
            rc = stored_put(r->kv->storage, r->current, r->stored, &pair);
        if (rc != RC_OK)
            return rc;
        r->source = RANGE_VERIFIED;
    }
    uint8_t prefix[CODEC_RANGE_PREFIX_MAX];
    size_t prefix_len = (size_t)(codec_range_prefix_store(prefix, pair.n) - prefix);
    if (r->source != RANGE_BUILT && prefix_len + pair.n != r->current_size)
        return stored_row_report(r->kv->storage, r->current, "damaged");
    size_t len = prefix_len + pair.n;
    if (r->offset == 0 && room_end - out->n >= len) { /* the whole pair fits: the usual case */
        uint8_t *at = buf_extend(out, len);
        memcpy(at, prefix, prefix_len);
        memcpy(at + prefix_len, pair.p, pair.n);
        r->offset = len;
    } else {
        append_from(r, slice_of(prefix, prefix_len), 0, out, room_end);
        append_from(r, pair, prefix_len, out, room_end);
    }
    if (r->offset == len)
        r->state = RANGE_NEXT;
    return RC_OK;
}

static void begin_tail(struct kv_range *r)
{
    buf_clear(&r->built);
    codec_range_tail(r->more, r->count, &r->built);
    r->offset = 0;
    r->state = RANGE_TAIL;
}

enum rc kv_range_read(struct kv_range *r, struct buf *out, size_t max)
{
    size_t room_end = out->n + max;
    enum rc rc = begin_reading(r);
    while (rc == RC_OK && r->state != RANGE_DONE) {
        if (r->state == RANGE_NEXT && r->left == 0)
            begin_tail(r);
        if (r->state == RANGE_TAIL) {
            append_from(r, buf_slice(&r->built), 0, out, room_end);
            if (r->offset == r->built.n)
                r->state = RANGE_DONE;
        } else {
            if (r->state == RANGE_NEXT) {
                rc = next_pair(r);
                r->state = RANGE_PAIR;
            }
            if (rc == RC_OK)
                rc = read_pair(r, out, room_end);
        }
        if (out->n >= room_end)
            break;
    }
    return rc == RC_OK && r->state == RANGE_DONE ? RC_END : rc;
}

enum rc kv_range_read_pairs(struct kv_range *r, struct buf *out, size_t want)
{
    size_t enough = out->n + want;
    enum rc rc = begin_reading(r);
    while (rc == RC_OK && (r->left > 0 || r->state == RANGE_PAIR) && out->n < enough) {
        if (r->state == RANGE_NEXT)
            rc = next_pair(r);
        r->state = RANGE_PAIR;
        if (rc == RC_OK)
            rc = read_pair(r, out, SIZE_MAX);
    }
    return rc == RC_OK && r->left == 0 ? RC_END : rc;
}

void kv_range_pin(struct kv_range *r)
{
    if (!r->pinned)
        list_add_tail(&r->kv->pins, &r->pin);
    r->pinned = true;
}

size_t kv_range_held(const struct kv_range *r)
{
    return r->sorted_n * sizeof(*r->sorted) + r->bounds.cap + r->built.cap;
}

void kv_range_close(struct kv_range *r)
{
    if (r->pinned)
        list_remove(&r->pin);
    r->pinned = false;
    if (r->walking)
        index_iter_fini(&r->walk);
    r->walking = false;
    buf_fini(&r->bounds);
    buf_fini(&r->built);
    free(r->sorted);
    r->sorted = NULL;
}
