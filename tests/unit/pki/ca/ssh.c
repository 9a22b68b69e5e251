/* Certificates for SSH are issued by CAs of their own, and revoked, in the same record. */
#include "pki/ca/ssh.h"

#include "lab.h"
#include "ssh/proto/wire.h"

static struct buf new_key(enum pki_key_type type, unsigned bits)
{
    struct pki_key *key = NULL;
    struct buf blob = {0};
    struct buf line = {0};
    assert_int_equal(pki_key_new(type, bits, &key, NULL), RC_OK);
    ssh_key_write(key, &blob);
    ssh_line_write(buf_slice(&blob), "ann@laptop", &line);
    buf_fini(&blob);
    pki_key_free(key);
    return line;
}

static void create(struct ca_dir *a, const char *passphrase)
{
    struct create_options opt = lab_options();
    struct err err = {0};
    bool made = false;
    opt.passphrase = passphrase;
    lab_ok(ca_create(a, "pki", NOW, &opt, &made, &err), &err);
    lab_ok(ca_unlock(a, passphrase, &err), &err);
    lab_ok(ca_ssh_create(a, passphrase, &made, &err), &err);
    assert_true(made);
    lab_ok(ca_ssh_create(a, passphrase, &made, &err), &err);
    assert_false(made);
    lab_ok(ca_update_files(a, &err), &err);
}

static enum rc issue(struct ca_dir *a, enum ssh_cert_kind kind, const char *name, char *principal,
                     struct slice key, struct err *err)
{
    const struct ssh_request r = {.kind = kind,
                                  .name = name,
                                  .path = "id.pub",
                                  .key = key,
                                  .principals = (char *const[]){principal},
                                  .principal_count = 1,
                                  .life_s = 3600};
    return ca_ssh_issue(a, &r, err);
}

static void each_kind_of_key_is_signed_and_read_back(void **state)
{
    static const struct {
        enum pki_key_type type;
        unsigned bits;
    } kinds[] = {{PKI_ED25519, 0}, {PKI_ECDSA, 384}, {PKI_RSA, 2048}};
    struct ca_dir a;
    struct err err = {0};
    (void)state;
    create(&a, NULL);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct buf key = new_key(kinds[i].type, kinds[i].bits);
        struct buf blob = {0};
        struct ssh_cert cert;
        lab_ok(issue(&a, SSH_CERT_HOST, "db1", (char[]){"DB1.Example"}, buf_slice(&key), &err),
               &err);
        lab_ok(ca_ssh_read(&a, issued_find(&a.ssh, "db1"), &blob, &cert, &err), &err);
        lab_ok(ssh_cert_check(&cert, SSH_CERT_HOST, "db1.example", NOW + 3599, &err), &err);
        assert_int_equal(ssh_cert_check(&cert, SSH_CERT_HOST, "db1.example", NOW + 3600, NULL),
                         RC_INVALID);
        buf_fini(&blob);
        buf_fini(&key);
    }
    assert_int_equal(a.ssh.n, 3);
    assert_true(a.ssh.v[0].replaced && !a.ssh.v[2].replaced);
    ca_close(&a);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_READ, NOW, &err), &err);
    assert_int_equal(a.ssh.n, 3);
    assert_int_equal(a.issued.n, 0);
    ca_close(&a);
}

static void a_name_is_revoked_without_a_key_and_whole(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    size_t count = 0;
    struct buf key = new_key(PKI_ED25519, 0);
    (void)state;
    create(&a, NULL);
    for (int i = 0; i < 2; i++)
        lab_ok(issue(&a, SSH_CERT_USER, "ann", (char[]){"root"}, buf_slice(&key), &err), &err);
    lab_ok(issue(&a, SSH_CERT_USER, "bob", (char[]){"root"}, buf_slice(&key), &err), &err);
    assert_int_equal(issue(&a, SSH_CERT_HOST, "ann", (char[]){"a"}, buf_slice(&key), &err),
                     RC_EXISTS);
    err = (struct err){0};
    ca_close(&a);
    assert_int_equal(system("rm pki/ca/*/key.pem"), 0);
    lab_ok(ca_open(&a, "pki", CHAIN_LOG_WRITE, NOW, &err), &err);
    struct buf before = lab_file("pki/ssh/revoked_keys");
    lab_ok(ca_ssh_revoke(&a, "ann", &count, &err), &err);
    assert_int_equal(count, 2);
    assert_int_equal(issued_find(&a.ssh, "bob")->revoked_s, 0);
    lab_ok(ca_update_files(&a, &err), &err);
    struct buf after = lab_file("pki/ssh/revoked_keys");
    assert_true(after.n > before.n + 2 * sizeof(uint64_t));
    lab_ok(ca_ssh_revoke(&a, "ann", &count, &err), &err);
    assert_int_equal(count, 0);
    assert_int_equal(ca_ssh_revoke(&a, "eve", &count, &err), RC_NOT_FOUND);
    buf_fini(&before);
    buf_fini(&after);
    buf_fini(&key);
    ca_close(&a);
}

static void its_keys_are_sealed_with_the_others(void **state)
{
    struct ca_dir a;
    struct err err = {0};
    struct buf key = new_key(PKI_ED25519, 0);
    (void)state;
    create(&a, "open sesame");
    assert_int_equal(lab_mode("pki/ca/ssh-user-1/key.pem"), 0600);
    assert_int_equal(issue(&a, SSH_CERT_USER, "ann", (char[]){"root"}, buf_slice(&key), &err),
                     RC_PERMISSION);
    lab_has(&err, "pki/ca/ssh-user-1/key.pem: the private key is encrypted");
    buf_fini(&key);
    ca_close(&a);
}

static void what_nobody_could_use_is_refused(void **state)
{
    static const struct {
        enum ssh_cert_kind kind;
        const char *principal;
        const char *source;
        const char *said;
    } cases[] = {
        {SSH_CERT_USER, "a,b", NULL, "\"a,b\" is not a valid account name"},
        {SSH_CERT_USER, "*", NULL, "\"*\" is not a valid account name"},
        {SSH_CERT_HOST, "a:22", NULL, "\"a:22\" is not a valid host"},
        {SSH_CERT_HOST, "10.0.0.0/8", NULL, "\"10.0.0.0/8\" is not a valid host"},
        {SSH_CERT_HOST, "*.example.org", NULL, "\"*.example.org\" is a wildcard"},
        {SSH_CERT_USER, "root", "10.0.0.1/8", "\"10.0.0.1/8\" is neither"},
        {SSH_CERT_USER, "root", "10.0.0.0/33", "\"10.0.0.0/33\" is neither"},
        {SSH_CERT_USER, "root", "10.0.0.0/", "\"10.0.0.0/\" is neither"},
        {SSH_CERT_USER, "root", "example.org", "\"example.org\" is neither"},
        {SSH_CERT_USER, "root", "fd00::/8", NULL},
        {SSH_CERT_USER, "root", "0.0.0.0/0", NULL},
        {SSH_CERT_HOST, "fd00::1", NULL, NULL},
    };
    struct ca_dir a;
    struct buf key = new_key(PKI_ED25519, 0);
    (void)state;
    create(&a, NULL);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(mem_free_at) char *principal = mem_strdup(cases[i].principal);
        AUTO(mem_free_at) char *source = mem_strdup(cases[i].source ? cases[i].source : "");
        struct err err = {0};
        const struct ssh_request r = {.kind = cases[i].kind,
                                      .name = cases[i].kind == SSH_CERT_HOST ? "db1" : "ann",
                                      .path = "id.pub",
                                      .key = buf_slice(&key),
                                      .principals = &principal,
                                      .principal_count = 1,
                                      .sources = &source,
                                      .source_count = cases[i].source != NULL,
                                      .life_s = 60};
        enum rc rc = ca_ssh_issue(&a, &r, &err);
        if (!cases[i].said)
            lab_ok(rc, &err);
        else if (rc != RC_INVALID || !strstr(err.text, cases[i].said))
            fail_msg("%s: %s", cases[i].said, err.text);
    }
    buf_fini(&key);
    ca_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(each_kind_of_key_is_signed_and_read_back),
        LAB_TEST(a_name_is_revoked_without_a_key_and_whole),
        LAB_TEST(its_keys_are_sealed_with_the_others),
        LAB_TEST(what_nobody_could_use_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
