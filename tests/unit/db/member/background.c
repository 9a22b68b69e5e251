/* What nobody asks for: a lease whose time is up ends, where this member leads. */
#include "db/authz/simple_token.h"
#include "db/member/level.h"
#include "group.h"

#include "db/state/leases.h"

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
                     2ull * NS_PER_S + (uint64_t)CONSENSUS_ELECTION_MS * NS_PER_MS);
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

static void carry_out(struct group *g, uint32_t field, const struct wire_message *m,
                      const void *request)
{
    struct asker a;
    assert_true(lab_ask(&g->m[0], &a, field, m, request));
    group_run(g);
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_OK);
}

static void log_in(struct group *g, struct buf *token)
{
    const struct slice root = SLICE_LIT("root");
    const struct slice letters = SLICE_LIT("abcdefghijklmnop");
    carry_out(g, RAFT_REQUEST_AUTH_USER_ADD, &wire_auth_user_add_request,
              &(struct pb_auth_user_add_request){.name = root});
    carry_out(g, RAFT_REQUEST_AUTH_USER_GRANT_ROLE, &wire_auth_user_grant_role_request,
              &(struct pb_auth_user_grant_role_request){.user = root, .role = root});
    carry_out(g, RAFT_REQUEST_AUTH_ENABLE, &wire_auth_enable_request,
              &(struct pb_auth_enable_request){0});
    carry_out(g, RAFT_REQUEST_AUTHENTICATE, &wire_internal_authenticate_request,
              &(struct pb_internal_authenticate_request){.name = root, .simple_token = letters});
    simple_token_text(letters, state_applied(g->m[0].node.state), token);
}

static bool accepts(struct group *g, size_t i, const struct buf *token)
{
    struct auth_who who;
    return auth_find_token(state_auth(g->m[i].node.state), buf_slice(token), &who);
}

static void raised(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)p;
    (void)why;
    assert_int_equal(reply->error, ETCD_OK);
    buf_fini(&reply->body);
}

/* Tokens last for 3 s here. */
static void from_level_4_on_a_token_in_use_stays_valid_on_all_members(void **state)
{
    (void)state;
    static const struct member_proposal_ops ops = {.done = raised};
    static struct group g;
    for (unsigned level = LEVEL_BASE; level <= LEVEL_4; level++) {
        struct member_proposal raise = {.ops = &ops};
        struct buf token = {0};
        group_open(&g);
        group_lead(&g, 0);
        if (level == LEVEL_4)
            assert_true(member_raise_level(g.m[0].node.member, &raise, LEVEL_4, (struct slice){0}));
        group_run(&g);
        log_in(&g, &token);
        uint64_t before = state_applied(g.m[0].node.state);
        for (int i = 0; i < 90; i++) {
            assert_true(accepts(&g, 1, &token));
            group_pass_ms(&g, 100);
        }
        assert_int_equal(accepts(&g, 2, &token), level == LEVEL_4);
        uint64_t entries = state_applied(g.m[0].node.state) - before;
        assert_true(entries <= (level == LEVEL_4 ? 3 * SIMPLE_TOKEN_REPORTS : 0));
        group_pass_ms(&g, 3100);
        for (size_t i = 0; i < GROUP_N; i++)
            assert_false(accepts(&g, i, &token));
        buf_fini(&token);
        group_close(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_ends_when_its_time_is_up),
        cmocka_unit_test(a_new_leader_extends_leases_by_an_election_timeout),
        cmocka_unit_test(it_does_not_where_nobody_leads),
        cmocka_unit_test(from_level_4_on_a_token_in_use_stays_valid_on_all_members),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
