/* An older copy of a CA directory learns what the original signed, and nothing else. */
#include "pki/ca/merge.h"

#include "lab.h"
#include "pki/ca/issue.h"
#include "pki/ca/revoke.h"

static void open_dir(struct ca_dir *a, const char *dir)
{
    struct err err = {0};
    lab_ok(ca_open(a, dir, CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_unlock(a, NULL, &err), &err);
}

/* Enrol ann and bob, and revoke bob. */
static void use(struct ca_dir *a)
{
    struct err err = {0};
    bool made = false;
    size_t count = 0;
    lab_ok(ca_issue(a, &(struct issue_request){"ann", RULES_ENROLLED}, &made, &err), &err);
    lab_ok(ca_issue(a, &(struct issue_request){"bob", RULES_ENROLLED}, &made, &err), &err);
    lab_ok(ca_finish(a, &err), &err);
    lab_ok(ca_revoke(a, "bob", &count, &err), &err);
    lab_ok(ca_finish(a, &err), &err);
    ca_close(a);
}

static bool merge_published(struct ca_dir *a, const char *name, bool write)
{
    AUTO(buf_fini) struct buf ann = lab_file("pki/issued/ann/cert.pem");
    AUTO(buf_fini) struct buf crl = lab_file("pki/crl.pem");
    struct err err = {0};
    struct merge m = {.ca = a, .write = write, .err = &err};
    merge_certificates(&m, slice_str(name), buf_slice(&ann));
    merge_crl(&m, CA_ROLE_TLS, buf_slice(&crl));
    lab_ok(m.rc, &err);
    lab_ok(ca_finish(a, &err), &err);
    return m.lacks;
}

static void test_a_copy_continues_with_all_revocations_and_a_higher_number(void **state)
{
    (void)state;
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    lab_create(&a);
    assert_int_equal(system("cp -r pki copy"), 0);
    use(&a);
    AUTO(buf_fini) struct buf published = lab_file("pki/crl.pem");
    open_dir(&a, "copy");
    assert_true(merge_published(&a, "ann", false));
    assert_true(merge_published(&a, "eve", true));
    assert_null(ca_find(&a, "ann"));
    assert_true(merge_published(&a, "ann", true));
    assert_false(merge_published(&a, "ann", true));
    assert_true(merge_crl_suffices(&a, CA_ROLE_TLS, buf_slice(&published)));

    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    assert_false(merge_crl_suffices(&a, CA_ROLE_TLS, buf_slice(&published)));
    assert_true(merge_published(&a, "ann", true));
    assert_true(ca_signer(&a, CA_ROLE_TLS)->crl_number > 2);
    ca_close(&a);
    assert_int_equal(system("for n in ann bob; do openssl verify -crl_check -no_check_time -CAfile "
                            "copy/ca.pem -CRLfile copy/crl.pem pki/issued/$n/cert.pem 2>&1 | grep "
                            "-q 'certificate revoked' || exit 1; done"),
                     0);
}

static void test_what_another_ca_signed_is_ignored(void **state)
{
    (void)state;
    struct ca_dir a;
    lab_create(&a);
    ca_close(&a);
    assert_int_equal(rename("pki", "other"), 0);
    lab_create(&a);
    use(&a);
    AUTO(buf_fini) struct buf published = lab_file("pki/crl.pem");
    open_dir(&a, "other");
    assert_false(merge_published(&a, "ann", true));
    assert_false(merge_crl_suffices(&a, CA_ROLE_TLS, buf_slice(&published)));
    assert_int_equal(a.issued.n, 0);
    ca_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_a_copy_continues_with_all_revocations_and_a_higher_number),
        LAB_TEST(test_what_another_ca_signed_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
