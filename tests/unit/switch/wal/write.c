#include "rig.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/wr.h"
#include "switch/wal/inner.h"
#include "unit/seeds.h"

#define STEPS       90
#define ENTRIES_MAX (4 * STEPS)

/* ---- A model of the log, and of how etcd reads it ---- */

struct model {
    uint8_t terms[ENTRIES_MAX];
    uint64_t last;
    uint64_t snapshot;
    struct raftpb_hard_state hard;
};

struct history {
    struct model v[STEPS + 1];
    size_t now;
    size_t durable;         /* a crash must not return to an earlier step */
    uint64_t durable_index; /* as last reported */
    uint64_t durable_term;
};

/* etcd begins at the segment that its snapshot selects, and ignores entries up to the snapshot. */
static void expect_etcd_to_read(struct rig *r, const struct model *m)
{
    const struct etcd_wal *w = r->wal;
    size_t count = w->segment_n;
    while (count > 0 && w->segments[count - 1].index > m->snapshot)
        count--;
    assert_true(count > 0);
    uint64_t last = m->snapshot;
    bool found = false;
    struct etcd_record record = {0};
    for (size_t i = count - 1; i < w->segment_n; i++) {
        AUTO(mem_free_at) char *path = etcd_segment_path(w, &w->segments[i]);
        struct slice in = sim_disk_peek(r->disk, path);
        for (; in.n && load_u64(in.p); in = slice_skip(in, etcd_record_size(load_u64(in.p)))) {
            struct raftpb_entry e = {0};
            assert_int_equal(etcd_record_decode(in, record.crc, &record), RC_OK);
            if (record.type == ETCD_RECORD_SNAPSHOT) {
                assert_int_equal(etcd_record_decode_pair(record.data, &e.index, &e.term), RC_OK);
                found |= e.index == m->snapshot;
            } else if (record.type == ETCD_RECORD_ENTRY) {
                assert_int_equal(raftpb_entry_decode(record.data, &e), RC_OK);
                assert_true(e.index <= last + 1);
                last = e.index > m->snapshot ? e.index : last;
            }
        }
    }
    assert_true(found);
    assert_int_equal(last, m->last);
}

static bool matches(const struct etcd_wal *w, const struct model *m)
{
    struct raftpb_hard_state hard = etcd_wal_hard_state(w);
    bool same = etcd_wal_last_index(w) == m->last && etcd_wal_snapshot_index(w) == m->snapshot &&
                hard.term == m->hard.term && hard.vote == m->hard.vote &&
                hard.commit <= m->hard.commit;
    for (uint64_t i = m->snapshot; same && i <= m->last; i++)
        same = etcd_wal_term(w, i) == m->terms[i];
    return same;
}

static void add_snapshot(struct rig *r, struct model *m, uint64_t index, uint64_t term)
{
    if (index > m->last || m->terms[index] != term)
        m->last = index;
    m->terms[index] = (uint8_t)term;
    m->snapshot = m->hard.commit = index;
    etcd_wal_add_snapshot(r->wal, &(struct raftpb_snapshot){.index = index, .term = term});
}

static void change(struct rig *r, struct rng *rng, struct model *m)
{
    uint64_t uncommitted = rng_below(rng, m->last - m->hard.commit + 1);
    uint64_t choice = rng_below(rng, 24);
    if (choice < 3 || m->hard.term == 0) {
        m->hard.term++;
        m->hard.vote = choice;
        etcd_wal_set_hard_state(r->wal, m->hard);
    } else if (choice < 6) {
        m->hard.commit += uncommitted;
        etcd_wal_set_hard_state(r->wal, m->hard);
    } else if (choice == 6 && m->hard.commit > m->snapshot) {
        add_snapshot(r, m, m->hard.commit, m->terms[m->hard.commit]);
    } else if (choice == 7) {
        add_snapshot(r, m, m->hard.commit + 1 + rng_below(rng, 3), m->hard.term);
    } else if (choice == 8 && etcd_wal_snapshot_is_durable(r->wal)) {
        enum rc rc = etcd_wal_purge(r->wal, etcd_wal_release(r->wal, m->snapshot), NULL);
        assert_true(rc == RC_OK || sim_disk_dead(r->disk));
    } else {
        m->last += 1 - (m->terms[m->last] < m->hard.term ? uncommitted : 0);
        m->terms[m->last] = (uint8_t)m->hard.term;
        rig_append(r, m->last, m->last, m->hard.term);
    }
}

static void step(struct rig *r, struct rng *rng, struct history *h)
{
    struct model *m = &h->v[++h->now];
    *m = m[-1];
    change(r, rng, m);
    if (rng_below(rng, 2))
        etcd_wal_submit(r->wal);
    if (rng_below(rng, 2))
        sim_workers_begin(&r->workers, QUEUE_WAL);
    if (rng_below(rng, 2))
        sim_workers_finish(&r->workers, QUEUE_WAL);
    assert_true(matches(r->wal, m));
    h->durable_index = etcd_wal_durable_index(r->wal);
    if (etcd_wal_vote_is_durable(r->wal))
        h->durable_term = m->hard.term;
    if (etcd_wal_pending_bytes(r->wal) == 0) {
        assert_int_equal(h->durable_index, m->last);
        h->durable = h->now;
    }
}

static void crash_and_check(struct rig *r, struct history *h)
{
    rig_lose_power(r);
    assert_true(etcd_wal_hard_state(r->wal).term >= h->durable_term);
    if (h->durable_index >= etcd_wal_first_index(r->wal))
        assert_int_equal(etcd_wal_term(r->wal, h->durable_index),
                         h->v[h->now].terms[h->durable_index]);
    for (; !matches(r->wal, &h->v[h->now]); h->now--)
        assert_true(h->now > h->durable);
    h->durable = h->now;
    rig_expect(r, etcd_wal_first_index(r->wal), h->v[h->now].last);
    expect_etcd_to_read(r, &h->v[h->now]);
    h->v[h->now].hard = etcd_wal_hard_state(r->wal);
}

/* Returns false if the run needs fewer disk operations. */
static bool run_with_crash(uint64_t seed, uint64_t operations)
{
    AUTO(rig_fini) struct rig r;
    struct history h = {0};
    struct rng rng;
    rng_seed(&rng, seed);
    rig_init(&r, seed << 16 | operations);
    r.segment_bytes = seed % 2 ? 1024 : 8192;
    assert_int_equal(rig_open_for_writing(&r), RC_OK);
    sim_disk_die_at(r.disk, sim_disk_effects(r.disk) + operations);
    while (h.now < STEPS - 10 && !sim_disk_dead(r.disk))
        step(&r, &rng, &h);
    bool died = sim_disk_dead(r.disk);
    crash_and_check(&r, &h);
    /* These records cover the remains of the torn write. */
    for (int i = 0; i < 10; i++)
        step(&r, &rng, &h);
    crash_and_check(&r, &h);
    return died;
}

static void test_a_power_failure_at_any_operation_keeps_what_was_durable(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seed_count(40); seed++) {
        uint64_t operations = 0;
        while (run_with_crash(seed, operations))
            operations++;
        assert_true(operations > 10);
    }
}

/* ---- Single cases ---- */

static void start(struct rig *r)
{
    rig_init(r, 1);
    assert_int_equal(rig_open_for_writing(r), RC_OK);
}

static void test_what_a_killed_process_wrote_is_synced_before_it_counts(void **state)
{
    AUTO(rig_fini) struct rig r;
    (void)state;
    start(&r);
    for (uint64_t index = 1; index <= 10; index++) {
        rig_append(&r, index, index, 1);
        sim_disk_die_at(r.disk, sim_disk_effects(r.disk) + 1); /* between write and sync */
        rig_run(&r);
        sim_disk_restart(r.disk);
        assert_int_equal(rig_open_for_writing(&r), RC_OK);
        assert_int_equal(etcd_wal_durable_index(r.wal), index);
        rig_lose_power(&r);
        rig_expect(&r, 1, index);
    }
}

static void test_a_full_disk_delays_writes_until_there_is_space(void **state)
{
    AUTO(rig_fini) struct rig r;
    (void)state;
    start(&r);
    sim_disk_set_capacity(r.disk, sim_disk_used(r.disk));
    rig_append(&r, 1, 100, 1);
    assert_int_equal(etcd_wal_sync(r.wal), RC_NO_SPACE);
    assert_non_null(strstr(r.err.text, "free some space"));
    timers_run(&r.timers, NS_PER_S);
    rig_run(&r);
    assert_in_range(etcd_wal_durable_index(r.wal), 1, 99);
    rig_expect(&r, 1, 100);

    sim_disk_set_capacity(r.disk, UINT64_MAX);
    timers_run(&r.timers, 2 * (uint64_t)NS_PER_S);
    rig_run(&r);
    assert_int_equal(etcd_wal_durable_index(r.wal), 100);
    sim_disk_set_capacity(r.disk, 0);
    rig_lose_power(&r);
    rig_expect(&r, 1, 100);
}

static void test_no_space_at_any_operation_is_retried_unless_it_is_a_sync(void **state)
{
    size_t outcomes[RC_COUNT] = {0};
    (void)state;
    for (uint64_t nth = 1; nth <= 18; nth++) {
        AUTO(rig_fini) struct rig r;
        start(&r);
        sim_disk_fail_at(r.disk, sim_disk_effects(r.disk) + nth, RC_NO_SPACE);
        rig_append(&r, 1, 100, 1);
        rig_run(&r);
        outcomes[r.err.rc]++;
        assert_int_equal(etcd_wal_sync(r.wal), r.err.rc == RC_IO ? RC_IO : RC_OK);
        uint64_t durable = etcd_wal_durable_index(r.wal);
        assert_int_equal(durable == 100, r.err.rc != RC_IO);
        rig_lose_power(&r);
        rig_expect(&r, 1, max_u64(durable, etcd_wal_last_index(r.wal)));
    }
    assert_true(outcomes[RC_IO] > 0 && outcomes[RC_NO_SPACE] > 0);
}

static void test_a_commit_index_costs_one_write_and_no_sync(void **state)
{
    AUTO(rig_fini) struct rig r;
    (void)state;
    start(&r);
    etcd_wal_set_hard_state(r.wal, (struct raftpb_hard_state){.term = 1});
    rig_append(&r, 1, 3, 1);
    rig_run(&r);
    uint64_t effects = sim_disk_effects(r.disk);
    etcd_wal_set_hard_state(r.wal, (struct raftpb_hard_state){.term = 1, .commit = 3});
    rig_run(&r);
    assert_int_equal(sim_disk_effects(r.disk), effects + 1);
    assert_int_equal(etcd_wal_sync(r.wal), RC_OK);
    rig_lose_power(&r);
    assert_int_equal(etcd_wal_hard_state(r.wal).commit, 3);
}

static void test_only_new_entries_stay_in_memory_and_old_ones_are_verified(void **state)
{
    AUTO(rig_fini) struct rig r;
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_entry e;
    (void)state;
    start(&r);
    rig_append(&r, 1, 3, 1);
    rig_run(&r);
    r.segment_bytes = 1 << 20;
    assert_int_equal(rig_open_for_writing(&r), RC_OK);
    rig_expect(&r, 1, 3); /* reads ahead, up to where the next entries will be */
    rig_append(&r, 4, 25000, 1);
    rig_run(&r);
    rig_expect(&r, 1, 25000);

    sim_disk_poke(r.disk, RIG_FIRST, etcd_log_slot(r.wal, 4)->position + 100, SLICE_LIT("x"));
    assert_int_equal(etcd_wal_entry(r.wal, 4, &arena, &e), RC_CORRUPT);
    assert_non_null(strstr(r.err.text, "cannot read entry 4 from " RIG_FIRST));
    sim_disk_die_at(r.disk, 0);
    assert_int_equal(etcd_wal_entry(r.wal, 24000, &arena, &e), RC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_power_failure_at_any_operation_keeps_what_was_durable),
        cmocka_unit_test(test_what_a_killed_process_wrote_is_synced_before_it_counts),
        cmocka_unit_test(test_a_full_disk_delays_writes_until_there_is_space),
        cmocka_unit_test(test_no_space_at_any_operation_is_retried_unless_it_is_a_sync),
        cmocka_unit_test(test_a_commit_index_costs_one_write_and_no_sync),
        cmocka_unit_test(test_only_new_entries_stay_in_memory_and_old_ones_are_verified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
