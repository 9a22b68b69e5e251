/* A user's share of memory, the charge for visited keys, and streams whose user loses a right. */
#include "server/v3/user_share.h"

#include "tenant.h"

#define BUDGET (16u << 20)
#define SHARE  (BUDGET / SHARE_DIVISOR)

static struct pb_range_request all = {PUBLIC};
static struct pb_put_request put = {.key = SLICE_INIT("public/k")};
static struct pb_request_op ops[] = {{.request_case = PB_OP_RANGE, .request_range = &all},
                                     {.request_case = PB_OP_PUT, .request_put = &put}};
static const struct pb_txn_request reading = {.success = ops, .success_n = 1};
static const struct pb_txn_request writing = {.success = ops, .success_n = 2};

/* The keys have 600 kB, so three responses fit into the share. */
static struct user_load *open_filled(struct lab *l, enum pb_limit_mode mode)
{
    struct user_load *u = tenant_open(l, 100000, mode);
    tenant_fill(l, 200, 3000, 0);
    l->budget.max = BUDGET;
    return u;
}

static void assert_too_many(const struct caller_reply *r)
{
    caller_refused(r, GRPC_RESOURCE_EXHAUSTED, TOO_MANY);
}

static bool has_text(const struct caller_reply *r, const char *text)
{
    return r->body.n > 0 && memmem(r->body.p, r->body.n, text, strlen(text));
}

static struct caller_reply *watch(struct lab *l)
{
    struct pb_watch_create_request create = {PUBLIC};
    return tenant_call(l, METHOD_WATCH,
                       &(struct pb_watch_request){.request_union_case = PB_WATCH_CREATE,
                                                  .create_request = &create});
}

static void unread_responses_fill_only_the_share(void **state)
{
    struct caller_reply *r[3];
    struct lab l;
    (void)state;
    const struct user_load *u = open_filled(&l, PB_LIMIT_MODE_ENFORCE);
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        r[i] = tenant_call(&l, METHOD_TXN, &reading);
    assert_too_many(tenant_call(&l, METHOD_TXN, &reading));
    assert_too_many(tenant_call(&l, METHOD_DELETE_RANGE,
                                &(struct pb_delete_range_request){PUBLIC, .prev_kv = true}));
    assert_in_range(l.budget.used, SHARE / 2, SHARE);
    lab_put_ok(&l, "public/k");
    for (size_t i = 0; i < ARRAY_LEN(r); i++) {
        lab_allow(&l, r[i], 1 << 20);
        caller_message(r[i]);
    }
    assert_int_equal(u->held, 0);
    assert_false(tenant_call(&l, METHOD_TXN, &reading)->ended);
    users_close(&l);
}

static void writes_in_flight_reserve_their_responses(void **state)
{
    struct caller_reply *r[10];
    struct lab l;
    (void)state;
    open_filled(&l, PB_LIMIT_MODE_ENFORCE);
    int64_t revision = kv_revision(state_kv(l.state));
    l.halted = true;
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        r[i] = tenant_call(&l, METHOD_TXN, &writing);
    assert_too_many(r[3]);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(kv_revision(state_kv(l.state)), revision + 3);
    lab_allow(&l, r[2], 1 << 20);
    caller_message(r[2]);
    users_close(&l);
}

static void small_responses_and_cursors_are_bounded_too(void **state)
{
    (void)state;
    for (int64_t limit = 0; limit <= 10; limit += 10) {
        struct lab l;
        struct caller_reply *r = NULL;
        open_filled(&l, PB_LIMIT_MODE_ENFORCE);
        for (int i = 0; i < 200; i++)
            r = lab_range(&l, &(struct pb_range_request){PUBLIC, .limit = limit});
        assert_too_many(r);
        assert_in_range(l.budget.used, SHARE / 2, 2 * SHARE + SHARE / 8);
        users_close(&l);
    }
}

static void without_a_share_large_responses_leave_the_reserve(void **state)
{
    (void)state;
    for (int root = 0; root < 2; root++) {
        struct lab l;
        const struct user_load *u =
            open_filled(&l, root ? PB_LIMIT_MODE_ENFORCE : PB_LIMIT_MODE_REPORT);
        if (root)
            users_log_in(&l, "root", "root-pw");
        for (int i = 0; i < 40; i++)
            tenant_call(&l, METHOD_TXN, &reading);
        assert_in_range(l.budget.used, BUDGET / 4 * 3, BUDGET / 8 * 7);
        assert_int_equal(u->outcomes[OUTCOME_REPORTED] > 0, !root);
        lab_put_ok(&l, "public/k");
        users_close(&l);
    }
}

static void events_wait_for_the_share_and_are_not_lost(void **state)
{
    struct caller_reply *r[20];
    struct lab l;
    (void)state;
    const struct user_load *u = open_filled(&l, PB_LIMIT_MODE_ENFORCE);
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        r[i] = watch(&l);
    users_log_in(&l, "root", "root-pw");
    tenant_fill(&l, 100, 3000, 0);
    lab_put_ok(&l, "public/last");
    assert_in_range(u->held, SHARE, 2 * SHARE);
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        lab_allow(&l, r[i], 1 << 20);
    for (int i = 0; i < 10; i++)
        lab_pass_ms(&l, 100);
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        assert_true(has_text(r[i], "public/e/99") && has_text(r[i], "public/last"));
    users_close(&l);
}

static void past_events_wait_for_the_rate_of_reads(void **state)
{
    struct pb_watch_create_request create = {PUBLIC, .start_revision = 1};
    struct lab l;
    (void)state;
    tenant_open(&l, 2, PB_LIMIT_MODE_ENFORCE);
    tenant_fill(&l, 600, 3000, 0); /* six batches */
    struct caller_reply *live = watch(&l);
    struct caller_reply *past =
        tenant_call(&l, METHOD_WATCH,
                    &(struct pb_watch_request){.request_union_case = PB_WATCH_CREATE,
                                               .create_request = &create});
    lab_allow(&l, past, 8 << 20);
    for (int i = 0; i < 5; i++)
        lab_pass_ms(&l, 100);
    lab_put_ok(&l, "public/last");
    assert_true(has_text(live, "public/last") && has_text(past, "public/e/99"));
    assert_false(has_text(past, "public/e/599"));
    for (int i = 0; i < 30; i++)
        lab_pass_ms(&l, 100);
    assert_true(has_text(past, "public/e/599") && has_text(past, "public/last"));
    users_close(&l);
}

/* Send n nested transactions, each with the comparison 50 times. */
static struct caller_reply *compare(struct lab *l, size_t n, struct pb_compare c)
{
    struct pb_compare many[50];
    struct pb_request_op nested[50];
    struct pb_txn_request inner = {.compare = many, .compare_n = ARRAY_LEN(many)};
    for (size_t i = 0; i < ARRAY_LEN(many); i++) {
        many[i] = c;
        nested[i] = (struct pb_request_op){.request_case = PB_OP_TXN, .request_txn = &inner};
    }
    return tenant_call(l, METHOD_TXN, &(struct pb_txn_request){.success = nested, .success_n = n});
}

static void comparisons_of_ranges_count_as_reads(void **state)
{
    static const uint8_t padding[2000];
    struct lab l;
    (void)state;
    const struct user_load *u = tenant_open(&l, 200, PB_LIMIT_MODE_ENFORCE);
    tenant_fill(&l, 1000, 100, 0);
    caller_message(compare(
        &l, 2,
        (struct pb_compare){.key = SLICE_LIT("public/e/1"), .target = PB_COMPARE_TARGET_VALUE}));
    assert_int_equal(u->total[RATE_READS], 0);
    caller_message(compare(&l, 6, (struct pb_compare){PUBLIC}));
    assert_int_equal(u->total[RATE_READS], 600);
    lab_put_ok(&l, "public/k");
    /* A large request is first admitted by its size alone. */
    struct caller_reply *large =
        compare(&l, 1,
                (struct pb_compare){PUBLIC, .target_union_case = PB_TARGET_VALUE,
                                    .value = {padding, sizeof(padding)}});
    struct caller_reply *small = compare(&l, 1, (struct pb_compare){PUBLIC});
    lab_pass_ms(&l, 1010);
    assert_too_many(large);
    assert_too_many(small);
    users_close(&l);
}

static void comparisons_of_large_values_are_charged_and_bounded(void **state)
{
    static char value[500000];
    const struct pb_compare c = {.key = SLICE_LIT("public/k"), .target = PB_COMPARE_TARGET_VALUE};
    struct lab l;
    (void)state;
    tenant_open(&l, 20, PB_LIMIT_MODE_ENFORCE);
    memset(value, 'v', sizeof(value) - 1);
    caller_message(lab_put(&l, "public/k", value));
    assert_too_many(compare(&l, 50, c));
    caller_message(compare(&l, 1, c));
    assert_too_many(compare(&l, 1, c));
    lab_pass_ms(&l, 5000);
    caller_message(compare(&l, 1, c));
    users_close(&l);
}

static void a_denied_request_reveals_no_number_of_keys(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *u = tenant_open(&l, 100000, PB_LIMIT_MODE_ENFORCE);
    tenant_fill(&l, 1000, 1, 0);
    for (size_t n = 1; n <= 50; n += 49) {
        const struct pb_compare c = {.key = SLICE_LIT("a"), .range_end = SLICE_LIT("z")};
        uint64_t before = u->total[RATE_READS];
        assert_int_equal(compare(&l, n, c)->grpc_status, GRPC_PERMISSION_DENIED);
        assert_int_equal(u->total[RATE_READS] - before, 50 * n);
    }
    users_close(&l);
}

static void streams_outlive_their_token_but_not_their_right(void **state)
{
    struct lab l;
    (void)state;
    open_filled(&l, PB_LIMIT_MODE_ENFORCE);
    struct caller_reply *events = watch(&l);
    struct caller_reply *leaders =
        tenant_call(&l, METHOD_OBSERVE, &(struct pb_leader_request){SLICE_LIT("public/o")});
    struct caller_reply *pairs = tenant_call(&l, METHOD_RANGE_STREAM, &all);
    lab_pass_ms(&l, 400000);
    assert_int_equal(lab_put(&l, "public/k", "")->grpc_status, GRPC_UNAUTHENTICATED);
    users_log_in(&l, "root", "root-pw");
    users_ok(&l, "RoleAdd", role_add, .name = SLICE_LIT("other"));
    lab_put(&l, "public/o/1", "allowed");
    assert_int_equal(l.api->lazy_ranges, 1);
    users_ok(&l, "RoleDelete", role_delete, .role = SLICE_LIT("reader"));
    lab_put(&l, "public/o/1", "secret");
    lab_allow(&l, pairs, 1 << 20);
    assert_true(has_text(events, "allowed") && has_text(leaders, "allowed"));
    assert_false(has_text(events, "secret") || has_text(leaders, "secret"));
    assert_true(has_text(events, "permission denied") && leaders->ended);
    assert_int_equal(pairs->grpc_status, GRPC_PERMISSION_DENIED);
    users_close(&l);
}

static void a_new_user_with_the_same_name_inherits_no_stream(void **state)
{
    const struct slice alice = SLICE_LIT("alice");
    struct lab l;
    (void)state;
    open_filled(&l, PB_LIMIT_MODE_ENFORCE);
    tenant_fill(&l, 1000, 3000, 0);
    users_log_in(&l, "root", "root-pw");
    users_ok(&l, "UserGrantRole", user_grant_role, .user = alice, .role = SLICE_LIT("root"));
    users_log_in(&l, "alice", "alice-pw");
    struct caller_reply *events = watch(&l);
    struct caller_reply *leaders =
        tenant_call(&l, METHOD_OBSERVE, &(struct pb_leader_request){SLICE_LIT("public/o")});
    struct caller_reply *snapshot =
        tenant_call(&l, METHOD_SNAPSHOT, &(struct pb_snapshot_request){0});
    users_log_in(&l, "root", "root-pw");
    users_ok(&l, "UserDelete", user_delete, .name = alice);
    users_ok(&l, "UserAdd", user_add, .name = alice, .password = SLICE_LIT("new"));
    users_ok(&l, "UserGrantRole", user_grant_role, .user = alice, .role = SLICE_LIT("root"));
    lab_put(&l, "public/o/1", "secret");
    lab_allow(&l, snapshot, 8 << 20);
    assert_true(has_text(events, "permission denied") && !has_text(events, "secret"));
    assert_int_equal(leaders->grpc_status, GRPC_PERMISSION_DENIED);
    assert_int_equal(snapshot->grpc_status, GRPC_PERMISSION_DENIED);
    users_close(&l);
}

static void an_anonymous_watch_continues_when_authentication_is_enabled(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l, NULL);
    struct caller_reply *events = watch(&l);
    users_enable_auth(&l);
    users_log_in(&l, "root", "root-pw");
    lab_put_ok(&l, "public/k");
    assert_true(has_text(events, "public/k"));
    users_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unread_responses_fill_only_the_share),
        cmocka_unit_test(writes_in_flight_reserve_their_responses),
        cmocka_unit_test(small_responses_and_cursors_are_bounded_too),
        cmocka_unit_test(without_a_share_large_responses_leave_the_reserve),
        cmocka_unit_test(events_wait_for_the_share_and_are_not_lost),
        cmocka_unit_test(past_events_wait_for_the_rate_of_reads),
        cmocka_unit_test(comparisons_of_ranges_count_as_reads),
        cmocka_unit_test(comparisons_of_large_values_are_charged_and_bounded),
        cmocka_unit_test(a_denied_request_reveals_no_number_of_keys),
        cmocka_unit_test(streams_outlive_their_token_but_not_their_right),
        cmocka_unit_test(a_new_user_with_the_same_name_inherits_no_stream),
        cmocka_unit_test(an_anonymous_watch_continues_when_authentication_is_enabled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
