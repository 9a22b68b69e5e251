#include "group.h"

#include "core/base/frames.h"
#include "db/member/level.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define STEP_MS 20u

/* ---- Connections ---- */

static void on_wake(void *arg, uint64_t to)
{
    (void)arg; /* everybody is asked in each round */
    (void)to;
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    (void)arg;
    fail_msg("member %llx has a snapshot up to %llu", (unsigned long long)leader,
             (unsigned long long)index);
}

static void carry(struct group *g, size_t from, size_t to)
{
    struct frames f = {.max = 1u << 20};
    struct buf bytes = {0};
    struct slice message;
    struct err err = {0};
    if (!g->up[from][to] || g->silent[from][to])
        return;
    member_emit(g->m[from].node.member, GROUP_FIRST + to, &bytes, 1u << 20);
    struct slice in = buf_slice(&bytes);
    while (frames_next(&f, &in, &message) == RC_OK) {
        g->carried++;
        if (member_receive(g->m[to].node.member, GROUP_FIRST + from, message, &err) != RC_OK)
            fail_msg("%s", err.text);
    }
    assert_int_equal(f.part.n, 0);
    frames_fini(&f);
    buf_fini(&bytes);
}

static void greet(struct group *g, size_t from, size_t to)
{
    struct member_support support = member_support(g->m[from].node.member, GROUP_FIRST + from);
    support.protocol = g->protocol;
    member_set_support(g->m[to].node.member, GROUP_FIRST + from, support);
}

void group_connect(struct group *g, size_t i, bool up)
{
    for (size_t k = 0; k < GROUP_N; k++) {
        if (k == i || g->up[i][k] == up)
            continue;
        g->up[i][k] = g->up[k][i] = up;
        greet(g, i, k);
        greet(g, k, i);
        member_connected(g->m[i].node.member, GROUP_FIRST + k, up);
        member_connected(g->m[k].node.member, GROUP_FIRST + i, up);
        if (!up)
            continue;
        member_accepted(g->m[i].node.member, GROUP_FIRST + k);
        member_accepted(g->m[k].node.member, GROUP_FIRST + i);
    }
}

/* ---- Time ---- */

void group_run(struct group *g)
{
    unsigned quiet = 0;
    for (int round = 0; quiet < 3; round++) {
        unsigned before = g->carried;
        assert_true(round < 10000);
        for (size_t i = 0; i < GROUP_N; i++) {
            lab_turn(&g->m[i]);
            worker_drain(g->m[i].node.env.workers, QUEUE_POOL);
            if (!g->stalled[i])
                worker_drain(g->m[i].node.env.workers, QUEUE_STORE);
        }
        for (size_t i = 0; i < GROUP_N; i++)
            for (size_t k = 0; k < GROUP_N; k++)
                carry(g, i, k);
        quiet = g->carried == before ? quiet + 1 : 0;
    }
}

void group_pass_ms(struct group *g, uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        for (size_t i = 0; i < GROUP_N; i++) {
            struct node *n = &g->m[i].node;
            n->now_ns += (uint64_t)STEP_MS * NS_PER_MS;
            timers_run(&n->timers, n->now_ns);
        }
        group_run(g);
    }
}

size_t group_elect(struct group *g, uint64_t term, size_t but)
{
    for (int step = 0; step < 1000; step++) {
        for (size_t i = 0; i < GROUP_N; i++)
            if (i != but && consensus_is_leader(g->m[i].node.consensus) &&
                consensus_term(g->m[i].node.consensus) > term)
                return i;
        group_pass_ms(g, STEP_MS);
    }
    fail_msg("nobody leads");
    return 0;
}

void group_lead(struct group *g, size_t i)
{
    size_t leader = group_elect(g, 0, GROUP_N);
    group_pass_ms(g, 500); /* they know each other */
    if (leader != i)
        assert_int_equal(member_transfer(g->m[leader].node.member, GROUP_FIRST + i, MOVE_OPERATOR),
                         RC_OK);
    group_pass_ms(g, 500);
    assert_true(consensus_is_leader(g->m[i].node.consensus));
}

/* ---- Life ---- */

/* All begin with the same entries. */
static void make_beginning(struct group *g)
{
    struct pb_member members[GROUP_N] = {0};
    struct slice urls[GROUP_N];
    const struct pb_member_begin_request r = {members, GROUP_N};
    struct buf body = {0};
    for (size_t i = 0; i < GROUP_N; i++) {
        snprintf(g->urls[i], sizeof(g->urls[i]), "http://10.0.0.%zu:2380", i + 1);
        urls[i] = slice_str(g->urls[i]);
        g->servers[i] = (struct consensus_server){GROUP_FIRST + i, g->urls[i]};
        members[i] =
            (struct pb_member){.id = GROUP_FIRST + i, .peer_urls = &urls[i], .peer_urls_n = 1};
    }
    wire_encode(&wire_member_begin_request, &r, &body);
    raft_request_begin(&g->command, 1);
    raft_request_embed(&g->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    buf_fini(&body);
    g->beginning = (struct consensus_bootstrap){g->servers, GROUP_N, buf_slice(&g->command)};
}

static void open_members(struct group *g, const char *const names[GROUP_N],
                         const char *const client_urls[GROUP_N], const unsigned levels[GROUP_N])
{
    *g = (struct group){0};
    make_beginning(g);
    for (size_t i = 0; i < GROUP_N; i++) {
        g->links[i] = (struct node_links){.id = GROUP_FIRST + i,
                                          .address = g->urls[i],
                                          .beginning = &g->beginning,
                                          .level_max = levels ? levels[i] : 0,
                                          .raises_new_cluster = levels,
                                          .wake = on_wake,
                                          .on_snapshot = on_snapshot};
        g->m[i].name = names ? names[i] : NULL;
        g->m[i].client_url = names ? client_urls[i] : NULL;
        lab_open_among(&g->m[i], &g->links[i]);
    }
}

void group_found(struct group *g, const unsigned levels[GROUP_N])
{
    open_members(g, NULL, NULL, levels);
}

void group_open_named(struct group *g, const char *const names[GROUP_N],
                      const char *const client_urls[GROUP_N])
{
    open_members(g, names, client_urls, NULL);
    for (size_t i = 0; i < GROUP_N; i++)
        group_connect(g, i, true);
    (void)group_elect(g, 0, GROUP_N);
    group_pass_ms(g, 500);
}

void group_open(struct group *g)
{
    group_open_named(g, NULL, NULL);
}

void group_restart(struct group *g, size_t i)
{
    group_connect(g, i, false);
    lab_restart(&g->m[i], false);
    group_connect(g, i, true);
    group_run(g);
}

void group_close(struct group *g)
{
    for (size_t i = 0; i < GROUP_N; i++)
        lab_close(&g->m[i]);
    buf_fini(&g->command);
}

int64_t group_revision(struct group *g)
{
    int64_t revision = kv_revision(state_kv(g->m[0].node.state));
    for (size_t i = 0; i < GROUP_N; i++) {
        assert_int_equal(kv_revision(state_kv(g->m[i].node.state)), revision);
        assert_int_equal(state_hash(g->m[i].node.state), state_hash(g->m[0].node.state));
    }
    return revision;
}
