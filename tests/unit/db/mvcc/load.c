/* Readers wait for values that are not in memory, get the same result, and finish even if every
 * value is evicted again at once. */
#include "lab.h"
#include "unit/watch_headers.h"

#include "db/mvcc/hash.h"
#include "db/mvcc/map_storage.h"
#include "db/mvcc/watch.h"
#include "sim/lib/workers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS      1500u
#define ALWAYS    1000000u
#define TURNS_MAX 100000u

/* No eviction after the first one, some, and eviction at every look. */
static const uint32_t rates[] = {0, 20000, ALWAYS};

struct cold {
    struct lab lab;
    struct sim_workers workers;
};

/* Every key is written twice, ten keys in each transaction. */
static void open_warm(struct cold *c)
{
    lab_open(&c->lab);
    sim_workers_init(&c->workers);
    c->lab.env.workers = &c->workers.workers;
    for (unsigned i = 0; i < 2 * KEYS; i++) {
        char text[16];
        snprintf(text, sizeof(text), "k%04u=%u", i * 7 % KEYS, i);
        if (i % 10 == 0)
            kv_begin(c->lab.kv);
        kv_put(c->lab.kv, slice_of(text, 5), slice_str(text), 0);
        if (i % 10 == 9)
            kv_end(c->lab.kv);
    }
    lab_flush(&c->lab);
}

static void cool(struct cold *c, uint32_t rate)
{
    kv_loads_enable(c->lab.kv);
    map_storage_evict(c->lab.storage);
    map_storage_set_eviction(c->lab.storage, rate, 1);
}

static bool run_load(struct cold *c)
{
    return sim_workers_run_one(&c->workers, QUEUE_READ);
}

static void close_cold(struct cold *c)
{
    assert_int_equal(map_storage_blocked(c->lab.storage), 0);
    lab_close(&c->lab);
    assert_true(sim_workers_idle(&c->workers, QUEUE_READ));
}

static void range_is_the_same(const struct pb_range_request *request, uint32_t rate, bool pairs)
{
    struct cold c;
    struct kv_load load = {0};
    struct kv_range range;
    AUTO(buf_fini) struct buf want = {0};
    AUTO(buf_fini) struct buf got = {0};
    unsigned loads = 0;
    open_warm(&c);
    assert_int_equal(kv_range_open(c.lab.kv, request, &range), ETCD_OK);
    assert_int_equal(pairs ? kv_range_read_pairs(&range, &want, range.body_len)
                           : kv_range_read(&range, &want, range.body_len),
                     RC_END);
    kv_range_close(&range);
    cool(&c, rate);
    assert_int_equal(kv_range_open(c.lab.kv, request, &range), ETCD_OK);
    range.load = &load;
    for (enum rc rc = RC_OK; rc != RC_END;) {
        rc = pairs ? kv_range_read_pairs(&range, &got, 100) : kv_range_read(&range, &got, 100);
        assert_true(rc == RC_OK || rc == RC_END || rc == RC_AGAIN);
        kv_load_start(c.lab.kv, &load);
        if (rc == RC_AGAIN) {
            assert_int_equal(kv_range_read(&range, &got, 100), RC_AGAIN);
            assert_true(run_load(&c));
            assert_true(++loads < TURNS_MAX);
        }
    }
    assert_true(slice_eq(buf_slice(&got), buf_slice(&want)));
    assert_in_range(loads, 1, rate == 0 ? KEYS / LOAD_VALUES_MAX + 1 : TURNS_MAX);
    kv_range_close(&range);
    close_cold(&c);
}

static void test_a_range_waits_for_its_values(void **state)
{
    const struct slice k = SLICE_LIT("k");
    const struct slice l = SLICE_LIT("l");
    const struct pb_range_request requests[] = {
        {.key = SLICE_LIT("k0007")},
        {.key = k, .range_end = l},
        {.key = k, .range_end = l, .revision = 200, .min_mod_revision = 100, .limit = 500},
        {.key = k, .range_end = l, .sort_target = PB_SORT_TARGET_MOD},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(requests); i++)
        for (size_t j = 0; j < 2 * ARRAY_LEN(rates); j++)
            range_is_the_same(&requests[i], rates[j / 2], j % 2);
}

struct client {
    struct watcher watcher;
    struct buf events;
    int64_t header;
    int64_t lost_at; /* the compaction that canceled the watcher, or 0 */
};

static bool wants(struct watcher *w)
{
    (void)w;
    return true;
}

static void events(struct watcher *w, const struct watch_events *e)
{
    check_watch_header(&CONTAINER_OF(w, struct client, watcher)->header, e);
    buf_append(&CONTAINER_OF(w, struct client, watcher)->events, e->encoded->p, e->encoded->n);
}

static void lost(struct watcher *w, int64_t compacted)
{
    CONTAINER_OF(w, struct client, watcher)->lost_at = compacted;
}

static void watch(struct cold *c, struct client *client, const char *key, const char *end,
                  int64_t from)
{
    static const struct watcher_ops ops = {.wants = wants, .events = events, .lost = lost};
    *client = (struct client){.watcher.ops = &ops};
    watcher_open(&client->watcher, c->lab.kv, slice_str(key), slice_str(end), WATCH_PREV_KV, from);
}

static void unwatch(struct client *client)
{
    watcher_close(&client->watcher);
    buf_fini(&client->events);
}

static void catch_up(struct cold *c, const struct client *client)
{
    lab_run(&c->lab);
    for (unsigned turns = 0; client->watcher.state != WATCHER_SYNCED; turns++) {
        assert_true(turns < TURNS_MAX && run_load(c));
        lab_run(&c->lab);
    }
}

static void test_a_watcher_catches_up_with_previous_values(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rates); i++) {
        struct cold c;
        struct client warm;
        struct client cold;
        open_warm(&c);
        watch(&c, &warm, "k01", "k09", 160);
        catch_up(&c, &warm);
        cool(&c, rates[i]);
        watch(&c, &cold, "k01", "k09", 160);
        catch_up(&c, &cold);
        assert_true(warm.events.n > 0);
        assert_true(slice_eq(buf_slice(&cold.events), buf_slice(&warm.events)));
        unwatch(&warm);
        unwatch(&cold);
        close_cold(&c);
    }
}

static void test_a_live_event_waits_for_its_previous_value_but_not_for_a_long_scan(void **state)
{
    struct cold c;
    struct client live;
    struct client old;
    (void)state;
    open_warm(&c);
    cool(&c, ALWAYS);
    watch(&c, &old, "other", "", 2);
    watch(&c, &live, "k0007", "", 0);
    lab_put(&c.lab, "k0007", "new");
    assert_int_equal(live.events.n, 0);
    catch_up(&c, &live);
    assert_non_null(memmem(live.events.p, live.events.n, "k0007=1501", 10));
    assert_int_equal(old.watcher.state, WATCHER_UNSYNCED);
    unwatch(&live);
    unwatch(&old); /* during its load */
    close_cold(&c);
}

static void test_a_compaction_does_not_cancel_a_watcher_that_waits_for_the_disk(void **state)
{
    struct cold c;
    struct client live;
    (void)state;
    open_warm(&c);
    watch(&c, &live, "k0007", "", 0);
    cool(&c, 0);
    lab_put(&c.lab, "k0007", "first");
    lab_put(&c.lab, "k0007", "second");
    lab_put(&c.lab, "other", "");
    lab_flush(&c.lab);
    int64_t revision = kv_revision(c.lab.kv);
    assert_int_equal(kv_compact(c.lab.kv, revision), ETCD_OK);
    assert_true(kv_sweep_waits(c.lab.kv));
    catch_up(&c, &live);
    assert_non_null(memmem(live.events.p, live.events.n, "first", 5));
    assert_non_null(memmem(live.events.p, live.events.n, "second", 6));
    assert_null(memmem(live.events.p, live.events.n, "k0007=1501", 10)); /* a compacted prev_kv */
    assert_false(kv_sweep_waits(c.lab.kv));
    unwatch(&live);
    close_cold(&c);
}

static void test_a_postponed_watcher_delays_the_sweep_for_a_limited_time(void **state)
{
    struct cold c;
    struct client live;
    (void)state;
    open_warm(&c);
    watch(&c, &live, "k", "l", 0);
    assert_int_equal(lab_delete(&c.lab, "k", "l"), KEYS);
    lab_put(&c.lab, "other", "");
    lab_flush(&c.lab);
    int64_t revision = kv_revision(c.lab.kv);
    assert_int_equal(kv_compact(c.lab.kv, revision), ETCD_OK);
    c.lab.now_ns += (uint64_t)(WATCH_SWEEP_HOLD_S - 1) * NS_PER_S;
    assert_false(kv_sweep(c.lab.kv));
    assert_true(kv_sweep_waits(c.lab.kv));
    c.lab.now_ns += NS_PER_S;
    assert_true(kv_sweep(c.lab.kv));
    assert_false(kv_sweep_waits(c.lab.kv));
    lab_run(&c.lab);
    assert_int_equal(live.lost_at, revision);
    assert_int_equal(live.events.n, 0);
    unwatch(&live);
    close_cold(&c);
}

static void test_closing_a_loading_watcher_lets_the_next_one_go_on(void **state)
{
    struct cold c;
    struct client first;
    struct client second;
    (void)state;
    open_warm(&c);
    cool(&c, 0);
    watch(&c, &first, "k0001", "", 2);
    watch(&c, &second, "k0002", "", 2);
    lab_run(&c.lab);
    unwatch(&first);
    catch_up(&c, &second);
    unwatch(&second);
    close_cold(&c);
}

static void hashed(struct kv_hash *h, enum rc rc)
{
    assert_int_equal(rc, RC_OK);
    h->done = NULL;
}

static uint32_t hash_of(struct cold *c)
{
    struct kv_hash h = {.done = hashed};
    bool known;
    assert_int_equal(kv_hash_begin(c->lab.kv, 0, &h, &known), ETCD_OK);
    for (unsigned turns = 0; h.done; turns++)
        assert_true(turns < TURNS_MAX && (kv_hash_turn(c->lab.kv) || !h.done || run_load(c)));
    return h.value.hash;
}

static void test_hash_and_compaction_wait_for_their_rows(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rates); i++) {
        struct cold c;
        open_warm(&c);
        uint32_t warm = hash_of(&c);
        cool(&c, rates[i]);
        assert_int_equal(hash_of(&c), warm);
        cool(&c, rates[i]);
        int64_t revision = kv_revision(c.lab.kv);
        assert_int_equal(kv_compact(c.lab.kv, revision), ETCD_OK);
        for (unsigned turns = 0; !kv_swept(c.lab.kv, revision); turns++) {
            lab_sweep(&c.lab);
            assert_true(turns < TURNS_MAX && (run_load(&c) || kv_swept(c.lab.kv, revision)));
        }
        assert_int_equal(lab_stored(&c.lab), KEYS);
        close_cold(&c);
    }
}

/* Sweep a cold store, and write some rows before each of 20 loads. Each load must follow the
 * previous one without a pause. Returns how often the deletes waited for a regular commit. */
static unsigned count_gentle_turns(unsigned rows_per_load)
{
    struct cold c;
    unsigned gentle = 0;
    open_warm(&c);
    cool(&c, ALWAYS);
    c.lab.now_ns = NS_PER_S;
    int64_t revision = kv_revision(c.lab.kv);
    assert_int_equal(kv_compact(c.lab.kv, revision), ETCD_OK);
    for (unsigned turns = 0; turns < 20; turns++) {
        for (unsigned i = 0; i < rows_per_load; i++)
            lab_put(&c.lab, "other", "");
        lab_flush(&c.lab);
        (void)kv_sweep(c.lab.kv);
        gentle += turns > 0 && !kv_flush_urgent(c.lab.kv); /* the first turn finds no row */
        c.lab.now_ns += NS_PER_MS;
        assert_true(run_load(&c));
        assert_false(run_load(&c));
    }
    close_cold(&c);
    return gentle;
}

static void test_a_sweep_is_gentle_during_writes_unless_it_falls_behind(void **state)
{
    (void)state;
    assert_int_equal(count_gentle_turns(0), 0);
    assert_int_equal(count_gentle_turns(1), 19);
    assert_int_equal(count_gentle_turns(KV_SWEEP_DELETES_MAX * 2 / 5), 1);
}

static void must_not_end(struct kv_load *l)
{
    (void)l;
    fail();
}

static void test_canceled_loads_do_not_pile_up(void **state)
{
    struct cold c;
    unsigned jobs = 0;
    (void)state;
    open_warm(&c);
    cool(&c, 0);
    for (unsigned i = 0; i < 3 * LOAD_RUNNING_MAX; i++) {
        struct kv_load load = {.done = must_not_end};
        kv_load_check_range(c.lab.kv, &load, &(struct pb_range_request){.key = SLICE_LIT("k0001")});
        kv_load_start(c.lab.kv, &load);
        kv_load_cancel(&load);
    }
    while (run_load(&c))
        jobs++;
    assert_int_equal(jobs, LOAD_RUNNING_MAX);
    close_cold(&c);
}

static struct kv_load loads[LOAD_RUNNING_MAX + 10];

static void cancel_the_last(struct kv_load *l)
{
    (void)l;
    kv_load_cancel(&loads[ARRAY_LEN(loads) - 1]);
}

static void test_waiting_loads_share_one_job(void **state)
{
    struct cold c;
    unsigned jobs = 0;
    char keys[ARRAY_LEN(loads)][8];
    (void)state;
    open_warm(&c);
    cool(&c, 0);
    for (unsigned i = 0; i < ARRAY_LEN(loads); i++) {
        snprintf(keys[i], sizeof(keys[i]), "k%04u", i * 100);
        loads[i].done = i + 1 < ARRAY_LEN(loads) ? NULL : must_not_end;
        kv_load_check_range(c.lab.kv, &loads[i],
                            &(struct pb_range_request){.key = slice_str(keys[i])});
        kv_load_start(c.lab.kv, &loads[i]);
    }
    loads[LOAD_RUNNING_MAX + 1].done = cancel_the_last;
    while (run_load(&c))
        jobs++;
    assert_int_equal(jobs, LOAD_RUNNING_MAX + 1);
    for (unsigned i = 0; i + 1 < ARRAY_LEN(loads); i++) {
        struct kv_load again = {0};
        assert_true(loads[i].waited);
        kv_load_check_range(c.lab.kv, &again,
                            &(struct pb_range_request){.key = slice_str(keys[i])});
        assert_false(kv_load_is_needed(&again));
    }
    close_cold(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_range_waits_for_its_values),
        cmocka_unit_test(test_a_watcher_catches_up_with_previous_values),
        cmocka_unit_test(test_a_live_event_waits_for_its_previous_value_but_not_for_a_long_scan),
        cmocka_unit_test(test_a_compaction_does_not_cancel_a_watcher_that_waits_for_the_disk),
        cmocka_unit_test(test_a_postponed_watcher_delays_the_sweep_for_a_limited_time),
        cmocka_unit_test(test_closing_a_loading_watcher_lets_the_next_one_go_on),
        cmocka_unit_test(test_hash_and_compaction_wait_for_their_rows),
        cmocka_unit_test(test_a_sweep_is_gentle_during_writes_unless_it_falls_behind),
        cmocka_unit_test(test_waiting_loads_share_one_job),
        cmocka_unit_test(test_canceled_loads_do_not_pile_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
