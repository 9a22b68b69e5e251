/* The user is what the settings say: a common name, or an alternative name of one kind. */
#include "lab.h"

#include "net/tls/inner.h"

#include <openssl/x509v3.h>

static void each_kind_is_found(void **state)
{
    (void)state;
    static const char *const users[] = {[TLS_USER_CN] = "common.example",
                                        [TLS_USER_URI] = "spiffe://example/a",
                                        [TLS_USER_EMAIL] = "a@example",
                                        [TLS_USER_DNS] = "server.example"};
    struct lab lab;
    lab_open(&lab);
    for (unsigned i = 0; i < ARRAY_LEN(users); i++) {
        const struct tls_options server = {.cacert = lab.cert,
                                           .cert = lab.cert,
                                           .key = lab.key,
                                           .server = true,
                                           .clients.user = (enum tls_user)i};
        const struct tls_options client = {.cacert = lab.cert, .cert = lab.cert, .key = lab.key};
        lab_connect(&lab, &server, &client, "127.0.0.1");
        assert_string_equal(lab.ends[LAB_SERVER].name, users[i]);
    }
    lab_close(&lab);
}

static void add_name(GENERAL_NAMES *names, int type, const char *bytes, int n)
{
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_STRING *s = ASN1_STRING_type_new(type == GEN_DNS ? V_ASN1_IA5STRING : V_ASN1_OCTET_STRING);
    ASN1_STRING_set(s, bytes, n);
    GENERAL_NAME_set0_value(name, type, s);
    sk_GENERAL_NAME_push(names, name);
}

/* What is malformed is a host's name that nobody has: its bearer is not taken for one without. */
static void hosts_are_listed(void **state)
{
    (void)state;
    X509 *x = X509_new();
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    struct tls_sans sans;
    add_name(names, GEN_DNS, "a.example", 9);
    add_name(names, GEN_IPADD, "\x0a\x00\x00\x01", 4);
    add_name(names, GEN_IPADD, "\x0a\x00\x00\x01\x02", 5);
    add_name(names, GEN_DNS, "b\0c", 3);
    assert_int_equal(X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0, 0), 1);
    tls_peer_sans(&(struct tls_peer){.certificate = x}, &sans);
    assert_int_equal(sans.ip_n, 1);
    assert_string_equal(sans.ip[0], "10.0.0.1");
    assert_int_equal(sans.dns_n, 3);
    assert_string_equal(sans.dns[0], "a.example");
    assert_string_equal(sans.dns[1], "*malformed*");
    assert_string_equal(sans.dns[2], "*malformed*");
    tls_sans_fini(&sans);
    GENERAL_NAMES_free(names);
    X509_free(x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_kind_is_found),
                                       cmocka_unit_test(hosts_are_listed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
