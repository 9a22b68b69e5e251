/* Each thing that somebody changes in the directory is found, and the sentence says where. */
#include "pki/ca/verify.h"

#include "lab.h"
#include "pki/ca/issue.h"
#include "pki/ca/revoke.h"

static void make(struct ca_dir *a)
{
    struct err err = {0};
    bool made = false;
    lab_create(a);
    for (int i = 0; i < 2; i++) {
        const struct issue_request r = {i ? "bob" : "ann", "client", NULL, 0, false};
        lab_ok(ca_issue(a, &r, &made, &err), &err);
    }
    lab_ok(ca_finish(a, &err), &err);
    ca_close(a);
}

/* What is wrong now: one sentence, or none. */
static void expect(const char *part)
{
    struct ca_dir a;
    struct pki_list faults = {0};
    struct err err = {0};
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    ca_verify(&a, &faults);
    if (!part && faults.n > 0)
        fail_msg("%s", faults.v[0].text);
    if (part && (faults.n != 1 || !strstr(faults.v[0].text, part)))
        fail_msg("%zu faults, wanted: %s; found: %s", faults.n, part,
                 faults.n ? faults.v[0].text : "none");
    pki_list_fini(&faults);
    ca_close(&a);
}

static void copy(const char *from, const char *to)
{
    struct buf text = lab_file(from);
    assert_int_equal(atomic_file_write(to, buf_slice(&text), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    buf_fini(&text);
}

static void what_was_changed_is_found(void **state)
{
    static const struct {
        const char *from; /* is written over … */
        const char *to;
        const char *part;
    } cases[] = {
        {"pki/issued/bob/key.pem", "pki/issued/ann/key.pem",
         "issued/ann/key.pem: the key does not match the certificate in the same directory: moat "
         "pki renew ann"},
        {"pki/issued/bob/cert.pem", "pki/issued/ann/cert.pem",
         "issued/ann/cert.pem: the file differs from the CA's record"},
        {"pki/issued/bob/cert.pem", "pki/issued/ann/ca.pem", "issued/ann/ca.pem: the file differs"},
        {"pki/issued/bob/cert.pem", "pki/ca.pem", "pki/ca.pem: the file differs"},
        {"pki/issued/bob/cert.pem", "pki/ca/tls-1/cert.pem", "tls-1/cert.pem: the file differs"},
        {"pki/issued/bob/key.pem", "pki/ca/tls-1/key.pem", "restore the CA's key from a backup"},
    };
    struct ca_dir a;
    (void)state;
    make(&a);
    expect(NULL);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        copy(cases[i].to, "kept");
        copy(cases[i].from, cases[i].to);
        expect(cases[i].part);
        copy("kept", cases[i].to);
        expect(NULL);
    }
    assert_int_equal(chmod("pki/issued/ann/key.pem", 0640), 0);
    expect(NULL); /* for a server's group */
    assert_int_equal(chmod("pki/issued/ann/key.pem", 0644), 0);
    expect("other users can read this key: chmod 600 pki/issued/ann/key.pem");
    assert_int_equal(rename("pki/issued/ann", "ann"), 0);
    expect(NULL);
    assert_int_equal(chmod("pki", 0777), 0);
    expect("pki: any user can write to this directory and replace its files: chmod 700 pki");
}

static void a_list_that_lacks_somebody_is_a_fault(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    (void)state;
    make(&a);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_revoke(&a, "ann", &count, &err), &err);
    ca_close(&a);
    expect("pki/ca/tls-1/crl.pem: the revocation list lacks the latest revocations: moat pki crl");
    copy("pki/crl.pem", "old.pem");
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    lab_ok(ca_unlock(&a, NULL, &err), &err);
    lab_ok(ca_finish(&a, &err), &err);
    ca_close(&a);
    expect(NULL);
    copy("old.pem", "pki/crl.pem");
    expect("pki/crl.pem: the file differs from the CA's record of its operations: to restore it, "
           "run any `moat pki` command that issues a certificate");
    copy("pki/ca/tls-1/crl.pem", "pki/crl.pem");
    copy("old.pem", "pki/ca/tls-1/crl.pem");
    copy("old.pem", "pki/crl.pem");
    expect("pki/ca/tls-1/crl.pem: the file is not the CA's latest revocation list: moat pki crl");
    unlink("pki/ca/tls-1/crl.pem");
    expect("open pki/ca/tls-1/crl.pem: no such file or directory: moat pki crl");
}

/* Who can write to the record can renew all its hashes; but not sign. */
static void a_certificate_that_the_ca_never_signed_is_found(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    struct pki_template t = {.life = {NOW, NOW + DAY}, .serial = {7}, .serial_n = 1};
    struct buf pem = {0};
    (void)state;
    make(&a);
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(pki_cert_issue(&t, key, &(struct pki_issuer){.key = key}, &cert, NULL), RC_OK);
    pki_cert_write(cert, &pem);
    buf_append_u8(&pem, 0);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    struct event e = {.kind = EVENT_ISSUE,
                      .name = "eve",
                      .profile = "client",
                      .ca = "tls-1",
                      .serial = "07",
                      .until_s = NOW + DAY,
                      .cert = (const char *)pem.p};
    lab_ok(ca_log_event(&a, &e, &err), &err);
    ca_close(&a);
    expect("pki/record: the certificate 07 of eve: ");
    pki_cert_free(cert);
    pki_key_free(key);
    buf_fini(&pem);
}

static void a_hash_that_was_noted_is_found_again(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    char noted[CHAIN_LOG_HASH_LEN + 1];
    (void)state;
    lab_create(&a);
    memcpy(noted, a.record.hash, sizeof(noted));
    const struct issue_request r = {"ann", "client", NULL, 0, false};
    bool made = false;
    lab_ok(ca_issue(&a, &r, &made, &err), &err);
    assert_true(ca_had_hash(&a, noted));
    assert_true(ca_had_hash(&a, a.record.hash));
    noted[0] ^= 1;
    assert_false(ca_had_hash(&a, noted));
    ca_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(what_was_changed_is_found),
        LAB_TEST(a_list_that_lacks_somebody_is_a_fault),
        LAB_TEST(a_certificate_that_the_ca_never_signed_is_found),
        LAB_TEST(a_hash_that_was_noted_is_found_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
