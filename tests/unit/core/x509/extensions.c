/* What a template says is in the certificate, comes back out of it, and is there as other readers
 * expect it: the printed form is OpenSSL's. */
#include "core/x509/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/err.h>

#define NOW 1766448000

static struct pki_cert *issue(const struct pki_template *t)
{
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    struct err err = {0};
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    enum rc rc = pki_cert_issue(t, key, &(struct pki_issuer){.key = key}, &cert, &err);
    if (rc != RC_OK)
        fail_msg("%s", err.text);
    pki_key_free(key);
    return cert;
}

static void assert_same(const struct pki_list *a, const struct pki_list *b)
{
    assert_int_equal(a->n, b->n);
    for (size_t i = 0; i < a->n; i++) {
        assert_int_equal(a->v[i].kind, b->v[i].kind);
        assert_string_equal(a->v[i].text, b->v[i].text);
    }
}

static void fill(struct pki_template *t)
{
    pki_list_add(&t->subject, PKI_COUNTRY, SLICE_LIT("DE"));
    pki_list_add(&t->subject, PKI_ORGANIZATION, SLICE_LIT("One"));
    pki_list_add(&t->subject, PKI_ORGANIZATION, SLICE_LIT("Tw\xc3\xb6"));
    pki_list_add(&t->subject, PKI_COMMON_NAME, SLICE_LIT("etcd-node"));
    pki_list_add_host(&t->names, SLICE_LIT("localhost"));
    pki_list_add_host(&t->names, SLICE_LIT("10.0.0.1"));
    pki_list_add_host(&t->names, SLICE_LIT("fd00::1"));
    pki_list_add_host(&t->names, SLICE_LIT("ann@example.com"));
    pki_list_add_host(&t->names, SLICE_LIT("spiffe://cluster/one"));
    pki_list_add(&t->permitted, PKI_DNS, SLICE_LIT("example.com"));
    pki_list_add(&t->permitted, PKI_IP, SLICE_LIT("10.0.0.0/9"));
    pki_list_add(&t->excluded, PKI_IP, SLICE_LIT("::/0"));
    pki_list_add(&t->urls, PKI_URL_OCSP, SLICE_LIT("http://a/ocsp"));
    pki_list_add(&t->urls, PKI_URL_ISSUER, SLICE_LIT("http://a/ca"));
    pki_list_add(&t->urls, PKI_URL_CRL, SLICE_LIT("http://a/crl"));
    t->usages = TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_CERT_SIGN) | TO(PKI_DECIPHER_ONLY) |
                TO(PKI_SERVER_AUTH) | TO(PKI_NETSCAPE_SGC);
    t->ca = t->path_limited = true;
    t->path_len = 3;
    t->ocsp_no_check = true;
    t->life.from_s = NOW;
    t->life.to_s = NOW + 86400L * 365 * 60; /* beyond 2050 the date has another form */
    memcpy(t->serial, "\x12\x34", t->serial_n = 2);
}

static void what_is_in_a_template_comes_back(void **state)
{
    struct pki_template in = {0};
    struct pki_template out = {0};
    (void)state;
    fill(&in);
    struct pki_cert *cert = issue(&in);
    assert_int_equal(pki_cert_template(cert, &out, NULL), RC_OK);
    assert_same(&in.subject, &out.subject);
    assert_same(&in.names, &out.names);
    assert_same(&in.permitted, &out.permitted);
    assert_same(&in.excluded, &out.excluded);
    assert_same(&in.urls, &out.urls);
    assert_int_equal(in.usages, out.usages);
    assert_true(out.ca && out.path_limited && out.ocsp_no_check);
    assert_int_equal(out.path_len, 3);
    assert_int_equal(out.life.from_s, in.life.from_s);
    assert_int_equal(out.life.to_s, in.life.to_s);
    assert_int_equal(out.serial_n, 2);
    assert_memory_equal(out.serial, "\x12\x34", 2);
    pki_cert_free(cert);
    pki_template_fini(&in);
    pki_template_fini(&out);
}

static void others_read_the_same(void **state)
{
    static const char *const lines[] = {
        "X509v3 Key Usage: critical\n",
        "Digital Signature, Certificate Sign, Decipher Only\n",
        "TLS Web Server Authentication, Netscape Server Gated Crypto\n",
        "X509v3 Basic Constraints: critical\n",
        "CA:TRUE, pathlen:3\n",
        "DNS:localhost, IP Address:10.0.0.1, IP Address:FD00:0:0:0:0:0:0:1, email:ann@example.com",
        ", URI:spiffe://cluster/one\n",
        "IP:10.0.0.0/255.128.0.0\n",
        "OCSP - URI:http://a/ocsp\n",
        "CA Issuers - URI:http://a/ca\n",
        "URI:http://a/crl\n",
        "OCSP No Check",
        "Not After : Dec  8 00:00:00 2085 GMT",
    };
    struct pki_template in = {0};
    struct buf text = {0};
    (void)state;
    fill(&in);
    struct pki_cert *cert = issue(&in);
    BIO *bio = BIO_new(BIO_s_mem());
    X509_print(bio, pki_x509(cert));
    pki_take_bio(bio, &text);
    buf_append_u8(&text, 0);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        if (!strstr((char *)text.p, lines[i]))
            fail_msg("\"%s\" is not in %s", lines[i], (char *)text.p);
    buf_fini(&text);
    pki_cert_free(cert);
    pki_template_fini(&in);
}

static void refused(enum pki_name kind, const char *text, const char *part)
{
    struct pki_template t = {.life.to_s = 1};
    struct err err = {0};
    STACK_OF(X509_EXTENSION) *out = NULL;
    pki_list_add(kind == PKI_IP && strchr(text, '/') ? &t.permitted : &t.names, kind,
                 slice_str(text));
    assert_int_equal(pki_encode_extensions(&t, false, &out, &err), RC_INVALID);
    assert_null(out);
    if (!strstr(err.text, part))
        fail_msg("%s is not in: %s", part, err.text);
    pki_template_fini(&t);
}

static void names_that_no_certificate_can_have_are_refused(void **state)
{
    (void)state;
    refused(PKI_DNS,
            "b\xc3\xbc"
            "cher.example",
            "xn--");
    refused(PKI_IP, "10.0.0.256", "not a valid address");
    refused(PKI_IP, "10.0.0.0/33", "not a valid network");
    refused(PKI_IP, "10.0.0.0/", "not a valid network");
    refused(PKI_IP, "10.0.0.0/8x", "not a valid network");
}

static void a_zero_in_a_name_is_malformed(void **state)
{
    X509_NAME *name = X509_NAME_new();
    struct pki_list out = {0};
    (void)state;
    X509_NAME_add_entry_by_NID(name, NID_commonName, V_ASN1_UTF8STRING,
                               (const unsigned char *)"root\0.evil", 10, -1, 0);
    assert_int_equal(pki_decode_name(name, &out, NULL), RC_MALFORMED);
    assert_int_equal(out.n, 0);
    X509_NAME_free(name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_in_a_template_comes_back),
        cmocka_unit_test(others_read_the_same),
        cmocka_unit_test(names_that_no_certificate_can_have_are_refused),
        cmocka_unit_test(a_zero_in_a_name_is_malformed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
