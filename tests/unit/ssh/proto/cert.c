/* Certificates are read as ssh-keygen writes them, and are good for whom they name alone. */
#include "ssh/proto/cert.h"

#include "ssh/proto/wire.h"
#include "vectors.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define IN_2026 1782864000

static struct ssh_cert read_line(const char *line, struct buf *blob)
{
    struct ssh_cert cert;
    struct err err = {0};
    assert_int_equal(ssh_line_read(slice_str(line), blob, &err), RC_OK);
    if (ssh_cert_read(buf_slice(blob), &cert, &err) != RC_OK)
        fail_msg("%s", err.text);
    return cert;
}

static void ssh_keygen_s_are_read(void **state)
{
    struct buf blob = {0};
    struct buf options = {0};
    struct ssh_cert c = read_line(vector_user, &blob);
    (void)state;
    assert_int_equal(c.kind, SSH_CERT_USER);
    assert_string_equal(c.key.type->name, "ssh-ed25519");
    assert_int_equal(c.serial, 7);
    assert_true(slice_eq(c.id, SLICE_LIT("ann")));
    assert_int_equal(c.from_s, 1577836800);
    assert_int_equal(c.until_s, 1893456000);
    ssh_option_write(&options, "force-command", "uptime");
    ssh_option_write(&options, "source-address", "10.0.0.0/8");
    assert_true(slice_eq(c.critical, buf_slice(&options)));
    buf_clear(&options);
    ssh_option_write(&options, "permit-X11-forwarding", NULL);
    assert_true(slice_has_prefix(c.extensions, buf_slice(&options)));
    buf_clear(&blob);
    c = read_line(vector_host, &blob);
    assert_int_equal(c.kind, SSH_CERT_HOST);
    assert_true(c.until_s == SSH_CERT_FOREVER);
    buf_clear(&blob);
    c = read_line(vector_rsa_user, &blob);
    assert_string_equal(c.key.type->name, "ssh-rsa");
    buf_fini(&options);
    buf_fini(&blob);
}

static void one_is_good_for_whom_it_names(void **state)
{
    static const struct {
        const char *line;
        enum ssh_cert_kind kind;
        const char *who;
        uint64_t now_s;
        const char *why; /* NULL: good */
    } cases[] = {
        {vector_user, SSH_CERT_USER, "deploy", IN_2026, NULL},
        {vector_user, SSH_CERT_USER, "root", IN_2026, NULL},
        {vector_user, SSH_CERT_USER, "roo", IN_2026,
         "the certificate does not list roo as a principal"},
        {vector_user, SSH_CERT_HOST, "root", IN_2026,
         "wrong certificate type: this is a user certificate"},
        {vector_user, SSH_CERT_USER, "root", 1577836799, "the certificate is not yet valid"},
        {vector_user, SSH_CERT_USER, "root", 1893456000, "the certificate has expired"},
        {vector_host, SSH_CERT_HOST, "db1.example", IN_2026, NULL},
        {vector_host, SSH_CERT_HOST, "a.b.example.org", IN_2026, NULL},
        {vector_host, SSH_CERT_HOST, "example.org", IN_2026,
         "the certificate does not list example.org as a principal"},
        {vector_host, SSH_CERT_USER, "db1.example", IN_2026,
         "wrong certificate type: this is a host certificate"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf blob = {0};
        struct err err = {0};
        struct ssh_cert c = read_line(cases[i].line, &blob);
        enum rc rc = ssh_cert_check(&c, cases[i].kind, cases[i].who, cases[i].now_s, &err);
        assert_int_equal(rc, cases[i].why ? RC_INVALID : RC_OK);
        assert_string_equal(err.text, cases[i].why ? cases[i].why : "");
        buf_fini(&blob);
    }
}

static bool is_for(enum ssh_cert_kind kind, const char *principal, const char *who)
{
    struct buf principals = {0};
    if (principal)
        ssh_wr_string(&principals, slice_str(principal));
    const struct ssh_cert c = {
        .kind = kind, .principals = buf_slice(&principals), .until_s = SSH_CERT_FOREVER};
    bool good = ssh_cert_check(&c, kind, who, IN_2026, NULL) == RC_OK;
    buf_fini(&principals);
    return good;
}

/* OpenSSH 10.3, as the next one. */
static void an_option_that_a_host_cannot_have_is_critical(void **state)
{
    struct buf blob = {0};
    struct ssh_cert c = read_line(vector_host, &blob);
    (void)state;
    c.critical = SLICE_LIT("option");
    assert_int_equal(ssh_cert_check(&c, SSH_CERT_HOST, "db1.example", IN_2026, NULL),
                     RC_UNSUPPORTED);
    buf_fini(&blob);
}

static void nobody_is_meant_by_nothing_and_patterns_are_for_hosts(void **state)
{
    (void)state;
    assert_false(is_for(SSH_CERT_USER, NULL, "root"));
    assert_false(is_for(SSH_CERT_HOST, NULL, "a"));
    assert_false(is_for(SSH_CERT_USER, "*", "root"));
    assert_true(is_for(SSH_CERT_HOST, "*", "a"));
    assert_true(is_for(SSH_CERT_HOST, "db?.*.org", "db1.a.b.org"));
    assert_true(is_for(SSH_CERT_HOST, "*a*b", "xaxbxaxb"));
    assert_false(is_for(SSH_CERT_HOST, "db?", "db"));
    assert_false(is_for(SSH_CERT_HOST, "*a*b", "xaxbx"));
}

static void ours_comes_back_and_a_changed_one_does_not(void **state)
{
    struct pki_key *ca = NULL;
    struct buf blob = {0};
    struct buf out = {0};
    struct ssh_cert again;
    struct ssh_cert c = read_line(vector_user, &blob);
    (void)state;
    assert_int_equal(pki_key_new(PKI_ED25519, 0, &ca, NULL), RC_OK);
    c.serial = 0;
    ssh_cert_issue(&c, ca, &out);
    assert_int_equal(ssh_cert_read(buf_slice(&out), &again, NULL), RC_OK);
    assert_true(again.serial != 0);
    assert_true(slice_eq(again.key.fields, c.key.fields) && slice_eq(again.id, c.id));
    assert_true(slice_eq(again.principals, c.principals) && slice_eq(again.critical, c.critical));
    assert_true(slice_eq(again.extensions, c.extensions) && again.until_s == c.until_s);
    for (size_t i = 0; i < out.n; i++) {
        assert_int_not_equal(ssh_cert_read(slice_of(out.p, i), &again, NULL), RC_OK);
        out.p[i] ^= 1;
        assert_int_not_equal(ssh_cert_read(buf_slice(&out), &again, NULL), RC_OK);
        out.p[i] ^= 1;
    }
    pki_key_free(ca);
    buf_fini(&out);
    buf_fini(&blob);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ssh_keygen_s_are_read),
        cmocka_unit_test(one_is_good_for_whom_it_names),
        cmocka_unit_test(an_option_that_a_host_cannot_have_is_critical),
        cmocka_unit_test(nobody_is_meant_by_nothing_and_patterns_are_for_hosts),
        cmocka_unit_test(ours_comes_back_and_a_changed_one_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
