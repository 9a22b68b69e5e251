/* What nobody asks for: a lease whose time is up ends, where this member leads. */
#include "lab.h"

#include "state/leases.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void grant(struct lab *l)
{
    const struct pb_lease_grant_request r = {.id = 5, .ttl = 2};
    struct asker a;
    assert_true(lab_ask(l, &a, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request, &r));
    lab_run(l);
    assert_int_equal(a.error, ETCD_OK);
}

static void pass_seconds(struct lab *l, unsigned n)
{
    for (unsigned i = 0; i < 2 * n; i++)
        lab_pass_ms(l, 500);
}

static void a_lease_ends_when_its_time_is_up(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    grant(&l);
    pass_seconds(&l, 1);
    assert_int_equal(leases_count(state_leases(l.node.state)), 1);
    pass_seconds(&l, 3);
    assert_int_equal(leases_count(state_leases(l.node.state)), 0);
    lab_close(&l);
}

static void a_new_leader_extends_leases_by_an_election_timeout(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    grant(&l);
    lab_restart(&l, false);
    const struct lease *lease = leases_find(state_leases(l.node.state), 5);
    assert_int_equal(lessor_left_ns(state_lessor(l.node.state), lease),
                     2ull * NS_PER_S + (uint64_t)QUORUM_ELECTION_MS * NS_PER_MS);
    lab_close(&l);
}

static void it_does_not_where_nobody_leads(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    grant(&l);
    lab_add_voter(&l);
    pass_seconds(&l, 10);
    assert_int_equal(leases_count(state_leases(l.node.state)), 1);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_ends_when_its_time_is_up),
        cmocka_unit_test(a_new_leader_extends_leases_by_an_election_timeout),
        cmocka_unit_test(it_does_not_where_nobody_leads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
