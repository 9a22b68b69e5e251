/* Trouble that seeds bring too seldom, or cannot bring, is staged in a simulated cluster. */
#include "db/state/meta.h"
#include "sim/lib/cluster_inner.h"

#include <raft.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct {
    struct cluster_result result;
    struct cluster *c;
    struct site *leader;
    struct site *follower;
    struct raft_heap heap; /* the core's */
} stage;

static void pass_ms(uint64_t ms)
{
    uint64_t until = stage.c->now_ns + ms * NS_PER_MS;
    while (!stage.result.failed && stage.c->now_ns < until)
        cluster_step(stage.c, until);
    assert_string_equal(stage.result.text, "");
}

static int five_calm_members(void **state)
{
    (void)state;
    struct cluster *c = stage.c = cluster_new(&(struct cluster_options){.seed = 1}, &stage.result);
    stage.heap = *raft_heap_get();
    raft_heap_set(&stage.heap);
    c->healing = true;
    c->calm_delay_ns = NS_PER_MS;
    cluster_bootstrap(c, 5);
    pass_ms(5000);
    stage.leader = site_of(c, consensus_leader(c->sites[0].node.consensus));
    stage.follower = &c->sites[stage.leader == c->sites];
    return stage.leader ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    cluster_free(stage.c);
    raft_heap_set_default();
    return 0;
}

static void *no_memory(void *data, size_t n, size_t size)
{
    (void)data;
    (void)n;
    (void)size;
    return NULL;
}

/* R11: the core finds no memory to count votes in. */
static void a_member_whose_core_fails_ends(void **state)
{
    (void)state;
    stage.heap.calloc = no_memory;
    stage.follower->stalls = 1;
    for (unsigned ms = 0; ms < 3 * CONSENSUS_ELECTION_MS && stage.follower->up; ms++)
        pass_ms(1);
    assert_non_null(strstr(stage.follower->node.why, "the Raft library rejected an event"));
    raft_heap_set_default();
    pass_ms(5000);
    assert_true(stage.follower->up);
    assert_int_equal(consensus_leader(stage.follower->node.consensus), stage.leader->links.id);
}

static void *at_round_address(void *data, size_t size)
{
    void *p = NULL;
    (void)data;
    return posix_memalign(&p, 1u << 16, size) == 0 ? p : NULL;
}

/* R12: what the core would do depends on whether a byte of a pointer is 0, which no seed decides.
 */
static void late_votes_unseat_no_leader(void **state)
{
    (void)state;
    stage.heap.malloc = at_round_address;
    stage.follower->stalls = 3;
    pass_ms(10000);
    assert_int_equal(stage.follower->stalls, 0);
    assert_int_equal(stage.result.elections, 1);
}

/* Returns the index of the new configuration, as soon as the follower has it. */
static uint64_t add_learner(void)
{
    struct cluster *c = stage.c;
    uint64_t before = stage.follower->configured;
    c->errand.field = RAFT_REQUEST_MEMBER_ADD;
    c->errand.id = c->next_member++;
    c->errand.learner = true;
    c->errand.via = stage.leader; /* a member that hangs would not answer */
    c->admin_ns = c->now_ns;
    for (unsigned ms = 0; ms < 5000 && stage.follower->configured == before; ms++)
        pass_ms(1);
    assert_true(stage.follower->configured > before);
    return stage.follower->configured;
}

/* R14 */
static void a_change_that_is_given_up_leaves_the_one_before(void **state)
{
    (void)state;
    trouble_hang(stage.follower, SITE_DISK, 60 * (uint64_t)NS_PER_S);
    uint64_t first = add_learner();
    stage.c->healing = false; /* trouble_change strikes */
    uint64_t second = add_learner();
    stage.c->healing = true;
    for (unsigned ms = 0; ms < 10000 && stage.follower->configured == second; ms++)
        pass_ms(1);
    assert_int_equal(stage.follower->configured, first);
}

/* A WAL without space asks for a sync, and then trims up to the batch. */
static void a_synced_batch_survives_a_power_failure(void **state)
{
    (void)state;
    struct site *s = stage.follower;
    struct meta meta;
    uint64_t before = state_applied(s->node.state);
    stage.c->client_ns = stage.c->now_ns;
    pass_ms(30);
    state_request_sync(s->node.state);
    for (unsigned ms = 0; ms < 1000 && member_durable_index(s->node.member) <= before; ms++)
        pass_ms(1);
    uint64_t durable = member_durable_index(s->node.member);
    assert_true(durable > before);
    stage.c->odds.commit_undone_ppm = 1000000;
    site_stop(s, true);
    assert_int_equal(meta_load(s->storage, &meta, NULL), RC_OK);
    assert_int_equal(meta.applied_index, durable);
}

#define STAGED(test) cmocka_unit_test_setup_teardown(test, five_calm_members, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED(a_member_whose_core_fails_ends),
        STAGED(late_votes_unseat_no_leader),
        STAGED(a_change_that_is_given_up_leaves_the_one_before),
        STAGED(a_synced_batch_survives_a_power_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
