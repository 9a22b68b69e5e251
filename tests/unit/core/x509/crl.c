/* A list is its issuer's, in both forms, and names each revoked certificate. */
#include "core/x509/crl.h"

#include "core/x509/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/pem.h>

#define NOW 1766448000

static struct pki_cert *new_ca(struct pki_key **key)
{
    struct pki_template t = {.ca = true, .usages = TO(PKI_CRL_SIGN), .life = {NOW, NOW + 1000}};
    struct pki_cert *cert = NULL;
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, key, NULL), RC_OK);
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("Root"));
    assert_int_equal(pki_cert_issue(&t, *key, &(struct pki_issuer){.key = *key}, &cert, NULL),
                     RC_OK);
    pki_template_fini(&t);
    return cert;
}

static void a_list_names_what_was_revoked(void **state)
{
    const struct pki_revoked revoked[] = {{{"\x12\x34", 2}, NOW}, {{"\x05", 1}, NOW - 7}};
    const struct pki_crl crl = {revoked, ARRAY_LEN(revoked), {NOW, NOW + 60}, 77};
    struct pki_key *key = NULL;
    struct pki_key *other = NULL;
    struct pki_cert *cert = new_ca(&key);
    struct pki_cert *stranger = new_ca(&other);
    (void)state;
    for (int pem = 0; pem < 2; pem++) {
        struct buf out = {0};
        X509_REVOKED *found = NULL;
        assert_int_equal(pki_crl_write(&crl, &(struct pki_issuer){cert, key}, pem, &out, NULL),
                         RC_OK);
        BIO *bio = pki_reader(buf_slice(&out));
        X509_CRL *list =
            pem ? PEM_read_bio_X509_CRL(bio, NULL, NULL, NULL) : d2i_X509_CRL_bio(bio, NULL);
        assert_int_equal(X509_CRL_verify(list, pki_evp(key)), 1);
        assert_int_equal(sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list)), 2);
        ASN1_INTEGER *serial = ASN1_INTEGER_new();
        ASN1_INTEGER_set(serial, 0x1234);
        assert_int_equal(X509_CRL_get0_by_serial(list, &found, serial), 1);
        ASN1_INTEGER *number = X509_CRL_get_ext_d2i(list, NID_crl_number, NULL, NULL);
        assert_int_equal(ASN1_INTEGER_get(number), 77);
        ASN1_INTEGER_free(number);
        ASN1_INTEGER_free(serial);
        X509_CRL_free(list);
        BIO_free(bio);
        uint64_t read = 0;
        assert_int_equal(pki_crl_number(buf_slice(&out), pem, cert, &read, NULL), RC_OK);
        assert_int_equal(read, 77);
        assert_int_equal(pki_crl_number(buf_slice(&out), pem, stranger, &read, NULL), RC_INVALID);
        for (size_t n = 0; n + 1 < out.n; n++)
            assert_int_equal(pki_crl_number(slice_of(out.p, n), pem, cert, &read, NULL),
                             RC_INVALID);
        buf_fini(&out);
    }
    assert_int_equal(
        pki_crl_write(&crl, &(struct pki_issuer){cert, other}, true, &(struct buf){0}, NULL),
        RC_INVALID);
    pki_key_free(other);
    pki_key_free(key);
    pki_cert_free(cert);
    pki_cert_free(stranger);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_list_names_what_was_revoked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
