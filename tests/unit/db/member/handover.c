/* When a leader with a hung WAL hands over, both with and without reports from its peers. */
#include "db/member/monitor.h"
#include "group.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define STEP_MS    20u
#define TIMEOUT_MS ((uint64_t)CONSENSUS_ELECTION_MS)

static struct group g;
static struct asker writer;
static unsigned protocols[] = {2, MEMBER_PROTOCOL_LEASES};

/* Member 0 leads, and begins a write that it cannot finish. Only the first `fast` followers can. */
static void begin_stuck_write(const unsigned *protocol, size_t fast)
{
    group_found(&g, NULL);
    g.protocol = *protocol;
    for (size_t i = 0; i < GROUP_N; i++)
        group_connect(&g, i, true);
    group_lead(&g, 0);
    group_pass_ms(&g, 2 * TIMEOUT_MS);
    for (size_t i = 0; i < GROUP_N; i++)
        g.m[i].wal_hangs = i == 0 || i > fast;
    writer = (struct asker){0};
    assert_true(lab_put(&g.m[0], &writer, "k", 1));
    group_run(&g);
}

/* Returns 0 if the leader stays for limit_ms. */
static uint64_t ms_until_transfer(uint64_t limit_ms)
{
    const struct consensus *q = g.m[0].node.consensus;
    for (uint64_t ms = STEP_MS; ms <= limit_ms; ms += STEP_MS) {
        group_pass_ms(&g, STEP_MS);
        if (!consensus_is_leader(q) || consensus_transferee(q) != 0)
            return ms;
    }
    return 0;
}

static void finish(void)
{
    for (size_t i = 0; i < GROUP_N; i++)
        g.m[i].wal_hangs = false;
    group_run(&g);
    group_close(&g);
}

static void a_leader_whose_disk_hangs_hands_over(void **state)
{
    begin_stuck_write(*state, 2);
    assert_int_equal(ms_until_transfer(TIMEOUT_MS), 0);
    assert_true(writer.told == 1 && writer.error == ETCD_OK); /* so no client notices the stall */
    assert_in_range(ms_until_transfer(3 * TIMEOUT_MS), 2 * TIMEOUT_MS, 3 * TIMEOUT_MS);
    group_pass_ms(&g, 200);
    assert_int_equal(member_last_move(g.m[0].node.member).reason, MOVE_DISK_HUNG);
    assert_int_equal(member_move_count(g.m[0].node.member, MOVE_DISK_HUNG), 1);
    finish();
}

/* A change of the permissions is never applied before it is on this member's disk. */
static void a_leader_hands_over_soon_if_its_disk_keeps_clients_waiting(void **state)
{
    struct asker admin;
    const struct pb_auth_role_add_request role = {.name = SLICE_LIT("reader")};
    begin_stuck_write(*state, 2);
    assert_true(
        lab_ask(&g.m[0], &admin, RAFT_REQUEST_AUTH_ROLE_ADD, &wire_auth_role_add_request, &role));
    assert_in_range(ms_until_transfer(TIMEOUT_MS), TIMEOUT_MS / 2, TIMEOUT_MS);
    finish();
}

static void a_leader_stays_while_the_other_disks_are_as_slow(void **state)
{
    begin_stuck_write(*state, 0);
    assert_int_equal(ms_until_transfer(2 * TIMEOUT_MS), 0);
    g.m[1].wal_hangs = false;
    assert_int_equal(ms_until_transfer(2 * TIMEOUT_MS), 0);
    assert_int_equal(writer.told, 0);
    g.m[2].wal_hangs = false; /* the leader's disk may finish a little later than the others */
    assert_int_equal(ms_until_transfer(TIMEOUT_MS / 2), 0);
    g.m[0].wal_hangs = false;
    assert_int_equal(ms_until_transfer(2 * TIMEOUT_MS), 0);
    finish();
}

static void a_leader_stays_if_the_quorum_of_its_successor_needs_a_hung_disk(void **state)
{
    (void)state;
    begin_stuck_write(&protocols[1], 1);
    assert_int_equal(ms_until_transfer(8 * TIMEOUT_MS), 0);
    finish();
}

/* Without reports, a follower with a hung disk looks like one that needs old entries. */
static void a_leader_does_not_wait_for_a_lagging_follower_forever(void **state)
{
    (void)state;
    begin_stuck_write(&protocols[0], 1);
    assert_in_range(ms_until_transfer(6 * TIMEOUT_MS), 5 * TIMEOUT_MS, 6 * TIMEOUT_MS);
    g.m[2].wal_hangs = false;
    group_run(&g);
    assert_true(consensus_is_leader(g.m[1].node.consensus));
    finish();
}

static void a_leader_stays_if_all_disks_hang(void **state)
{
    begin_stuck_write(*state, 0);
    assert_int_equal(ms_until_transfer(8 * TIMEOUT_MS), 0);
    finish();
}

static void a_leader_stays_if_the_others_lack_a_quorum(void **state)
{
    for (size_t fast = 1; fast <= 2; fast++) {
        begin_stuck_write(*state, fast);
        group_connect(&g, 2, false);
        assert_int_equal(ms_until_transfer(8 * TIMEOUT_MS), 0);
        finish();
    }
}

#define WITH_BOTH(f)                                                                               \
    {#f "_without_reports", f, NULL, NULL, &protocols[0]},                                         \
        cmocka_unit_test_prestate(f, &protocols[1])

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BOTH(a_leader_whose_disk_hangs_hands_over),
        WITH_BOTH(a_leader_stays_while_the_other_disks_are_as_slow),
        WITH_BOTH(a_leader_hands_over_soon_if_its_disk_keeps_clients_waiting),
        cmocka_unit_test(a_leader_stays_if_the_quorum_of_its_successor_needs_a_hung_disk),
        cmocka_unit_test(a_leader_does_not_wait_for_a_lagging_follower_forever),
        WITH_BOTH(a_leader_stays_if_all_disks_hang),
        WITH_BOTH(a_leader_stays_if_the_others_lack_a_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
