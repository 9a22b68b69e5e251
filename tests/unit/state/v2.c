/* Entries of the v2 store are judged again when they are applied, and their bytes count. */
#include "lab.h"
#include "state/entry.h"
#include "v2/store.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t large[STATE_V2_HISTORY_TIGHT];

static void entry_of(struct v2_request r, size_t cut, struct buf *entry)
{
    AUTO(buf_fini) struct buf body = {0};
    r.path = SLICE_LIT("/a");
    assert_int_equal(v2_request_encode(&r, &body), RC_OK);
    raft_request_begin(entry, 1);
    raft_request_embed(entry, RAFT_REQUEST_V2, slice_of(body.p, body.n - cut));
}

static enum etcd_error apply(struct lab *l, struct v2_request r)
{
    AUTO(buf_fini) struct buf entry = {0};
    struct state_reply reply = {.skip_body = true};
    entry_of(r, 0, &entry);
    assert_true(state_apply(l->state, ++l->index, LAB_TERM, buf_slice(&entry), &reply));
    return reply.error;
}

static void an_entry_must_be_whole_and_known_to_the_cluster(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf whole = {0};
    AUTO(buf_fini) struct buf cut = {0};
    entry_of((struct v2_request){0}, 0, &whole);
    entry_of((struct v2_request){0}, 1, &cut);
    assert_int_equal(entry_check(buf_slice(&whole), ENTRY_VERSION, NULL), RC_OK);
    assert_int_equal(entry_check(buf_slice(&whole), 2, NULL), RC_VERSION);
    assert_int_equal(entry_check(buf_slice(&cut), ENTRY_VERSION, NULL), RC_MALFORMED);
}

static void values_count_for_the_quota_until_they_are_deleted(void **state)
{
    (void)state;
    struct lab l;
    const struct v2_request put = {.value = {large, sizeof(large)}};
    const struct pb_alarm_request alarm = {
        .action = PB_ALARM_ACTION_ACTIVATE, .member_id = 1, .alarm = PB_ALARM_TYPE_NOSPACE};
    lab_open(&l);
    l.quota = 4 * sizeof(large);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_false(state_over_quota(l.state, 0));
    for (int i = 0; i < 4; i++)
        assert_int_equal(apply(&l, put), ETCD_OK);
    assert_true(state_over_quota(l.state, 0));
    lab_pass_ms(&l, 200);
    lab_turns(&l);
    assert_int_equal(state_unflushed_bytes(l.state), 0);
    assert_true(state_over_quota(l.state, 0));
    assert_int_equal(lab_apply(&l, RAFT_REQUEST_ALARM, &wire_alarm_request, &alarm), ETCD_OK);
    assert_int_equal(apply(&l, put), ETCD_NO_SPACE);
    assert_int_equal(apply(&l, (struct v2_request){.method = V2_DELETE}), ETCD_OK);
    lab_pass_ms(&l, 200);
    lab_turns(&l);
    assert_false(state_over_quota(l.state, 0)); /* the history has let go, too */
    lab_close(&l);
}

static bool drop_node(void *storage, struct slice key, struct slice value)
{
    const struct storage_op op = {TABLE_V2, STORAGE_DELETE, key, value};
    assert_int_equal(storage_commit(storage, &op, 1), RC_OK);
    return false;
}

static void a_start_finds_the_same_or_refuses(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    uint64_t empty = state_hash(l.state);
    assert_int_equal(apply(&l, (struct v2_request){.root = V2_ADMIN}), ETCD_OK);
    uint64_t hash = state_hash(l.state);
    assert_true(hash != empty);
    assert_int_equal(state_sync(l.state), RC_OK);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_true(state_hash(l.state) == hash);
    assert_int_equal(storage_scan(l.storage, TABLE_V2, SLICE_LIT("n"), drop_node, l.storage),
                     RC_OK);
    storage_refresh(l.storage);
    assert_int_equal(lab_restart(&l), RC_CORRUPT);
    assert_non_null(strstr(l.err.text, "the stored v2 keys are damaged"));
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_must_be_whole_and_known_to_the_cluster),
        cmocka_unit_test(values_count_for_the_quota_until_they_are_deleted),
        cmocka_unit_test(a_start_finds_the_same_or_refuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
