/* OpenSSL's verifier takes what we issue, for the hosts and uses that were asked for and no others.
 */
#include "core/x509/cert.h"

#include "core/x509/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/err.h>

#define NOW 1766448000
#define DAY 86400

struct authority {
    struct pki_key *key;
    struct pki_cert *cert;
};

static const struct {
    enum pki_key_type type;
    unsigned bits;
    int signature; /* an issuer's of this kind */
} kinds[] = {
    {PKI_RSA, 2048, NID_sha256WithRSAEncryption}, {PKI_RSA, 3072, NID_sha384WithRSAEncryption},
    {PKI_ECDSA, 256, NID_ecdsa_with_SHA256},      {PKI_ECDSA, 384, NID_ecdsa_with_SHA384},
    {PKI_ECDSA, 521, NID_ecdsa_with_SHA512},      {PKI_ED25519, 0, NID_ED25519},
};

static struct pki_key *new_key(size_t kind)
{
    struct pki_key *key = NULL;
    assert_int_equal(pki_key_new(kinds[kind].type, kinds[kind].bits, &key, NULL), RC_OK);
    return key;
}

static struct pki_cert *issue(const struct pki_template *t, const struct pki_key *key,
                              const struct authority *by)
{
    struct pki_cert *cert = NULL;
    struct err err = {0};
    enum rc rc = pki_cert_issue(t, key, &(struct pki_issuer){by->cert, by->key}, &cert, &err);
    if (rc != RC_OK)
        fail_msg("%s", err.text);
    return cert;
}

static struct authority new_authority(size_t kind, const char *permitted)
{
    struct authority a = {.key = new_key(kind)};
    struct pki_template t = {
        .ca = true, .usages = TO(PKI_CERT_SIGN) | TO(PKI_CRL_SIGN), .life = {NOW, NOW + 10 * DAY}};
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("Root"));
    if (permitted)
        pki_list_add(&t.permitted, PKI_DNS, slice_str(permitted));
    a.cert = issue(&t, a.key, &a);
    pki_template_fini(&t);
    return a;
}

static void end(struct authority *a)
{
    pki_cert_free(a->cert);
    pki_key_free(a->key);
}

static struct pki_template for_host(const char *host)
{
    struct pki_template t = {.usages = TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_SERVER_AUTH),
                             .life = {NOW, NOW + DAY}};
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(host));
    pki_list_add_host(&t.names, slice_str(host));
    return t;
}

/* X509_V_OK, or what a client that connects to host finds wrong. */
static int judge(const struct pki_cert *root, const struct pki_cert *leaf, const char *host,
                 int64_t at_s)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    X509_STORE_add_cert(store, pki_x509(root));
    X509_STORE_CTX_init(ctx, store, pki_x509(leaf), NULL);
    X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(ctx);
    X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_X509_STRICT);
    X509_VERIFY_PARAM_set_time(param, at_s);
    X509_VERIFY_PARAM_set1_host(param, host, 0);
    X509_STORE_CTX_set_purpose(ctx, X509_PURPOSE_SSL_SERVER);
    int result = X509_verify_cert(ctx) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(ctx);
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    ERR_clear_error();
    return result;
}

static void each_kind_of_key_signs_for_each(void **state)
{
    struct pki_template t = for_host("one.example");
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct authority ca = new_authority(i, NULL);
        struct pki_key *key = new_key(ARRAY_LEN(kinds) - 1 - i);
        struct pki_cert *leaf = issue(&t, key, &ca);
        assert_int_equal(X509_get_signature_nid(pki_x509(leaf)), kinds[i].signature);
        assert_true(pki_cert_matches_key(leaf, key));
        assert_false(pki_cert_matches_key(leaf, ca.key));
        assert_int_equal(judge(ca.cert, leaf, "one.example", NOW + DAY - 1), X509_V_OK);
        assert_int_equal(judge(ca.cert, leaf, "two.example", NOW), X509_V_ERR_HOSTNAME_MISMATCH);
        assert_int_equal(judge(ca.cert, leaf, "one.example", NOW + DAY + 1),
                         X509_V_ERR_CERT_HAS_EXPIRED);
        pki_cert_free(leaf);
        pki_key_free(key);
        end(&ca);
    }
    pki_template_fini(&t);
}

static void a_serial_is_random_and_of_128_bits(void **state)
{
    struct pki_template t = for_host("one.example");
    struct authority ca = new_authority(2, NULL);
    uint8_t seen[20][PKI_SERIAL_MAX];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(seen); i++) {
        struct pki_cert *leaf = issue(&t, ca.key, &ca);
        struct pki_template read = {0};
        assert_int_equal(pki_cert_template(leaf, &read, NULL), RC_OK);
        assert_int_equal(read.serial_n, 16);
        memcpy(seen[i], read.serial, 16);
        for (size_t k = 0; k < i; k++)
            assert_memory_not_equal(seen[k] + 1, seen[i] + 1, 8);
        pki_template_fini(&read);
        pki_cert_free(leaf);
    }
    pki_template_fini(&t);
    end(&ca);
}

static void a_constrained_ca_is_believed_for_its_names_alone(void **state)
{
    struct authority ca = new_authority(2, "one.example");
    (void)state;
    for (int in = 0; in < 2; in++) {
        struct pki_template t = for_host(in ? "a.one.example" : "two.example");
        struct pki_cert *leaf = issue(&t, ca.key, &ca);
        assert_int_equal(judge(ca.cert, leaf, NULL, NOW),
                         in ? X509_V_OK : X509_V_ERR_PERMITTED_VIOLATION);
        pki_cert_free(leaf);
        pki_template_fini(&t);
    }
    end(&ca);
}

static void a_renewed_ca_stands_above_what_the_old_one_signed(void **state)
{
    struct authority ca = new_authority(0, NULL);
    struct pki_template t = for_host("one.example");
    struct pki_cert *leaf = issue(&t, ca.key, &ca);
    struct pki_cert *renewed = NULL;
    (void)state;
    assert_int_equal(pki_cert_renew(ca.cert, &(struct pki_life){NOW + 9 * DAY, NOW + 20 * DAY},
                                    ca.key, &(struct pki_issuer){.key = ca.key}, &renewed, NULL),
                     RC_OK);
    assert_int_equal(ASN1_INTEGER_cmp(X509_get0_serialNumber(pki_x509(ca.cert)),
                                      X509_get0_serialNumber(pki_x509(renewed))) == 0,
                     0);
    assert_int_equal(judge(renewed, leaf, "one.example", NOW), X509_V_ERR_CERT_NOT_YET_VALID);
    pki_cert_free(leaf);
    t.life.to_s = NOW + 15 * DAY;
    leaf = issue(&t, ca.key, &ca);
    assert_int_equal(judge(ca.cert, leaf, "one.example", NOW + 12 * DAY),
                     X509_V_ERR_CERT_HAS_EXPIRED);
    assert_int_equal(judge(renewed, leaf, "one.example", NOW + 12 * DAY), X509_V_OK);
    pki_cert_free(leaf);
    pki_cert_free(renewed);
    pki_template_fini(&t);
    end(&ca);
}

static void a_renewed_leaf_may_have_another_key_and_issuer(void **state)
{
    struct authority ca = new_authority(0, NULL);
    struct authority other = new_authority(5, NULL);
    struct pki_template t = for_host("one.example");
    struct pki_cert *leaf = issue(&t, ca.key, &ca);
    struct pki_key *key = new_key(2);
    struct pki_cert *renewed = NULL;
    (void)state;
    assert_int_equal(pki_cert_renew(leaf, &(struct pki_life){NOW, NOW + 2 * DAY}, key,
                                    &(struct pki_issuer){other.cert, other.key}, &renewed, NULL),
                     RC_OK);
    assert_int_equal(judge(other.cert, renewed, "one.example", NOW + 2 * DAY - 1), X509_V_OK);
    assert_int_not_equal(judge(ca.cert, renewed, "one.example", NOW), X509_V_OK);
    assert_true(pki_cert_matches_key(renewed, key));
    pki_cert_free(renewed);
    pki_cert_free(leaf);
    pki_key_free(key);
    pki_template_fini(&t);
    end(&other);
    end(&ca);
}

static void refuse(const struct pki_template *t, const struct pki_key *key, struct pki_issuer by,
                   const char *part)
{
    struct pki_cert *cert = NULL;
    struct err err = {0};
    assert_int_equal(pki_cert_issue(t, key, &by, &cert, &err), RC_INVALID);
    if (!strstr(err.text, part))
        fail_msg("%s is not in: %s", part, err.text);
}

static void who_may_not_sign_is_refused(void **state)
{
    struct authority ca = new_authority(2, NULL);
    struct pki_template t = for_host("one.example");
    struct pki_key *key = new_key(2);
    struct pki_cert *leaf = issue(&t, key, &ca);
    (void)state;
    refuse(&t, key, (struct pki_issuer){ca.cert, key}, "does not match the CA's certificate");
    refuse(&t, key, (struct pki_issuer){leaf, key}, "not a CA certificate");
    refuse(&t, key, (struct pki_issuer){NULL, ca.key}, "its own key");
    t.life.to_s = t.life.from_s - 1;
    refuse(&t, key, (struct pki_issuer){ca.cert, ca.key}, "before it becomes valid");
    pki_cert_free(leaf);
    pki_key_free(key);
    pki_template_fini(&t);
    end(&ca);
}

static void a_certificate_is_read_as_it_was_written(void **state)
{
    struct authority ca = new_authority(2, NULL);
    struct buf pem = {0};
    struct pki_cert *again = NULL;
    struct pki_list issuer = {0};
    (void)state;
    buf_append_str(&pem, "a note of somebody's\n");
    pki_cert_write(ca.cert, &pem);
    assert_int_equal(pki_cert_read(buf_slice(&pem), &again, NULL), RC_OK);
    assert_int_equal(X509_cmp(pki_x509(again), pki_x509(ca.cert)), 0);
    pki_cert_issuer(again, &issuer);
    assert_string_equal(pki_list_find(&issuer, PKI_COMMON_NAME), "Root");
    pki_list_fini(&issuer);
    pki_cert_free(again);
    assert_int_equal(pki_cert_read(SLICE_LIT("garbage"), &again, NULL), RC_NOT_FOUND);
    for (size_t n = 0; n + 2 < pem.n; n++)
        assert_int_not_equal(pki_cert_read(slice_of(pem.p, n), &again, NULL), RC_OK);
    buf_fini(&pem);
    end(&ca);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_key_signs_for_each),
        cmocka_unit_test(a_serial_is_random_and_of_128_bits),
        cmocka_unit_test(a_constrained_ca_is_believed_for_its_names_alone),
        cmocka_unit_test(a_renewed_ca_stands_above_what_the_old_one_signed),
        cmocka_unit_test(a_renewed_leaf_may_have_another_key_and_issuer),
        cmocka_unit_test(who_may_not_sign_is_refused),
        cmocka_unit_test(a_certificate_is_read_as_it_was_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
