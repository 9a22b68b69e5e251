/* Sorts the keys of a lease with a bottom-up merge sort. The array stores 8 bytes of each key, so
 * most comparisons need not read the key itself. If the keys were attached in sorted order, the
 * sort is skipped. */
#include "db/state/lease_order.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"

#include <stdlib.h>

#define MOVES_PER_KEY  16u /* moving this many elements costs about as much as reading one key */
#define PREFETCH_AHEAD 8u

struct ordered_key {
    uint64_t word; /* the 8 bytes after the common prefix, big-endian, padded with zeros */
    const struct leased_key *key;
};

void lease_order_init(struct lease_order *o, const struct lease *l)
{
    *o = (struct lease_order){.lease = l, .n = l->key_n, .common = SIZE_MAX, .run = 1};
    o->keys = mem_alloc((o->n + 1) * sizeof(*o->keys));
}

void lease_order_fini(struct lease_order *o)
{
    free(o->keys);
    free(o->merged);
    *o = (struct lease_order){0};
}

static size_t common_len(struct slice a, struct slice b, size_t max)
{
    size_t n = 0;
    while (n < max && n < a.n && n < b.n && a.p[n] == b.p[n])
        n++;
    return n;
}

/* Add the next key to the array. The lease's keys are visited newest first, so the array is filled
 * from its end. */
static void collect(struct lease_order *o)
{
    size_t i = o->n - 1 - o->at;
    const struct leased_key *after = o->at > 0 ? o->keys[i + 1].key : NULL;
    o->keys[i].key = lease_key_before(o->lease, after);
    if (!after)
        return;
    struct slice a = leased_key_bytes(o->keys[i].key);
    struct slice b = leased_key_bytes(after);
    o->unsorted = o->unsorted || slice_cmp(a, b) > 0;
    o->common = common_len(a, b, o->common);
}

static void abbreviate(struct lease_order *o)
{
    struct slice rest = slice_skip(leased_key_bytes(o->keys[o->at].key), o->common);
    uint8_t bytes[sizeof(uint64_t)] = {0};
    if (rest.n > 0)
        memcpy(bytes, rest.p, min_u64(rest.n, sizeof(bytes)));
    o->keys[o->at].word = load_u64_big(bytes);
}

static bool is_before(const struct ordered_key *a, const struct ordered_key *b)
{
    if (a->word != b->word)
        return a->word < b->word;
    return slice_cmp(leased_key_bytes(a->key), leased_key_bytes(b->key)) < 0;
}

/* Continue to merge two runs, for at most `max` moves. Returns the number of moves. */
static size_t merge(struct lease_order *o, size_t max)
{
    size_t begin = o->at & ~(2 * o->run - 1);
    size_t middle = min_u64(begin + o->run, o->n);
    size_t end = min_u64(middle + o->run, o->n);
    size_t left = o->at == begin ? begin : o->left;
    size_t right = o->at == begin ? middle : o->right;
    size_t moves = min_u64(end - o->at, max);
    const struct ordered_key *from = o->keys;
    struct ordered_key *to = o->merged + o->at;
    for (size_t i = 0; i < moves; i++) {
        bool first = right == end || (left < middle && is_before(&from[left], &from[right]));
        to[i] = from[first ? left : right];
        left += first;
        right += !first;
    }
    o->left = left;
    o->right = right;
    o->at += moves;
    return moves;
}

/* Called at the end of a pass over all keys. Begin the next phase, or the next merge pass. */
static void next_pass(struct lease_order *o)
{
    o->at = 0;
    if (o->phase == ORDER_COLLECTING) {
        o->phase = o->unsorted ? ORDER_ABBREVIATING : ORDER_SORTED;
    } else if (o->phase == ORDER_ABBREVIATING) {
        o->merged = mem_alloc((o->n + 1) * sizeof(*o->merged));
        o->phase = ORDER_MERGING;
    } else {
        struct ordered_key *input = o->keys;
        o->keys = o->merged;
        o->merged = input;
        o->run *= 2;
        o->phase = o->run < o->n ? ORDER_MERGING : ORDER_SORTED;
    }
}

bool lease_order_step(struct lease_order *o, size_t keys)
{
    size_t moves = min_u64(keys, SIZE_MAX / MOVES_PER_KEY) * MOVES_PER_KEY;
    must(o->lease->emptied || o->lease->key_n == o->n);
    while (o->phase != ORDER_SORTED && moves > 0) {
        if (o->at == o->n) {
            next_pass(o);
        } else if (o->phase == ORDER_MERGING) {
            moves -= merge(o, moves);
        } else {
            (o->phase == ORDER_COLLECTING ? collect : abbreviate)(o);
            o->at++;
            moves -= min_u64(moves, MOVES_PER_KEY);
        }
    }
    return o->phase == ORDER_SORTED;
}

struct slice lease_order_key(const struct lease_order *o, size_t i)
{
    must(o->phase == ORDER_SORTED && i < o->n);
    if (i + PREFETCH_AHEAD < o->n)
        leased_key_prefetch(o->keys[i + PREFETCH_AHEAD].key);
    return leased_key_bytes(o->keys[i].key);
}

struct slice *lease_keys(const struct lease *l, struct arena *a)
{
    struct slice *keys = arena_alloc(a, (l->key_n + 1) * sizeof(*keys));
    struct lease_order o;
    lease_order_init(&o, l);
    (void)lease_order_step(&o, SIZE_MAX);
    for (size_t i = 0; i < o.n; i++)
        keys[i] = lease_order_key(&o, i);
    lease_order_fini(&o);
    return keys;
}
