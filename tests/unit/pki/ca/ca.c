/* What a record says is taken up whole, or refused with its line. */
#include "pki/ca/ca.h"

#include "lab.h"

static enum rc ignore(void *arg, struct slice json, struct err *err)
{
    (void)arg;
    (void)json;
    (void)err;
    return RC_OK;
}

/* As another program would write it. */
static void append(const char *json)
{
    struct chain_log r;
    assert_int_equal(chain_log_open(&r, "pki/record", CHAIN_LOG_WRITE, ignore, NULL, NULL), RC_OK);
    assert_int_equal(chain_log_append(&r, slice_str(json), NULL), RC_OK);
    chain_log_close(&r);
}

static void what_was_issued_elsewhere_has_no_name(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    (void)state;
    lab_create(&a);
    ca_close(&a);
    append("{\"did\":\"revoke\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-1\",\"serial\":\"07\","
           "\"name\":\"eve\"}");
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    assert_int_equal(a.issued.n, 1);
    assert_int_equal(a.issued.v[0].revoked_s, NOW);
    assert_null(ca_find(&a, "eve"));
    ca_close(&a);
}

static void a_line_that_lacks_something_is_refused(void **state)
{
    static const char *const lines[] = {
        "{\"did\":\"revoke\",\"ca\":\"tls-1\",\"serial\":\"07\"}",
        "{\"did\":\"revoke\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-1\"}",
        "{\"did\":\"revoke\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-9\",\"serial\":\"07\"}",
        "{\"did\":\"issue\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-1\",\"serial\":\"07\"}",
        "{\"did\":\"ca\",\"at\":\"2025-12-23T00:00:00Z\",\"ca\":\"tls-2\"}",
    };
    struct ca_dir a;
    (void)state;
    lab_create(&a);
    ca_close(&a);
    struct buf whole = lab_file("pki/record");
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct err err = {0};
        append(lines[i]);
        assert_int_not_equal(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), RC_OK);
        lab_has(&err, "pki/record:5: "); /* behind two CAs and their lists */
        ca_close(&a);
        assert_int_equal(truncate("pki/record", (off_t)whole.n), 0);
    }
    buf_fini(&whole);
}

static void a_moved_ca_writes_nothing_to_its_old_path(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    (void)state;
    lab_create(&a);
    assert_int_equal(rename("pki", "moved"), 0);
    assert_int_equal(mkdir("pki", 0700), 0);
    assert_int_equal(ca_update_files(&a, &err), RC_NOT_FOUND);
    assert_int_equal(rmdir("pki"), 0);
    lab_has(&err, "was moved");
    ca_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(what_was_issued_elsewhere_has_no_name),
        LAB_TEST(a_moved_ca_writes_nothing_to_its_old_path),
        LAB_TEST(a_line_that_lacks_something_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
