/* One CA takes the place of another, and at no moment is a good certificate refused. */
#include "pki/ca/rotate.h"

#include "lab.h"
#include "pki/ca/issue.h"
#include "pki/ca/revoke.h"

static struct rotation look(struct ca_dir *a)
{
    struct rotation r;
    struct err err = {0};
    ca_close(a); /* as if the next step were another day's */
    lab_ok(ca_open(a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_unlock(a, NULL, &err), &err);
    rotation_status(a, CA_ROLE_TLS, &r);
    return r;
}

static void issue(struct ca_dir *a, const char *name)
{
    struct err err = {0};
    bool made = false;
    lab_ok(ca_issue(a, &(struct issue_request){name, "client", NULL, 0, true}, &made, &err), &err);
    lab_ok(ca_finish(a, &err), &err);
}

static bool is_trusted(const char *name, bool revoked)
{
    AUTO(mem_free_at)
    char *command = mem_printf("openssl verify -no_check_time -crl_check -CAfile pki/ca.pem "
                               "-CRLfile pki/crl.pem pki/issued/%s/cert.pem 2>&1 | grep -q '%s'",
                               name, revoked ? "certificate revoked" : ": OK");
    return system(command) == 0;
}

static void each_certificate_is_good_until_the_next_is(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    issue(&a, "bob");
    struct rotation r = look(&a);
    assert_true(!r.next && !r.old);

    lab_ok(rotation_begin(&a, CA_ROLE_TLS, NULL, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    r = look(&a);
    assert_string_equal(r.signer->id, "tls-1");
    assert_string_equal(r.next->id, "tls-2");
    issue(&a, "eve");
    assert_string_equal(ca_find(&a, "eve")->ca, "tls-1");

    lab_ok(rotation_switch(&a, CA_ROLE_TLS, &err), &err);
    r = look(&a);
    assert_string_equal(r.signer->id, "tls-2");
    assert_string_equal(r.old->id, "tls-1");
    assert_int_equal(r.left, 3);
    issue(&a, "ann");
    assert_true(is_trusted("ann", false) && is_trusted("bob", false));
    lab_ok(ca_revoke(&a, "bob", &count, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_true(is_trusted("bob", true) && is_trusted("eve", false));
    assert_int_equal(rotation_end(&a, CA_ROLE_TLS, &err), RC_EXISTS);
    lab_has(&err,
            "1 certificates from the old CA tls-1 are still in use: run `moat pki renew --all`");
    err = (struct err){0};

    lab_ok(ca_renew(&a, "eve", false, &err), &err);
    lab_ok(rotation_end(&a, CA_ROLE_TLS, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    r = look(&a);
    assert_true(!r.next && !r.old);
    assert_true(is_trusted("ann", false) && is_trusted("eve", false));
    assert_int_equal(system("cmp pki/ca.pem pki/ca/tls-2/cert.pem"), 0);
    assert_int_equal(system("openssl x509 -in pki/ca.pem -noout -subject | grep -q 'Lab 2$'"), 0);
    ca_close(&a);
}

/* They have a CA of their own, which goes its own way. */
static void so_is_each_member_s(void **state)
{
    struct ca_dir a;
    struct rotation r;
    struct err err = {0};
    struct pki_template t = {0};
    char *host = (char[]){"etcd-1.example"};
    bool made = false;
    (void)state;
    lab_create(&a);
    const struct issue_request member = {"etcd-1", "member", &host, 1, false};
    lab_ok(ca_issue(&a, &member, &made, &err), &err);
    lab_ok(rotation_begin(&a, CA_ROLE_MEMBERS, NULL, &err), &err);
    look(&a);
    rotation_status(&a, CA_ROLE_MEMBERS, &r);
    assert_string_equal(r.next->id, "members-2");
    lab_ok(pki_cert_template(r.next->chain.v[0], &t, &err), &err);
    assert_true(t.ca && t.path_len == 1); /* the members, who issue, too */
    pki_template_fini(&t);
    lab_ok(rotation_switch(&a, CA_ROLE_MEMBERS, &err), &err);
    assert_int_equal(rotation_end(&a, CA_ROLE_MEMBERS, &err), RC_EXISTS);
    err = (struct err){0};
    lab_ok(ca_renew(&a, "etcd-1", false, &err), &err);
    assert_string_equal(ca_find(&a, "etcd-1")->ca, "members-2");
    lab_ok(rotation_end(&a, CA_ROLE_MEMBERS, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(system("cmp pki/issued/etcd-1/members.pem pki/ca/members-2/cert.pem"), 0);
    rotation_status(&a, CA_ROLE_TLS, &r);
    assert_string_equal(r.signer->id, "tls-1");
    assert_true(!r.next && !r.old);
    ca_close(&a);
}

/* It has done its work, and is safer elsewhere. */
static void the_old_key_may_be_put_away(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    assert_int_equal(rename("pki/issued/ann/cert.pem", "old.pem"), 0);
    lab_ok(rotation_begin(&a, CA_ROLE_TLS, NULL, &err), &err);
    lab_ok(rotation_switch(&a, CA_ROLE_TLS, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(rename("pki/ca/tls-1/key.pem", "away.pem"), 0);
    look(&a);
    issue(&a, "ann");
    issue(&a, "bob");
    assert_true(is_trusted("ann", false) && is_trusted("bob", false));
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    assert_int_equal(ca_finish(&a, &err), RC_NOT_FOUND);
    lab_has(&err, "the key of the CA tls-1 is needed to sign its revocation list: restore the key "
                  "to pki/ca/tls-1");
    assert_true(is_trusted("ann", true)); /* by the one that has its key */
    assert_int_equal(rename("away.pem", "pki/ca/tls-1/key.pem"), 0);
    look(&a);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(rename("old.pem", "pki/issued/ann/cert.pem"), 0);
    assert_true(is_trusted("ann", true));
    ca_close(&a);
}

/* etcd reads the first list alone, and compares nothing but serial numbers. */
static void who_signs_lists_what_the_old_one_has_revoked(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    lab_create(&a);
    issue(&a, "ann");
    AUTO(mem_free_at)
    char *find = mem_printf("openssl crl -inform DER -in pki/crl.der -noout -text | grep -q %s",
                            ca_find(&a, "ann")->serial);
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(system(find), 0);
    lab_ok(rotation_begin(&a, CA_ROLE_TLS, NULL, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    lab_ok(rotation_switch(&a, CA_ROLE_TLS, &err), &err);
    look(&a); /* it was cut off there */
    assert_int_equal(system(find), 0);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(system(find), 0);
    lab_ok(ca_revoke_serial(&a, "1234ABCD", true, &count, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    assert_int_equal(system("test $(openssl crl -in pki/ca/tls-1/crl.pem -noout -text | "
                            "grep -c 1234ABCD) = 1"),
                     0);
    ca_close(&a);
}

/* Servers tell CAs by their names. */
static void the_next_one_has_a_name_of_its_own(void **state)
{
    static const char *const names[][2] = {
        {"Corp CA 2", "Corp CA 3"},
        {"Lab", "Lab 2"},
        {"2026", "2026 2"},
        {"a\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9"
         "\u00e9\u00e9\u00e9"
         "\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9\u00e9",
         " 2"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct create_options opt = lab_options();
        struct ca_dir a;
        struct err err = {0};
        struct pki_template t = {0};
        bool made = false;
        AUTO(mem_free_at) char *dir = mem_printf("pki-%zu", i);
        opt.name = names[i][0];
        lab_ok(ca_create(&a, dir, NOW, &opt, &made, &err), &err);
        lab_ok(rotation_begin(&a, CA_ROLE_TLS, NULL, &err), &err);
        lab_ok(pki_cert_template(a.cas[a.cas_n - 1].chain.v[0], &t, &err), &err);
        assert_non_null(strstr(pki_list_find(&t.subject, PKI_COMMON_NAME), names[i][1]));
        lab_ok(rotation_switch(&a, CA_ROLE_TLS, &err), &err);
        ca_close(&a);
        lab_ok(ca_create(&a, dir, NOW, &opt, &made, &err), &err); /* it is there */
        assert_false(made);
        pki_template_fini(&t);
        ca_close(&a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(each_certificate_is_good_until_the_next_is),
        LAB_TEST(so_is_each_member_s),
        LAB_TEST(the_old_key_may_be_put_away),
        LAB_TEST(who_signs_lists_what_the_old_one_has_revoked),
        LAB_TEST(the_next_one_has_a_name_of_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
