/* What holds for every kind of target, shown with a directory. */
#include "scratch.h"

#include <unistd.h>

static void an_object_is_never_replaced(void **state)
{
    struct err err = {0};
    AUTO(buf_fini) struct buf got = {0};
    scratch_put(*state, "t/a", "first");
    scratch_put(*state, "t/a", "first");
    static const char *const others[] = {"", "firs", "First", "first and more"};
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        scratch_expect_error(backup_store_put(*state, "t/a", slice_str(others[i]), &err), RC_EXISTS,
                             &err, "top/t/a: the object exists");
    assert_int_equal(backup_store_get(*state, "t/a", 5, &got, &err), RC_OK);
    assert_true(slice_is(buf_slice(&got), "first"));
}

static void a_name_cannot_lead_out_of_the_target(void **state)
{
    static const char *const names[] = {"", "../x", "a/../../x", "/x", "a//b", "a/", ".x"};
    struct err err = {0};
    struct buf got = {0};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        scratch_expect_error(backup_store_put(*state, names[i], SLICE_LIT("x"), &err), RC_INVALID,
                             &err, "not a valid name");
        assert_int_equal(backup_store_get(*state, names[i], 1, &got, NULL), RC_INVALID);
        assert_int_equal(backup_store_delete(*state, names[i], NULL), RC_INVALID);
    }
}

static void canceling_affects_only_one_handle(void **state)
{
    struct backup_store *clone = NULL;
    struct err err = {0};
    assert_int_equal(backup_store_clone(*state, &clone, &err), RC_OK);
    backup_store_cancel(*state);
    scratch_expect_error(backup_store_put(*state, "a", SLICE_LIT("x"), &err), RC_CANCELED, &err,
                         "canceled");
    scratch_expect_error(backup_store_list(*state, NULL, NULL, NULL, NULL, &err), RC_CANCELED, &err,
                         "canceled");
    scratch_put(clone, "a", "y");
    backup_store_close(clone);
}

static void an_s3_flag_with_a_directory_is_an_error(void **state)
{
    const struct backup_store_options opt = {
        .url = "acme/etcd", .s3_endpoint = "https://s3.example.org", .create = true};
    struct backup_store *s = NULL;
    struct err err = {0};
    (void)state;
    scratch_expect_error(backup_store_open(&opt, &s, &err), RC_INVALID, &err, "--s3-endpoint");
    assert_int_not_equal(access("acme", F_OK), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRATCH_TEST(an_object_is_never_replaced),
        SCRATCH_TEST(a_name_cannot_lead_out_of_the_target),
        SCRATCH_TEST(canceling_affects_only_one_handle),
        SCRATCH_TEST(an_s3_flag_with_a_directory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
