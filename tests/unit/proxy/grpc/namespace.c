/* No range reaches beyond its namespace, and no method with keys is overlooked. */
#include "proxy/grpc/namespace.h"
#include "wire/table.h"

#include "unit/wire/method_set.h"

static void ends_at(struct slice prefix, struct slice end, struct slice wanted)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct slice key = SLICE_LIT("k");
    namespace_enter(prefix, &arena, &key, &end);
    assert_true(slice_has_prefix(key, prefix) && key.n == prefix.n + 1);
    assert_true(slice_eq(end, wanted));
}

static void test_an_open_end_is_that_of_the_namespace(void **state)
{
    (void)state;
    ends_at(SLICE_LIT("n/"), SLICE_LIT(""), SLICE_LIT(""));
    ends_at(SLICE_LIT("n/"), SLICE_LIT("z"), SLICE_LIT("n/z"));
    ends_at(SLICE_LIT("n/"), SLICE_LIT("\0"), SLICE_LIT("n0"));
    ends_at(SLICE_LIT("n\xff"), SLICE_LIT("\0"), SLICE_LIT("o"));
    ends_at(SLICE_LIT("\xff\xff"), SLICE_LIT("\0"), SLICE_LIT("\0"));
}

static bool has_bytes(const struct wire_message *m, unsigned depth)
{
    for (size_t i = 0; depth > 0 && i < m->fields_n; i++)
        if (m->fields[i].kind == WIRE_BYTES ||
            (m->fields[i].kind == WIRE_MESSAGE && has_bytes(m->fields[i].message, depth - 1)))
            return true;
    return false;
}

/* Watches are rewritten where they are shared; users and roles are the cluster's. */
static void test_every_method_with_bytes_has_a_rule(void **state)
{
    (void)state;
    for (enum wire_method_id m = 0; m < METHOD_COUNT; m++) {
        const struct wire_method *spec = &wire_methods[m];
        if (m != METHOD_WATCH && !strstr(spec->path, ".Auth/") &&
            (has_bytes(spec->request, 5) || has_bytes(spec->response, 5)) &&
            spec->namespace_rule == NAMESPACE_PASS)
            fail_msg("%s", spec->path);
    }
}

static bool has_rule(enum wire_method_id id, int rule)
{
    return (int)wire_methods[id].namespace_rule == rule;
}

static void test_only_these_methods_are_rewritten_or_refused(void **state)
{
    (void)state;
    assert_methods(has_rule, NAMESPACE_REWRITE,
                   "KV: DeleteRange Put Range RangeStream Txn; Lease: LeaseTimeToLive; Inspect: "
                   "Usage; Election: Campaign Leader Observe Proclaim Resign; Lock: Lock Unlock");
    assert_methods(has_rule, NAMESPACE_REFUSE,
                   "Maintenance: Snapshot; Backup: Forget List Meta Report; Inspect: Diagnose "
                   "Top; Limits: Get Set Usage");
}

/* namespace_request aborts if method.def asks for a rewrite that namespace.c lacks. */
static void test_every_rewrite_exists(void **state)
{
    AUTO(buf_fini) struct buf out = {0};
    (void)state;
    for (enum wire_method_id m = 0; m < METHOD_COUNT; m++)
        assert_int_not_equal(namespace_request(SLICE_LIT("/"), m, SLICE_LIT(""), &out),
                             RC_MALFORMED);
}

static void test_unknown_fields_and_cut_messages_stay_out(void **state)
{
    (void)state;
    const struct slice resign = SLICE_LIT("\x0a\x06\x0a\x01n\x12\x01k\x7a\x01x");
    AUTO(buf_fini) struct buf out = {0};
    for (size_t n = 1; n < 8; n++)
        assert_int_equal(
            namespace_request(SLICE_LIT("/"), METHOD_RESIGN, slice_of(resign.p, n), &out),
            RC_MALFORMED);
    assert_int_equal(namespace_request(SLICE_LIT("/"), METHOD_RESIGN, resign, &out), RC_OK);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT("\x0a\x08\x0a\x02/n\x12\x02/k")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_open_end_is_that_of_the_namespace),
        cmocka_unit_test(test_every_method_with_bytes_has_a_rule),
        cmocka_unit_test(test_only_these_methods_are_rewritten_or_refused),
        cmocka_unit_test(test_every_rewrite_exists),
        cmocka_unit_test(test_unknown_fields_and_cut_messages_stay_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
