/* Entries of the v2 store are judged again when they are applied, and their bytes count. */
#include "db/state/v2.h"

#include "db/state/entry.h"
#include "db/v2store/store.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const uint8_t large[STATE_V2_HISTORY_TIGHT];

static void entry_of(struct v2_request r, size_t cut, struct buf *entry)
{
    AUTO(buf_fini) struct buf body = {0};
    r.path = r.path.n > 0 ? r.path : SLICE_LIT("/a");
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
    assert_int_equal(entry_check(buf_slice(&whole), LEVEL_NEWEST, NULL), RC_OK);
    assert_int_equal(entry_check(buf_slice(&whole), 2, NULL), RC_VERSION);
    assert_int_equal(entry_check(buf_slice(&cut), LEVEL_NEWEST, NULL), RC_MALFORMED);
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

/* With an answer, in l->reply. Returns the turns that it has waited. */
static unsigned turns_for(struct lab *l, struct v2_request r)
{
    AUTO(buf_fini) struct buf entry = {0};
    unsigned turns = 0;
    entry_of(r, 0, &entry);
    buf_fini(&l->reply.body);
    l->reply = (struct state_reply){0};
    for (l->index++; !state_apply(l->state, l->index, LAB_TERM, buf_slice(&entry), &l->reply);) {
        assert_int_equal(state_applied(l->state), l->index - 1);
        assert_true(state_turn(l->state));
        turns++;
    }
    return turns;
}

static void open_with_turns(struct lab *l)
{
    lab_open(l);
    l->keys_at_once = sizeof(large) / V2_NODE_WORK;
    assert_int_equal(lab_restart(l), RC_OK);
}

static void small_entries_with_large_answers_leave_others_a_turn(void **state)
{
    (void)state;
    struct lab l;
    const struct v2_request swap = {.prev_value = SLICE_LIT("other")};
    open_with_turns(&l);
    assert_int_equal(turns_for(&l, (struct v2_request){.value = {large, sizeof(large)}}), 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(turns_for(&l, swap), 1);
    (void)state_turn(l.state);
    for (int i = 0; i < 100; i++) /* no answer, so no work and no waiting */
        assert_int_equal(apply(&l, swap), ETCD_OK);
    lab_close(&l);
}

static void short_entries_that_make_many_nodes_leave_others_a_turn(void **state)
{
    (void)state;
    struct lab l;
    AUTO(buf_fini) struct buf path = {0};
    open_with_turns(&l);
    for (size_t i = 0; i < l.keys_at_once; i++)
        buf_append_str(&path, "/a");
    assert_int_equal(turns_for(&l, (struct v2_request){.path = buf_slice(&path)}), 0);
    assert_int_equal(turns_for(&l, (struct v2_request){.path = SLICE_LIT("/b")}), 1);
    lab_close(&l);
}

static void remove_large_directory(struct lab *l)
{
    for (size_t i = 0; i < V2_REMOVE_AT_ONCE + 20 * l->keys_at_once; i++) {
        char path[32];
        snprintf(path, sizeof(path), "/a/%zu", i);
        (void)turns_for(l, (struct v2_request){.path = slice_str(path)});
    }
    assert_int_equal(state_sync(l->state), RC_OK);
    (void)turns_for(l, (struct v2_request){.method = V2_DELETE, .recursive = true});
    assert_false(v2_is_tidy(state_v2(l->state)));
}

static void entries_and_batches_wait_until_a_directory_is_freed(void **state)
{
    (void)state;
    struct lab l;
    open_with_turns(&l);
    remove_large_directory(&l);
    l.now_ns += NS_PER_S;
    timers_run(&l.timers, l.now_ns);
    assert_false(v2_is_tidy(state_v2(l.state)));
    assert_in_range(turns_for(&l, (struct v2_request){.path = SLICE_LIT("/b")}), 10, 21);
    remove_large_directory(&l);
    assert_int_equal(state_sync(l.state), RC_OK); /* a stop does not wait */
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_int_equal(v2_nodes(state_v2(l.state)), 1);
    lab_close(&l);
}

static void a_comparison_does_not_free_a_directory(void **state)
{
    (void)state;
    struct lab l;
    uint64_t digest;
    open_with_turns(&l);
    remove_large_directory(&l);
    struct v2_store *v2 = state_v2(l.state);
    uint64_t nodes = v2_nodes(v2);
    assert_false(v2_digest_if_tidy(v2, v2_index(v2), &digest));
    assert_int_equal(v2_nodes(v2), nodes);
    lab_turns(&l);
    assert_true(v2_digest_if_tidy(v2, v2_index(v2), &digest));
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_must_be_whole_and_known_to_the_cluster),
        cmocka_unit_test(values_count_for_the_quota_until_they_are_deleted),
        cmocka_unit_test(a_comparison_does_not_free_a_directory),
        cmocka_unit_test(a_start_finds_the_same_or_refuses),
        cmocka_unit_test(small_entries_with_large_answers_leave_others_a_turn),
        cmocka_unit_test(short_entries_that_make_many_nodes_leave_others_a_turn),
        cmocka_unit_test(entries_and_batches_wait_until_a_directory_is_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
