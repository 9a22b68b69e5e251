/* Writes of the v2 store go the way of all writes; its nodes expire by the leader's clock alone. */
#include "db/member/v2.h"

#include "db/mvcc/map_storage.h"
#include "db/state/alarm.h"
#include "db/v2store/wait.h"
#include "sim/lib/v2_model.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct writer {
    struct member_proposal proposal;
    unsigned told;
    enum etcd_error error;
    struct v2_outcome outcome;
};

static struct group group;

static void done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct writer *w = CONTAINER_OF(p, struct writer, proposal);
    (void)why;
    assert_true((reply->body.n > 0) == (reply->error == ETCD_OK));
    buf_fini(&reply->body);
    w->told++;
    w->error = reply->error;
    w->outcome = reply->v2;
}

static void ask(struct lab *l, struct writer *w, struct v2_request r)
{
    static const struct member_proposal_ops ops = {.done = done};
    *w = (struct writer){.proposal.ops = &ops};
    (void)member_propose_v2(l->node.member, &w->proposal, &r, 0);
}

static enum etcd_error write_alone(struct lab *l, struct v2_request r)
{
    struct writer w;
    ask(l, &w, r);
    lab_run(l);
    lab_pass_ms(l, 200);
    assert_int_equal(w.told, 1);
    return w.error;
}

static bool has(struct lab *l, const char *path)
{
    return v2_find(state_v2(l->node.state), V2_KEYS, slice_str(path), &(struct v2_node){0});
}

/* A request for /lock, which expires in so many seconds by that member's clock. */
static struct v2_request lock_for(struct lab *l, uint64_t seconds)
{
    l->node.wall_ns = V2_MODEL_WALL_NS;
    int64_t now_ns = (int64_t)(l->node.now_ns + l->node.wall_ns);
    return (struct v2_request){.path = SLICE_LIT("/lock"),
                               .now_ns = now_ns,
                               .expiration_ns = v2_expiration(now_ns, seconds)};
}

static void set_alarm(struct lab *l, int32_t action, int32_t type)
{
    struct asker a;
    const struct pb_alarm_request r = {.action = action, .member_id = 1, .alarm = type};
    assert_true(lab_ask(l, &a, RAFT_REQUEST_ALARM, &wire_alarm_request, &r));
    lab_run(l);
}

static bool count_row(void *n, struct slice key, struct slice value)
{
    (void)key;
    (void)value;
    ++*(unsigned *)n;
    return true;
}

static void only_the_first_write_waits_for_storage(void **state)
{
    (void)state;
    struct lab l;
    struct writer w;
    unsigned rows = 0;
    lab_open(&l);
    ask(&l, &w, (struct v2_request){.path = SLICE_LIT("/a")});
    lab_turn(&l);
    assert_true(has(&l, "/a") && w.told == 0);
    lab_pass_ms(&l, 1);
    assert_true(w.told == 1 && w.outcome.created && w.outcome.index == V2_FIRST_INDEX + 1);
    map_storage_power_loss(l.storage, true);
    assert_int_equal(storage_scan(l.storage, TABLE_V2, (struct slice){0}, count_row, &rows), RC_OK);
    assert_int_equal(rows, 3);
    ask(&l, &w, (struct v2_request){.path = SLICE_LIT("/b")});
    lab_turn(&l);
    assert_int_equal(w.told, 1);
    lab_close(&l);
}

static bool on_event(struct v2_waiter *w, struct slice json)
{
    (void)w;
    assert_true(
        slice_has_prefix(json, SLICE_LIT("{\"action\":\"set\",\"node\":{\"key\":\"/lock\"")));
    return true;
}

static void nodes_history_and_times_outlive_a_start(void **state)
{
    (void)state;
    struct lab l;
    struct v2_outcome outcome;
    struct v2_waiter w = {.event = on_event, .since = 1};
    lab_open(&l);
    assert_int_equal(write_alone(&l, lock_for(&l, 3600)), ETCD_OK);
    lab_restart(&l, false);
    v2_wait(state_v2(l.node.state), &w, SLICE_LIT("/lock"), &outcome, NULL);
    assert_true(v2_wait_resume(&w) && !w.store);
    lab_pass_ms(&l, 2000);
    assert_true(has(&l, "/lock"));
    l.node.wall_ns = V2_MODEL_WALL_NS + 3600ull * NS_PER_S; /* somebody sets the clock */
    lab_pass_ms(&l, 600);
    assert_false(has(&l, "/lock"));
    lab_close(&l);
}

static void the_leader_alone_lets_nodes_expire(void **state)
{
    (void)state;
    struct group *g = &group;
    struct writer w;
    group_open(g);
    group_lead(g, 0);
    g->m[0].node.wall_ns = V2_MODEL_WALL_NS;
    ask(&g->m[1], &w, lock_for(&g->m[1], 5));
    g->m[2].node.wall_ns = 2 * V2_MODEL_WALL_NS;
    group_pass_ms(g, 4000);
    assert_true(w.told == 1 && w.error == ETCD_OK);
    assert_true(has(&g->m[0], "/lock") && has(&g->m[2], "/lock"));
    group_lead(g, 1);
    group_pass_ms(g, 1500);
    assert_false(has(&g->m[0], "/lock") || has(&g->m[2], "/lock"));
    (void)group_revision(g);
    group_close(g);
}

static void without_room_nodes_are_still_refreshed_and_deleted(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    struct v2_request r = lock_for(&l, 100);
    assert_int_equal(write_alone(&l, r), ETCD_OK);
    set_alarm(&l, PB_ALARM_ACTION_ACTIVATE, PB_ALARM_TYPE_NOSPACE);
    assert_int_equal(write_alone(&l, r), ETCD_NO_SPACE);
    r.refresh = true;
    assert_int_equal(write_alone(&l, r), ETCD_OK);
    r.method = V2_DELETE;
    assert_int_equal(write_alone(&l, r), ETCD_OK);
    assert_false(has(&l, "/lock"));
    lab_close(&l);
}

static void a_corrupt_cluster_changes_nothing(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    assert_int_equal(write_alone(&l, lock_for(&l, 2)), ETCD_OK);
    set_alarm(&l, PB_ALARM_ACTION_ACTIVATE, PB_ALARM_TYPE_CORRUPT);
    uint64_t applied = state_applied(l.node.state);
    assert_int_equal(write_alone(&l, lock_for(&l, 2)), ETCD_CORRUPT);
    lab_pass_ms(&l, 5000);
    assert_int_equal(state_applied(l.node.state), applied);
    set_alarm(&l, PB_ALARM_ACTION_DEACTIVATE, PB_ALARM_TYPE_CORRUPT);
    lab_pass_ms(&l, 600);
    assert_false(has(&l, "/lock"));
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_write_waits_for_storage),
        cmocka_unit_test(nodes_history_and_times_outlive_a_start),
        cmocka_unit_test(the_leader_alone_lets_nodes_expire),
        cmocka_unit_test(without_room_nodes_are_still_refreshed_and_deleted),
        cmocka_unit_test(a_corrupt_cluster_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
