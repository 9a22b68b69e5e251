/* A document is put in order, and nothing invalid passes as a log entry. */
#include "db/state/limits_document.h"

#include "db/state/entry.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static enum rc check_entry(struct pb_limits_document *d, unsigned level)
{
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf entry = {0};
    struct err err = {0};
    wire_encode(&wire_limits_set_request, &(struct pb_limits_set_request){d, 0}, &body);
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, RAFT_REQUEST_LIMITS_SET, buf_slice(&body));
    return entry_check(buf_slice(&entry), level, &err);
}

static void normalizing_sorts_and_drops_users_without_settings(void **state)
{
    struct pb_limit limits[] = {{PB_LIMIT_KIND_LEASES, 3}, {PB_LIMIT_KIND_BYTES, 0, true}};
    struct pb_user_limits users[] = {
        {SLICE_INIT("c"), limits, 2}, {SLICE_INIT("b")}, {SLICE_INIT("a"), .audit = true}};
    struct pb_limits_document d = {users, 3};
    struct err err = {0};
    (void)state;
    assert_int_equal(check_entry(&d, LEVEL_4), RC_MALFORMED);
    assert_int_equal(limits_document_normalize(&d, &err), RC_OK);
    assert_int_equal(d.users_n, 2);
    assert_true(slice_eq(users[0].name, SLICE_LIT("a")) && slice_eq(users[1].name, SLICE_LIT("c")));
    assert_int_equal(limits[0].kind, PB_LIMIT_KIND_BYTES);
    assert_false(limits_document_is_empty(&d));
    assert_int_equal(check_entry(&d, LEVEL_4), RC_OK);
    assert_int_equal(check_entry(&d, LEVEL_BASE), RC_VERSION);
}

static void an_invalid_document_is_refused(void **state)
{
    struct pb_limit bad[] = {{-1, 1}, {8, 1}, {0, 0}, {0, 1, true}, {0, 1ull << 63}};
    struct pb_limit twice[] = {{1, 1}, {1, 2}};
    struct pb_user_limits users[] = {{{0}}, {SLICE_INIT("a")}, {SLICE_INIT("a")}};
    struct pb_user_limits odd = {SLICE_INIT("a"), .mode = 3};
    struct pb_limits_document all[ARRAY_LEN(bad) + 5] = {
        {.defaults = twice, .defaults_n = 2}, {users, 1}, {users + 1, 2}, {&odd, 1}, {.mode = -1}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        all[5 + i] = (struct pb_limits_document){.defaults = &bad[i], .defaults_n = 1};
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        struct err err = {0};
        assert_int_equal(check_entry(&all[i], LEVEL_4), RC_MALFORMED);
        assert_int_equal(limits_document_normalize(&all[i], &err), RC_INVALID);
    }
    assert_int_equal(check_entry(NULL, LEVEL_4), RC_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(normalizing_sorts_and_drops_users_without_settings),
        cmocka_unit_test(an_invalid_document_is_refused),
    };
    return cmocka_run_group_tests_name("state/limits_document", tests, NULL, NULL);
}
