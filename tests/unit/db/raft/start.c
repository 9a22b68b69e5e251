/* A log that does not fit the data beside it is refused with a sentence, and so is one that this
 * version cannot read. A start that fails leaves nothing behind that the next one would trip
 * over. */
#include "db/raft/consensus.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct lab lab;

static struct lab *opened(void)
{
    lab_init(&lab);
    lab_started(&lab);
    lab_run(&lab);
    return &lab;
}

static void expect_refused_as(struct lab *l, enum rc rc, const char *a, const char *b)
{
    assert_int_equal(lab_start(l), rc);
    if (!strstr(l->err.text, a) || !strstr(l->err.text, b))
        fail_msg("%s", l->err.text);
    assert_int_equal(l->seen_n, 0);
    lab_fini(l);
}

static void expect_refusal(struct lab *l, const char *a, const char *b)
{
    expect_refused_as(l, RC_CORRUPT, a, b);
}

static void a_missing_log_is_refused(void **state)
{
    (void)state;
    lab_init(&lab);
    lab_members(&lab, 1, 77, 3);
    expect_refusal(&lab, "log (WAL) is missing", "entries up to 77");
}

static void a_log_older_than_the_data_is_refused(void **state)
{
    (void)state;
    struct lab *l = opened();
    uint64_t end = consensus_applied(l->consensus);
    lab_stop(l);
    lab_members(l, 1, end + 5, 3);
    char sentence[64];
    snprintf(sentence, sizeof(sentence), "the WAL ends at entry %llu", (unsigned long long)end);
    expect_refusal(l, sentence, "older than the database");
}

static void a_gap_between_data_and_log_is_refused(void **state)
{
    (void)state;
    struct lab *l = opened();
    char text[600];
    memset(text, 'x', sizeof(text) - 1);
    text[sizeof(text) - 1] = '\0';
    for (int i = 0; i < 100; i++) {
        lab_propose(l, text, l);
        lab_run(l);
    }
    lab_snapshot(l);
    consensus_trim(l->consensus, l->snap.index, 0);
    wal_set_lean(l->wal, true); /* remove the segments without pauses */
    lab_run(l);
    assert_true(wal_first_index(l->wal) > 20);
    lab_stop(l);
    lab_members(l, 1, 10, 2); /* storage of long ago */
    expect_refusal(l, "the WAL begins at entry", "the database ends at entry 10");
}

/* … and one that holds requests already is of what was there before. */
static void restored_state_takes_no_other_log(void **state)
{
    (void)state;
    struct lab *l = &lab;
    lab_init(l);
    lab_started(l);
    lab_stop(l);
    l->snap.restored = true;
    lab_started(l); /* it had only begun, and begins anew */
    assert_int_equal(wal_term(l->wal, 1), 2);
    lab_propose(l, "of others", NULL);
    lab_run(l);
    lab_stop(l);
    expect_refused_as(l, RC_FOREIGN, "restored from a snapshot", "move the WAL away");
}

/* What was restored is in storage alone: a log that began on it does not make it again. */
static void a_log_that_began_on_restored_state_needs_it(void **state)
{
    (void)state;
    struct lab *l = &lab;
    lab_init(l);
    l->snap.restored = true;
    lab_started(l);
    lab_stop(l);
    lab_started(l);
    lab_stop(l);
    l->snap.restored = false;
    expect_refusal(l, "continues from a restored snapshot", "put it back");
}

/* So who joins is given the state, and never just the log. */
static void who_joins_after_a_restore_needs_the_state(void **state)
{
    (void)state;
    struct lab *l = &lab;
    struct lab_talk t;
    lab_init(l);
    l->snap.restored = true;
    for (int life = 0; life < 2; life++) {
        const struct consensus_member both[] = {{LAB_MEMBER, false}, {LAB_MEMBER + 1, true}};
        struct raft_message m = {.type = RAFT_APPEND_ENTRIES_RESULT};
        lab_started(l);
        lab_snapshot(l);
        l->snap.restored = false;
        consensus_set_members(l->consensus, both, 2);
        lab_run(l);
        consensus_connected(l->consensus, LAB_MEMBER + 1, true);
        lab_pass_ms(l, 2 * CONSENSUS_HEARTBEAT_MS);
        m.append_entries_result = (struct raft_append_entries_result){
            .term = consensus_term(l->consensus), .rejected = wal_next_index(l->wal) - 1};
        lab_receive(l, 1, &m); /* it has nothing */
        lab_pass_ms(l, 2 * CONSENSUS_HEARTBEAT_MS);
        lab_hear(l, 1, SIZE_MAX / 2, &t);
        size_t offered = 0;
        for (size_t i = 0; i < t.n; i++)
            offered += t.v[i].kind == MESSAGE_SNAPSHOT;
        assert_true(offered > 0);
        assert_int_equal(t.entries, 0);
        lab_forget(&t);
        lab_stop(l);
    }
    lab_fini(l);
}

static void a_configuration_that_cannot_be_read_is_refused(void **state)
{
    (void)state;
    struct lab *l = opened();
    lab_snapshot(l);
    lab_stop(l);
    l->snap.conf = SLICE_LIT("garbage");
    expect_refusal(l, "the membership configuration", "restore a snapshot");
}

/* The core would free what the entry points to, and the log's tail with it. */
static void an_entry_of_a_later_version_is_refused(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct wal_entry later = {wal_next_index(l->wal), consensus_term(l->consensus), WAL_CHANGE,
                              SLICE_LIT("\x02 of a later version")};
    wal_append(l->wal, &later, 1);
    assert_int_equal(wal_sync(l->wal), RC_OK);
    lab_stop(l);
    expect_refused_as(l, RC_VERSION, "configuration that this moat cannot read",
                      "start the version");
}

/* Whichever write of the first start fails: it is said, and nothing was applied that is not there
 * when the disk works again. */
static void a_start_that_cannot_write_says_so(void **state)
{
    (void)state;
    uint64_t effects = 0;
    for (uint64_t at = 1; effects == 0 || at <= effects; at++) {
        struct lab *l = &lab;
        lab_init(l);
        sim_disk_fail_at(l->disk, at, RC_IO);
        enum rc rc = lab_start(l);
        if (rc == RC_OK) {
            effects = at;
            assert_true(consensus_is_leader(l->consensus));
        } else {
            assert_int_equal(rc, RC_IO);
            assert_true(l->err.text[0] != '\0');
            assert_int_equal(l->seen_n, 0);
            lab_power_loss(l);
            lab_started(l);
            assert_true(consensus_is_leader(l->consensus));
        }
        lab_fini(l);
    }
    assert_true(effects > 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_log_is_refused),
        cmocka_unit_test(a_log_older_than_the_data_is_refused),
        cmocka_unit_test(a_gap_between_data_and_log_is_refused),
        cmocka_unit_test(restored_state_takes_no_other_log),
        cmocka_unit_test(a_log_that_began_on_restored_state_needs_it),
        cmocka_unit_test(who_joins_after_a_restore_needs_the_state),
        cmocka_unit_test(a_configuration_that_cannot_be_read_is_refused),
        cmocka_unit_test(an_entry_of_a_later_version_is_refused),
        cmocka_unit_test(a_start_that_cannot_write_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
