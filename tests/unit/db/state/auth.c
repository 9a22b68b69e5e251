/* Users and roles change by entries alone, equally everywhere, and are there again after a start.
 */
#include "core/base/wr.h"
#include "db/authz/simple_token.h"
#include "db/state/level.h"
#include "db/state/meta.h"
#include "db/state/tokens.h"
#include "users.h"

static void enabling_needs_a_root_that_is_root(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    assert_int_equal(users_do(&l, NULL, ENABLE, enable, 0), ETCD_ROOT_USER_NOT_EXIST);
    users_user(&l, NULL, "root");
    assert_int_equal(users_do(&l, NULL, ENABLE, enable, 0), ETCD_ROOT_ROLE_NOT_EXIST);
    users_grant(&l, NULL, "root", "root");
    users_ok(&l, NULL, ENABLE, enable, 0);
    users_ok(&l, "root", ENABLE, enable, 0);
    assert_true(auth_is_enabled(state_auth(l.state)));
    lab_close(&l);
}

/* etcd's revisions, so that tokens of either say the same. */
static void each_change_moves_the_revision_on(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    struct auth *a = state_auth(l.state);
    assert_int_equal(auth_revision(a), 1);
    users_user(&l, NULL, "root");
    assert_int_equal(auth_revision(a), 2);
    users_grant(&l, NULL, "root", "root");
    assert_int_equal(auth_revision(a), 3);
    users_grant(&l, NULL, "root", "root"); /* has it already */
    assert_int_equal(auth_revision(a), 3);
    users_ok(&l, NULL, ENABLE, enable, 0);
    assert_int_equal(auth_revision(a), 3);
    assert_int_equal(users_do(&l, "root", ROLE_DELETE, role_delete, .role = SLICE_LIT("none")),
                     ETCD_ROLE_NOT_FOUND);
    assert_int_equal(auth_revision(a), 3);
    users_ok(&l, "root", DISABLE, disable, 0);
    assert_int_equal(auth_revision(a), 4);
    lab_close(&l);
}

static void root_cannot_saw_off_its_branch(void **state)
{
    struct lab l = {0};
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    users_role(&l, "root", "root");
    assert_int_equal(users_do(&l, "root", USER_DELETE, user_delete, .name = SLICE_LIT("root")),
                     ETCD_INVALID_AUTH_MGMT);
    assert_int_equal(users_do(&l, "root", ROLE_DELETE, role_delete, .role = SLICE_LIT("root")),
                     ETCD_INVALID_AUTH_MGMT);
    assert_int_equal(users_do(&l, "root", USER_REVOKE_ROLE, user_revoke_role,
                              .name = SLICE_LIT("root"), .role = SLICE_LIT("root")),
                     ETCD_INVALID_AUTH_MGMT);
    users_ok(&l, "root", DISABLE, disable, 0);
    users_ok(&l, NULL, USER_DELETE, user_delete, .name = SLICE_LIT("root"));
    lab_close(&l);
}

static void a_deleted_role_is_taken_from_its_users(void **state)
{
    struct lab l = {0};
    struct pb_auth_user_get_response got;
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    users_role(&l, "root", "b");
    users_role(&l, "root", "a");
    users_grant(&l, "root", "alice", "b");
    users_grant(&l, "root", "alice", "a");
    users_ok(&l, "root", USER_GET, user_get, .name = SLICE_LIT("alice"));
    lab_response(&l, &wire_auth_user_get_response, &got);
    assert_int_equal(got.roles_n, 3);
    assert_true(slice_eq(got.roles[0], SLICE_LIT("a"))); /* sorted */
    assert_true(slice_eq(got.roles[2], SLICE_LIT("guest")));
    users_ok(&l, "root", ROLE_DELETE, role_delete, .role = SLICE_LIT("b"));
    users_ok(&l, "root", USER_GET, user_get, .name = SLICE_LIT("alice"));
    lab_response(&l, &wire_auth_user_get_response, &got);
    assert_int_equal(got.roles_n, 2);
    assert_true(slice_eq(got.roles[1], SLICE_LIT("guest")));
    lab_close(&l);
}

static void permissions_stand_as_etcd_keeps_them(void **state)
{
    struct lab l = {0};
    struct pb_auth_role_get_response got;
    (void)state;
    lab_open(&l);
    users_role(&l, NULL, "r");
    users_permit(&l, NULL, "r", PB_PERMISSION_TYPE_READ, SLICE_LIT("k"), SLICE_LIT("m"));
    users_permit(&l, NULL, "r", PB_PERMISSION_TYPE_READ, SLICE_LIT("k"), SLICE_LIT("n"));
    users_permit(&l, NULL, "r", PB_PERMISSION_TYPE_READ, SLICE_LIT("a"), SLICE_LIT("\0"));
    users_permit(&l, NULL, "r", PB_PERMISSION_TYPE_WRITE, SLICE_LIT("k"), SLICE_LIT("m"));
    users_permit(&l, NULL, "r", PB_PERMISSION_TYPE_WRITE, SLICE_LIT("k"), SLICE_LIT("n"));
    users_ok(&l, NULL, ROLE_GET, role_get, .role = SLICE_LIT("r"));
    lab_response(&l, &wire_auth_role_get_response, &got);
    assert_int_equal(got.perm_n, 4); /* only the first of a key is changed in place */
    assert_true(slice_eq(got.perm[0].key, SLICE_LIT("a")));
    assert_int_equal(got.perm[1].perm_type, PB_PERMISSION_TYPE_WRITE);
    assert_int_equal(got.perm[2].perm_type, PB_PERMISSION_TYPE_READ);
    assert_int_equal(got.perm[3].perm_type, PB_PERMISSION_TYPE_WRITE);
    users_ok(&l, NULL, ROLE_REVOKE_PERMISSION, role_revoke_permission, .role = SLICE_LIT("r"),
             .key = SLICE_LIT("k"), .range_end = SLICE_LIT("n")); /* all of them */
    users_ok(&l, NULL, ROLE_GET, role_get, .role = SLICE_LIT("r"));
    lab_response(&l, &wire_auth_role_get_response, &got);
    assert_int_equal(got.perm_n, 2);
    lab_close(&l);
}

static struct slice log_in(struct lab *l, const char *user, const char *letters)
{
    static struct pb_authenticate_response got;
    const struct pb_internal_authenticate_request r = {.name = slice_str(user),
                                                       .simple_token = slice_str(letters)};
    assert_int_equal(
        lab_apply(l, RAFT_REQUEST_AUTHENTICATE, &wire_internal_authenticate_request, &r), ETCD_OK);
    lab_response(l, &wire_authenticate_response, &got);
    return got.token;
}

static bool knows(struct lab *l, struct slice token, const char *user)
{
    struct auth_who who;
    return auth_find_token(state_auth(l->state), token, &who) &&
           slice_eq(who.user, slice_str(user)) &&
           who.revision == auth_revision(state_auth(l->state));
}

static void a_token_is_known_until_its_user_changes(void **state)
{
    struct lab l = {0};
    char text[3][64];
    struct slice token[3];
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    for (unsigned i = 0; i < 3; i++) {
        struct slice made =
            log_in(&l, i ? "alice" : "root", i ? "alicealicealicea" : "rootrootrootroot");
        memcpy(text[i], made.p, made.n);
        token[i] = slice_of(text[i], made.n);
        assert_true(knows(&l, token[i], i ? "alice" : "root"));
    }
    assert_true(slice_has_prefix(token[1], SLICE_LIT("alicealicealicea.")));
    users_ok(&l, "root", USER_CHANGE_PASSWORD, user_change_password, .name = SLICE_LIT("alice"),
             .hashed_password = SLICE_LIT(USERS_HASH));
    assert_false(knows(&l, token[1], "alice"));
    assert_false(knows(&l, token[2], "alice"));
    assert_true(knows(&l, token[0], "root"));
    users_role(&l, "root", "more"); /* a token says who it is, not what it may */
    assert_true(knows(&l, token[0], "root"));
    users_ok(&l, "root", DISABLE, disable, 0);
    assert_false(knows(&l, token[0], "root"));
    lab_close(&l);
}

/* Log in as from cluster level 4 on: the entry has only the digest. The token is in out. */
static struct slice log_in_concealed(struct lab *l, const char *user, struct buf *out)
{
    AUTO(buf_fini) struct buf carried = {0};
    simple_token_conceal(SLICE_LIT("lettersletterslt"), &carried);
    buf_append_u8(&carried, 0);
    assert_int_equal(log_in(l, user, (const char *)carried.p).n, 0);
    carried.n--;
    buf_printf(&carried, ".%llu", (unsigned long long)l->index);
    assert_false(knows(l, buf_slice(&carried), user)); /* what the log has is no token */
    simple_token_text(SLICE_LIT("lettersletterslt"), l->index, out);
    return buf_slice(out);
}

static void store_and_restart(struct lab *l)
{
    assert_int_equal(state_sync(l->state), RC_OK);
    assert_int_equal(lab_restart(l), RC_OK);
}

static void a_restart_keeps_tokens_but_not_revoked_ones(void **state)
{
    struct lab l = {0};
    struct buf text[2] = {0};
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    uint64_t hash = state_hash(l.state);
    struct slice root = log_in_concealed(&l, "root", &text[0]);
    struct slice alice = log_in_concealed(&l, "alice", &text[1]);
    assert_int_equal(state_hash(l.state), hash);
    store_and_restart(&l);
    assert_true(knows(&l, alice, "alice"));
    users_ok(&l, "root", USER_CHANGE_PASSWORD, user_change_password, .name = SLICE_LIT("alice"),
             .hashed_password = SLICE_LIT(USERS_HASH));
    store_and_restart(&l);
    assert_false(knows(&l, alice, "alice"));
    assert_true(knows(&l, root, "root"));
    buf_fini(&text[0]);
    buf_fini(&text[1]);
    lab_close(&l);
}

static void a_restart_keeps_the_idle_time(void **state)
{
    struct lab l = {0};
    struct buf text[2] = {0};
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    struct slice used = log_in_concealed(&l, "root", &text[0]);
    struct slice idle = log_in_concealed(&l, "alice", &text[1]);
    store_and_restart(&l);
    lab_pass_ms(&l, 200000);
    assert_true(knows(&l, used, "root"));
    store_and_restart(&l);
    lab_pass_ms(&l, 200000);
    assert_true(knows(&l, used, "root"));
    assert_false(knows(&l, idle, "alice"));
    buf_fini(&text[0]);
    buf_fini(&text[1]);
    lab_close(&l);
}

/* moat 0.2 changes passwords without deleting the rows of tokens. */
static void tokens_of_another_auth_revision_are_dropped(void **state)
{
    struct lab l = {0};
    AUTO(buf_fini) struct buf text = {0};
    uint8_t next[8];
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    struct slice token = log_in_concealed(&l, "alice", &text);
    assert_int_equal(state_sync(l.state), RC_OK);
    store_u64(next, auth_revision(state_auth(l.state)) + 1);
    const struct storage_op change = {TABLE_META, STORAGE_PUT, SLICE_LIT(META_AUTH_REVISION),
                                      slice_of(next, sizeof(next))};
    assert_int_equal(storage_commit(l.storage, &change, 1), RC_OK);
    storage_refresh(l.storage);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_false(knows(&l, token, "alice"));
    (void)log_in(&l, "root", "rootrootrootroot"); /* stores the new revision with the tokens */
    store_and_restart(&l);
    assert_false(knows(&l, token, "alice"));
    lab_close(&l);
}

static void apply_raw(struct lab *l, uint32_t field, struct slice body)
{
    AUTO(buf_fini) struct buf entry = {0};
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, field, body);
    assert_true(state_apply(l->state, ++l->index, LAB_TERM, buf_slice(&entry), NULL));
}

static void a_renewal_revives_an_expired_token_but_no_revoked_one(void **state)
{
    struct lab l = {0};
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf raise = {0};
    AUTO(buf_fini) struct buf renewal = {0};
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    level_raise_encode(&(struct level_raise){LEVEL_4, 1}, &raise);
    apply_raw(&l, RAFT_REQUEST_LEVEL_RAISE, buf_slice(&raise));
    struct slice token = log_in_concealed(&l, "alice", &text);
    assert_true(knows(&l, token, "alice"));
    assert_false(tokens_take_used(l.state, &renewal)); /* not before a tenth of the TTL */
    lab_pass_ms(&l, 30000);
    assert_true(knows(&l, token, "alice"));
    assert_true(tokens_take_used(l.state, &renewal));
    lab_pass_ms(&l, 300000);
    assert_false(knows(&l, token, "alice"));
    apply_raw(&l, RAFT_REQUEST_TOKEN_RENEW, buf_slice(&renewal));
    assert_true(knows(&l, token, "alice"));
    users_ok(&l, "root", USER_DELETE, user_delete, .name = SLICE_LIT("alice"));
    apply_raw(&l, RAFT_REQUEST_TOKEN_RENEW, buf_slice(&renewal));
    assert_false(knows(&l, token, "alice"));
    lab_close(&l);
}

static void who_cannot_log_in_gets_no_token(void **state)
{
    struct lab l = {0};
    struct slice hash;
    struct pb_user_add_options options = {.no_password = true};
    struct pb_internal_authenticate_request r = {.name = SLICE_LIT("cert"),
                                                 .simple_token = SLICE_LIT("abc")};
    (void)state;
    lab_open(&l);
    struct auth *a = state_auth(l.state);
    assert_int_equal(auth_password_of(a, SLICE_LIT("root"), &hash), ETCD_AUTH_NOT_ENABLED);
    assert_int_equal(
        lab_apply(&l, RAFT_REQUEST_AUTHENTICATE, &wire_internal_authenticate_request, &r),
        ETCD_AUTH_NOT_ENABLED);
    users_enable_auth(&l);
    users_ok(&l, "root", USER_ADD, user_add, .name = SLICE_LIT("cert"), .options = &options);
    assert_int_equal(auth_password_of(a, SLICE_LIT("cert"), &hash), ETCD_NO_PASSWORD_USER);
    assert_int_equal(auth_password_of(a, SLICE_LIT("none"), &hash), ETCD_AUTH_FAILED);
    assert_int_equal(auth_password_of(a, SLICE_LIT("alice"), &hash), ETCD_OK);
    assert_true(slice_eq(hash, SLICE_LIT("$2a$10")));
    assert_int_equal(
        lab_apply(&l, RAFT_REQUEST_AUTHENTICATE, &wire_internal_authenticate_request, &r),
        ETCD_AUTH_FAILED);
    lab_close(&l);
}

/* etcd#14409: what was stored counts from the first request after a start */
static void everything_is_there_again_after_a_start(void **state)
{
    struct lab l = {0};
    char name[2000];
    struct auth_denial why;
    (void)state;
    lab_open(&l);
    users_enable_auth(&l);
    memset(name, 'n', sizeof(name) - 1); /* longer than a key of the store may be */
    name[sizeof(name) - 1] = '\0';
    users_user(&l, "root", name);
    users_grant(&l, "root", name, "guest");
    users_user(&l, "root", "short-lived");
    lab_turns(&l);
    lab_pass_ms(&l, STATE_FLUSH_MS);
    lab_store(&l);
    users_ok(&l, "root", USER_DELETE, user_delete, .name = SLICE_LIT("short-lived"));
    lab_pass_ms(&l, STATE_FLUSH_MS);
    lab_store(&l);
    uint64_t hash = state_hash(l.state);
    uint64_t revision = auth_revision(state_auth(l.state));
    assert_int_equal(lab_restart(&l), RC_OK);
    struct auth *a = state_auth(l.state);
    assert_true(auth_is_enabled(a));
    assert_int_equal(auth_revision(a), revision);
    assert_true(state_hash(l.state) == hash);
    const struct auth_who who = {slice_str(name), revision};
    assert_int_equal(auth_may(a, &who, AUTH_READ, SLICE_LIT("public/1"), (struct slice){0}, &why),
                     ETCD_OK);
    assert_int_equal(auth_may(a, &who, AUTH_READ, SLICE_LIT("k"), (struct slice){0}, &why),
                     ETCD_PERMISSION_DENIED);
    users_user(&l, "root", "after"); /* does not take another's place in storage */
    users_user(&l, "root", "afterwards");
    lab_pass_ms(&l, STATE_FLUSH_MS);
    lab_store(&l);
    hash = state_hash(l.state);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_true(state_hash(l.state) == hash);
    lab_close(&l);
}

/* etcd#14571: a member that restarts between the entries is no different from one that does not */
static void members_agree_whenever_they_start(void **state)
{
    struct lab one = {0};
    struct lab two = {0};
    (void)state;
    lab_open(&one);
    lab_open(&two);
    users_enable_auth(&one);
    users_enable_auth(&two);
    lab_pass_ms(&two, STATE_FLUSH_MS);
    lab_store(&two);
    assert_int_equal(lab_restart(&two), RC_OK);
    assert_true(state_hash(one.state) == state_hash(two.state));
    struct lab *both[2] = {&one, &two};
    for (unsigned i = 0; i < 2; i++) {
        const struct pb_put_request r = {.key = SLICE_LIT("inbox/1"), .value = SLICE_LIT("v")};
        assert_int_equal(lab_apply_as(both[i], "alice", RAFT_REQUEST_PUT, &wire_put_request, &r),
                         ETCD_OK);
        users_user(both[i], "root", "bob");
    }
    assert_true(state_hash(one.state) == state_hash(two.state));
    users_user(&one, "root", "carol");
    assert_false(state_hash(one.state) == state_hash(two.state));
    lab_close(&one);
    lab_close(&two);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(enabling_needs_a_root_that_is_root),
        cmocka_unit_test(each_change_moves_the_revision_on),
        cmocka_unit_test(root_cannot_saw_off_its_branch),
        cmocka_unit_test(a_deleted_role_is_taken_from_its_users),
        cmocka_unit_test(permissions_stand_as_etcd_keeps_them),
        cmocka_unit_test(a_token_is_known_until_its_user_changes),
        cmocka_unit_test(a_restart_keeps_tokens_but_not_revoked_ones),
        cmocka_unit_test(a_restart_keeps_the_idle_time),
        cmocka_unit_test(tokens_of_another_auth_revision_are_dropped),
        cmocka_unit_test(a_renewal_revives_an_expired_token_but_no_revoked_one),
        cmocka_unit_test(who_cannot_log_in_gets_no_token),
        cmocka_unit_test(everything_is_there_again_after_a_start),
        cmocka_unit_test(members_agree_whenever_they_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
