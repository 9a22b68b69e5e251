/* The model of who belongs to the cluster. */
#include "sim/lib/roster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static enum etcd_error apply(struct roster *r, uint32_t field, uint64_t id, bool learner)
{
    struct arena a = {0};
    struct buf body = {0};
    struct pb_member self = {.id = 1};
    struct pb_member member = {.id = id, .is_learner = learner};
    const struct pb_member_change_request change = {
        .self = &self, .member = &member, .max_learners = 1};
    wire_encode(&wire_member_change_request, &change, &body);
    const struct raft_request request = {.field = field, .body = buf_slice(&body)};
    enum etcd_error e = roster_apply(r, &request, &a);
    buf_fini(&body);
    arena_fini(&a);
    return e;
}

static void members_come_and_go(void **state)
{
    (void)state;
    struct roster r = {0};
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ADD, 2, true), ETCD_OK);
    assert_true(roster_has(&r, 1)); /* the first change brings it */
    assert_int_equal(roster_count(&r, ROSTER_VOTER), 1);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ADD, 2, true), ETCD_MEMBER_EXIST);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ADD, 3, true), ETCD_TOO_MANY_LEARNERS);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_REMOVE, 1, false),
                     ETCD_MEMBER_NOT_ENOUGH_STARTED);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_PROMOTE, 2, false), ETCD_OK);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_PROMOTE, 2, false), ETCD_MEMBER_NOT_LEARNER);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_REMOVE, 2, false), ETCD_OK);
    assert_false(roster_has(&r, 2));
    assert_int_equal(roster_lookup(&r, 2)->role, ROSTER_REMOVED);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_REMOVE, 2, false), ETCD_MEMBER_NOT_FOUND);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ADD, 2, false), ETCD_MEMBER_NOT_FOUND);
    assert_null(roster_lookup(&r, 3));
}

static void one_goes_on_alone(void **state)
{
    (void)state;
    struct roster r = {0};
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ADD, 2, false), ETCD_OK);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_REMOVE, 1, false), ETCD_OK);
    assert_int_equal(apply(&r, RAFT_REQUEST_MEMBER_ALONE, 0, false), ETCD_OK);
    assert_true(roster_has(&r, 1)); /* although it was removed */
    assert_false(roster_has(&r, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_come_and_go),
        cmocka_unit_test(one_goes_on_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
