/* Damage to the records costs only the damaged lines, and never adds a right. */
#include "ssh/enrol/records.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEADER ENROL_HEADER "\n"
#define DESK   "{\"name\":\"desk\",\"listen\":12000,\"share\":true,\"key\":\"d\",\"counter\":3}\n"
#define GUEST  "{\"name\":\"desk/bob\",\"reach\":[\"desk\"],\"token\":\"b\",\"expires\":100}\n"
#define OPS    "{\"name\":\"ops\",\"reach\":[\"desk\",\"[::1]:80\"],\"until\":200,\"key\":\"o\"}\n"

static void assert_reads_as(const char *text, const char *wanted, unsigned damaged)
{
    AUTO(enrol_records_fini) struct enrol_records all;
    AUTO(buf_fini) struct buf out = {0};
    enrol_records_parse(slice_str(text), &all);
    enrol_records_write(&all, &out);
    assert_string_equal(arena_string(&all.arena, buf_slice(&out)), wanted);
    assert_int_equal(all.damaged, damaged);
}

static void test_records_are_written_in_the_order_of_their_names(void **state)
{
    (void)state;
    assert_reads_as(ENROL_HEADER "\r\n" OPS "\r\n  " GUEST DESK, HEADER DESK GUEST OPS, 0);
    assert_reads_as("", HEADER, 0);
}

static void test_a_deleted_device_takes_its_guests_and_visitors_rights_along(void **state)
{
    (void)state;
    assert_reads_as(
        HEADER "#" DESK GUEST OPS,
        HEADER "{\"name\":\"ops\",\"reach\":[\"[::1]:80\"],\"until\":200,\"key\":\"o\"}\n", 0);
}

static void test_a_damaged_line_is_skipped_and_located(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    static const char *const lines[] = {
        "ssh-ed25519 AAAA",
        "{\"name\":\"a\"}",
        "{\"name\":\"a b\",\"key\":\"k\"}",
        "{\"name\":\"a/b/c\",\"key\":\"k\"}",
        "{\"name\":\"a\",\"key\":\"k\",\"listen\":65536}",
        "{\"name\":\"a\",\"key\":\"k\",\"listen\":-1}",
        "{\"name\":\"desk/a\",\"key\":\"k\",\"listen\":1,\"reach\":[\"desk\"]}",
    };
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_reads_as(arena_printf(&arena, HEADER DESK "%s\n" OPS, lines[i]), HEADER DESK OPS, 3);
    assert_reads_as("moat hub enrolments 2\n" DESK, HEADER, 1);
}

static void test_a_truncated_file_has_only_its_complete_records(void **state)
{
    (void)state;
    static const char text[] = HEADER DESK GUEST OPS;
    size_t complete = 0;
    for (size_t n = 0; n < sizeof(text); complete += text[n++] == '}') {
        AUTO(enrol_records_fini) struct enrol_records all;
        enrol_records_parse(slice_of(text, n), &all);
        assert_int_equal(all.n, complete);
    }
}

static void test_a_key_outlives_its_token_but_not_its_access(void **state)
{
    (void)state;
    struct enrol_record r = {.key = "", .expires_s = 100, .until_s = 200};
    assert_false(enrol_has_expired(&r, 100));
    assert_true(enrol_has_expired(&r, 101));
    r.key = "k";
    assert_false(enrol_has_expired(&r, 200));
    assert_true(enrol_has_expired(&r, 201));
}

static void test_a_guest_belongs_only_to_the_whole_name_of_its_inviter(void **state)
{
    (void)state;
    assert_true(enrol_is_guest_of(&(struct enrol_record){"desk/bob"}, "desk"));
    assert_false(enrol_is_guest_of(&(struct enrol_record){"desk2/bob"}, "desk"));
    assert_false(enrol_is_guest_of(&(struct enrol_record){"desk"}, "desk"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_records_are_written_in_the_order_of_their_names),
        cmocka_unit_test(test_a_deleted_device_takes_its_guests_and_visitors_rights_along),
        cmocka_unit_test(test_a_damaged_line_is_skipped_and_located),
        cmocka_unit_test(test_a_truncated_file_has_only_its_complete_records),
        cmocka_unit_test(test_a_key_outlives_its_token_but_not_its_access),
        cmocka_unit_test(test_a_guest_belongs_only_to_the_whole_name_of_its_inviter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
