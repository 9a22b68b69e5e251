/* Objects are read in parallel and returned in order. */
#include "backup/store/prefetch.h"

#include "scratch.h"

static void objects_and_failures_arrive_in_order_whatever_their_sizes(void **state)
{
    static const char *const names[] = {"a", "bb", "missing", "ccc"};
    struct backup_prefetch *p = NULL;
    AUTO(buf_fini) struct buf got = {0};
    struct err err = {0};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (i != 2)
            scratch_put(*state, names[i], names[i]);
    assert_int_equal(backup_prefetch_new(*state, &p, &err), RC_OK);
    for (int round = 0; round < 2; round++) {
        const size_t count = 3 * (size_t)BACKUP_PREFETCH_OBJECTS_MAX;
        for (size_t i = 0; i < count; i++)
            backup_prefetch_add(p, names[i % 4], round && i % 7 == 0 ? SIZE_MAX : 3, 3);
        for (size_t i = 0; i < count; i++) {
            enum rc rc = backup_prefetch_next(p, &got, &err);
            if (i % 4 == 2)
                scratch_expect_error(rc, RC_NOT_FOUND, &err, "top/missing");
            else
                assert_true(rc == RC_OK && slice_is(buf_slice(&got), names[i % 4]));
        }
        assert_int_equal(backup_prefetch_next(p, &got, &err), RC_END);
    }
    backup_prefetch_free(p);
}

static enum rc refuse_one(const void *refused, size_t number, struct slice bytes, struct err *err)
{
    if (number != *(const size_t *)refused)
        return RC_OK;
    return err_set(err, RC_CORRUPT, "refused %.*s", (int)bytes.n, (const char *)bytes.p);
}

static void a_failed_check_is_the_result_of_that_object_alone(void **state)
{
    const size_t refused = 5;
    struct backup_prefetch *p = NULL;
    AUTO(buf_fini) struct buf got = {0};
    struct err err = {0};
    scratch_put(*state, "a", "bytes");
    assert_int_equal(backup_prefetch_new(*state, &p, &err), RC_OK);
    backup_prefetch_set_check(p, refuse_one, &refused);
    for (size_t i = 0; i < 10; i++)
        backup_prefetch_add(p, "a", 5, 5);
    for (size_t i = 0; i < 10; i++) {
        enum rc rc = backup_prefetch_next(p, &got, &err);
        if (i == refused)
            scratch_expect_error(rc, RC_CORRUPT, &err, "refused bytes");
        else
            assert_int_equal(rc, RC_OK);
    }
    backup_prefetch_free(p);
}

static void canceling_the_store_cancels_the_prefetcher(void **state)
{
    struct backup_prefetch *p = NULL;
    struct buf got = {0};
    struct err err = {0};
    scratch_put(*state, "a", "x");
    assert_int_equal(backup_prefetch_new(*state, &p, &err), RC_OK);
    for (int i = 0; i < 1000; i++)
        backup_prefetch_add(p, "a", 1, 1);
    backup_store_cancel(*state);
    scratch_expect_error(backup_prefetch_next(p, &got, &err), RC_CANCELED, &err, "canceled");
    backup_prefetch_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRATCH_TEST(objects_and_failures_arrive_in_order_whatever_their_sizes),
        SCRATCH_TEST(a_failed_check_is_the_result_of_that_object_alone),
        SCRATCH_TEST(canceling_the_store_cancels_the_prefetcher),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
