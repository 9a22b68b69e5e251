/* Deletes that are made ready piece by piece do what others do, and until their transaction nobody
 * sees any of it. Two key spaces get the same random transactions, of which one is told before what
 * will be deleted: whatever is asked in between, and within, both must give the same answer. */
#include "db/mvcc/kv.h"

#include "core/base/rng.h"
#include "db/mvcc/usage.h"
#include "db/mvcc/watch.h"
#include "lab.h"
#include "unit/seeds.h"
#include "unit/watch_headers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS    300u
#define OPS_MAX 6u

struct op {
    bool put;
    char key[8];
    char end[8];
};

struct both {
    struct lab plain;
    struct lab planned;
    struct rng rng;
    struct op ops[OPS_MAX];
    size_t n;
};

static void open_both(struct both *b, uint64_t seed)
{
    lab_open(&b->plain);
    lab_open(&b->planned);
    rng_seed(&b->rng, seed);
}

static void close_both(struct both *b)
{
    lab_close(&b->plain);
    lab_close(&b->planned);
}

static void some_key(struct rng *rng, char out[8])
{
    snprintf(out, 8, "%c%03u", (char)('a' + rng_below(rng, 3)), (unsigned)rng_below(rng, KEYS / 3));
}

static struct slice end_of(const struct op *op)
{
    return op->end[0] == '0' ? SLICE_LIT("\0") : slice_str(op->end);
}

static bool covers(const struct op *op, const char *key)
{
    if (op->put || !op->end[0])
        return !op->put && strcmp(op->key, key) == 0;
    return strcmp(op->key, key) <= 0 && (op->end[0] == '0' || strcmp(key, op->end) < 0);
}

static void make_ops(struct both *b)
{
    b->n = 0;
    for (uint64_t want = rng_between(&b->rng, 1, OPS_MAX); want > 0; want--) {
        struct op *op = &b->ops[b->n];
        *op = (struct op){.put = rng_below(&b->rng, 2)};
        some_key(&b->rng, op->key);
        if (!op->put && rng_below(&b->rng, 4) > 0)
            some_key(&b->rng, op->end);
        if (!op->put && rng_below(&b->rng, 20) == 0)
            memcpy(op->end, "0", 2);
        bool put_before = false;
        for (size_t i = 0; i < b->n; i++)
            put_before = put_before || (b->ops[i].put && covers(op, b->ops[i].key));
        b->n += !put_before;
    }
}

static void plan(struct both *b)
{
    size_t puts = 0;
    for (size_t i = 0; i < b->n; i++) {
        const struct op *op = &b->ops[i];
        if (op->put) {
            puts++;
            continue;
        }
        kv_plan_delete(b->planned.kv, puts, slice_str(op->key), end_of(op));
        puts = 0;
    }
}

/* Some range of the present, and what it weighs. */
static void compare_range(struct both *b)
{
    static const int32_t orders[] = {PB_SORT_ORDER_NONE, PB_SORT_ORDER_ASCEND,
                                     PB_SORT_ORDER_DESCEND};
    AUTO(buf_fini) struct buf x = {0};
    AUTO(buf_fini) struct buf y = {0};
    struct op op = {0};
    some_key(&b->rng, op.key);
    if (rng_below(&b->rng, 5) > 0)
        some_key(&b->rng, op.end);
    const struct pb_range_request r = {.key = slice_str(op.key),
                                       .range_end = end_of(&op),
                                       .limit = (int64_t)rng_below(&b->rng, 3) * 7,
                                       .count_only = rng_below(&b->rng, 5) == 0,
                                       .keys_only = rng_below(&b->rng, 5) == 0,
                                       .sort_order = orders[rng_below(&b->rng, 3)]};
    assert_int_equal(lab_range(&b->plain, &r, &x), ETCD_OK);
    assert_int_equal(lab_range(&b->planned, &r, &y), ETCD_OK);
    assert_true(slice_eq(buf_slice(&x), buf_slice(&y)));
    assert_int_equal(kv_count(b->plain.kv, r.key, r.range_end),
                     kv_count(b->planned.kv, r.key, r.range_end));
    assert_int_equal(kv_revision(b->plain.kv), kv_revision(b->planned.kv));
}

static void compare_usage(struct both *b)
{
    struct usage x;
    struct usage y;
    const struct usage_request r = {.prefix = SLICE_LIT("a"), .delimiter = '0', .groups_max = 9};
    usage_find(b->plain.kv, &r, &x);
    usage_find(b->planned.kv, &r, &y);
    assert_int_equal(x.n, y.n);
    assert_int_equal(x.total.keys, y.total.keys); /* not the revisions: only one was swept */
    assert_int_equal(x.total.bytes, y.total.bytes);
    assert_int_equal(x.direct.keys, y.direct.keys);
    usage_fini(&x);
    usage_fini(&y);
}

/* Everything, at each of the last revisions. */
static void compare_all(struct both *b)
{
    int64_t from = kv_revision(b->plain.kv) > 100 ? kv_revision(b->plain.kv) - 100 : 1;
    from = from < kv_compacted(b->plain.kv) ? kv_compacted(b->plain.kv) : from;
    AUTO(buf_fini) struct buf x = lab_everything(&b->plain, from);
    AUTO(buf_fini) struct buf y = lab_everything(&b->planned, from);
    assert_true(slice_eq(buf_slice(&x), buf_slice(&y)));
    kv_check(b->planned.kv);
}

/* What may happen between two pieces. */
static void live_on(struct both *b)
{
    compare_range(b);
    if (rng_below(&b->rng, 10) == 0)
        compare_usage(b);
    if (rng_below(&b->rng, 10) == 0)
        lab_flush(&b->planned);
    (void)kv_sweep(b->planned.kv);
    if (rng_below(&b->rng, 4) == 0)
        kv_check(b->planned.kv);
}

static void carry_out(struct both *b)
{
    char value[24];
    kv_begin(b->plain.kv);
    kv_begin(b->planned.kv);
    for (size_t i = 0; i < b->n; i++) {
        const struct op *op = &b->ops[i];
        struct slice key = slice_str(op->key);
        snprintf(value, sizeof(value), "%llu", (unsigned long long)rng_u64(&b->rng));
        if (op->put) {
            kv_put(b->plain.kv, key, slice_str(value), 0);
            kv_put(b->planned.kv, key, slice_str(value), 0);
        } else {
            int64_t n = kv_delete(b->plain.kv, key, end_of(op));
            assert_int_equal(kv_delete(b->planned.kv, key, end_of(op)), n);
        }
        compare_range(b); /* the transaction sees what it did */
    }
    kv_end(b->plain.kv);
    kv_end(b->planned.kv);
}

static void planned_deletes_are_like_others(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seed_count(12); seed++) {
        struct both b;
        open_both(&b, seed);
        for (unsigned i = 0; i < 150; i++) {
            for (uint64_t puts = rng_below(&b.rng, 40); puts > 0; puts--) {
                char key[8];
                some_key(&b.rng, key);
                lab_put(&b.plain, key, "value");
                lab_put(&b.planned, key, "value");
            }
            make_ops(&b);
            plan(&b);
            while (!kv_prepare(b.planned.kv, rng_below(&b.rng, 30)))
                live_on(&b);
            live_on(&b);
            carry_out(&b);
            assert_false(kv_is_planned(b.planned.kv));
            if (i % 30 == 0)
                compare_all(&b);
            if (i % 50 == 20) {
                int64_t c = kv_revision(b.plain.kv) - (int64_t)rng_below(&b.rng, 20);
                assert_int_equal(kv_compact(b.plain.kv, c), ETCD_OK);
                assert_int_equal(kv_compact(b.planned.kv, c), ETCD_OK);
            }
        }
        lab_sweep(&b.plain);
        lab_sweep(&b.planned);
        lab_flush(&b.plain);
        lab_flush(&b.planned);
        compare_all(&b);
        assert_int_equal(lab_stored(&b.plain), lab_stored(&b.planned));
        assert_int_equal(lab_restore(&b.planned), RC_OK);
        compare_all(&b);
        close_both(&b);
    }
}

/* The process ends before the transaction begins. */
static void a_plan_may_be_given_up(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    for (unsigned i = 0; i < 2000; i++) {
        char key[8];
        snprintf(key, sizeof(key), "%04u", i);
        lab_put(&l, key, "value");
    }
    kv_plan_delete(l.kv, 3000, SLICE_LIT("0"), SLICE_LIT("1"));
    kv_plan_delete(l.kv, 0, SLICE_LIT("1"), SLICE_LIT("2"));
    assert_false(kv_prepare(l.kv, 1500));
    lab_flush(&l);
    assert_int_equal(lab_stored(&l), 2000);
    assert_int_equal(kv_unflushed_bytes(l.kv), 0);
    lab_close(&l);
}

struct leased {
    unsigned ended;
    unsigned asked;
};

static void on_named(void *arg, struct slice key, int64_t lease)
{
    (void)arg;
    (void)key;
    (void)lease;
    fail();
}

static void *find_binding(void *arg, struct slice key)
{
    struct leased *l = arg;
    l->asked++;
    return slice_eq(key, SLICE_LIT("b")) ? &l->asked : NULL;
}

static void on_ended(void *arg, void *const *bindings, size_t n)
{
    struct leased *l = arg;
    assert_int_equal(n, 1);
    assert_ptr_equal(bindings[0], &l->asked);
    l->ended++;
}

static void a_lease_loses_its_keys_with_the_transaction(void **state)
{
    (void)state;
    struct lab l;
    struct leased seen = {0};
    static const struct kv_lease_ops ops = {on_named, find_binding, on_ended};
    lab_open(&l);
    lab_put(&l, "a", "1");
    lab_put(&l, "b", "1");
    kv_on_lease(l.kv, &ops, &seen);
    kv_plan_delete(l.kv, 0, SLICE_LIT("a"), SLICE_LIT("c"));
    while (!kv_prepare(l.kv, 1)) {
    }
    assert_int_equal(seen.asked, 2);
    assert_int_equal(seen.ended, 0);
    assert_int_equal(lab_delete(&l, "a", "c"), 2);
    assert_int_equal(seen.ended, 1);
    lab_close(&l);
}

/* ---- Who is told ---- */

#define TOLD 40u

struct told {
    struct listener listener;
    struct watcher watcher;
    struct buf heard;
    struct buf seen;
    int64_t header;
};

static void hear(struct listener *l, const struct change *c)
{
    buf_append_slice(&CONTAINER_OF(l, struct told, listener)->heard, c->key);
}

static bool wants(struct watcher *w)
{
    return w->state != WATCHER_CLOSED;
}

static void see(struct watcher *w, const struct watch_events *e)
{
    check_watch_header(&CONTAINER_OF(w, struct told, watcher)->header, e);
    buf_append_slice(&CONTAINER_OF(w, struct told, watcher)->seen, blob_slice(e->encoded));
}

static void tell_all(struct lab *l, struct told *all, uint64_t seed, bool planned)
{
    static const struct watcher_ops ops = {.wants = wants, .events = see};
    struct rng rng;
    rng_seed(&rng, seed);
    for (unsigned i = 0; i < TOLD; i++) {
        struct op op = {0};
        snprintf(op.key, sizeof(op.key), "%04u", (unsigned)rng_below(&rng, 3200));
        if (rng_below(&rng, 2))
            snprintf(op.end, sizeof(op.end), "%04u", (unsigned)rng_below(&rng, 3200));
        all[i] = (struct told){.listener.changed = hear, .watcher.ops = &ops};
        watcher_open(&all[i].watcher, l->kv, slice_str(op.key), end_of(&op), 0, 0);
        listener_begin(&all[i].listener, l->kv, slice_str(op.key), end_of(&op));
    }
    if (planned) {
        kv_plan_delete(l->kv, 0, SLICE_LIT("0300"), SLICE_LIT("1000"));
        kv_plan_delete(l->kv, 0, SLICE_LIT("2500"), (struct slice){0});
        kv_plan_delete(l->kv, 1, SLICE_LIT("1500"), SLICE_LIT("\0"));
        while (!kv_prepare(l->kv, 100)) {
        }
    }
    kv_begin(l->kv);
    assert_int_equal(kv_delete(l->kv, SLICE_LIT("0300"), SLICE_LIT("1000")), 350);
    assert_int_equal(kv_delete(l->kv, SLICE_LIT("2500"), (struct slice){0}), 1);
    kv_put(l->kv, SLICE_LIT("1200"), SLICE_LIT("new"), 0);
    assert_int_equal(kv_delete(l->kv, SLICE_LIT("1500"), SLICE_LIT("\0")), 749);
    kv_end(l->kv);
    lab_run(l);
}

static void who_watches_is_told_the_same(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seed_count(10); seed++) {
        struct both b;
        struct told x[TOLD];
        struct told y[TOLD];
        open_both(&b, seed);
        for (unsigned i = 0; i < 3000; i += 2) {
            char key[8];
            snprintf(key, sizeof(key), "%04u", i);
            lab_put(&b.plain, key, "value");
            lab_put(&b.planned, key, "value");
        }
        tell_all(&b.plain, x, seed, false);
        tell_all(&b.planned, y, seed, true);
        for (unsigned i = 0; i < TOLD; i++) {
            assert_true(slice_eq(buf_slice(&x[i].heard), buf_slice(&y[i].heard)));
            assert_true(slice_eq(buf_slice(&x[i].seen), buf_slice(&y[i].seen)));
            struct told *both[] = {&x[i], &y[i]};
            for (unsigned j = 0; j < 2; j++) {
                assert_int_equal(both[j]->heard.n > 0, both[j]->seen.n > 0);
                listener_end(&both[j]->listener);
                watcher_close(&both[j]->watcher);
                buf_fini(&both[j]->heard);
                buf_fini(&both[j]->seen);
            }
        }
        close_both(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(planned_deletes_are_like_others),
        cmocka_unit_test(a_plan_may_be_given_up),
        cmocka_unit_test(who_watches_is_told_the_same),
        cmocka_unit_test(a_lease_loses_its_keys_with_the_transaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
