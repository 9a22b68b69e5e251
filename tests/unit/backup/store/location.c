/* The URLs that name a backup, and the mistakes in them. */
#include "backup/store/location.h"

#include "scratch.h"

#include <unistd.h>

static void a_url_is_normalized_and_parses_to_itself(void **state)
{
    static const char *const rows[][3] = {
        {"s3://acme", "s3://acme", ""},
        {" \"S3://acme/etcd//prod/\"\r\n", "s3://acme/etcd/prod", "etcd/prod/"},
        {"s3://a.b-c/a b+%41@", "s3://a.b-c/a b+%41@", "a b+%41@/"},
        {"file:///var/./b/", "file:///var/b", "/var/b"},
        {"file://localhost/a%20b", "file:///a b", "/a b"},
        {"file:///a%20", "file:///a%20", "/a "},
        {"/a%20b", "file:///a%2520b", "/a%20b"},
        {"./s3:x", "file:///tmp/s3:x", "/tmp/s3:x"},
        {"../../a/../b", "file:///a/../b", "/a/../b"},
        {"..", "file:///", "/"},
        {"/", "file:///", "/"},
    };
    (void)state;
    assert_int_equal(chdir("/tmp"), 0);
    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        AUTO(backup_location_fini) struct backup_location t = {0};
        assert_int_equal(backup_location_parse(rows[i / 2][i % 2], &t, NULL), RC_OK);
        assert_string_equal(t.url, rows[i / 2][1]);
        assert_string_equal(t.bucket ? t.prefix : t.directory, rows[i / 2][2]);
    }
}

static void a_mistyped_url_is_explained_without_its_password(void **state)
{
    static const char *const rows[][2] = {
        {"", "is empty"},
        {"s3://", "not a bucket name"},
        {"s3://localhost:9000/acme", "--s3-endpoint"},
        {"https://id:hunter2@s3.example.org/acme", "--s3-endpoint"},
        {"s3://id:hunter2@acme/etcd", "cannot contain credentials"},
        {"s3://id:hunter2/hunter2@acme/etcd", "cannot contain credentials"},
        {"s3://acme/etcd?secret=hunter2", "cannot have a query"},
        {"s3://acme?secret=hunter2", "cannot have a query"},
        {"s3://acme/a/../b", "\"..\""},
        {"s3://acme/a\tb", "invisible"},
        {"s3:/acme", "malformed"},
        {"s3//acme", "malformed"},
        {"file:/var", "malformed"},
        {"host:/var", "malformed"},
        {"file://var/backups", "three slashes"},
        {"file:///a%00b", "invisible"},
        {"~/backups", "only a shell"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct backup_location t = {0};
        struct err err = {0};
        enum rc rc = backup_location_parse(rows[i][0], &t, &err);
        assert_null(strstr(err.text, "hunter2"));
        scratch_expect_error(rc, RC_INVALID, &err, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_url_is_normalized_and_parses_to_itself),
        cmocka_unit_test(a_mistyped_url_is_explained_without_its_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
