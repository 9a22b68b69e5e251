/* The oldest entries of a token are its cluster, for whoever reads them; what cannot be one is
 * refused in etcd's words. */
#include "etcd/discovery/registrants.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ENTRY(id, value, order)                                                                    \
    {                                                                                              \
        SLICE_INIT(id), SLICE_INIT(value), order                                                   \
    }

static const struct registrant ann = ENTRY("a", "ann=http://a:1", 5);
static const struct registrant bob = ENTRY("b", "bob=http://b:1,bob=http://b:2\n", 3);
static const struct registrant cid = ENTRY("c", "cid=http://c:1", 9);

static void test_the_oldest_entries_are_the_cluster(void **state)
{
    struct registrant v[] = {cid, ann, bob};
    struct registrants r = {.size = SLICE_LIT("2\n"), .v = v, .n = 3};
    struct registrants_view view;
    struct err err = {0};
    AUTO(buf_fini) struct buf text = {0};
    (void)state;
    assert_int_equal(registrants_decide(&r, &cid, &view, &err), RC_EXISTS);
    assert_non_null(strstr(err.text, "discovery: cluster is full"));
    assert_int_equal(registrants_decide(&r, NULL, &view, NULL), RC_OK);
    assert_int_equal(view.verdict, REGISTRANTS_COMPLETE);
    assert_int_equal(registrants_decide(&r, &ann, &view, NULL), RC_OK);
    assert_int_equal(view.verdict, REGISTRANTS_COMPLETE);
    registrants_write(&r, view.found, &text);
    assert_string_equal((const char *)text.p, "bob=http://b:1,bob=http://b:2,ann=http://a:1");
}

static void test_a_member_enters_once_and_waits(void **state)
{
    struct registrant v[] = {ann};
    struct registrants r = {.size = SLICE_LIT("3")};
    struct registrants_view view;
    (void)state;
    for (size_t n = 0; n < 2; n++) {
        r.v = n ? v : NULL;
        r.n = n;
        assert_int_equal(registrants_decide(&r, &ann, &view, NULL), RC_OK);
        assert_int_equal(view.verdict, n ? REGISTRANTS_WAIT : REGISTRANTS_REGISTER);
        assert_int_equal(registrants_decide(&r, NULL, &view, NULL), RC_OK);
        assert_int_equal(view.verdict, REGISTRANTS_WAIT);
    }
}

static void test_what_cannot_be_a_cluster_is_refused(void **state)
{
    static const struct {
        const char *size;
        struct registrant there;
        const char *said;
    } all[] = {
        {"", ENTRY("b", "bob=http://b:1", 1), "discovery: size key is bad"},
        {"0", ENTRY("b", "bob=http://b:1", 1), "discovery: size key is bad"},
        {"-3", ENTRY("b", "bob=http://b:1", 1), "discovery: size key is bad"},
        {"65", ENTRY("b", "bob=http://b:1", 1), "discovery: size key is bad"},
        {"18446744073709551619", ENTRY("b", "bob=http://b:1", 1), "discovery: size key is bad"},
        {"3", ENTRY("a", "old=http://a:1", 1), "discovery: found duplicate id"},
        {"3", ENTRY("b", "ann=http://b:1", 1), "discovery: found duplicate name"},
        {"3", ENTRY("b", "bob=http://b:1,bob=http://a:1", 1), "has duplicate url"},
        {"3", ENTRY("b", "", 1), "discovery: invalid URL"},
        {"3", ENTRY("b", "bob=b", 1), "discovery: invalid URL"},
        {"3", ENTRY("b", "bob=http://b:1,eve=http://e:1", 1), "discovery: invalid URL"},
        {"3", ENTRY("b", "b\0b=http://b:1", 1), "discovery: invalid URL"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        struct registrant there = all[i].there;
        struct registrants r = {.size = slice_str(all[i].size), .v = &there, .n = 1};
        struct registrants_view view;
        struct err err = {0};
        assert_int_equal(registrants_decide(&r, &ann, &view, &err), RC_INVALID);
        assert_non_null(strstr(err.text, all[i].said));
    }
}

static void test_a_plaintext_entry_is_refused_where_certificates_are_required(void **state)
{
    const struct registrant self = ENTRY("s", "sam=https://s:1", 1);
    struct registrant v[] = {self, ENTRY("t", "tom=http://t:1,tom=https://t:2", 2), cid};
    struct registrants r = {.size = SLICE_LIT("3"), .v = v, .n = 2, .tls_only = true};
    struct registrants_view view;
    struct err err = {0};
    (void)state;
    assert_int_equal(registrants_decide(&r, &self, &view, NULL), RC_OK);
    r.n = 3;
    assert_int_equal(registrants_decide(&r, &self, &view, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "scheme mismatch"));
    assert_non_null(strstr(err.text, "cid=http://c:1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_oldest_entries_are_the_cluster),
        cmocka_unit_test(test_a_member_enters_once_and_waits),
        cmocka_unit_test(test_what_cannot_be_a_cluster_is_refused),
        cmocka_unit_test(test_a_plaintext_entry_is_refused_where_certificates_are_required),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
