/* Every method is served, and the server treats each method as recorded here. */
#include "db/state/auth_inner.h"
#include "server/v3/inner.h"
#include "server/v3/request_cost.h"

#include "lab.h"
#include "unit/wire/method_set.h"

#define RESTRICTED "this member is restricted"

static void test_each_method_has_its_row(void **state)
{
    (void)state;
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        const struct rpc_method *m = &api_methods[i];
        if (m->spec != &wire_methods[i] || (!m->serve && !(m->stream && m->stream->message)))
            fail_msg("nobody serves %s", wire_methods[i].path);
        enum wire_call served = !m->serve               ? CALL_BIDI
                                : rpc_method_streams(m) ? CALL_STREAM
                                : m->stream             ? CALL_WAIT
                                                        : CALL_UNARY;
        if (served != m->spec->call)
            fail_msg("the handler of %s is for another kind of call", m->spec->path);
    }
}

/* An empty request is valid for every method. In the other request, the four reads that can be
 * either serializable or linearizable choose the opposite. */
enum request { EMPTY, OPPOSITE };

static struct caller_reply *call(struct lab *l, enum wire_method_id id, int request)
{
    static const struct slice opposites[METHOD_COUNT] = {
        [METHOD_RANGE] = SLICE_INIT("\x38\x01"),        /* serializable */
        [METHOD_RANGE_STREAM] = SLICE_INIT("\x38\x01"), /* serializable */
        [METHOD_TXN] = SLICE_INIT("\x12\x02\x0a\x00"),  /* a linearizable range */
        [METHOD_MEMBER_LIST] = SLICE_INIT("\x08\x01"),  /* linearizable */
    };
    AUTO(buf_fini) struct buf frame = {0};
    lab_run(l);
    caller_frame(&frame, 0, request == OPPOSITE ? opposites[id] : (struct slice){0});
    struct caller_reply *r =
        caller_send(&l->caller, &(struct caller_request){.path = wire_methods[id].path,
                                                         .body = buf_slice(&frame)});
    lab_run(l);
    lab_pass_ms(l, MEMBER_WAIT_MS_MAX + READINESS_RETRY_MS);
    return r;
}

/* Open a member whose only peer never starts, and return its row of the member list. */
static struct pb_member *open_with_peer(struct lab *l)
{
    lab_open(l, NULL);
    (void)lab_add_voter(l, "http://10.0.0.2:2380");
    struct member_row *const *rows = state_members(l->state)->v;
    return &rows[rows[0]->m.id == LAB_MEMBER ? 0 : 1]->m;
}

static bool is_served_by_learner(enum wire_method_id id, int request)
{
    struct lab l;
    open_with_peer(&l)->is_learner = true;
    bool served = !strstr(call(&l, id, request)->message, "not supported for learner");
    lab_close(&l);
    return served;
}

static void test_a_learner_serves_only_these(void **state)
{
    (void)state;
    assert_methods(is_served_by_learner, EMPTY,
                   "Auth: Authenticate; Maintenance: Snapshot Status; Watch: Watch; Health: "
                   "Check List Watch; Backup: Forget List Meta Report; Inspect: Diagnose");
    assert_methods(is_served_by_learner, OPPOSITE,
                   "Auth: Authenticate; KV: Range; Maintenance: Snapshot Status; Watch: Watch; "
                   "Health: Check List Watch; Backup: Forget List Meta Report; Inspect: Diagnose");
}

static bool is_served_within(enum member_service most, enum wire_method_id id, int request)
{
    struct slice url = SLICE_LIT("http://10.0.0.1:2379");
    struct lab l;
    struct pb_member *self = open_with_peer(&l);
    self->client_urls = &url; /* it has joined */
    self->client_urls_n = 1;
    while (consensus_leader(l.consensus) != 0)
        lab_pass_ms(&l, CONSENSUS_ELECTION_MS);
    l.member->serving.all = false; /* as after a restart */
    l.member->serving.confirmed = false;
    l.member->serving.founding_until_ns = 0;
    lab_pass_ms(&l, (uint64_t)SERVING_LEADERLESS_MAX * CONSENSUS_ELECTION_MS);
    member_restrict(l.member, most, RESTRICTED);
    assert_int_equal(member_service(l.member), most);
    bool served = !strstr(call(&l, id, request)->explain, RESTRICTED);
    lab_close(&l);
    return served;
}

static bool is_local_read(enum wire_method_id id, int request)
{
    return is_served_within(MEMBER_SERVES_LOCAL_READS, id, request);
}

static bool is_always_served(enum wire_method_id id, int request)
{
    return is_served_within(MEMBER_SERVES_NOTHING, id, request);
}

static void test_a_member_that_has_not_caught_up_serves_only_these(void **state)
{
    (void)state;
    assert_methods(is_always_served, EMPTY, "Maintenance: Status; Health: Check List Watch");
    assert_methods(is_local_read, EMPTY,
                   "Cluster: MemberList; KV: Txn; Maintenance: Hash HashKV Snapshot Status; "
                   "Health: Check List Watch; Backup: Forget List Meta Report; Inspect: Diagnose"
                   " Top Usage; Limits: Usage");
    assert_methods(is_local_read, OPPOSITE,
                   "KV: Range RangeStream; Maintenance: Hash HashKV Snapshot Status; Health: "
                   "Check List Watch; Backup: Forget List Meta Report; Inspect: Diagnose Top "
                   "Usage; Limits: Usage");
}

static bool is_served_without_user(enum wire_method_id id, int request)
{
    struct lab l;
    lab_open(&l, NULL);
    state_auth(l.state)->enabled = state_auth(l.state)->tenants = true;
    bool served = !strstr(call(&l, id, request)->message, "user name is empty");
    lab_close(&l);
    return served;
}

static void test_with_tenants_only_these_are_handled_without_a_user(void **state)
{
    (void)state;
    assert_methods(is_served_without_user, EMPTY,
                   "Auth: Authenticate; KV: DeleteRange Put Range RangeStream; Health: Check "
                   "List Watch");
}

enum cost { READ, WRITE, NEW_DATA, NEW_WATCH, EXEMPT };

static bool costs(enum wire_method_id id, int cost)
{
    static const struct request_cost all[] = {[READ] = {{0, 0, 1}},
                                              [WRITE] = {{1, 10, 0}},
                                              [NEW_DATA] = {{1, 10, 0}, ADDS_DATA},
                                              [NEW_WATCH] = {{0, 0, 1}, ADDS_WATCH},
                                              [EXEMPT] = {.exempt = true}};
    const struct request_cost c = request_cost_estimate(&wire_methods[id], 10);
    return memcmp(c.amount, all[cost].amount, sizeof(c.amount)) == 0 && c.adds == all[cost].adds &&
           c.exempt == all[cost].exempt;
}

static void test_each_method_counts_towards_these_limits(void **state)
{
    (void)state;
    assert_methods(costs, READ,
                   "Auth: AuthStatus RoleGet RoleList UserGet UserList; Cluster: MemberList; KV:"
                   " Range RangeStream; Lease: LeaseLeases LeaseTimeToLive; Maintenance: Alarm "
                   "Hash HashKV Snapshot Status; Backup: Forget List Meta Report; Inspect: "
                   "Diagnose Top Usage; Level: Get; Election: Leader");
    assert_methods(costs, WRITE,
                   "Auth: AuthDisable AuthEnable RoleAdd RoleDelete RoleGrantPermission "
                   "RoleRevokePermission UserAdd UserChangePassword UserDelete UserGrantRole "
                   "UserRevokeRole; Cluster: MemberAdd MemberPromote MemberRemove MemberUpdate; "
                   "KV: Compact DeleteRange; Lease: LeaseRevoke; Maintenance: Defragment "
                   "Downgrade MoveLeader; Level: Raise; Election: Resign; Lock: Unlock");
    assert_methods(costs, NEW_DATA,
                   "KV: Put Txn; Lease: LeaseGrant; Election: Campaign Proclaim; Lock: Lock");
    assert_methods(costs, NEW_WATCH, "Watch: Watch; Election: Observe");
    assert_methods(costs, EXEMPT,
                   "Auth: Authenticate; Lease: LeaseKeepAlive; Health: Check List Watch; Limits:"
                   " Get Set Usage");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_method_has_its_row),
        cmocka_unit_test(test_a_learner_serves_only_these),
        cmocka_unit_test(test_a_member_that_has_not_caught_up_serves_only_these),
        cmocka_unit_test(test_with_tenants_only_these_are_handled_without_a_user),
        cmocka_unit_test(test_each_method_counts_towards_these_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
