/* What is revoked is in the list, which OpenSSL believes; the list is made anew in time. */
#include "pki/ca/revoke.h"

#include "lab.h"
#include "pki/ca/issue.h"

static void open_again(struct ca_dir *a, int64_t now_s)
{
    struct err err = {0};
    ca_close(a);
    lab_ok(ca_open(a, "pki", CHAIN_LOG_WRITE, now_s, &err), &err);
    lab_ok(ca_unlock(a, NULL, &err), &err);
}

static void issue(struct ca_dir *a, const char *name)
{
    struct err err = {0};
    bool made = false;
    const struct issue_request r = {name, "client", NULL, 0, .replace = true};
    lab_ok(ca_issue(a, &r, &made, &err), &err);
    lab_ok(ca_finish(a, &err), &err);
}

/* Does openssl find the certificate in the list? */
static bool is_listed(const char *cert)
{
    AUTO(mem_free_at)
    char *command = mem_printf("openssl verify -crl_check -no_check_time -CAfile pki/ca.pem "
                               "-CRLfile pki/crl.pem %s 2>&1 | grep -q 'certificate revoked'",
                               cert);
    return system(command) == 0;
}

static void all_of_a_name_is_revoked(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    assert_int_equal(rename("pki/issued/ann/cert.pem", "old.pem"), 0);
    issue(&a, "ann");
    issue(&a, "bob");
    assert_false(is_listed("old.pem") || is_listed("pki/issued/ann/cert.pem"));
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    assert_int_equal(count, 2);
    lab_ok(ca_finish(&a, &err), &err);
    assert_true(is_listed("old.pem") && is_listed("pki/issued/ann/cert.pem"));
    assert_false(is_listed("pki/issued/bob/cert.pem"));
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    assert_int_equal(count, 0);
    assert_int_equal(ca_renew(&a, "ann", false, &err), RC_INVALID);
    assert_int_equal(ca_revoke(&a, "eve", &count, &err), RC_NOT_FOUND);
    /* The name is free again. */
    issue(&a, "ann");
    assert_false(is_listed("pki/issued/ann/cert.pem"));
    ca_close(&a);
}

static void a_serial_number_will_do_for_what_is_not_in_the_record(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    AUTO(mem_free_at) char *serial = mem_printf("0x%s", ca_find(&a, "ann")->serial);
    lab_ok(ca_revoke_serial(&a, serial, false, &count, &err), &err);
    assert_int_equal(ca_revoke_serial(&a, "0a:ff", false, &count, NULL), RC_NOT_FOUND);
    lab_ok(ca_revoke_serial(&a, "0a:ff", true, &count, &err), &err);
    assert_int_equal(count, 1);
    lab_ok(ca_revoke_serial(&a, "0AFF", true, &count, &err), &err);
    assert_int_equal(count, 0);
    assert_int_equal(ca_revoke_serial(&a, "ann", false, &count, &err), RC_INVALID);
    assert_int_equal(ca_revoke_serial(&a, "", false, &count, NULL), RC_INVALID);
    lab_ok(ca_finish(&a, &(struct err){0}), &err);
    assert_true(is_listed("pki/issued/ann/cert.pem"));
    assert_int_equal(system("openssl crl -in pki/crl.pem -noout -text | grep -q ': 0AFF'"), 0);
    assert_int_equal(
        system("openssl crl -inform DER -in pki/crl.der -noout -text | grep -q ': 0AFF'"), 0);
    open_again(&a, NOW);
    assert_int_equal(a.issued.n, 2);
    ca_close(&a);
}

static void a_revocation_that_was_cut_off_reaches_the_list_with_the_next_command(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    open_again(&a, NOW);
    assert_false(is_listed("pki/issued/ann/cert.pem"));
    issue(&a, "bob");
    assert_true(is_listed("pki/issued/ann/cert.pem"));
    ca_close(&a);
}

static void files_that_cannot_be_written_hold_up_no_revocation(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    issue(&a, "bob");
    assert_int_equal(rename("pki/issued/ann/cert.pem", "ann.pem"), 0);
    assert_int_equal(rename("pki/issued/bob/cert.pem", "bob.pem"), 0);
    assert_int_equal(mkdir("pki/issued/ann/cert.pem", 0700), 0);
    open_again(&a, NOW);
    assert_int_equal(access("pki/issued/bob/cert.pem", F_OK), 0);
    lab_ok(ca_revoke(&a, "bob", &count, &err), &err);
    assert_int_not_equal(ca_finish(&a, &err), RC_OK);
    lab_has(&err, "write pki/issued/ann/cert.pem: ");
    assert_true(is_listed("bob.pem"));
    ca_close(&a);
}

static void a_list_is_renewed_when_half_its_life_is_over(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    (void)state;
    lab_create(&a);
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->crl_number, 1);
    open_again(&a, NOW + 44 * DAY);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->crl_number, 1);
    open_again(&a, NOW + 46 * DAY);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->crl_number, 2);
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->crl_until_s, NOW + 136 * DAY);
    /* As if the command had ended between the files and the record. */
    struct buf before = lab_file("pki/ca/tls-1/crl.pem");
    lab_ok(ca_renew_crls(&a, &err), &err);
    lab_ok(atomic_file_write("pki/ca/tls-1/crl.pem", buf_slice(&before), ATOMIC_FILE_PUBLIC, &err),
           &err);
    const struct ca *ca = ca_signer(&a, CA_ROLE_TLS);
    assert_int_equal(ca_check_crl(&a, ca, NULL), RC_CORRUPT);
    lab_ok(ca_finish(&a, &err), &err);
    lab_ok(ca_check_crl(&a, ca, &err), &err);
    unlink("pki/crl.pem");
    unlink("pki/crl.der");
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(access("pki/crl.pem", F_OK) + access("pki/crl.der", F_OK), 0);
    buf_fini(&before);
    ca_close(&a);
}

static void a_member_is_on_the_list_of_its_own_ca(void **state)
{
    char host[] = "one.example";
    char *hosts[] = {host};
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    bool made = false;
    (void)state;
    lab_create(&a);
    lab_ok(ca_issue(&a, &(struct issue_request){"etcd-1", "member", hosts, 1, false}, &made, &err),
           &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(rename("pki/issued/etcd-1/cert.pem", "member.pem"), 0);
    lab_ok(ca_revoke(&a, "etcd-1", &count, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->crl_number, 1);
    assert_int_equal(ca_signer(&a, CA_ROLE_MEMBERS)->crl_number, 2);
    assert_int_equal(system("openssl verify -crl_check -no_check_time -CAfile pki/members.pem "
                            "-CRLfile pki/members-crl.pem member.pem 2>&1 | "
                            "grep -q 'certificate revoked'"),
                     0);
    ca_close(&a);
}

static void the_entry_of_an_ssh_certificate_is_listed_until_that_expires(void **state)
{
    const struct ca_dir a = {.now_s = 1000};
    struct issued entry = {.serial = "7373683A000102030405060708090A0B", .revoked_s = 1};
    (void)state;
    assert_true(ca_must_list(&a, &entry)); /* from another copy's list, which has no expiry */
    entry.until_s = 1001;
    assert_true(ca_must_list(&a, &entry));
    entry.until_s = 1000;
    assert_false(ca_must_list(&a, &entry));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(all_of_a_name_is_revoked),
        LAB_TEST(a_serial_number_will_do_for_what_is_not_in_the_record),
        LAB_TEST(a_revocation_that_was_cut_off_reaches_the_list_with_the_next_command),
        LAB_TEST(files_that_cannot_be_written_hold_up_no_revocation),
        LAB_TEST(a_list_is_renewed_when_half_its_life_is_over),
        LAB_TEST(a_member_is_on_the_list_of_its_own_ca),
        cmocka_unit_test(the_entry_of_an_ssh_certificate_is_listed_until_that_expires),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
