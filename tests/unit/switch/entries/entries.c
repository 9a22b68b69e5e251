/* The translation of entries, including the races that a test with real members cannot arrange. */
#include "db/authz/password.h"
#include "db/state/lessor.h"
#include "db/state/members.h"
#include "switch/entries/inner.h"
#include "switch/entries/v2.h"
#include "unit/db/state/users.h"

#define S      SLICE_LIT
#define UNSURE (-1)
#define ID     77u

/* A request with the current auth revision. */
#define REQUEST(user, FIELD, type, ...)                                                            \
    request(user, RAFT_REQUEST_##FIELD, &(struct pb_##type##_request){__VA_ARGS__})
#define OPS(...)                                                                                   \
    .success = (struct pb_request_op[]){__VA_ARGS__},                                              \
    .success_n = sizeof((struct pb_request_op[]){__VA_ARGS__}) / sizeof(struct pb_request_op)
#define OP(CASE, type, ...)                                                                        \
    {                                                                                              \
        .request_case = PB_OP_##CASE, .request_##type = &(struct pb_##type##_request)              \
        {                                                                                          \
            __VA_ARGS__                                                                            \
        }                                                                                          \
    }
#define PUT(...)       OP(PUT, put, __VA_ARGS__)
#define NESTED(...)    OP(TXN, txn, OPS(__VA_ARGS__))
#define TXN(user, ...) REQUEST(user, TXN, txn, OPS(__VA_ARGS__))

static struct lab l;
static struct arena arena;

static int end(void **unused)
{
    (void)unused;
    if (l.state)
        lab_close(&l);
    l.state = NULL;
    arena_fini(&arena);
    return 0;
}

static void begin(uint8_t minor)
{
    const uint8_t row[4] = {minor};
    const struct storage_op op = {
        TABLE_META, STORAGE_PUT, S(META_ETCD_VERSION), {row, sizeof(row)}};
    end(NULL);
    lab_open(&l);
    assert_int_equal(storage_commit(l.storage, &op, 1), RC_OK);
    storage_refresh(l.storage);
    assert_int_equal(lab_restart(&l), RC_OK);
    *state_etcd_flags(l.state) =
        (struct etcd_flags){.bcrypt_cost = 5, .lease_ttl_min = 3, .max_learners = 2};
    users_enable_auth(&l);
}

static struct slice request(const char *user, uint32_t field, const void *message)
{
    const struct raft_request r = {ID, slice_str(user), auth_revision(state_auth(l.state)), field};
    return request_encode(&r, message, &arena);
}

static struct slice raw(uint32_t field, struct slice body)
{
    return request_encode(&(struct raft_request){.id = ID, .field = field, .body = body}, NULL,
                          &arena);
}

static int apply(struct slice command)
{
    buf_fini(&l.reply.body);
    l.reply = (struct state_reply){0};
    assert_true(state_apply(l.state, ++l.index, LAB_TERM, command, &l.reply));
    return (int)l.reply.error;
}

static int commit_entry(struct raftpb_entry e)
{
    struct slice command;
    struct raft_request r = {.id = ID};
    e.index = l.index + 1;
    if (entries_from_etcd(l.state, &e, &arena, &command, &(struct err){0}) != RC_OK)
        return UNSURE;
    assert_true(command.n == 0 || raft_request_parse(command, &r) == RC_OK);
    assert_int_equal(r.id, ID);
    return apply(command);
}

#define COMMITS(bytes, outcome)                                                                    \
    assert_int_equal(commit_entry((struct raftpb_entry){.data = (bytes)}), outcome)
#define REFUSES(command) assert_int_not_equal(entries_check_proposal(l.state, command), ETCD_OK)

static struct slice propose(struct slice command)
{
    assert_int_equal(entries_check_proposal(l.state, command), ETCD_OK);
    return entries_to_etcd(l.state, command, &arena).data;
}

static int change(enum raftpb_change_type type, uint64_t id, const char *json)
{
    AUTO(buf_fini) struct buf data = {0};
    raftpb_conf_change_encode(&(struct raftpb_conf_change){ID, type, id, slice_str(json)}, &data);
    return commit_entry(
        (struct raftpb_entry){.type = RAFTPB_ENTRY_CONF_CHANGE, .data = buf_slice(&data)});
}

static void grant(int64_t id)
{
    COMMITS(REQUEST("", LEASE_GRANT, lease_grant, .id = id, .ttl = 1), ETCD_OK);
}

static struct slice alarm_of(int32_t type)
{
    return REQUEST("", ALARM, alarm, .action = PB_ALARM_ACTION_ACTIVATE, .alarm = type);
}

static void take_over(void)
{
    AUTO(buf_fini) struct buf body = {0};
    level_raise_encode(&(struct level_raise){LEVEL_NEWEST, 1}, &body);
    REFUSES(raw(RAFT_REQUEST_LEVEL_RAISE, buf_slice(&body)));
    assert_int_equal(apply(raw(RAFT_REQUEST_LEVEL_RAISE, buf_slice(&body))), ETCD_OK);
}

static void test_reads_and_the_stored_version_change_nothing(void **unused)
{
    (void)unused;
    begin(5);
    uint64_t before = state_hash(l.state);
    COMMITS(S(""), ETCD_OK);
    COMMITS(raw(RAFT_REQUEST_RANGE, S("\n\1k")), ETCD_OK);
    COMMITS(raw(RAFT_REQUEST_AUTH_USER_GET, S("\n\1\377")), ETCD_OK);
    COMMITS(S("\22\4QGET\32\4/1/k"), ETCD_OK);
    COMMITS(S("\22\6\22\4SYNC"), ETCD_OK);
    COMMITS(S("\22\3PUT\32\12/0/version\42\0053.0.0"), ETCD_OK);
    COMMITS(raw(RAFT_REQUEST_CLUSTER_VERSION_SET, S("\n\0053.5.0")), ETCD_OK);
    COMMITS(REQUEST("", DOWNGRADE_INFO_SET, downgrade_info_set, 0), ETCD_OK);
    assert_int_equal(state_hash(l.state), before);

    COMMITS(S("\22\3PUT\32\12/0/version\42\0053.6.0"), UNSURE);
    COMMITS(raw(RAFT_REQUEST_CLUSTER_VERSION_SET, S("\n\0053.4.0")), UNSURE);
    COMMITS(REQUEST("", DOWNGRADE_INFO_SET, downgrade_info_set, .enabled = true), UNSURE);
    COMMITS(S("\22\3PUT\32\4/1/k"), UNSURE);
    COMMITS(raw(12, S("")), UNSURE);
    COMMITS(raw(RAFT_REQUEST_LEASE_EXPIRE, S("")), UNSURE);
}

static void test_membership_is_replayed_from_an_empty_list(void **unused)
{
    struct raftpb_conf_state conf;
    struct pb_member one = {.id = 1};
    (void)unused;
    for (uint8_t minor = 5; minor <= 6; minor++) {
        begin(minor);
        change(RAFTPB_REMOVE_NODE, 9, "");
        change(RAFTPB_ADD_NODE, 1, "{\"peerURLs\":[\"a\"]}");
        REFUSES(REQUEST("", MEMBER_REMOVE, member_change, &one, &one));
        assert_int_equal(change(RAFTPB_ADD_NODE, 2, "{\"peerURLs\":[\"a\"]}"), ETCD_PEER_URL_EXIST);
        assert_int_equal(change(RAFTPB_ADD_LEARNER, 2, "{\"isLearner\":true}"), ETCD_OK);
        change(RAFTPB_ADD_LEARNER, 3, "{\"isLearner\":true,\"isPromote\":false}");
        change(RAFTPB_ADD_NODE, 2, "{\"peerURLs\":null,\"isPromote\":true}");
        change(RAFTPB_UPDATE_NODE, 2, "{\"peerURLs\":[\"b\"]}");
        assert_int_equal(change(RAFTPB_ADD_NODE, 4, "{"), UNSURE);
        commit_entry(entries_to_etcd(l.state, REQUEST("", MEMBER_REMOVE, member_change, &one, &one),
                                     &arena));
        assert_int_equal(change(RAFTPB_ADD_NODE, 1, "{}"), ETCD_MEMBER_NOT_FOUND);
        entries_conf_state(l.state, &conf);
        assert_true(conf.voter_n == 1 && conf.voters[0] == 2);
        assert_int_equal(conf.learner_n, minor == 6);

        struct pb_attributes named = {.name = S("m\"2")};
        struct slice data =
            propose(REQUEST("", CLUSTER_MEMBER_ATTR_SET, cluster_member_attr_set, 2, &named));
        assert_int_equal(entries_v2_parse(data, &arena, &(struct entries_v2){0}),
                         minor == 5 ? ENTRIES_V2_ATTRIBUTES : ENTRIES_V2_NONE);
        for (size_t n = 1; n < data.n; n++)
            COMMITS(slice_of(data.p, n), UNSURE);
        COMMITS(data, ETCD_OK);
        const struct pb_member *m = members_find(state_members(l.state), 2);
        assert_true(slice_eq(m->name, named.name) && slice_is(m->peer_urls[0], "b"));
    }
}

static void test_a_compaction_cannot_make_a_proposal_uncertain(void **unused)
{
    (void)unused;
    for (uint8_t minor = 6; minor <= 7; minor++) {
        begin(minor);
        struct slice txn = TXN("root", PUT(S("k")), OP(RANGE, range, S("k"), .revision = 1));
        struct slice own = propose(txn);
        COMMITS(txn, ETCD_OK);
        COMMITS(own, ETCD_OK);
        assert_int_equal(lab_compact(&l, 3, false), ETCD_OK);
        COMMITS(txn, minor == 7 ? ETCD_COMPACTED : UNSURE);
        COMMITS(own, ETCD_COMPACTED);
    }
}

static void test_changed_permissions_cannot_make_a_proposal_uncertain(void **unused)
{
    (void)unused;
    begin(5);
    grant(1);
    struct slice lock = TXN("alice", PUT(S("inbox/lock"), .lease = 1));
    struct slice nested = TXN("alice", NESTED(PUT(S("inbox/a"))));
    struct slice revoke = REQUEST("root", LEASE_REVOKE, lease_revoke, 1);
    const struct slice own[] = {propose(lock), propose(nested), propose(revoke)};
    COMMITS(REQUEST("root", PUT, put, S("secret"), .lease = 1), ETCD_OK);
    COMMITS(lock, UNSURE);
    COMMITS(TXN("alice", PUT(S("inbox/a")), OP(RANGE, range, S("secret"))), UNSURE);
    COMMITS(own[0], ETCD_OK);
    COMMITS(propose(lock), ETCD_PERMISSION_DENIED);
    COMMITS(TXN("alice", PUT(S("secret"), .lease = 1)), ETCD_PERMISSION_DENIED);

    users_role(&l, "root", "other");
    COMMITS(lock, ETCD_AUTH_OLD_REVISION);
    COMMITS(nested, UNSURE);
    COMMITS(own[1], ETCD_AUTH_OLD_REVISION);
    COMMITS(revoke, UNSURE);
    COMMITS(own[2], ETCD_OK);
}

static void test_the_peers_release_decides_an_outdated_revocation(void **unused)
{
    static const char *const releases[] = {"3.4.26", "3.4.27", "3.5.9", "3.5.10"};
    (void)unused;
    for (size_t i = 0; i < ARRAY_LEN(releases); i++) {
        begin(i < 2 ? 4 : 5);
        struct slice revoke = REQUEST("root", LEASE_REVOKE, lease_revoke, 1);
        struct slice second = REQUEST("root", LEASE_REVOKE, lease_revoke, 2);
        users_role(&l, "root", "other");
        grant(1);
        grant(2);
        COMMITS(TXN("root", PUT(S("a"), .lease = 1), PUT(S("b"), .lease = 2)), ETCD_OK);
        entries_note_release(l.state, (struct slice){0});
        entries_note_release(l.state, slice_str(releases[i]));
        COMMITS(revoke, ETCD_OK);
        assert_int_equal(leases_count(state_leases(l.state)), 2 - i % 2);
        entries_note_release(l.state, slice_str(releases[i ^ 1]));
        COMMITS(second, UNSURE);
    }
}

static void test_an_alarm_is_uncertain_only_where_releases_differ(void **unused)
{
    (void)unused;
    for (uint8_t minor = 5; minor <= 7; minor++) {
        begin(minor);
        struct slice nested = TXN("root", NESTED(PUT(S("k"))));
        struct slice own = propose(nested);
        REFUSES(alarm_of(PB_ALARM_TYPE_CORRUPT));
        COMMITS(propose(alarm_of(PB_ALARM_TYPE_NOSPACE)), ETCD_OK);
        COMMITS(nested, UNSURE);
        COMMITS(own, ETCD_NO_SPACE);
        COMMITS(TXN("root", PUT(S("k"))), ETCD_NO_SPACE);
        COMMITS(REQUEST("root", DELETE_RANGE, delete_range, S("k")), ETCD_OK);
        COMMITS(REQUEST("alice", DELETE_RANGE, delete_range, S("k")),
                minor == 5 ? UNSURE : ETCD_PERMISSION_DENIED);
        struct slice removal = propose(TXN("root", NESTED(OP(DELETE_RANGE, delete_range, S("k")))));
        COMMITS(removal, ETCD_OK);
        users_role(&l, "root", "other");
        COMMITS(removal, minor == 5 ? UNSURE : ETCD_AUTH_OLD_REVISION);
        COMMITS(alarm_of(PB_ALARM_TYPE_CORRUPT), minor == 5 ? UNSURE : ETCD_OK);
    }
}

static struct slice permit(const char *user, const char *key, const char *range_end)
{
    struct pb_permission perm = {.key = slice_str(key), .range_end = slice_str(range_end)};
    return REQUEST(user, AUTH_ROLE_GRANT_PERMISSION, auth_role_grant_permission, S("guest"), &perm);
}

static void test_uncertain_permissions_are_not_proposed(void **unused)
{
    (void)unused;
    begin(4);
    REFUSES(permit("root", "b", "a"));
    COMMITS(permit("root", "b", "a"), UNSURE);
    COMMITS(permit("alice", "b", "a"), ETCD_PERMISSION_DENIED);
    for (int i = 0; i < 20; i++)
        COMMITS(propose(permit("root", arena_printf(&arena, "%d", i), "")), ETCD_OK);
    REFUSES(permit("root", "1", "2"));
    COMMITS(permit("root", "1", "2"), UNSURE);
}

static struct slice withdraw(const char *key)
{
    return REQUEST("root", AUTH_ROLE_REVOKE_PERMISSION, auth_role_revoke_permission, S("guest"),
                   slice_str(key));
}

static void test_only_a_grant_of_an_ambiguous_key_is_uncertain(void **unused)
{
    (void)unused;
    begin(5);
    COMMITS(permit("root", "p", ""), ETCD_OK);
    COMMITS(permit("root", "p", "q"), ETCD_OK);
    COMMITS(permit("root", "p", ""), ETCD_OK);
    for (int i = 0; i < 14; i++)
        COMMITS(propose(permit("root", arena_printf(&arena, "%d", i), "")), ETCD_OK);
    COMMITS(permit("root", "1", ""), ETCD_OK);
    COMMITS(permit("root", "p", ""), UNSURE);
    COMMITS(permit("root", "p", "q"), UNSURE);
    state_etcd_flags(l.state)->has_older_peer = true;
    REFUSES(permit("root", "new", ""));

    /* etcd's order stays unknown when the role is small again, also after a restart. */
    for (int i = 0; i < 14; i++)
        COMMITS(withdraw(arena_printf(&arena, "%d", i)), ETCD_OK);
    COMMITS(permit("root", "p", ""), UNSURE);
    assert_int_equal(state_sync(l.state), RC_OK);
    assert_int_equal(lab_restart(&l), RC_OK);
    COMMITS(permit("root", "p", ""), UNSURE);
    COMMITS(permit("root", "new", ""), ETCD_OK);
}

static void test_a_takeover_can_give_permissions_one_order(void **unused)
{
    static const char *const ends[][2] = {{"", "q"}, {"q", ""}, {"", "r"}};
    uint64_t ordered[3];
    uint64_t unordered[3];
    uint64_t afterwards[3];
    (void)unused;
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        begin(5);
        COMMITS(permit("root", "p", ends[i][0]), ETCD_OK);
        COMMITS(permit("root", "p", ends[i][1]), ETCD_OK);
        ordered[i] = entries_digest(l.state);
        unordered[i] = entries_unordered_digest(l.state);
        /* Level 5, the mark 1, and the byte that sorts. */
        assert_int_equal(apply(raw(RAFT_REQUEST_LEVEL_RAISE, S("\5\0\0\0\1\0\0\0\0\0\0\0\1"))),
                         ETCD_OK);
        afterwards[i] = entries_digest(l.state);
    }
    assert_true(ordered[0] != ordered[1] && unordered[0] == unordered[1]);
    assert_true(unordered[0] != unordered[2]);
    assert_true(afterwards[0] == ordered[0] && afterwards[1] == ordered[0]);
}

static struct slice anonymous_txn(struct pb_request_op op)
{
    const struct pb_txn_request txn = {.success = &op, .success_n = 1};
    return request_encode(&(struct raft_request){.id = ID, .field = RAFT_REQUEST_TXN}, &txn,
                          &arena);
}

static void test_the_peers_release_decides_a_nested_write_without_a_login(void **unused)
{
    static const char *const releases[] = {"3.4.41", "3.4.42", "3.5.27",
                                           "3.5.28", "3.6.8",  "3.6.9"};
    (void)unused;
    for (size_t i = 0; i < ARRAY_LEN(releases); i++) {
        begin((uint8_t)(4 + i / 2));
        int64_t revision = kv_revision(state_kv(l.state));
        struct slice write = anonymous_txn((struct pb_request_op)NESTED(PUT(S("k"))));
        COMMITS(anonymous_txn((struct pb_request_op)NESTED(OP(RANGE, range, S("k")))),
                ETCD_USER_EMPTY);
        COMMITS(raw(RAFT_REQUEST_PUT, S("\n\1k\173\164")), ETCD_OK);
        COMMITS(write, UNSURE);
        entries_note_release(l.state, slice_str(releases[i]));
        COMMITS(write, i % 2 ? ETCD_OK : UNSURE);
        entries_note_release(l.state, slice_str(releases[i ^ 1]));
        COMMITS(write, UNSURE);
        assert_int_equal(kv_revision(state_kv(l.state)), revision);
    }
    begin(5);
    entries_note_release(l.state, S("3.5.28"));
    COMMITS(alarm_of(PB_ALARM_TYPE_NOSPACE), ETCD_OK);
    COMMITS(raw(RAFT_REQUEST_DELETE_RANGE, S("\n\1k")), UNSURE);
}

#define PASSWD(user, ...)                                                                          \
    REQUEST(user, AUTH_USER_CHANGE_PASSWORD, auth_user_change_password, S("alice"), __VA_ARGS__)

static void test_passwords_are_hashed_and_never_weakened(void **unused)
{
    struct slice hash;
    (void)unused;
    begin(4);
    COMMITS(propose(PASSWD("root", .password = S("new"), .hashed_password = S("AAAA"))), ETCD_OK);
    assert_int_equal(auth_password_of(state_auth(l.state), S("alice"), &hash), ETCD_OK);
    assert_true(slice_has_prefix(hash, S("$2a$05$")) && password_matches(S("new"), hash));
    REFUSES(PASSWD("root", .hashed_password = S(USERS_HASH)));
    REFUSES(
        REQUEST("root", AUTH_USER_ADD, auth_user_add, S("b"), .hashed_password = S(USERS_HASH)));
    COMMITS(PASSWD("root", .hashed_password = S(USERS_HASH)), UNSURE);
    COMMITS(PASSWD("root", .password = S("a\0b")), UNSURE);
    COMMITS(PASSWD("alice", .password = S("\377\0")), ETCD_PERMISSION_DENIED);
    begin(5);
    COMMITS(PASSWD("root", .hashed_password = S("AA=\n=")), ETCD_OK);
    COMMITS(PASSWD("root", .hashed_password = S("AA")), ETCD_NO_PASSWORD_USER);
    COMMITS(PASSWD("root", .hashed_password = S("AA-A")), ETCD_NO_PASSWORD_USER);
}

static void test_a_token_has_the_forms_of_its_cluster_version(void **unused)
{
    struct auth_who who;
    (void)unused;
    for (uint8_t minor = 4; minor <= 7; minor++) {
        begin(minor);
        COMMITS(REQUEST("", AUTHENTICATE, internal_authenticate, S("alice"),
                        .simple_token = S("abcdefghijklmnop")),
                ETCD_OK);
        assert_int_equal(l.index, 9);
        take_over();
        assert_int_equal(auth_find_token(state_auth(l.state), S("abcdefghijklmnop.9"), &who),
                         minor <= 5);
        assert_int_equal(auth_find_token(state_auth(l.state), S("abcdefghijklmnop.8"), &who),
                         minor >= 5);
    }
}

static void test_what_would_crash_etcd_is_removed_or_refused(void **unused)
{
    (void)unused;
    begin(7);
    assert_true(slice_eq(propose(raw(RAFT_REQUEST_PUT, S("\n\1k\20\1\170\1"))),
                         raw(RAFT_REQUEST_PUT, S("\n\1k"))));
    REFUSES(REQUEST("\377", PUT, put, S("k")));
    REFUSES(raw(RAFT_REQUEST_TXN, S("\22\0")));
    REFUSES(raw(RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION, S("")));
    REFUSES(raw(RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET, S("")));
    REFUSES(REQUEST("", ALARM, alarm, .action = 9));
    REFUSES(TXN("", OP(DELETE_RANGE, delete_range, S("a"), S("\0")),
                NESTED(PUT(S("b"), .ignore_value = true))));
    for (uint32_t field = RAFT_REQUEST_LEASE_EXPIRE; field <= RAFT_REQUEST_LIMITS_SET; field++)
        REFUSES(raw(field, S("")));
}

struct proposed {
    struct lessor_proposal *proposal;
    struct slice data;
};

static bool on_propose(void *arg, struct lessor_proposal *p, uint32_t field, struct slice body)
{
    *(struct proposed *)arg = (struct proposed){p, propose(raw(field, body))};
    return true;
}

static void finish(struct proposed *p)
{
    struct lessor_proposal *done = p->proposal;
    assert_non_null(done);
    p->proposal = NULL;
    COMMITS(p->data, ETCD_OK);
    done->done(done, true);
}

static void on_renewed(struct lessor_renewal *r, enum rc rc, int64_t ttl)
{
    (void)r;
    assert_true(rc == RC_OK && ttl == 3);
}

/* Lease 1 has one second left. */
#define CHECKPOINT raw(RAFT_REQUEST_LEASE_CHECKPOINT, S("\n\4\10\1\20\1"))

static void test_a_leader_restarts_renews_and_expires_leases_with_etcds_entries(void **unused)
{
    struct proposed p = {0};
    struct lessor_renewal renewal = {.done = on_renewed};
    (void)unused;
    begin(4);
    for (int64_t id = 1; id <= 3; id++)
        grant(id);
    COMMITS(REQUEST("root", PUT, put, S("k"), .lease = 2), ETCD_OK);
    COMMITS(CHECKPOINT, ETCD_OK);
    lessor_lead(state_lessor(l.state), &(struct lessor_ops){on_propose, &p, NS_PER_S});
    for (int i = 0; i < 29; i++)
        lab_pass_ms(&l, 100);
    assert_null(p.proposal);
    lessor_renew(state_lessor(l.state), 1, &renewal);
    finish(&p);
    lab_pass_ms(&l, 100);
    users_role(&l, "root", "other");
    finish(&p);
    finish(&p);
    assert_int_equal(leases_count(state_leases(l.state)), 1);
    assert_int_equal(leases_find(state_leases(l.state), 1)->remaining, 0);
}

static void test_members_agree_on_leases_wherever_they_were_swapped(void **unused)
{
    uint64_t digests[2];
    uint64_t leases[2];
    (void)unused;
    for (int late = 0; late < 2; late++) {
        begin(4);
        COMMITS(CHECKPOINT, ETCD_OK);
        if (late) /* as imported */
            leases_add(state_leases(l.state), 1, 3, 0);
        else {
            grant(1);
            COMMITS(CHECKPOINT, ETCD_OK);
        }
        COMMITS(PASSWD("root", .password = S("salted differently")), ETCD_OK);
        digests[late] = entries_digest(l.state);
        take_over();
        leases[late] = leases_hash(state_leases(l.state));
    }
    assert_true(digests[0] == digests[1] && leases[0] == leases[1]);
    grant(2);
    uint64_t with_lease = entries_digest(l.state);
    users_role(&l, "root", "other");
    assert_true(with_lease != digests[0] && entries_digest(l.state) != with_lease);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_and_the_stored_version_change_nothing),
        cmocka_unit_test(test_membership_is_replayed_from_an_empty_list),
        cmocka_unit_test(test_a_compaction_cannot_make_a_proposal_uncertain),
        cmocka_unit_test(test_changed_permissions_cannot_make_a_proposal_uncertain),
        cmocka_unit_test(test_the_peers_release_decides_an_outdated_revocation),
        cmocka_unit_test(test_an_alarm_is_uncertain_only_where_releases_differ),
        cmocka_unit_test(test_uncertain_permissions_are_not_proposed),
        cmocka_unit_test(test_only_a_grant_of_an_ambiguous_key_is_uncertain),
        cmocka_unit_test(test_a_takeover_can_give_permissions_one_order),
        cmocka_unit_test(test_the_peers_release_decides_a_nested_write_without_a_login),
        cmocka_unit_test(test_passwords_are_hashed_and_never_weakened),
        cmocka_unit_test(test_a_token_has_the_forms_of_its_cluster_version),
        cmocka_unit_test(test_what_would_crash_etcd_is_removed_or_refused),
        cmocka_unit_test(test_a_leader_restarts_renews_and_expires_leases_with_etcds_entries),
        cmocka_unit_test(test_members_agree_on_leases_wherever_they_were_swapped),
    };
    return cmocka_run_group_tests(tests, NULL, end);
}
