#include "db/mvcc/index.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/index_tree.h"

#include <stdlib.h>

#define ITER_AHEAD 12 /* how many entries ahead an iterator prefetches */

struct index {
    struct tree tree;
    struct tree_path recent; /* the tree path to the most recently deleted key */
    uint64_t changes;        /* `recent` is valid only while tree.changes equals this */
    struct index_deferred deferred;
};

struct index *index_new(void)
{
    struct index *x = mem_zalloc(sizeof(*x));
    tree_init(&x->tree);
    return x;
}

void index_free(struct index *x)
{
    if (!x)
        return;
    tree_fini(&x->tree);
    free(x);
}

static bool before_end(const struct index_range *r, struct slice key)
{
    return r->open_end || slice_cmp(key, r->to) < 0;
}

static bool is_pending(const struct index *x, const struct entry *e)
{
    const struct index_deferred *d = &x->deferred;
    return d->left > 0 && history_alive(&e->history) && d->has(d->arg, entry_key(e));
}

/* ---- Changes ---- */

/* A change to a key's history. */
struct change {
    struct revision rev;
    enum { CHANGE_PUT, CHANGE_TOMBSTONE, CHANGE_RESTORE_PUT } what;
    int64_t create_main; /* create_main, version and size: see index_restore_put */
    int64_t version;
    uint32_t size;
};

static enum rc history_apply(struct history *h, const struct change *c)
{
    if (c->what == CHANGE_RESTORE_PUT)
        return history_restore_put(h, c->rev, c->create_main, c->version, c->size);
    if (c->what == CHANGE_PUT)
        history_put(h, c->rev, c->size);
    else
        history_tombstone(h, c->rev);
    return RC_OK;
}

static enum rc apply_at(struct index *x, const struct tree_path *p, const struct change *c)
{
    struct entry *e = tree_path_entry(p);
    struct weight weight = entry_weight(e);
    size_t heap = history_heap(&e->history);
    bool deferred = x->deferred.left > 0 && c->rev.main == x->deferred.revision;
    must(deferred || !is_pending(x, e));
    x->deferred.left -= deferred;
    enum rc rc = history_apply(&e->history, c);
    if (rc != RC_OK)
        return rc;
    tree_update(&x->tree, p, weight, heap);
    return RC_OK;
}

static enum rc apply(struct index *x, struct slice key, const struct change *c)
{
    struct tree_path p;
    if (tree_find(&x->tree, key, &p))
        return apply_at(x, &p, c);
    struct history h = {0};
    enum rc rc = history_apply(&h, c);
    if (rc != RC_OK)
        return rc;
    tree_insert(&x->tree, &p, key, h);
    return RC_OK;
}

void index_put(struct index *x, struct slice key, struct revision rev, uint32_t size)
{
    enum rc rc = apply(x, key, &(struct change){.what = CHANGE_PUT, .rev = rev, .size = size});
    must(rc == RC_OK);
}

/* Prefetch the entries that follow `slot`, in three stages: the entry, the array with its history,
 * and the records in that array that a lookup reads. Each address is known only after the previous
 * stage has loaded. */
static void prefetch_ahead(const struct leaf *leaf, unsigned slot)
{
    struct entry *const *of = leaf->keys.of;
    if (slot + ITER_AHEAD < leaf->keys.n)
        __builtin_prefetch(of[slot + ITER_AHEAD]);
    if (slot + ITER_AHEAD * 2 / 3 < leaf->keys.n)
        history_prefetch(&of[slot + ITER_AHEAD * 2 / 3]->history);
    if (slot + ITER_AHEAD / 3 < leaf->keys.n)
        history_prefetch_ends(&of[slot + ITER_AHEAD / 3]->history);
}

/* Find the key, and store its path in x->recent. A range delete or a lease revocation often deletes
 * keys in sorted order. So first try the entry after the one found last, which avoids a tree
 * search. */
static bool find_next(struct index *x, struct slice key)
{
    struct tree_path *p = &x->recent;
    if (x->changes == x->tree.changes && p->at + 1 < p->leaf->keys.n &&
        slice_eq(entry_key(p->leaf->keys.of[p->at + 1]), key)) {
        p->at++;
        prefetch_ahead(p->leaf, p->at);
        return true;
    }
    bool found = tree_find(&x->tree, key, p);
    x->changes = x->tree.changes;
    return found;
}

enum rc index_tombstone(struct index *x, struct slice key, struct revision rev)
{
    if (!find_next(x, key) || !history_alive(&tree_path_entry(&x->recent)->history))
        return RC_NOT_FOUND;
    return apply_at(x, &x->recent, &(struct change){.what = CHANGE_TOMBSTONE, .rev = rev});
}

enum rc index_restore_put(struct index *x, struct slice key, struct revision rev,
                          int64_t create_main, int64_t version, uint32_t size)
{
    return apply(x, key,
                 &(struct change){.what = CHANGE_RESTORE_PUT,
                                  .rev = rev,
                                  .create_main = create_main,
                                  .version = version,
                                  .size = size});
}

enum rc index_restore_tombstone(struct index *x, struct slice key, struct revision rev)
{
    struct tree_path p;
    if (!tree_find(&x->tree, key, &p))
        return apply(x, key, &(struct change){.what = CHANGE_TOMBSTONE, .rev = rev});
    if (revision_cmp(rev, history_newest(&tree_path_entry(&p)->history)) <= 0)
        return RC_CORRUPT;
    return apply_at(x, &p, &(struct change){.what = CHANGE_TOMBSTONE, .rev = rev});
}

bool index_adopt(struct index *x, struct slice key, struct history *h)
{
    struct tree_path p;
    must(!history_empty(h));
    if (tree_find(&x->tree, key, &p))
        return false;
    tree_insert(&x->tree, &p, key, *h);
    *h = (struct history){0};
    return true;
}

bool index_sweep(struct index *x, struct slice key, struct revision rev, int64_t c)
{
    struct tree_path p;
    if (!tree_find(&x->tree, key, &p))
        return rev.main <= c;
    struct entry *e = tree_path_entry(&p);
    if (!history_may_drop(&e->history, rev, c))
        return false;
    struct weight weight = entry_weight(e);
    size_t heap = history_heap(&e->history);
    if (!history_drop(&e->history, rev))
        return true;
    tree_update(&x->tree, &p, weight, heap);
    if (history_empty(&e->history))
        tree_remove(&x->tree, &p);
    return true;
}

/* ---- Lookups ---- */

/* Look up an entry as of revision `at`. A key that is deleted but has no tombstone yet
 * (index_defer) is not found. A tombstone that is not yet visible to readers (index_set_visible) is
 * ignored. */
static enum rc entry_at(const struct index *x, const struct entry *e, int64_t at,
                        struct index_hit *hit)
{
    if (at >= x->deferred.revision && is_pending(x, e))
        return RC_NOT_FOUND;
    if (at >= x->tree.visible.main && tree_hides_tombstone(&x->tree, e))
        at = history_newest(&e->history).main - 1;
    hit->key = entry_key(e);
    return history_at(&e->history, at, hit);
}

enum rc index_get(const struct index *x, struct slice key, int64_t at, struct index_hit *hit)
{
    struct tree_path p;
    if (!tree_find(&x->tree, key, &p))
        return RC_NOT_FOUND;
    return entry_at(x, tree_path_entry(&p), at, hit);
}

static struct weight pending_weight(const struct index *x, const struct index_range *r);

/* Sum the key counts, bytes and revisions of all keys before the range's start (*from), and of all
 * keys before its end (*to). Deleted keys that have no tombstone yet (index_defer) count as
 * existing. */
static void range_ranks(const struct index *x, const struct index_range *r, struct weight *from,
                        struct weight *to)
{
    *from = r->from.n ? tree_rank(&x->tree, r->from) : (struct weight){0};
    *to = r->open_end ? x->tree.total : tree_rank(&x->tree, r->to);
    if (!before_end(r, r->from))
        *to = *from;
}

static struct weight range_weight(const struct index *x, const struct index_range *r)
{
    struct weight from;
    struct weight to;
    range_ranks(x, r, &from, &to);
    return weight_minus(to, from);
}

uint64_t index_count(const struct index *x, const struct index_range *r, int64_t at,
                     uint64_t *bytes)
{
    struct weight sum = {0};
    if (at == INDEX_NOW) {
        sum = weight_minus(range_weight(x, r), pending_weight(x, r));
    } else {
        struct index_iter it;
        struct index_hit hit;
        index_iter_init(&it, x, r, at);
        while (index_iter_next(&it, &hit))
            weight_add(&sum, (struct weight){.keys = 1, .bytes = hit.size});
        index_iter_fini(&it);
    }
    if (bytes)
        *bytes = sum.bytes;
    return sum.keys;
}

void index_weigh(const struct index *x, const struct index_range *r, struct index_weight *out)
{
    struct weight w = range_weight(x, r);
    struct weight pending = pending_weight(x, r);
    *out = (struct index_weight){w.keys - pending.keys, w.bytes - pending.bytes,
                                 w.revisions + pending.keys};
}

bool index_seek(const struct index *x, struct slice from, struct slice *key)
{
    const struct entry *e = tree_seek(&x->tree, from);
    if (e)
        *key = entry_key(e);
    return e != NULL;
}

static uint64_t pending_before_nth(const struct index *x, const struct index_range *r,
                                   uint64_t rank);

enum rc index_nth(const struct index *x, const struct index_range *r, uint64_t i,
                  struct index_hit *hit)
{
    struct weight from;
    struct weight to;
    range_ranks(x, r, &from, &to);
    if (i < to.keys - from.keys)
        i += pending_before_nth(x, r, from.keys + i);
    if (i >= to.keys - from.keys)
        return RC_NOT_FOUND;
    const struct entry *e = tree_select(&x->tree, from.keys + i);
    must(e && before_end(r, entry_key(e)));
    enum rc rc = entry_at(x, e, INDEX_NOW, hit);
    must(rc == RC_OK);
    return RC_OK;
}

/* ---- Iteration ---- */

void index_iter_init(struct index_iter *it, const struct index *x, const struct index_range *r,
                     int64_t at)
{
    *it = (struct index_iter){.x = x, .r = *r, .at = at};
}

void index_iter_fini(struct index_iter *it)
{
    buf_fini(&it->last);
}

/* Move the iterator to a leaf, and find which of its entries are in the range. */
static void iter_enter(struct index_iter *it, const struct leaf *leaf, unsigned slot)
{
    bool found;
    it->leaf = leaf;
    it->slot = slot;
    it->end = leaf ? leaf->keys.n : 0;
    if (it->end > 0 && !before_end(&it->r, entry_key(leaf->keys.of[it->end - 1])))
        it->end = keys_find(&leaf->keys, it->r.to, &found);
}

/* Find the iterator's position again, starting from the last key that it returned. */
static void iter_seek(struct index_iter *it)
{
    struct tree_path p;
    bool found = tree_find(&it->x->tree, it->started ? buf_slice(&it->last) : it->r.from, &p);
    iter_enter(it, p.leaf, p.at + (found && it->started));
    it->changes = it->x->tree.changes;
}

/* Return the next entry, even if its key is deleted, or NULL at the end of the range. */
static struct entry *iter_on(struct index_iter *it)
{
    while (it->leaf) {
        const struct leaf *leaf = it->leaf;
        if (it->slot < it->end) {
            struct entry *e = leaf->keys.of[it->slot++];
            prefetch_ahead(leaf, it->slot);
            return e;
        }
        if (it->end < leaf->keys.n) /* the range ends within the leaf */
            break;
        iter_enter(it, leaf->next, 0);
    }
    return NULL;
}

static void iter_note(struct index_iter *it, struct slice last)
{
    buf_clear(&it->last);
    buf_append_slice(&it->last, last);
    it->started = true;
}

unsigned index_iter_take(struct index_iter *it, struct index_hit *hits, unsigned max)
{
    unsigned n = 0;
    const struct entry *e;
    if (it->changes != it->x->tree.changes)
        iter_seek(it);
    while (n < max && (e = iter_on(it)))
        n += entry_at(it->x, e, it->at, &hits[n]) == RC_OK;
    if (n > 0)
        iter_note(it, hits[n - 1].key);
    return n;
}

bool index_iter_next(struct index_iter *it, struct index_hit *hit)
{
    return index_iter_take(it, hit, 1) == 1;
}

void index_walk(const struct index *x, struct slice from,
                bool (*fn)(void *arg, struct slice key, const struct history *h), void *arg)
{
    struct index_iter it;
    must(x->deferred.left == 0);
    index_iter_init(&it, x, &(struct index_range){.from = from, .open_end = true}, INDEX_NOW);
    iter_seek(&it);
    const struct entry *e = iter_on(&it);
    while (e && fn(arg, entry_key(e), &e->history))
        e = iter_on(&it);
    index_iter_fini(&it);
}

/* ---- Deleting many keys ---- */

void index_set_visible(struct index *x, struct revision upto)
{
    x->tree.visible = upto;
}

unsigned index_tombstone_next(struct index_iter *it, struct index *x, struct revision rev,
                              struct slice *keys, unsigned max)
{
    unsigned n = 0;
    if (it->changes != x->tree.changes)
        iter_seek(it);
    for (unsigned looked = 0; looked < max && !it->over; looked++) {
        struct entry *e = iter_on(it);
        it->over = !e;
        if (!e || !history_alive(&e->history))
            continue;
        must(!is_pending(x, e));
        size_t heap = history_heap(&e->history);
        history_tombstone(&e->history, (struct revision){rev.main, rev.sub + n});
        x->tree.heap_bytes += history_heap(&e->history) - heap;
        keys[n++] = entry_key(e);
    }
    if (n > 0)
        iter_note(it, keys[n - 1]);
    return n;
}

void index_commit_deletes(struct index *x, const struct index_range *r)
{
    if (before_end(r, r->from))
        tree_recount(&x->tree, &r->from, r->open_end ? NULL : &r->to);
}

/* A change to one tree node's totals (keys, bytes, revisions) that is not yet applied. */
struct recount {
    struct weight *weight;
    struct weight change;
};

/* Record a change to a tree node's totals, for index_commit_staged to apply later.
 *
 * `recounts` is an array of struct recount. Its first elements, one per tree level, add up
 * consecutive changes to the same node. When a change is for a different node, the sum so far is
 * appended to the array, and the element starts a new sum. */
static void defer_recount(struct buf *recounts, unsigned level, struct weight *weight,
                          struct weight change)
{
    struct recount *open = (struct recount *)(void *)recounts->p + level;
    if (open->weight == weight) {
        weight_add(&open->change, change);
        return;
    }
    const struct recount finished = *open;
    *open = (struct recount){weight, change};
    buf_append(recounts, &finished, sizeof(finished));
}

void index_stage_tombstone(struct index *x, struct slice key, struct revision rev,
                           struct buf *recounts)
{
    const struct tree_path *p = &x->recent;
    bool found = find_next(x, key);
    must(found && history_alive(&tree_path_entry(p)->history));
    struct history *h = &tree_path_entry(p)->history;
    const struct weight change = weight_minus((struct weight){.revisions = 1},
                                              (struct weight){.keys = 1, .bytes = history_size(h)});
    size_t heap = history_heap(h);
    history_tombstone(h, rev);
    x->tree.heap_bytes += history_heap(h) - heap;
    while (recounts->n <= x->tree.depth * sizeof(struct recount))
        buf_append(recounts, &(struct recount){.weight = &x->tree.total}, sizeof(struct recount));
    defer_recount(recounts, x->tree.depth, &x->tree.total, change);
    for (unsigned i = 0; i < x->tree.depth; i++)
        defer_recount(recounts, i, &p->inner[i]->weight[p->slot[i]], change);
}

void index_commit_staged(const struct buf *recounts)
{
    const struct recount *all = (const void *)recounts->p;
    for (size_t i = 0; i < recounts->n / sizeof(*all); i++)
        weight_add(all[i].weight, all[i].change);
}

/* ---- Deferred tombstones ---- */

void index_defer(struct index *x, const struct index_deferred *d)
{
    must(x->deferred.left == 0 && x->tree.visible.main == INDEX_NOW);
    x->deferred = *d;
}

/* Intersect r with the range of the deleted keys that have no tombstone yet (index_defer). Returns
 * false if the intersection is empty. */
static bool find_overlap(const struct index *x, const struct index_range *r,
                         struct index_range *out)
{
    const struct index_range *d = &x->deferred.range;
    if (x->deferred.left == 0)
        return false;
    *out = r->open_end || !before_end(d, r->to) ? *d : *r;
    out->from = slice_cmp(r->from, d->from) > 0 ? r->from : d->from;
    return before_end(out, out->from);
}

uint64_t index_deferred_overlap(const struct index *x, const struct index_range *r)
{
    struct index_range overlap;
    return find_overlap(x, r, &overlap) ? range_weight(x, &overlap).revisions : 0;
}

static struct weight pending_weight(const struct index *x, const struct index_range *r)
{
    struct weight sum = {0};
    struct index_range overlap;
    struct index_iter it;
    if (!find_overlap(x, r, &overlap))
        return sum;
    index_iter_init(&it, x, &overlap, INDEX_NOW);
    iter_seek(&it);
    for (const struct entry *e = iter_on(&it); e; e = iter_on(&it))
        if (is_pending(x, e))
            weight_add(&sum, entry_weight(e));
    index_iter_fini(&it);
    return sum;
}

/* Return the amount to add to `rank` for a lookup in the tree. The tree still counts deleted keys
 * that have no tombstone yet (index_defer), but `rank` is a key's position without those deleted
 * keys in r. The result is the number of them that precede the key. */
static uint64_t pending_before_nth(const struct index *x, const struct index_range *r,
                                   uint64_t rank)
{
    uint64_t skipped = 0;
    struct index_range overlap;
    struct index_iter it;
    if (!find_overlap(x, r, &overlap))
        return 0;
    uint64_t at = tree_rank(&x->tree, overlap.from).keys;
    index_iter_init(&it, x, &overlap, INDEX_NOW);
    iter_seek(&it);
    for (const struct entry *e = iter_on(&it); e && at <= rank + skipped; e = iter_on(&it)) {
        skipped += is_pending(x, e);
        at += history_alive(&e->history);
    }
    index_iter_fini(&it);
    return skipped;
}

bool index_is_pending(const struct index *x, struct slice key)
{
    struct tree_path p;
    return x->deferred.left > 0 && tree_find(&x->tree, key, &p) &&
           is_pending(x, tree_path_entry(&p));
}

bool index_has_pending(const struct index *x, const struct index_range *r)
{
    return pending_weight(x, r).keys > 0;
}

uint64_t index_count_at_most(const struct index *x, const struct index_range *r)
{
    return range_weight(x, r).keys;
}

/* ---- Statistics and checks ---- */

void index_stats(const struct index *x, struct index_stats *out)
{
    *out = (struct index_stats){.keys = x->tree.keys,
                                .alive = x->tree.total.keys - x->deferred.left,
                                .revisions = x->tree.total.revisions + x->deferred.left,
                                .heap_bytes = x->tree.heap_bytes + heap_cost(sizeof(*x))};
}

void index_check(const struct index *x)
{
    tree_check(&x->tree);
    must(x->tree.total.revisions >= x->tree.keys);
}
