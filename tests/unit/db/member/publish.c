/* All members know each one's name and client URLs, soon after its start, and no entry is written
 * for what they know. */
#include "db/member/inner.h"
#include "db/state/members.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct group group;

static const char *const names[GROUP_N] = {"infra0", "infra1", "infra2"};
static const char *const urls[GROUP_N] = {"http://10.0.0.1:2379", "http://10.0.0.2:2379",
                                          "http://10.0.0.3:2379"};

static void expect_known(struct group *g, size_t i, const char *name, const char *url)
{
    for (size_t k = 0; k < GROUP_N; k++) {
        const struct members *ms = state_members(g->m[k].node.state);
        const struct pb_member *m = members_find(ms, GROUP_FIRST + i);
        assert_non_null(m);
        assert_true(slice_eq(m->name, slice_str(name)));
        assert_int_equal(m->client_urls_n, 1);
        assert_true(slice_eq(m->client_urls[0], slice_str(url)));
        assert_int_equal(m->peer_urls_n, 1); /* which the cluster began with */
    }
}

static void each_member_says_its_name(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    for (size_t i = 0; i < GROUP_N; i++)
        expect_known(g, i, names[i], urls[i]);
    group_close(g);
}

static void only_what_is_new_is_written(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    group_lead(g, 0);
    uint64_t applied = consensus_applied(g->m[0].node.consensus);
    group_restart(g, 1);
    group_pass_ms(g, 3000);
    assert_int_equal(consensus_applied(g->m[0].node.consensus), applied);
    g->m[1].client_url = "https://elsewhere:2379";
    group_restart(g, 1);
    group_pass_ms(g, 3000);
    assert_int_equal(consensus_applied(g->m[0].node.consensus), applied + 1);
    expect_known(g, 1, names[1], "https://elsewhere:2379");
    group_close(g);
}

/* It waits for a leader, and tries again if one refuses. */
static void it_is_said_as_soon_as_somebody_listens(void **state)
{
    (void)state;
    struct group *g = &group;
    group_open_named(g, names, urls);
    group_lead(g, 0);
    g->m[1].name = "renamed";
    group_connect(g, 1, false);
    lab_restart(&g->m[1], false);
    group_pass_ms(g, 2 * MEMBER_WAIT_MS_MAX);
    group_connect(g, 1, true);
    group_pass_ms(g, 3000);
    expect_known(g, 1, "renamed", urls[1]);
    group_close(g);
}

static void who_is_alone_writes_nothing(void **state)
{
    (void)state;
    struct lab l = {.name = "alone", .client_url = urls[0]};
    lab_open_among(&l, NULL);
    uint64_t applied = consensus_applied(l.node.consensus);
    for (int i = 0; i < 3; i++)
        lab_pass_ms(&l, 1000);
    assert_int_equal(consensus_applied(l.node.consensus), applied);
    assert_int_equal(state_members(l.node.state)->n, 0);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_member_says_its_name),
        cmocka_unit_test(only_what_is_new_is_written),
        cmocka_unit_test(it_is_said_as_soon_as_somebody_listens),
        cmocka_unit_test(who_is_alone_writes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
