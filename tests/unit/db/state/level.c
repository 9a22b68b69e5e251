/* The cluster level only rises, survives a restart, and keeps newer entries from taking effect. */
#include "db/state/level.h"

#include "db/state/entry.h"
#include "db/state/meta.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct buf entry_of(uint32_t field, unsigned level, uint64_t mark)
{
    struct buf body = {0};
    struct buf entry = {0};
    level_raise_encode(&(struct level_raise){level, mark}, &body);
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, field, buf_slice(&body));
    buf_fini(&body);
    return entry;
}

static enum etcd_error apply(struct lab *l, uint32_t field, unsigned level, uint64_t mark)
{
    struct buf entry = entry_of(field, level, mark);
    struct state_reply reply = {0};
    assert_true(state_apply(l->state, ++l->index, LAB_TERM, buf_slice(&entry), &reply));
    buf_fini(&entry);
    return reply.error;
}

static void flush(struct lab *l)
{
    lab_pass_ms(l, STATE_FLUSH_MS);
    lab_turns(l);
}

static void the_first_raise_and_its_mark_survive_a_restart(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    assert_int_equal(lab_put(&l, "k", "v"), ETCD_OK);
    assert_int_equal(state_level(l.state), 3);
    assert_int_equal(state_level_mark(l.state).mark, 0);
    assert_int_equal(apply(&l, RAFT_REQUEST_LEVEL_RAISE, 4, 77), ETCD_OK);
    uint64_t index = l.index;
    assert_int_equal(apply(&l, RAFT_REQUEST_LEVEL_RAISE, 4, 78), ETCD_OK);
    flush(&l);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_int_equal(state_level(l.state), 4);
    assert_int_equal(state_level_mark(l.state).mark, 77);
    assert_int_equal(state_level_mark(l.state).index, index);
    lab_close(&l);
}

static bool next_row_is_plain(struct lab *l)
{
    uint8_t key[REVISION_TOMBSTONE_LEN];
    struct slice stored;
    struct scanned_row row;
    assert_int_equal(lab_put(l, "k", "v"), ETCD_OK);
    flush(l);
    struct row_scan scan = {.storage = l->storage, .next.main = kv_revision(state_kv(l->state))};
    revision_key_store(key, scan.next, false);
    struct slice at = slice_of(key, REVISION_KEY_LEN);
    assert_int_equal(storage_get(l->storage, TABLE_KEY, at, &stored), RC_OK);
    assert_int_equal(row_scan_next(&scan, at, stored, &row), RC_OK);
    return row.plain;
}

static void checksums_cover_revisions_from_level_5(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    for (unsigned level = LEVEL_4; level <= LEVEL_5; level++) {
        assert_int_equal(apply(&l, RAFT_REQUEST_LEVEL_RAISE, level, 1), ETCD_OK);
        assert_int_equal(next_row_is_plain(&l), level < LEVEL_5);
        assert_int_equal(lab_restart(&l), RC_OK);
        assert_int_equal(next_row_is_plain(&l), level < LEVEL_5);
    }
    lab_close(&l);
}

static void an_entry_above_the_level_is_not_applied(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    assert_int_equal(apply(&l, RAFT_REQUEST_DOWNGRADE_VERSION_TEST, 0, 0), ETCD_NOT_CAPABLE);
    assert_int_equal(apply(&l, RAFT_REQUEST_LEVEL_RAISE, LEVEL_NEWEST, 1), ETCD_OK);
    assert_int_equal(apply(&l, RAFT_REQUEST_DOWNGRADE_VERSION_TEST, 0, 0), ETCD_OK);
    lab_close(&l);
}

static void a_raise_is_checked_against_what_the_member_supports(void **state)
{
    static const struct {
        struct level_raise raise;
        unsigned supported;
        enum rc rc;
    } cases[] = {{{4, 1}, 4, RC_OK},
                 {{4, 1}, 3, RC_VERSION},
                 {{5, 1}, 4, RC_VERSION},
                 {{4, 0}, 4, RC_MALFORMED},
                 {{3, 1}, 4, RC_MALFORMED}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = {0};
        struct buf entry =
            entry_of(RAFT_REQUEST_LEVEL_RAISE, cases[i].raise.level, cases[i].raise.mark);
        assert_int_equal(entry_check(buf_slice(&entry), cases[i].supported, &err), cases[i].rc);
        buf_fini(&entry);
    }
}

static enum rc restart_with_row(struct lab *l, const char *key, struct slice value)
{
    const struct storage_op op = {TABLE_META, STORAGE_PUT, slice_str(key), value};
    assert_int_equal(storage_commit(l->storage, &op, 1), RC_OK);
    storage_refresh(l->storage);
    return lab_restart(l);
}

static void the_founding_level_of_another_member_does_not_count(void **state)
{
    static const uint8_t others[12] = {4, 0, 0, 0, LAB_MEMBER + 1};
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    state_set_founding_level(l.state, 4);
    assert_int_equal(lab_put(&l, "k", "v"), ETCD_OK);
    flush(&l);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_int_equal(state_founding_level(l.state), 4);
    assert_int_equal(restart_with_row(&l, META_FOUNDING_LEVEL, slice_of(others, 12)), RC_OK);
    assert_int_equal(state_founding_level(l.state), 0);
    assert_int_equal(restart_with_row(&l, META_LEVEL, SLICE_LIT("x")), RC_CORRUPT);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_raise_and_its_mark_survive_a_restart),
        cmocka_unit_test(checksums_cover_revisions_from_level_5),
        cmocka_unit_test(an_entry_above_the_level_is_not_applied),
        cmocka_unit_test(a_raise_is_checked_against_what_the_member_supports),
        cmocka_unit_test(the_founding_level_of_another_member_does_not_count),
    };
    return cmocka_run_group_tests_name("state/level", tests, NULL, NULL);
}
