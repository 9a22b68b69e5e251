/* The log is limited in bytes, except for the followers that are worth waiting for. */
#include "db/member/conflict.h"
#include "db/member/inner.h"
#include "db/raft/driver.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define VALUE_BYTES 7000u /* three writes fill a segment */
#define LIMIT_BYTES (256u << 10)
#define LIMIT_PUTS  (LIMIT_BYTES / VALUE_BYTES)
#define LAGGING     2u
#define PERIOD_MS   2000u

static struct group group;

static struct member *open_group(struct group *g)
{
    group_open(g);
    group_lead(g, 0);
    for (size_t i = 0; i < GROUP_N; i++) {
        struct member_options *opt = &g->m[i].node.member->opt;
        opt->trim_step = MEMBER_LOG_STEP;
        opt->trailing = 5000;
        opt->log_bytes = LIMIT_BYTES;
    }
    return g->m[0].node.member;
}

/* The requests delete nothing, so the database stays small. */
static void write_entries(struct group *g, unsigned count)
{
    static const uint8_t key[VALUE_BYTES] = {1};
    const struct pb_delete_range_request r = {.key = slice_of(key, sizeof(key))};
    for (unsigned i = 0; i < count; i++) {
        struct asker a;
        assert_true(
            lab_ask(&g->m[0], &a, RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request, &r));
        while (a.told == 0)
            group_pass_ms(g, 20);
        assert_int_equal(a.error, ETCD_OK);
    }
}

static bool can_serve_lagging(const struct member *leader)
{
    uint64_t match = consensus_match(leader->consensus, GROUP_FIRST + LAGGING);
    return wal_first_index(leader->wal) <= match && leader->consensus->raft.trail.offset < match;
}

static void hold_for_lagging(struct member *leader)
{
    member_keep_log(leader, GROUP_FIRST + LAGGING, PERIOD_MS * (uint64_t)NS_PER_MS);
}

static void test_every_member_trims_by_size_unless_entries_were_promised(void **state)
{
    (void)state;
    struct group *g = &group;
    open_group(g);
    g->m[1].node.member->opt.keeps_trailing = true;
    write_entries(g, 4 * LIMIT_PUTS);
    assert_in_range(wal_disk_bytes(g->m[0].node.member->wal), LIMIT_BYTES, 2 * LIMIT_BYTES);
    assert_int_equal(wal_first_index(g->m[1].node.member->wal), 1);
    assert_in_range(wal_disk_bytes(g->m[2].node.member->wal), LIMIT_BYTES, 2 * LIMIT_BYTES);
    group_close(g);
}

static void test_a_connected_follower_may_lag_by_twice_the_limit(void **state)
{
    (void)state;
    struct group *g = &group;
    const struct member *leader = open_group(g);
    g->silent[LAGGING][0] = true;
    write_entries(g, LIMIT_PUTS + LIMIT_PUTS / 8);
    assert_true(wal_index_beyond(leader->wal, LIMIT_BYTES) > 0);
    assert_true(can_serve_lagging(leader));
    g->silent[0][LAGGING] = true;
    write_entries(g, 2 * LIMIT_PUTS);
    assert_false(can_serve_lagging(leader));
    group_close(g);
}

static void test_a_hold_ends_when_the_follower_has_caught_up(void **state)
{
    (void)state;
    struct group *g = &group;
    struct member *leader = open_group(g);
    group_connect(g, LAGGING, false);
    for (int i = 0; i < 4; i++) {
        hold_for_lagging(leader);
        write_entries(g, LIMIT_PUTS);
    }
    assert_true(can_serve_lagging(leader));
    hold_for_lagging(leader);
    group_connect(g, LAGGING, true);
    group_pass_ms(g, PERIOD_MS / 4);
    assert_int_equal(leader->hold_n, 0);
    write_entries(g, 10);
    assert_int_equal(wal_index_beyond(leader->wal, 2 * LIMIT_BYTES), 0);
    group_close(g);
}

static void test_a_hold_lasts_until_the_follower_stops_gaining(void **state)
{
    (void)state;
    struct group *g = &group;
    struct member *leader = open_group(g);
    write_entries(g, 1);
    group_connect(g, LAGGING, false);
    write_entries(g, 10);
    hold_for_lagging(leader);
    leader->holds[0].match--; /* as if the follower had confirmed an entry since its snapshot */
    write_entries(g, 3 * PERIOD_MS / 2 / 20);
    assert_true(can_serve_lagging(leader));
    write_entries(g, PERIOD_MS / 20);
    assert_false(can_serve_lagging(leader));
    group_close(g);
}

static void test_a_hold_survives_leader_changes_until_the_follower_has_caught_up(void **state)
{
    (void)state;
    struct group *g = &group;
    open_group(g);
    g->protocol = MEMBER_PROTOCOL_LINEAGE;
    write_entries(g, 1);
    group_connect(g, LAGGING, false);
    uint64_t needed = state_applied(g->m[LAGGING].node.state);
    for (size_t i = 0; i < LAGGING; i++)
        member_keep_log(g->m[i].node.member, GROUP_FIRST + LAGGING, 1000 * (uint64_t)NS_PER_S);
    write_entries(g, 4 * LIMIT_PUTS);
    group_lead(g, 1);
    group_pass_ms(g, PERIOD_MS);
    for (size_t i = 0; i < LAGGING; i++)
        assert_true(wal_first_index(g->m[i].node.member->wal) <= needed);
    group_connect(g, LAGGING, true);
    for (unsigned ms = 0; ms < 2 * PERIOD_MS; ms += 100)
        group_pass_ms(g, 100);
    for (size_t i = 0; i < LAGGING; i++)
        assert_int_equal(g->m[i].node.member->hold_n, 0);
    group_close(g);
}

/* Otherwise a start could not notice that the segment is missing. */
static void test_an_entry_of_a_new_segment_is_stored_at_once(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    struct member *m = l.node.member;
    m->opt.trim_step = MEMBER_LOG_STEP;
    while (wal_index_beyond(m->wal, 0) == 0) {
        assert_true(lab_put(&l, &a, "k", 1000));
        lab_run(&l);
    }
    uint64_t first = wal_index_beyond(m->wal, 0) + 1;
    assert_true(state_flushed(m->state) >= first);
    for (unsigned ms = 0; ms <= STATE_FLUSH_MS; ms += STATE_FLUSH_MS / 2) {
        assert_true(lab_put(&l, &a, "k", 1)); /* steady writes usually delay a commit */
        lab_pass_ms(&l, STATE_FLUSH_MS / 2);
        lab_run(&l);
    }
    assert_true(member_durable_index(m) >= first);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_member_trims_by_size_unless_entries_were_promised),
        cmocka_unit_test(test_a_connected_follower_may_lag_by_twice_the_limit),
        cmocka_unit_test(test_a_hold_ends_when_the_follower_has_caught_up),
        cmocka_unit_test(test_a_hold_lasts_until_the_follower_stops_gaining),
        cmocka_unit_test(test_a_hold_survives_leader_changes_until_the_follower_has_caught_up),
        cmocka_unit_test(test_an_entry_of_a_new_segment_is_stored_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
