/* What happens between a request for v2 keys and its answer: rights change, clients go or stall. */
#include "server/v2/keys.h"

#include "../v3/v2_asker.h"
#include "db/member/v2.h"
#include "db/v2store/listing.h"
#include "server/v2/accounts.h"

#define LARGE_BYTES 200000u

static bool has(struct lab *l, const char *path)
{
    return v2_find(state_v2(l->state), V2_KEYS, slice_str(path), &(struct v2_node){0});
}

/* While the log stands still, a member lags behind the change of rights as a follower does. */
static void a_write_is_judged_by_the_rights_at_its_place_in_the_log(void **state)
{
    struct lab l;
    struct asker a[5];
    (void)state;
    open_with_root(&l);
    assert_int_equal(status_of(&l, "PUT /v2/keys/before", NULL, ""), 201);
    l.halted = true;
    ask(&l, &a[0], "DELETE /v2/auth/roles/guest", "root:pw", "");
    ask(&l, &a[1], "PUT /v2/keys/guest", NULL, "");
    ask(&l, &a[2], "GET /new", NULL, "");
    ask(&l, &a[3], "PUT /v2/keys/root?value=kept", "root:pw", "");
    ask(&l, &a[4], "PUT /v2/keys/gone", NULL, "");
    assert_int_equal(leave(&a[4]), 0);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(leave(&a[0]), 200);
    assert_int_equal(leave(&a[1]), 401);
    assert_int_equal(leave(&a[2]), 401);
    assert_int_equal(leave_with(&a[3], "\"value\":\"kept\""), 201);
    assert_false(has(&l, "/guest") || has(&l, "/_etcd") || has(&l, "/gone"));
    lab_close(&l);
}

static void v3s_authentication_stops_the_writes_behind_it(void **state)
{
    struct lab l;
    struct asker a;
    (void)state;
    lab_open(&l, NULL);
    l.services.v2.listeners = V2_ON_LOCAL | V2_ON_PLAIN;
    users_ok(&l, "UserAdd", user_add, .name = SLICE_LIT("root"), .password = SLICE_LIT("pw"));
    users_ok(&l, "UserGrantRole", user_grant_role, .user = SLICE_LIT("root"),
             .role = SLICE_LIT("root"));
    l.halted = true;
    (void)lab_call(&l, AUTH "AuthEnable", &wire_auth_enable_request,
                   &(struct pb_auth_enable_request){0});
    ask(&l, &a, "PUT /v2/keys/k", NULL, "");
    l.halted = false;
    lab_pass_ms(&l, 500);
    assert_int_equal(leave_with(&a, "is blocked"), 401);
    assert_false(has(&l, "/k"));
    lab_close(&l);
}

static void ignore(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)p;
    (void)why;
    buf_fini(&reply->body);
}

static void propose_switch(struct lab *l, struct member_proposal *p, const char *to)
{
    static const struct member_proposal_ops ops = {.done = ignore};
    const struct v2_request r = {
        .root = V2_ADMIN, .path = SLICE_LIT(V2_ACCOUNTS_SWITCH), .value = slice_str(to)};
    p->ops = &ops;
    assert_true(member_propose_v2(l->member, p, &r, 0));
    lab_run(l);
}

/* AuthEnable first ends an earlier opening of v2, also if it fails then, as here for lack of root.
 */
static void the_end_of_an_opening_does_not_undo_a_later_change(void **state)
{
    struct lab l;
    struct member_proposal p;
    (void)state;
    lab_open(&l, NULL);
    propose_switch(&l, &p, V2_ACCOUNTS_OPENED);
    lab_pass_ms(&l, 500);
    l.halted = true;
    propose_switch(&l, &p, V2_ACCOUNTS_ON);
    (void)lab_call(&l, AUTH "AuthEnable", &wire_auth_enable_request,
                   &(struct pb_auth_enable_request){0});
    l.halted = false;
    lab_pass_ms(&l, 500);
    assert_int_equal(v2_accounts_switch(state_v2(l.state)), V2_SWITCH_ON);
    lab_close(&l);
}

static void put(struct lab *l, const char *path, size_t bytes)
{
    static const struct member_proposal_ops ops = {.done = ignore};
    AUTO(buf_fini) struct buf value = {0};
    struct member_proposal p = {.ops = &ops};
    memset(buf_extend(&value, bytes), 'x', bytes);
    const struct v2_request r = {.path = slice_str(path), .value = buf_slice(&value)};
    assert_true(member_propose_v2(l->member, &p, &r, 0));
    lab_run(l);
    lab_pass_ms(l, 500);
}

static void open_with_large(struct lab *l)
{
    lab_open(l, &(struct lab_options){.request_bytes = 2 * LARGE_BYTES});
    l->services.v2.listeners = V2_ON_LOCAL | V2_ON_PLAIN;
    put(l, "/d/large", LARGE_BYTES);
    put(l, "/d/small", 1);
}

static void no_answer_is_made_that_nobody_gets(void **state)
{
    static const char swap[] = "PUT /v2/keys/d/large?prevValue=other";
    struct lab l;
    struct asker a;
    (void)state;
    open_with_large(&l);
    uint64_t work = v2_work(state_v2(l.state));
    l.halted = true;
    ask(&l, &a, swap, NULL, "");
    assert_int_equal(leave(&a), 0);
    l.halted = false;
    lab_run(&l);
    l.budget.used += l.budget.max;
    assert_int_equal(status_of(&l, swap, NULL, ""), 0);
    assert_int_equal(v2_work(state_v2(l.state)), work);
    assert_int_equal(status_of(&l, "PUT /v2/keys/d/large?prevIndex=1", NULL, ""), 412);
    l.budget.used -= l.budget.max;
    assert_int_equal(status_of(&l, swap, NULL, ""), 412);
    assert_true(v2_work(state_v2(l.state)) > work + LARGE_BYTES);
    lab_close(&l);
}

static void a_stalled_listing_makes_way_and_is_broken_off(void **state)
{
    static struct asker a[V2_LISTINGS_MAX + 1];
    struct lab l;
    (void)state;
    open_with_large(&l);
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        ask(&l, &a[i], "GET /v2/keys/d", NULL, "");
    lab_pass_ms(&l, 1);
    for (size_t i = 0; i < ARRAY_LEN(a); i++) {
        AUTO(buf_fini) struct buf out = {0};
        enum rc rc = a[i].layer->ops->emit(a[i].layer, &out, 4096);
        assert_int_equal(rc == RC_OK && out.n >= 4096, i > 0);
        a[i].layer->ops->close(a[i].layer, RC_END);
    }
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_is_judged_by_the_rights_at_its_place_in_the_log),
        cmocka_unit_test(v3s_authentication_stops_the_writes_behind_it),
        cmocka_unit_test(the_end_of_an_opening_does_not_undo_a_later_change),
        cmocka_unit_test(no_answer_is_made_that_nobody_gets),
        cmocka_unit_test(a_stalled_listing_makes_way_and_is_broken_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
