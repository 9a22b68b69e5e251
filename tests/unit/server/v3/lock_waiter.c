/* The queue that locks and elections are made of: who goes leaves it, and what waits is counted. */
#include "server/v3/lock_waiter.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CAMPAIGN "/v3electionpb.Election/Campaign"

/* Its key would keep those behind it waiting. */
static void test_who_goes_leaves_the_queue(void **state)
{
    (void)state;
    struct lab l;
    struct pb_campaign_request r = {.name = SLICE_LIT("e"), .lease = 0xa};
    lab_open(&l, NULL);
    for (int64_t id = 0xa; id <= 0xc; id++)
        lab_grant(&l, id);
    caller_message(lab_call(&l, CAMPAIGN, &wire_campaign_request, &r));
    r.lease = 0xb;
    struct caller_reply *second = lab_call(&l, CAMPAIGN, &wire_campaign_request, &r);
    r.lease = 0xc;
    const struct caller_reply *third = lab_call(&l, CAMPAIGN, &wire_campaign_request, &r);
    assert_int_equal(lab_count(&l), 3);
    caller_cancel(&l.caller, second);
    lab_run(&l);
    assert_int_equal(lab_count(&l), 2);
    assert_false(third->ended);
    lab_revoke(&l, 0xa);
    caller_message(third);
    lab_close(&l);
}

/* Names are the client's, and copied: what waits with them is counted. */
static void test_what_waits_is_counted(void **state)
{
    (void)state;
    struct lab l;
    static uint8_t name[50000];
    memset(name, 'n', sizeof(name));
    const struct slice all = slice_of(name, sizeof(name));
    struct pb_lock_request r = {.name = all, .lease = 0xa};
    const struct pb_leader_request o = {.name = all};
    lab_open(&l, &(struct lab_options){.request_bytes = 1u << 20});
    lab_grant(&l, 0xa);
    lab_grant(&l, 0xb);
    caller_message(lab_call(&l, "/v3lockpb.Lock/Lock", &wire_lock_request, &r));
    uint64_t used = l.budget.used;
    r.lease = 0xb;
    struct caller_reply *waits = lab_call(&l, "/v3lockpb.Lock/Lock", &wire_lock_request, &r);
    assert_true(l.budget.used >= used + 5 * sizeof(name));
    caller_cancel(&l.caller, waits);
    lab_run(&l);
    assert_int_equal(l.budget.used, used);
    struct caller_reply *sees =
        lab_call(&l, "/v3electionpb.Election/Observe", &wire_leader_request, &o);
    assert_true(l.budget.used >= used + 4 * sizeof(name));
    caller_cancel(&l.caller, sees);
    lab_run(&l);
    assert_int_equal(l.budget.used, used);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_goes_leaves_the_queue),
        cmocka_unit_test(test_what_waits_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
