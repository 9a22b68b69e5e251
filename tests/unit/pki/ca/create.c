/* A directory for a CA is made whole, or completed; what is there already is never replaced. */
#include "pki/ca/create.h"

#include "lab.h"
#include "pki/ca/revoke.h"

static enum rc create(const struct create_options *opt, bool *made, struct err *err)
{
    struct ca_dir a;
    *err = (struct err){0};
    enum rc rc = ca_create(&a, "pki", NOW, opt, made, err);
    ca_close(&a);
    return rc;
}

static void a_new_directory_has_a_ca_and_keeps_its_secret(void **state)
{
    static const struct {
        const char *path;
        unsigned mode;
    } files[] = {{"pki", 0700},
                 {"pki/ca/tls-1", 0700},
                 {"pki/ca/tls-1/key.pem", 0600},
                 {"pki/ca/tls-1/cert.pem", 0644},
                 {"pki/ca.pem", 0644},
                 {"pki/issued", 0700},
                 {"pki/policy.yaml", 0644},
                 {"pki/record", 0600}};
    struct ca_dir a;
    struct err err = {0};
    (void)state;
    umask(022);
    lab_create(&a);
    ca_close(&a);
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        assert_int_equal(lab_mode(files[i].path), files[i].mode);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    lab_ok(ca_unlock(&a, NULL, &err), &err);
    assert_string_equal(ca_signer(&a, CA_ROLE_TLS)->id, "tls-1");
    assert_int_equal(ca_signer(&a, CA_ROLE_TLS)->until_s, NOW + 3650L * DAY);
    ca_close(&a);
}

static void doing_it_again_changes_nothing(void **state)
{
    struct create_options opt = lab_options();
    struct err err;
    bool made = false;
    (void)state;
    lab_ok(create(&opt, &made, &err), &err);
    struct buf before = lab_file("pki/ca.pem");
    lab_ok(create(&opt, &made, &err), &err);
    assert_false(made);
    opt.name = "Another";
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "pki already contains a different CA, \"Lab\"");
    /* Without a word about name and key any will do. */
    opt.name = NULL;
    lab_ok(create(&opt, &made, &err), &err);
    opt.key = &(struct rules_key){PKI_ECDSA, 256};
    lab_ok(create(&opt, &made, &err), &err);
    opt.key = &(struct rules_key){PKI_ECDSA, 384};
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "pki already contains a CA whose key type differs from --key");
    struct buf after = lab_file("pki/ca.pem");
    assert_true(slice_eq(buf_slice(&before), buf_slice(&after)));
    buf_fini(&before);
    buf_fini(&after);
}

/* Who asked for it would rely on it. */
static void protection_that_is_not_there_is_not_confirmed(void **state)
{
    struct create_options opt = lab_options();
    struct pki_list permitted = {0};
    struct err err;
    bool made = false;
    (void)state;
    lab_ok(create(&opt, &made, &err), &err);
    opt.passphrase = "one";
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "its key has no passphrase: encrypt the key with `openssl pkcs8");
    assert_int_equal(system("openssl pkcs8 -topk8 -scrypt -in pki/ca/tls-1/key.pem -out sealed.pem "
                            "-passout pass:one && mv sealed.pem pki/ca/tls-1/key.pem"),
                     0);
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "pki/ca/members-1/key.pem");
    assert_int_equal(system("openssl pkcs8 -topk8 -scrypt -in pki/ca/members-1/key.pem -out sealed "
                            "-passout pass:one && mv sealed pki/ca/members-1/key.pem"),
                     0);
    lab_ok(create(&opt, &made, &err), &err);
    opt.passphrase = "two";
    assert_int_equal(create(&opt, &made, &err), RC_PERMISSION);
    opt.passphrase = NULL;
    opt.permitted = &permitted;
    pki_list_add(&permitted, PKI_DNS, SLICE_LIT("one.example"));
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "pki already contains a CA whose name constraints differ from --permit");
    pki_list_fini(&permitted);
}

static void what_was_cut_off_is_completed(void **state)
{
    const struct create_options opt = lab_options();
    struct err err;
    struct ca_dir a;
    bool made = false;
    (void)state;
    /* Each file, taken away, is as if the command had ended before it. */
    assert_int_equal(mkdir("pki", 0700), 0);
    lab_ok(create(&opt, &made, &err), &err);
    assert_true(made);
    unlink("pki/ca.pem");
    unlink("pki/ca/tls-1/cert.pem");
    lab_ok(create(&opt, &made, &err), &err);
    assert_false(made);
    assert_int_equal(access("pki/ca.pem", F_OK) + access("pki/ca/tls-1/cert.pem", F_OK), 0);
    /* The first line has the CA, the second its first list. */
    struct buf record = lab_file("pki/record");
    const uint8_t *end = memchr(record.p, '\n', record.n);
    assert_int_equal(truncate("pki/record", end + 1 - record.p), 0);
    unlink("pki/crl.pem");
    lab_ok(create(&opt, &made, &err), &err);
    assert_int_equal(access("pki/crl.pem", F_OK), 0);
    buf_fini(&record);
    unlink("pki/policy.yaml");
    assert_int_equal(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), RC_NOT_FOUND);
    lab_has(&err, "pki/policy.yaml does not exist");
    ca_close(&a);
    lab_ok(create(&opt, &made, &err), &err);
    assert_int_equal(truncate("pki/record", 50), 0);
    assert_int_equal(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), RC_NOT_FOUND);
    lab_has(&err, "run `moat pki init` again");
    ca_close(&a);
    lab_ok(create(&opt, &made, &err), &err);
    assert_true(made);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_unlock(&a, NULL, &err), &err);
    ca_close(&a);
}

/* So it is with a directory that was made before there were members. */
static void a_ca_for_members_is_added_with_the_limits_of_the_first(void **state)
{
    struct create_options opt = lab_options();
    struct pki_list permitted = {0};
    struct pki_template t = {0};
    struct ca_dir a;
    struct err err;
    bool made = false;
    (void)state;
    pki_list_add(&permitted, PKI_DNS, SLICE_LIT("one.example"));
    opt.permitted = &permitted;
    opt.passphrase = "secret";
    opt.key = &(struct rules_key){PKI_ECDSA, 384};
    opt.life_s = 400 * DAY;
    lab_ok(create(&opt, &made, &err), &err);
    struct buf record = lab_file("pki/record");
    const uint8_t *end = memchr(record.p, '\n', record.n);
    assert_int_equal(truncate("pki/record", end + 1 - record.p), 0);
    buf_fini(&record);
    /* Until then all else works. */
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_unlock(&a, "secret", &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    ca_close(&a);
    opt = lab_options();
    assert_int_equal(create(&opt, &made, &err), RC_PERMISSION);
    opt.passphrase = "secret";
    lab_ok(create(&opt, &made, &err), &err);
    assert_false(made);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    assert_int_equal(ca_unlock(&a, NULL, NULL), RC_PERMISSION);
    lab_ok(ca_unlock(&a, "secret", &err), &err);
    const struct ca *members = ca_signer(&a, CA_ROLE_MEMBERS);
    assert_int_equal(members->until_s, NOW + 400 * DAY);
    assert_int_equal(pki_key_bits(members->key), 384);
    lab_ok(pki_cert_template(members->chain.v[0], &t, &err), &err);
    assert_string_equal(pki_list_find(&t.permitted, PKI_DNS), "one.example");
    assert_string_equal(pki_list_find(&t.excluded, PKI_IP), "0.0.0.0/0");
    pki_template_fini(&t);
    ca_close(&a);
    struct buf key = lab_file("pki/ca/members-1/key.pem");
    assert_true(slice_has_prefix(buf_slice(&key), SLICE_LIT("-----BEGIN ENCRYPTED")));
    buf_fini(&key);
    pki_list_fini(&permitted);
}

static void the_directory_of_something_else_is_left_alone(void **state)
{
    const struct create_options opt = lab_options();
    struct err err;
    bool made = false;
    (void)state;
    lab_ok(atomic_file_make_dir("pki/photos", &err), &err);
    assert_int_equal(create(&opt, &made, &err), RC_EXISTS);
    lab_has(&err, "pki is not empty");
    assert_int_equal(access("pki/record", F_OK), -1);
}

static void a_ca_of_others_is_adopted_if_it_can_sign(void **state)
{
    struct create_options opt = lab_options();
    struct err err;
    struct ca_dir a;
    bool made = false;
    (void)state;
    lab_create(&a);
    ca_close(&a);
    assert_int_equal(rename("pki", "old"), 0);
    opt.cert = "old/ca.pem";
    opt.cert_key = "old/ca/tls-1/key.pem";
    opt.passphrase = "secret";
    lab_ok(create(&opt, &made, &err), &err);
    assert_true(made);
    lab_ok(create(&opt, &made, &err), &err);
    assert_false(made);
    struct buf before = lab_file("old/ca.pem");
    struct buf after = lab_file("pki/ca.pem");
    assert_true(slice_eq(buf_slice(&before), buf_slice(&after)));
    buf_fini(&before);
    buf_fini(&after);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    assert_int_equal(ca_unlock(&a, NULL, NULL), RC_PERMISSION);
    lab_ok(ca_unlock(&a, "secret", &err), &err);
    ca_close(&a);
    /* The sealed key is no obstacle for who knows the passphrase. */
    assert_int_equal(rename("pki", "sealed"), 0);
    opt.cert_key = "sealed/ca/tls-1/key.pem";
    opt.passphrase = NULL;
    assert_int_equal(create(&opt, &made, &err), RC_PERMISSION);
    opt.passphrase = "secret";
    lab_ok(create(&opt, &made, &err), &err);
    opt.cert = "none.pem";
    assert_int_equal(create(&opt, &made, &err), RC_NOT_FOUND);
}

static void a_key_of_another_ca_is_refused(void **state)
{
    struct create_options opt = lab_options();
    struct err err;
    struct ca_dir a;
    bool made = false;
    (void)state;
    for (int i = 0; i < 2; i++) {
        lab_create(&a);
        ca_close(&a);
        assert_int_equal(rename("pki", i ? "b" : "a"), 0);
    }
    opt.cert = "a/ca.pem";
    opt.cert_key = "b/ca/tls-1/key.pem";
    assert_int_equal(create(&opt, &made, &err), RC_INVALID);
    assert_string_equal(err.text, "a/ca.pem: the key does not match this certificate");
    assert_int_equal(access("pki", F_OK), -1);
}

static void a_ca_for_some_hosts_is_for_no_others(void **state)
{
    struct create_options opt = lab_options();
    struct pki_list permitted = {0};
    struct pki_template t = {0};
    struct ca_dir a;
    struct err err = {0};
    bool made = false;
    (void)state;
    pki_list_add(&permitted, PKI_DNS, SLICE_LIT("one.example"));
    opt.permitted = &permitted;
    lab_ok(ca_create(&a, "pki", NOW, &opt, &made, &err), &err);
    lab_ok(pki_cert_template(ca_signer(&a, CA_ROLE_TLS)->chain.v[0], &t, &err), &err);
    assert_string_equal(pki_list_find(&t.permitted, PKI_DNS), "one.example");
    assert_string_equal(pki_list_find(&t.excluded, PKI_IP), "0.0.0.0/0");
    assert_int_equal(t.excluded.n, 2);
    pki_template_fini(&t);
    ca_close(&a);
    lab_ok(create(&opt, &made, &err), &err);
    assert_false(made);
    pki_list_fini(&permitted);
}

/* An empty name would permit all. */
static void a_ca_for_no_hosts_is_not_made(void **state)
{
    static const struct {
        enum pki_name kind;
        const char *text;
    } hosts[] = {{PKI_DNS, ""}, {PKI_DNS, "one.example:2379"}, {PKI_EMAIL, "a@one.example"}};
    struct create_options opt = lab_options();
    struct err err;
    bool made = false;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        struct pki_list permitted = {0};
        pki_list_add(&permitted, hosts[i].kind, slice_str(hosts[i].text));
        opt.permitted = &permitted;
        assert_int_equal(create(&opt, &made, &err), RC_INVALID);
        lab_has(&err, "is neither a domain such as example.org nor a network");
        assert_int_equal(access("pki", F_OK), -1);
        pki_list_fini(&permitted);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(a_new_directory_has_a_ca_and_keeps_its_secret),
        LAB_TEST(doing_it_again_changes_nothing),
        LAB_TEST(protection_that_is_not_there_is_not_confirmed),
        LAB_TEST(what_was_cut_off_is_completed),
        LAB_TEST(a_ca_for_members_is_added_with_the_limits_of_the_first),
        LAB_TEST(the_directory_of_something_else_is_left_alone),
        LAB_TEST(a_ca_of_others_is_adopted_if_it_can_sign),
        LAB_TEST(a_key_of_another_ca_is_refused),
        LAB_TEST(a_ca_for_some_hosts_is_for_no_others),
        LAB_TEST(a_ca_for_no_hosts_is_not_made),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
