/* A member serves clients only from a state that has caught up since its start. Without a leader, a
 * member that has joined before serves reads of its own state, and a new member serves nothing. */
#include "db/member/serving.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LEADERLESS_MS ((uint64_t)SERVING_LEADERLESS_MAX * CONSENSUS_ELECTION_MS)

static struct group group;

static const char *const names[GROUP_N] = {"infra0", "infra1", "infra2"};
static const char *const urls[GROUP_N] = {"http://10.0.0.1:2379", "http://10.0.0.2:2379",
                                          "http://10.0.0.3:2379"};

static enum member_service service(const struct group *g, size_t i)
{
    return member_service(g->m[i].node.member);
}

static void the_only_voter_serves_at_once(void **state)
{
    (void)state;
    struct lab l = {.name = "alone", .client_url = urls[0]};
    lab_open_among(&l, NULL);
    assert_int_equal(member_service(l.node.member), MEMBER_SERVES_ALL);
    assert_true(member_is_published(l.node.member));
    lab_restart(&l, false);
    assert_int_equal(member_service(l.node.member), MEMBER_SERVES_ALL);
    lab_close(&l);
}

static void a_founder_without_a_quorum_serves_nothing(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    struct lab l = {.name = names[0], .client_url = urls[0]};
    lab_open_among(&l, &g->links[0]);
    for (int start = 0; start < 2; start++) {
        lab_pass_ms(&l, 3 * LEADERLESS_MS);
        assert_int_equal(member_service(l.node.member), MEMBER_SERVES_NOTHING);
        assert_false(member_has_joined(l.node.member));
        assert_false(member_is_published(l.node.member));
        lab_restart(&l, false);
    }
    lab_close(&l);
    group_close(g);
}

static void a_restarted_member_serves_local_reads_only_without_a_leader(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    group_lead(g, 0);
    assert_int_equal(service(g, 1), MEMBER_SERVES_ALL);
    group_connect(g, 1, false);
    lab_restart(&g->m[1], false);
    assert_true(member_has_joined(g->m[1].node.member));
    group_pass_ms(g, LEADERLESS_MS - 100);
    assert_int_equal(service(g, 1), MEMBER_SERVES_NOTHING);
    group_pass_ms(g, 200);
    assert_int_equal(service(g, 1), MEMBER_SERVES_LOCAL_READS);

    g->silent[1][0] = true; /* it hears the leader, but its read is not answered */
    group_connect(g, 1, true);
    group_pass_ms(g, 2 * LEADERLESS_MS);
    assert_int_equal(consensus_leader(g->m[1].node.consensus), GROUP_FIRST);
    assert_int_equal(service(g, 1), MEMBER_SERVES_NOTHING);
    g->silent[1][0] = false;
    group_pass_ms(g, 500);
    assert_int_equal(service(g, 1), MEMBER_SERVES_ALL);

    group_connect(g, 1, false);
    group_pass_ms(g, 2 * LEADERLESS_MS);
    assert_int_equal(service(g, 1), MEMBER_SERVES_ALL);
    group_close(g);
}

static void a_new_client_url_is_published_once_the_state_has_it(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    group_lead(g, 0);
    g->m[1].client_url = "https://elsewhere:2379";
    group_connect(g, 1, false);
    lab_restart(&g->m[1], false);
    assert_false(member_is_published(g->m[1].node.member));
    group_connect(g, 1, true);
    group_pass_ms(g, 500);
    assert_true(member_is_published(g->m[1].node.member));
    group_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_only_voter_serves_at_once),
        cmocka_unit_test(a_founder_without_a_quorum_serves_nothing),
        cmocka_unit_test(a_restarted_member_serves_local_reads_only_without_a_leader),
        cmocka_unit_test(a_new_client_url_is_published_once_the_state_has_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
