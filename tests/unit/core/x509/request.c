/* A request says what was asked for, and whose key it is; nobody can ask for another's. */
#include "core/x509/request.h"

#include "core/x509/cert.h"
#include "core/x509/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

static struct pki_template for_host(const char *host)
{
    struct pki_template t = {.usages = TO(PKI_SERVER_AUTH), .life = {0, 86400}};
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(host));
    pki_list_add(&t.names, PKI_DNS, slice_str(host));
    return t;
}

static EVP_PKEY *new_kind(size_t i)
{
    switch (i) {
    case 0:
        return EVP_RSA_gen(2048);
    case 1:
        return EVP_EC_gen("P-256");
    case 2:
        return EVP_EC_gen("P-521");
    case 3:
        return EVP_EC_gen("secp256k1");
    case 4:
        return EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    default:
        return NULL;
    }
}

static void assert_pem_has_the_same_key(const struct pki_template *t, const struct pki_key *key,
                                        const struct pki_key *signer, const struct pki_cert *wanted)
{
    struct pki_serial serial = {0};
    struct pki_cert *cert = NULL;
    struct buf pem = {0};
    assert_int_equal(
        pki_cert_issue_pem(t, key, &(struct pki_issuer){.key = signer}, &serial, &pem, NULL),
        RC_OK);
    assert_int_equal(pki_cert_read(buf_slice(&pem), &cert, NULL), RC_OK);
    assert_int_equal(X509_PUBKEY_eq(X509_get_X509_PUBKEY(pki_x509(cert)),
                                    X509_get_X509_PUBKEY(pki_x509(wanted))),
                     1);
    assert_true(slice_eq(pki_cert_key_id(cert, false), pki_cert_key_id(wanted, false)));
    assert_true(slice_eq(pki_cert_serial(cert), slice_of(serial.p, serial.n)));
    assert_int_equal(pki_cert_not_after_s(cert), t->life.to_s);
    assert_int_equal(X509_verify(pki_x509(cert), pki_evp(signer)), 1);
    pki_cert_free(cert);
    buf_fini(&pem);
}

/* The public half that is read is as good as the whole key: certificates are made for it. */
static void each_kind_of_key_can_ask(void **state)
{
    struct pki_template t = for_host("one.example");
    EVP_PKEY *own;
    (void)state;
    for (size_t i = 0; (own = new_kind(i)); i++) {
        struct pki_key *key = (void *)own;
        struct pki_key *read = NULL;
        struct pki_template asked = {0};
        struct pki_cert *cert = NULL;
        struct buf pem = {0};
        assert_int_equal(pki_request_write(&t, key, &pem, NULL), RC_OK);
        assert_int_equal(pki_request_read(buf_slice(&pem), &asked, &read, NULL), RC_OK);
        assert_string_equal(pki_list_find(&asked.subject, PKI_COMMON_NAME), "one.example");
        assert_string_equal(pki_list_find(&asked.names, PKI_DNS), "one.example");
        assert_false(asked.ca);
        assert_true(pki_key_same(key, read));
        assert_int_equal(pki_key_type(read), pki_key_type(key));
        assert_int_equal(pki_key_bits(read), pki_key_bits(key));
        assert_int_equal(pki_cert_issue(&t, read, &(struct pki_issuer){.key = key}, &cert, NULL),
                         RC_OK);
        assert_true(pki_cert_matches_key(cert, key));
        assert_int_equal(X509_verify(pki_x509(cert), own), 1);
        assert_pem_has_the_same_key(&t, read, key, cert);
        pki_cert_free(cert);
        pki_template_fini(&asked);
        pki_key_free(read);
        pki_key_free(key);
        buf_fini(&pem);
    }
    pki_template_fini(&t);
}

static void what_is_cut_or_changed_is_refused(void **state)
{
    struct pki_template t = for_host("one.example");
    struct pki_template read = {0};
    struct pki_key *key = (void *)EVP_EC_gen("P-256");
    struct pki_key *its = NULL;
    struct buf pem = {0};
    (void)state;
    t.ca = true;
    assert_int_equal(pki_request_write(&t, key, &pem, NULL), RC_OK);
    assert_int_equal(pki_request_read(buf_slice(&pem), &read, &its, NULL), RC_OK);
    assert_true(read.ca);
    pki_template_fini(&read);
    pki_key_free(its);
    for (size_t n = 0; n + 2 < pem.n; n++)
        assert_int_not_equal(pki_request_read(slice_of(pem.p, n), &read, &its, NULL), RC_OK);
    size_t begin = strlen("-----BEGIN CERTIFICATE REQUEST-----\n");
    size_t end = pem.n - strlen("==\n-----END CERTIFICATE REQUEST-----\n") - 1;
    for (size_t at = begin; at < end; at++) {
        uint8_t old = pem.p[at];
        if (old == '\n')
            continue;
        pem.p[at] = old == 'A' ? 'B' : 'A';
        assert_int_not_equal(pki_request_read(buf_slice(&pem), &read, &its, NULL), RC_OK);
        pem.p[at] = old;
    }
    pki_key_free(key);
    buf_fini(&pem);
    pki_template_fini(&t);
}

/* Such as one whose key cannot be used without its parameters. */
static void an_unusual_request_is_read_as_openssl_does(void **state)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_id(EVP_PKEY_RSA_PSS, NULL);
    EVP_PKEY *own = NULL;
    X509_REQ *request = X509_REQ_new();
    struct pki_template read = {0};
    struct pki_key *its = NULL;
    struct buf pem = {0};
    (void)state;
    assert_int_equal(EVP_PKEY_keygen_init(ctx), 1);
    assert_int_equal(EVP_PKEY_keygen(ctx, &own), 1);
    assert_int_equal(X509_REQ_set_pubkey(request, own), 1);
    assert_true(X509_REQ_sign(request, own, EVP_sha256()) > 0);
    BIO *bio = BIO_new(BIO_s_mem());
    assert_int_equal(PEM_write_bio_X509_REQ(bio, request), 1);
    pki_take_bio(bio, &pem);
    assert_int_equal(pki_request_read(buf_slice(&pem), &read, &its, NULL), RC_OK);
    assert_int_equal(EVP_PKEY_eq(own, pki_evp(its)), 1);
    assert_int_equal(read.subject.n + read.names.n, 0);
    pki_template_fini(&read);
    pki_key_free(its);
    buf_fini(&pem);
    X509_REQ_free(request);
    EVP_PKEY_free(own);
    EVP_PKEY_CTX_free(ctx);
}

/* Its signature holds without any secret: r is the generator's x, and s is the digest. */
static void the_point_at_infinity_is_no_key(void **state)
{
    static const char pem[] = "-----BEGIN CERTIFICATE REQUEST-----\n"
                              "MIGGMC4CAQAwDDEKMAgGA1UEAxMBYTAZMBMGByqGSM49AgEGCCqGSM49AwEHAwIA\n"
                              "AKAAMAoGCCqGSM49BAMCA0gAMEUCIGsX0fLhLEJH+Lzm5WOkQPJ3A32BLeszoPSh\n"
                              "OUXYmMKWAiEA5dvZHl7Ma1ZQf5Iw824ThzWJXui0/Khk2simUOdMOqg=\n"
                              "-----END CERTIFICATE REQUEST-----\n";
    struct pki_template asked = {0};
    struct pki_key *key = NULL;
    (void)state;
    assert_int_equal(pki_request_read(slice_str(pem), &asked, &key, NULL), RC_PERMISSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_key_can_ask),
        cmocka_unit_test(what_is_cut_or_changed_is_refused),
        cmocka_unit_test(an_unusual_request_is_read_as_openssl_does),
        cmocka_unit_test(the_point_at_infinity_is_no_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
