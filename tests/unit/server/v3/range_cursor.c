/* Whoever keeps reading gets all of a large answer, and no compaction waits for him; who stops
 * holds nothing for long. */
#include "server/v3/range_cursor.h"

#include "db/mvcc/range.h"
#include "lab.h"
#include "server/v3/inner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS   200u
#define VALUE  2000u
#define WINDOW 1000

static struct pb_range_request everything = {.key = SLICE_INIT("\0"),
                                             .range_end = SLICE_INIT("\0")};

/* More than is answered at once, to a client that takes WINDOW bytes of an answer. */
static void open_filled(struct lab *l)
{
    char value[VALUE + 1];
    memset(value, 'v', VALUE);
    value[VALUE] = '\0';
    lab_open(l, &(struct lab_options){.stream_window = WINDOW});
    for (unsigned i = 0; i < KEYS; i++) {
        char key[8];
        snprintf(key, sizeof(key), "k%03u", i);
        assert_int_equal(lab_put(l, key, value)->grpc_status, 0);
    }
}

static size_t pins(struct lab *l)
{
    struct kv_stats stats;
    kv_stats(state_kv(l->state), &stats);
    return stats.pins;
}

/* Change a lot, and forget what was before. */
static void ask_to_compact(struct lab *l)
{
    for (unsigned i = 0; i < KEYS; i += 10) {
        char key[8];
        snprintf(key, sizeof(key), "k%03u", i);
        lab_put(l, key, "later");
    }
    const struct pb_compaction_request r = {.revision = kv_revision(state_kv(l->state))};
    lab_call(l, "/etcdserverpb.KV/Compact", &wire_compaction_request, &r);
}

/* … and wait for as long as a sweep may have to. */
static void compact(struct lab *l)
{
    ask_to_compact(l);
    for (unsigned ms = 0; ms < 2 * RANGE_CURSOR_POLL_MS + 200; ms += 100)
        lab_pass_ms(l, 100);
}

static bool is_swept(struct lab *l)
{
    return state_swept(l->state, kv_compacted(state_kv(l->state)));
}

static void read_on(struct lab *l, struct caller_reply *r, int32_t bytes)
{
    for (unsigned i = 0; i < 2000 && !r->ended && !r->reset; i++) {
        lab_allow(l, r, bytes);
        lab_run(l);
    }
}

static void is_whole(struct lab *l, const struct caller_reply *r)
{
    struct pb_range_response out;
    assert_true(r->ended && !r->reset);
    lab_response(l, r, &wire_range_response, &out);
    assert_int_equal(out.kvs_n, KEYS);
    assert_int_equal(out.count, KEYS);
    for (size_t i = 0; i < KEYS; i++)
        assert_int_equal(out.kvs[i].value.n, VALUE); /* as of its revision */
}

static void a_sweep_waits_for_no_range(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    uint64_t before = l.budget.used;
    struct caller_reply *r = lab_range(&l, &everything);
    lab_allow(&l, r, 5000);
    compact(&l);
    assert_true(is_swept(&l));
    assert_int_equal(pins(&l), 0);
    assert_true(l.budget.used > before + KEYS * VALUE / 2); /* in memory, and counted */
    compact(&l);                                            /* and once more */
    assert_true(is_swept(&l));
    read_on(&l, r, 5000);
    is_whole(&l, r);
    assert_true(l.budget.used <= before + 64);
    lab_close(&l);
}

static void what_memory_has_no_room_for_waits_in_a_file(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    l.api->cursors.spools.memory_max = 0;
    struct caller_reply *r = lab_range(&l, &everything);
    lab_pass_ms(&l, 1);
    uint64_t before = l.budget.used;
    compact(&l);
    assert_true(is_swept(&l));
    assert_true(l.budget.used < before + 1000);
    assert_true(l.api->cursors.spools.filed > KEYS * VALUE / 2);
    read_on(&l, r, 5000);
    is_whole(&l, r);
    lab_close(&l);
}

static void a_busy_disk_sets_the_pace(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    l.api->cursors.spools.memory_max = 0;
    l.api->cursors.spools.writing += SPOOL_WRITING_MAX; /* as if others wrote */
    struct caller_reply *r = lab_range(&l, &everything);
    compact(&l);
    assert_int_equal(pins(&l), 1);
    l.api->cursors.spools.writing -= SPOOL_WRITING_MAX;
    lab_pass_ms(&l, 2);
    assert_int_equal(pins(&l), 0);
    read_on(&l, r, 5000);
    is_whole(&l, r);
    lab_close(&l);
}

static void who_reads_fast_needs_nothing_set_aside(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    lab_pass_ms(&l, 100);
    struct caller_reply *r = lab_range(&l, &everything);
    ask_to_compact(&l);
    lab_pass_ms(&l, RANGE_CURSOR_POLL_MS - 100);
    assert_false(is_swept(&l));
    read_on(&l, r, 100000);
    is_whole(&l, r);
    lab_pass_ms(&l, 200);
    assert_true(is_swept(&l));
    assert_int_equal(l.api->cursors.spools.made, 0);
    lab_close(&l);
}

static void a_full_disk_ends_the_reader_not_the_sweep(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    l.api->cursors.spools.memory_max = 0;
    l.api->cursors.spools.path = "/no/such/directory";
    struct caller_reply *r = lab_range(&l, &everything);
    compact(&l);
    assert_true(is_swept(&l));
    read_on(&l, r, 5000);
    assert_true(r->reset && !r->ended);
    lab_close(&l);
}

/* A byte every few minutes is reading, too. */
static void only_who_stops_is_let_go_of(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    struct caller_reply *slow = lab_range(&l, &everything);
    struct caller_reply *dead = lab_range(&l, &everything);
    compact(&l);
    struct caller_reply *late = lab_range(&l, &everything); /* its revision is held */
    assert_int_equal(pins(&l), 1);
    for (unsigned ms = 0; ms < RANGE_CURSOR_IDLE_MS; ms += RANGE_CURSOR_IDLE_MS / 10) {
        assert_false(dead->reset || late->reset);
        lab_allow(&l, slow, 1);
        lab_pass_ms(&l, RANGE_CURSOR_IDLE_MS / 10);
    }
    lab_pass_ms(&l, RANGE_CURSOR_POLL_MS);
    assert_true(dead->reset && late->reset);
    assert_int_equal(pins(&l), 0);
    read_on(&l, slow, 5000);
    is_whole(&l, slow);
    lab_close(&l);
}

static void who_stopped_gives_way(void **state)
{
    (void)state;
    struct lab l;
    open_filled(&l);
    struct caller_reply *dead = lab_range(&l, &everything);
    l.api->lazy_ranges += API_LAZY_RANGES_MAX - 1; /* as if so many more were open */
    lab_pass_ms(&l, 1);
    lab_pass_ms(&l, RANGE_CURSOR_EVICT_MS - 1);
    caller_refused(lab_range(&l, &everything), GRPC_RESOURCE_EXHAUSTED,
                   "etcdserver: too many requests");
    assert_false(dead->reset);
    lab_pass_ms(&l, 1);
    struct caller_reply *r = lab_range(&l, &everything);
    assert_true(dead->reset);
    read_on(&l, r, 5000);
    is_whole(&l, r);
    l.api->lazy_ranges -= API_LAZY_RANGES_MAX - 1;
    lab_close(&l);
}

static void what_a_sorted_answer_keeps_is_counted(void **state)
{
    (void)state;
    struct lab l;
    struct pb_range_request sorted = everything;
    sorted.sort_target = PB_SORT_TARGET_VERSION;
    sorted.sort_order = PB_SORT_ORDER_DESCEND;
    open_filled(&l);
    lab_range(&l, &everything);
    uint64_t plain = l.budget.used;
    lab_range(&l, &sorted);
    uint64_t first = l.budget.used;
    assert_true(first - plain >= KEYS * sizeof(struct range_row));
    l.budget.max = first + KEYS * sizeof(struct range_row);
    caller_refused(lab_range(&l, &sorted), GRPC_RESOURCE_EXHAUSTED,
                   "etcdserver: too many requests");
    assert_int_equal(pins(&l), 2);
    l.budget.max = UINT64_MAX;
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sweep_waits_for_no_range),
        cmocka_unit_test(what_memory_has_no_room_for_waits_in_a_file),
        cmocka_unit_test(a_busy_disk_sets_the_pace),
        cmocka_unit_test(who_reads_fast_needs_nothing_set_aside),
        cmocka_unit_test(a_full_disk_ends_the_reader_not_the_sweep),
        cmocka_unit_test(only_who_stops_is_let_go_of),
        cmocka_unit_test(who_stopped_gives_way),
        cmocka_unit_test(what_a_sorted_answer_keeps_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
