/* A state machine that defers the tombstones of leases cannot be told from one that does not. */
#include "db/state/lease_deferred.h"

#include "db/mvcc/watch.h"
#include "db/state/inner.h"
#include "unit/watch_headers.h"
#include "users.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS     400u
#define SLICE    20u
#define WATCHERS 6u

struct recorder {
    struct watcher watcher;
    struct buf events;
    int64_t header;
};

struct side {
    struct lab lab;
    struct recorder recorders[WATCHERS];
};

struct twin {
    struct side plain;
    struct side sliced;
    struct rng rng;
    struct arena arena;
    unsigned waits; /* turns in which an entry was not finished */
};

static bool wants(struct watcher *w)
{
    (void)w;
    return true;
}

static void record(struct watcher *w, const struct watch_events *e)
{
    check_watch_header(&CONTAINER_OF(w, struct recorder, watcher)->header, e);
    buf_append_slice(&CONTAINER_OF(w, struct recorder, watcher)->events, blob_slice(e->encoded));
}

static void watch(struct twin *t, unsigned i, struct slice key, struct slice range_end)
{
    static const struct watcher_ops ops = {.wants = wants, .events = record};
    struct side *sides[] = {&t->plain, &t->sliced};
    for (size_t j = 0; j < ARRAY_LEN(sides); j++) {
        struct watcher *w = &sides[j]->recorders[i].watcher;
        w->ops = &ops;
        watcher_open(w, state_kv(sides[j]->lab.state), key, range_end, WATCH_PREV_KV, 0);
    }
}

static void count_wait(struct lab *l)
{
    CONTAINER_OF(l, struct twin, sliced.lab)->waits++;
    assert_true(state_turn(l->state));
}

static void open_twin(struct twin *t, uint64_t seed)
{
    *t = (struct twin){.sliced.lab.keys_at_once = SLICE};
    lab_open(&t->plain.lab);
    lab_open(&t->sliced.lab);
    t->sliced.lab.meanwhile = count_wait;
    rng_seed(&t->rng, seed);
}

static void close_side(struct side *s)
{
    for (size_t i = 0; i < WATCHERS; i++) {
        watcher_close(&s->recorders[i].watcher);
        buf_fini(&s->recorders[i].events);
    }
    lab_close(&s->lab);
}

static void close_twin(struct twin *t)
{
    close_side(&t->plain);
    close_side(&t->sliced);
    arena_fini(&t->arena);
}

static struct kv *sliced_kv(struct twin *t)
{
    return state_kv(t->sliced.lab.state);
}

/* Returns true if the entry had to wait. */
static bool apply(struct twin *t, enum raft_request_field field, const struct wire_message *m,
                  const void *request)
{
    t->waits = 0;
    enum etcd_error e = lab_apply(&t->plain.lab, field, m, request);
    assert_int_equal(lab_apply(&t->sliced.lab, field, m, request), e);
    assert_true(
        slice_eq(buf_slice(&t->plain.lab.reply.body), buf_slice(&t->sliced.lab.reply.body)));
    return t->waits > 0;
}

static struct slice key_of(struct twin *t, uint64_t number)
{
    char *p = arena_alloc(&t->arena, 16);
    snprintf(p, 16, "k%03u", (unsigned)number);
    return slice_str(p);
}

static bool put(struct twin *t, struct slice key, int64_t lease)
{
    return apply(t, RAFT_REQUEST_PUT, &wire_put_request,
                 &(struct pb_put_request){.key = key, .value = key, .lease = lease});
}

static bool delete_range(struct twin *t, struct slice key, struct slice range_end)
{
    return apply(t, RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request,
                 &(struct pb_delete_range_request){key, range_end, true});
}

static bool grant(struct twin *t, int64_t id)
{
    return apply(t, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request,
                 &(struct pb_lease_grant_request){.id = id, .ttl = 60});
}

static bool revoke_lease(struct twin *t, int64_t id)
{
    return apply(t, RAFT_REQUEST_LEASE_REVOKE, &wire_lease_revoke_request,
                 &(struct pb_lease_revoke_request){.id = id});
}

/* Attach the even keys to lease 1, in descending order. */
static void fill(struct twin *t)
{
    grant(t, 1);
    for (unsigned i = KEYS; i > 0; i -= 2)
        put(t, key_of(t, i - 2), 1);
}

static void begin_deferral(struct twin *t)
{
    fill(t);
    assert_false(revoke_lease(t, 1));
    assert_true(kv_is_deferring(sliced_kv(t)));
}

static bool copy_row(void *arg, struct slice key, struct slice value)
{
    buf_append_slice(arg, key);
    buf_append_slice(arg, value);
    return true;
}

static void settle(struct side *s, struct buf *rows)
{
    lab_turns(&s->lab);
    for (size_t i = 0; i < WATCHERS; i++)
        for (unsigned turns = 0; s->recorders[i].watcher.state == WATCHER_UNSYNCED; turns++) {
            assert_true(turns < 100);
            lab_pass_ms(&s->lab, 1);
        }
    assert_int_equal(state_sync(s->lab.state), RC_OK);
    kv_check(state_kv(s->lab.state));
    assert_int_equal(storage_scan(s->lab.storage, TABLE_KEY, (struct slice){0}, copy_row, rows),
                     RC_OK);
}

static void assert_same_rows_and_events(struct twin *t)
{
    AUTO(buf_fini) struct buf a = {0};
    AUTO(buf_fini) struct buf b = {0};
    settle(&t->plain, &a);
    settle(&t->sliced, &b);
    assert_true(slice_eq(buf_slice(&a), buf_slice(&b)));
    for (size_t i = 0; i < WATCHERS; i++)
        assert_true(slice_eq(buf_slice(&t->plain.recorders[i].events),
                             buf_slice(&t->sliced.recorders[i].events)));
}

/* ---- Random requests ---- */

static struct slice some_key(struct twin *t)
{
    uint64_t kind = rng_below(&t->rng, 12);
    if (kind < 2)
        return kind == 0 ? SLICE_LIT("a") : SLICE_LIT("z");
    return key_of(t, rng_below(&t->rng, KEYS));
}

static struct slice some_end(struct twin *t)
{
    uint64_t kind = rng_below(&t->rng, 8);
    return kind == 0 ? (struct slice){0} : kind == 1 ? SLICE_LIT("\0") : some_key(t);
}

static void read_range(struct side *s, const struct pb_range_request *r, struct buf *out)
{
    struct kv_range range;
    assert_int_equal(kv_range_open(state_kv(s->lab.state), r, &range), ETCD_OK);
    assert_int_equal(kv_range_read(&range, out, range.body_len + 1), RC_END);
    assert_int_equal(out->n, range.body_len);
    kv_range_close(&range);
}

static void compare_some_read(struct twin *t)
{
    AUTO(buf_fini) struct buf a = {0};
    AUTO(buf_fini) struct buf b = {0};
    struct kv_stats stats[2];
    struct pb_range_request r = {.key = some_key(t)};
    r.range_end = some_end(t);
    r.limit = (int64_t)rng_below(&t->rng, 30);
    r.sort_order = (int32_t)rng_below(&t->rng, 3);
    if (rng_below(&t->rng, 3) == 0)
        r.revision = kv_revision(sliced_kv(t)) - (int64_t)rng_below(&t->rng, 8);
    read_range(&t->plain, &r, &a);
    read_range(&t->sliced, &r, &b);
    assert_true(slice_eq(buf_slice(&a), buf_slice(&b)));
    kv_stats(state_kv(t->plain.lab.state), &stats[0]);
    kv_stats(sliced_kv(t), &stats[1]);
    assert_int_equal(stats[0].index.alive, stats[1].index.alive);
    assert_int_equal(stats[0].index.revisions, stats[1].index.revisions);
}

static void some_write(struct twin *t)
{
    uint64_t kind = rng_below(&t->rng, 20);
    uint64_t number = rng_below(&t->rng, KEYS);
    if (kind == 0)
        delete_range(t, key_of(t, number), key_of(t, number + 2));
    else if (kind == 1)
        delete_range(t, key_of(t, number), (struct slice){0});
    else if (kind == 2 && !revoke_lease(t, 2))
        grant(t, 2);
    else
        put(t, kind == 3 ? some_key(t) : key_of(t, number | 1), (int64_t)(kind & 2));
}

static void reads_writes_events_and_rows_are_the_same(void **state)
{
    (void)state;
    unsigned turns = 0;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct twin t;
        open_twin(&t, seed);
        for (unsigned i = 0; i < WATCHERS; i++) {
            struct slice key = some_key(&t);
            watch(&t, i, key, some_end(&t));
        }
        for (unsigned round = 0; round < 3; round++) {
            lab_turns(&t.sliced.lab);
            begin_deferral(&t);
            for (; kv_is_deferring(sliced_kv(&t)); turns++) {
                for (unsigned i = 0; i < 10; i++)
                    compare_some_read(&t);
                some_write(&t);
                assert_true(state_hash(t.plain.lab.state) == state_hash(t.sliced.lab.state));
                (void)state_turn(t.sliced.lab.state);
                lab_pass_ms(&t.sliced.lab, 30);
                lab_store(&t.sliced.lab);
            }
        }
        assert_same_rows_and_events(&t);
        close_twin(&t);
    }
    assert_true(turns > 500);
}

/* ---- What waits, and for how long ---- */

static void each_turn_writes_one_slice(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    begin_deferral(&t);
    size_t bytes = kv_unflushed_bytes(sliced_kv(&t));
    unsigned slices = 0;
    while (kv_is_deferring(sliced_kv(&t))) {
        assert_true(state_turn(t.sliced.lab.state));
        slices += kv_unflushed_bytes(sliced_kv(&t)) > bytes;
        bytes = kv_unflushed_bytes(sliced_kv(&t));
    }
    assert_int_equal(slices, KEYS / 2 / SLICE);
    close_twin(&t);
}

static void other_keys_and_leases_do_not_wait(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    begin_deferral(&t);
    assert_false(put(&t, SLICE_LIT("a"), 0));
    assert_false(grant(&t, 1));
    assert_false(put(&t, SLICE_LIT("k001"), 1));
    assert_false(put(&t, SLICE_LIT("k003"), 0));
    assert_false(revoke_lease(&t, 1));
    assert_false(delete_range(&t, SLICE_LIT("k003"), SLICE_LIT("k004")));
    assert_false(delete_range(&t, SLICE_LIT("a"), SLICE_LIT("k")));
    assert_true(kv_is_deferring(sliced_kv(&t)));
    assert_same_rows_and_events(&t);
    close_twin(&t);
}

static void only_reads_of_many_keys_under_the_prefix_are_slow(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    for (unsigned i = 0; i < 2 * SLICE; i++)
        put(&t, slice_of((uint8_t[]){'a', (uint8_t)i}, 2), 0);
    begin_deferral(&t);
    const struct state *s = t.sliced.lab.state;
    struct pb_range_request r = {.key = SLICE_LIT("a"), .range_end = key_of(&t, 2ull * SLICE)};
    struct pb_request_op op = {.request_case = PB_OP_RANGE, .request_range = &r};
    assert_false(deferred_slows_range(s, &r));
    assert_false(deferred_slows_txn(s, &(struct pb_txn_request){.success = &op, .success_n = 1}));
    assert_true(deferred_slows_txn(
        s,
        &(struct pb_txn_request){.success = &op, .success_n = 1, .failure = &op, .failure_n = 1}));
    r.range_end = key_of(&t, 2ull * SLICE + 1);
    assert_true(deferred_slows_range(s, &r));
    lab_turns(&t.sliced.lab);
    assert_false(deferred_slows_range(s, &r));
    close_twin(&t);
}

static void writes_that_need_the_tombstones_wait(void **state)
{
    (void)state;
    struct twin t;
    struct pb_put_request last = {.key = SLICE_LIT("k398")};
    struct pb_request_op op = {.request_case = PB_OP_PUT, .request_put = &last};
    open_twin(&t, 1);
    grant(&t, 2);
    for (unsigned i = 0; i < 4 * SLICE; i++)
        put(&t, slice_of((uint8_t[]){'a', (uint8_t)i}, 2), i < 2 * SLICE ? 0 : 2);
    begin_deferral(&t);
    assert_true(put(&t, last.key, 0));
    begin_deferral(&t);
    assert_true(apply(&t, RAFT_REQUEST_TXN, &wire_txn_request,
                      &(struct pb_txn_request){.success = &op, .success_n = 1}));
    begin_deferral(&t);
    assert_true(delete_range(&t, last.key, (struct slice){0}));
    begin_deferral(&t);
    assert_true(revoke_lease(&t, 2));
    lab_turns(&t.sliced.lab);
    begin_deferral(&t);
    assert_true(delete_range(&t, SLICE_LIT("a"), SLICE_LIT("b")));
    assert_same_rows_and_events(&t);
    begin_deferral(&t);
    assert_true(apply(&t, RAFT_REQUEST_COMPACTION, &wire_compaction_request,
                      &(struct pb_compaction_request){.revision = 2}));
    close_twin(&t);
}

/* The leases have grown since the expiry was proposed. Only one of them can be deferred. */
static void a_later_lease_of_an_expiry_is_deferred_too(void **state)
{
    (void)state;
    struct twin t;
    int64_t ids[] = {2, 1, 3};
    open_twin(&t, 1);
    grant(&t, 2);
    grant(&t, 3);
    put(&t, SLICE_LIT("a"), 2);
    fill(&t);
    for (unsigned i = 1; i < KEYS; i += 2)
        put(&t, key_of(&t, i), 3);
    const struct pb_lease_expire_request r = {.ids = ids, .ids_n = 3, .as_of = t.plain.lab.index};
    assert_false(apply(&t, RAFT_REQUEST_LEASE_EXPIRE, &wire_lease_expire_request, &r));
    assert_true(kv_has_pending(sliced_kv(&t), SLICE_LIT("k000"), (struct slice){0}));
    assert_false(kv_has_pending(sliced_kv(&t), SLICE_LIT("k001"), (struct slice){0}));
    assert_same_rows_and_events(&t);
    close_twin(&t);
}

static void with_limits_the_entry_writes_the_tombstones(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    fill(&t);
    users_enable_auth(&t.sliced.lab);
    t.sliced.lab.state->limits.version = 1;
    assert_int_equal(lab_apply_as(&t.sliced.lab, "root", RAFT_REQUEST_LEASE_REVOKE,
                                  &wire_lease_revoke_request,
                                  &(struct pb_lease_revoke_request){.id = 1}),
                     ETCD_OK);
    assert_true(t.waits >= KEYS / 2 / SLICE);
    assert_false(kv_is_deferring(sliced_kv(&t)));
    close_twin(&t);
}

static void watchers_of_other_keys_are_not_held_or_made_to_scan(void **state)
{
    (void)state;
    struct twin t;
    open_twin(&t, 1);
    watch(&t, 0, SLICE_LIT("a"), SLICE_LIT("k"));
    watch(&t, 1, SLICE_LIT("k001"), (struct slice){0});
    watch(&t, 2, SLICE_LIT("k001"), SLICE_LIT("k002"));
    watch(&t, 3, SLICE_LIT("k001"), SLICE_LIT("k003"));
    begin_deferral(&t);
    const struct recorder *r = t.sliced.recorders;
    int64_t revision = kv_revision(sliced_kv(&t));
    assert_true(watcher_is_synced(&r[0].watcher) && watcher_is_synced(&r[1].watcher));
    lab_turns(&t.sliced.lab);
    assert_int_equal(r[2].watcher.at.main, revision + 1);
    assert_int_equal(r[3].watcher.at.main, revision);
    assert_same_rows_and_events(&t);
    close_twin(&t);
}

static void no_batch_is_written_before_the_last_tombstone(void **state)
{
    (void)state;
    struct twin t;
    struct lab *l = &t.sliced.lab;
    open_twin(&t, 1);
    fill(&t);
    assert_int_equal(state_sync(l->state), RC_OK);
    uint64_t index = l->index;
    uint64_t hash = state_hash(l->state);
    revoke_lease(&t, 1);
    put(&t, SLICE_LIT("a"), 0);
    while (kv_has_pending(sliced_kv(&t), SLICE_LIT("k200"), (struct slice){0})) {
        (void)state_turn(l->state);
        lab_pass_ms(l, STATE_FLUSH_MS);
        lab_store(l);
    }
    assert_int_equal(lab_restart(l), RC_OK);
    assert_int_equal(l->index, index);
    assert_true(state_hash(l->state) == hash);
    close_twin(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_writes_events_and_rows_are_the_same),
        cmocka_unit_test(each_turn_writes_one_slice),
        cmocka_unit_test(other_keys_and_leases_do_not_wait),
        cmocka_unit_test(only_reads_of_many_keys_under_the_prefix_are_slow),
        cmocka_unit_test(writes_that_need_the_tombstones_wait),
        cmocka_unit_test(a_later_lease_of_an_expiry_is_deferred_too),
        cmocka_unit_test(with_limits_the_entry_writes_the_tombstones),
        cmocka_unit_test(watchers_of_other_keys_are_not_held_or_made_to_scan),
        cmocka_unit_test(no_batch_is_written_before_the_last_tombstone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
