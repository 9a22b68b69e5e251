/* A cluster elects a leader as soon as it needs one, and only then. All times are simulated. */
#include "db/member/monitor.h"
#include "db/raft/driver.h"
#include "sim/lib/cluster_inner.h"
#include "unit/seeds.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SEEDS seed_count(4)

struct stage {
    struct cluster_result result;
    struct cluster *c;
    uint64_t round_trip_ms;
    uint64_t first_leader_ms;
};

static void pass_ms(struct stage *s, uint64_t ms)
{
    uint64_t until = s->c->now_ns + ms * NS_PER_MS;
    cluster_end_turns(s->c);
    while (!s->result.failed && s->c->now_ns < until)
        cluster_step(s->c, until);
    assert_string_equal(s->result.text, "");
}

static struct site *leader_of(struct stage *s)
{
    for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site))
        if (site->up && !site_is_still(site) && consensus_is_leader(site->node.consensus))
            return site;
    return NULL;
}

static uint64_t await_leader_ms(struct stage *s)
{
    uint64_t ms = 0;
    for (; ms < 10000 && !leader_of(s); ms++)
        pass_ms(s, 1);
    return ms;
}

/* An election takes two round trips and a few disk writes, after a repeated request at most. */
static uint64_t election_ms(const struct stage *s)
{
    return 3 * s->round_trip_ms + 80;
}

/* Run the scenario on three and on five members, near and far, while clients write, read and hold
 * leases. The simulator fails if a lease ends early. */
static void in_each_cluster(void (*scenario)(struct stage *s))
{
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        struct stage s = {.round_trip_ms = seed & 1 ? 100 : 2};
        s.c = cluster_new(&(struct cluster_options){.seed = seed}, &s.result);
        s.c->healing = true;
        s.c->calm_delay_ns = s.round_trip_ms * NS_PER_MS / 2;
        cluster_bootstrap(s.c, seed & 2 ? 5 : 3);
        s.first_leader_ms = await_leader_ms(&s);
        s.c->client_ns = s.c->now_ns;
        pass_ms(&s, 1500 + rng_below(&s.c->rng, 500));
        scenario(&s);
        cluster_free(s.c);
    }
}

static uint64_t term_of_leader(struct stage *s)
{
    assert_non_null(leader_of(s));
    return consensus_term(leader_of(s)->node.consensus);
}

static void start(struct stage *s)
{
    enum { LAST_START_MS = 200 }; /* site_make */
    assert_in_range(s->first_leader_ms, 1, LAST_START_MS + election_ms(s));
    assert_int_equal(term_of_leader(s), 2);
}

static void the_first_election_starts_when_a_quorum_is_connected(void **state)
{
    (void)state;
    in_each_cluster(start);
}

static void kill_leader(struct stage *s)
{
    struct site *leader = leader_of(s);
    uint64_t term = term_of_leader(s);
    site_stop(leader, false);
    leader->start_ns = UINT64_MAX;
    assert_in_range(await_leader_ms(s), 1, election_ms(s));
    pass_ms(s, 3000);
    assert_int_equal(term_of_leader(s), term + 1); /* no vote was split */
}

static void a_killed_leader_is_replaced_at_once(void **state)
{
    (void)state;
    in_each_cluster(kill_leader);
}

static void silence_leader(struct stage *s)
{
    uint64_t term = term_of_leader(s);
    leader_of(s)->still_until_ns = s->c->now_ns + 20 * (uint64_t)NS_PER_S;
    assert_in_range(await_leader_ms(s), CONSENSUS_ELECTION_MS - CONSENSUS_HEARTBEAT_MS,
                    CONSENSUS_ELECTION_MS + election_ms(s));
    assert_int_equal(term_of_leader(s), term + 1);
}

static void a_silent_leader_is_replaced_after_one_election_timeout(void **state)
{
    (void)state;
    in_each_cluster(silence_leader);
}

static void reset_everything(struct stage *s)
{
    uint64_t term = term_of_leader(s);
    for (unsigned i = 0; i < 5; i++) {
        for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site))
            net_down(site);
        pass_ms(s, 1000);
    }
    assert_int_equal(term_of_leader(s), term);
}

static void connection_resets_cause_no_election(void **state)
{
    (void)state;
    in_each_cluster(reset_everything);
}

static void refuse_minority(struct stage *s)
{
    struct site *leader = leader_of(s);
    size_t n = s->c->beginning.server_n;
    uint64_t term = term_of_leader(s);
    for (size_t i = 1; i <= n / 2; i++) {
        struct site *follower = &s->c->sites[(leader->at + i) % n];
        s->c->pipes[follower->at][leader->at].cut = true;
        s->c->pipes[leader->at][follower->at].cut = true;
        net_refuse(follower, leader);
    }
    pass_ms(s, 200);
    assert_int_equal(consensus_leader(s->c->sites[(leader->at + 1) % n].node.consensus), 0);
    pass_ms(s, 2000);
    assert_int_equal(term_of_leader(s), term);
    pass_ms(s, 3000); /* the leader then hands over to a member that reaches everybody */
    assert_int_equal(term_of_leader(s), term + 1);
    assert_int_equal(member_move_count(leader->node.member, MOVE_LINK_DOWN), 1);
}

static void followers_with_a_broken_link_do_not_depose_the_leader(void **state)
{
    (void)state;
    in_each_cluster(refuse_minority);
}

/* A log write that the pause interrupts must not look like a hung disk, or the leader would
 * transfer its leadership. */
static void pause_everyone(struct stage *s)
{
    const struct site *leader = leader_of(s);
    uint64_t term = term_of_leader(s);
    while (wal_writing_ns(leader->node.consensus->wal) == 0)
        cluster_step(s->c, UINT64_MAX);
    for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site))
        site->still_until_ns = s->c->now_ns + (site == leader ? 850 : 800) * (uint64_t)NS_PER_MS;
    pass_ms(s, 1500);
    assert_int_equal(term_of_leader(s), term);
}

static void a_short_pause_of_all_members_causes_no_election(void **state)
{
    (void)state;
    in_each_cluster(pause_everyone);
}

/* The member with the lowest ID receives nothing, and its own connections are reset repeatedly. The
 * others would yield to this candidate for ever if each new connection renewed the early election.
 */
static void deafen_first_candidate(struct stage *s)
{
    struct site *deaf = leader_of(s);
    for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site))
        if (site->links.id < deaf->links.id)
            deaf = site;
    if (deaf != leader_of(s))
        assert_int_equal(member_transfer(leader_of(s)->node.member, deaf->links.id, MOVE_OPERATOR),
                         RC_OK);
    pass_ms(s, 500);
    assert_ptr_equal(leader_of(s), deaf);
    for (unsigned ms = 0; !leader_of(s) || leader_of(s) == deaf; ms += 200) {
        assert_in_range(ms, 0, 10 * CONSENSUS_ELECTION_MS);
        for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site)) {
            s->c->pipes[site->at][deaf->at].cut = true;
            net_lose(site, deaf);
            net_lose(deaf, site);
            s->c->pipes[deaf->at][site->at].due_ns = s->c->now_ns;
        }
        pass_ms(s, 200);
    }
}

static void a_candidate_that_cannot_win_does_not_block_the_others(void **state)
{
    (void)state;
    in_each_cluster(deafen_first_candidate);
}

static void cut(struct stage *s, struct site *from, struct site *to)
{
    s->c->pipes[from->at][to->at].cut = true;
    net_lose(from, to);
}

/* Return a follower as soon as a leadership transfer has made it a candidate. */
static struct site *begin_transfer(struct stage *s)
{
    struct site *leader = leader_of(s);
    size_t n = s->c->beginning.server_n;
    struct site *to = &s->c->sites[(leader->at + 1 + rng_below(&s->c->rng, n - 1)) % n];
    uint64_t until = s->c->now_ns + NS_PER_S;
    assert_int_equal(member_transfer(leader->node.member, to->links.id, MOVE_OPERATOR), RC_OK);
    cluster_end_turns(s->c);
    while (to->node.consensus->raft.state != RAFT_CANDIDATE) {
        assert_true(s->c->now_ns < until && !s->result.failed);
        cluster_step(s->c, until);
    }
    return to;
}

static void assert_leader_stays(struct stage *s)
{
    pass_ms(s, 8000);
    uint64_t term = term_of_leader(s);
    uint64_t acknowledged = s->result.acknowledged;
    pass_ms(s, 5000);
    assert_int_equal(term_of_leader(s), term);
    assert_true(s->result.acknowledged > acknowledged);
}

/* The candidate's vote requests arrive, but it receives nothing. Its term must not grow either, or
 * it would depose the leader when the network heals. */
static void deafen_transferee(struct stage *s)
{
    struct site *deaf = begin_transfer(s);
    for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site))
        cut(s, site, deaf);
    assert_leader_stays(s);
    assert_true(consensus_term(deaf->node.consensus) < term_of_leader(s));
}

static void a_failed_transfer_ends(void **state)
{
    (void)state;
    in_each_cluster(deafen_transferee);
}

static void cut_some_links_of_transferee(struct stage *s)
{
    struct site *to = begin_transfer(s);
    for (struct site *site = site_after(s->c, NULL); site; site = site_after(s->c, site)) {
        if (rng_chance(&s->c->rng, 700000))
            cut(s, site, to);
        if (rng_chance(&s->c->rng, 300000))
            cut(s, to, site);
    }
    assert_leader_stays(s);
}

static void a_quorum_keeps_its_leader_after_a_transfer_into_a_partial_partition(void **state)
{
    (void)state;
    in_each_cluster(cut_some_links_of_transferee);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_election_starts_when_a_quorum_is_connected),
        cmocka_unit_test(a_killed_leader_is_replaced_at_once),
        cmocka_unit_test(a_silent_leader_is_replaced_after_one_election_timeout),
        cmocka_unit_test(connection_resets_cause_no_election),
        cmocka_unit_test(followers_with_a_broken_link_do_not_depose_the_leader),
        cmocka_unit_test(a_short_pause_of_all_members_causes_no_election),
        cmocka_unit_test(a_candidate_that_cannot_win_does_not_block_the_others),
        cmocka_unit_test(a_failed_transfer_ends),
        cmocka_unit_test(a_quorum_keeps_its_leader_after_a_transfer_into_a_partial_partition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
