/* The expected bytes follow raftpb/raft.proto. */
#include "switch/raftpb/raftpb.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* A snapshot message with every field, one entry, two voters and a learner. */
#define FULL                                                                                       \
    "\x08\x07\x10\x01\x18\x02\x20\x03\x28\x04\x30\x85\x01"                                         \
    "\x3a\x09\x08\x01\x10\x06\x18\x07\x22\x01x\x40\x08"                                            \
    "\x4a\x14\x0a\x02{}\x12\x0e\x0a\x08\x08\x01\x08\x02\x10\x03\x28\x00\x10\x09\x18\x0a"           \
    "\x50\x01\x58\x0b\x62\x01y"

static enum rc decode(struct slice in)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message m;
    return raftpb_message_decode(in, &arena, &m);
}

static void test_every_field_of_a_message_is_kept(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf out = {0};
    struct raftpb_message m;
    assert_int_equal(raftpb_message_decode(SLICE_LIT(FULL "\x68\x01"), &arena, &m), RC_OK);
    assert_true(m.type == RAFTPB_SNAP && m.to == 1 && m.from == 2 && m.term == 3);
    assert_true(m.log_term == 4 && m.index == 133 && m.commit == 8 && m.reject_hint == 11);
    assert_true(m.entry_n == 1 && m.entries[0].term == 6 && m.entries[0].index == 7);
    assert_true(m.snapshot->index == 9 && m.snapshot->term == 10);
    assert_true(m.snapshot->conf.voter_n == 2 && m.snapshot->conf.learners[0] == 3);
    raftpb_message_encode(&m, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT(FULL)));
}

static void test_zero_values_are_written(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    struct raftpb_hard_state h;
    struct raftpb_conf_change c;
    raftpb_hard_state_encode(&(struct raftpb_hard_state){.term = 2, .commit = 3}, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT("\x08\x02\x10\x00\x18\x03")));
    assert_int_equal(raftpb_hard_state_decode(buf_slice(&out), &h), RC_OK);
    assert_true(h.term == 2 && h.vote == 0 && h.commit == 3);
    buf_clear(&out);
    raftpb_conf_change_encode(&(struct raftpb_conf_change){.id = 4, .node_id = 5}, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT("\x08\x04\x10\x00\x18\x05")));
    assert_int_equal(raftpb_conf_change_decode(buf_slice(&out), &c), RC_OK);
    assert_true(c.id == 4 && c.type == RAFTPB_ADD_NODE && c.node_id == 5);
}

static void test_the_empty_snapshot_of_older_releases_is_ignored(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message m;
    assert_int_equal(raftpb_message_decode(SLICE_LIT("\x08\x08\x4a\x02\x12\x00"), &arena, &m),
                     RC_OK);
    assert_null(m.snapshot);
}

static void
test_a_truncated_message_is_valid_only_between_the_fields_after_its_snapshot(void **state)
{
    (void)state;
    size_t n = sizeof(FULL) - 1;
    for (size_t cut = 1; cut < n; cut++)
        assert_int_equal(decode(slice_of(FULL, n - cut)),
                         cut == 3 || cut == 5 || cut == 7 ? RC_OK : RC_MALFORMED);
}

static void test_unknown_types_and_joint_configurations_are_malformed(void **state)
{
    (void)state;
    struct raftpb_conf_state conf;
    struct raftpb_conf_change change;
    assert_int_equal(decode(SLICE_LIT("\x3a\x02\x08\x03")), RC_MALFORMED);
    assert_int_equal(raftpb_conf_change_decode(SLICE_LIT("\x10\x04"), &change), RC_MALFORMED);
    assert_int_equal(raftpb_conf_state_decode(SLICE_LIT("\x08\x01\x18\x02"), &conf), RC_MALFORMED);
}

static void test_members_and_entries_are_limited(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf in = {0};
    struct raftpb_conf_state conf;
    for (size_t i = 0; i <= RAFTPB_MEMBERS_MAX; i++)
        buf_append(&in, "\x08\x01", 2);
    assert_int_equal(raftpb_conf_state_decode(slice_of(in.p, in.n - 2), &conf), RC_OK);
    assert_int_equal(raftpb_conf_state_decode(buf_slice(&in), &conf), RC_LIMIT);
    buf_clear(&in);
    for (size_t i = 0; i <= RAFTPB_ENTRIES_MAX; i++)
        buf_append(&in, "\x3a\x00", 2);
    assert_int_equal(decode(slice_of(in.p, in.n - 2)), RC_OK);
    assert_int_equal(decode(buf_slice(&in)), RC_LIMIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_field_of_a_message_is_kept),
        cmocka_unit_test(test_zero_values_are_written),
        cmocka_unit_test(test_the_empty_snapshot_of_older_releases_is_ignored),
        cmocka_unit_test(
            test_a_truncated_message_is_valid_only_between_the_fields_after_its_snapshot),
        cmocka_unit_test(test_unknown_types_and_joint_configurations_are_malformed),
        cmocka_unit_test(test_members_and_entries_are_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
