/* A voter that is added takes the majority away, only a forced start gives it back, and a voter
 * that vanishes otherwise is noticed. */
#include "sim/lib/majority.h"

#include "db/mvcc/map_storage.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct lab {
    struct node node;
    struct rng rng;
    struct sim_disk *disk;
    struct storage *storage;
};

static void start(struct lab *l, bool alone)
{
    const struct node_place place = {
        .disk = l->disk, .storage = l->storage, .now_ns = 1, .seed = 1, .alone = alone};
    struct err err = {0};
    if (node_start(&l->node, &place, &err) != RC_OK)
        fail_msg("%s", err.text);
}

/* Nobody waits for these answers. */
static void told(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)p;
    (void)why;
    buf_fini(&reply->body);
}

static void crash(struct lab *l)
{
    sim_disk_die_at(l->disk, 0);
    node_crash(&l->node);
    sim_disk_restart(l->disk);
    sim_disk_die_at(l->disk, UINT64_MAX);
    map_storage_power_loss(l->storage, false);
}

static void a_majority_is_lost_and_found(void **state)
{
    (void)state;
    struct lab l = {0};
    struct majority m = {0};
    static const struct member_proposal_ops ops = {.done = told};
    struct member_proposal added = {.ops = &ops};
    struct buf request = {0};
    rng_seed(&l.rng, 1);
    l.disk = sim_disk_new(&l.rng);
    l.storage = map_storage_new();
    start(&l, false);
    assert_null(majority_note(&m, &l.node));
    assert_false(m.lost || majority_forces(&m, &l.rng));
    majority_request(7, &request);
    assert_true(member_propose(
        l.node.member, &added,
        &(struct member_request){.field = RAFT_REQUEST_MEMBER_ADD, .body = buf_slice(&request)}));
    buf_fini(&request);
    node_turn(&l.node);
    worker_drain(l.node.env.workers, QUEUE_WAL);
    assert_null(majority_note(&m, &l.node));
    assert_true(m.lost);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 2);
    node_turn(&l.node);
    worker_drain(l.node.env.workers, QUEUE_WAL);
    crash(&l);
    start(&l, false);
    assert_null(majority_note(&m, &l.node));
    assert_true(m.lost);
    assert_false(consensus_is_leader(l.node.consensus));
    while (!majority_forces(&m, &l.rng))
        ;
    crash(&l);
    start(&l, true);
    struct majority careless = {.lost = true};
    assert_non_null(majority_note(&careless, &l.node)); /* as if nobody had forced it */
    assert_null(majority_note(&m, &l.node));
    assert_false(m.lost);
    assert_int_equal(m.times, 1);
    assert_true(consensus_is_leader(l.node.consensus));
    crash(&l);
    storage_close(l.storage);
    sim_disk_free(l.disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_majority_is_lost_and_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
