/* OpenSSL finds in the file what was put there, by its passphrase alone. */
#include "core/x509/pkcs12.h"

#include "core/base/secret.h"
#include "core/x509/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>

static struct pki_cert *sign(const char *name, const struct pki_key *key)
{
    struct pki_template t = {.life.to_s = 4102444800};
    struct pki_cert *cert = NULL;
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
    assert_int_equal(pki_cert_issue(&t, key, &(struct pki_issuer){.key = key}, &cert, NULL), RC_OK);
    pki_template_fini(&t);
    return cert;
}

static void a_file_has_key_and_certificates(void **state)
{
    struct pki_key *key = NULL;
    struct pki_key *other = NULL;
    struct buf out = {0};
    struct err err = {0};
    (void)state;
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &other, NULL), RC_OK);
    struct pki_cert *certs[] = {sign("own", key), sign("above", other)};
    const struct pki_chain chain = {certs, 2};
    assert_int_equal(pki_pkcs12_write("mine", other, &chain, "word", &out, &err), RC_INVALID);
    assert_int_equal(pki_pkcs12_write("mine", key, &chain, "word", &out, NULL), RC_OK);

    const unsigned char *p = out.p;
    PKCS12 *store = d2i_PKCS12(NULL, &p, (long)out.n);
    EVP_PKEY *k = NULL;
    X509 *x = NULL;
    STACK_OF(X509) *above = NULL;
    assert_int_equal(PKCS12_parse(store, "other", &k, &x, &above), 0);
    assert_int_equal(PKCS12_parse(store, "word", &k, &x, &above), 1);
    assert_int_equal(EVP_PKEY_eq(k, pki_evp(key)), 1);
    assert_int_equal(X509_cmp(x, pki_x509(certs[0])), 0);
    assert_int_equal(sk_X509_num(above), 1);
    assert_string_equal((const char *)X509_alias_get0(x, NULL), "mine");
    sk_X509_pop_free(above, X509_free);
    X509_free(x);
    EVP_PKEY_free(k);
    PKCS12_free(store);
    ERR_clear_error();
    for (size_t i = 0; i < 2; i++)
        pki_cert_free(certs[i]);
    pki_key_free(key);
    pki_key_free(other);
    secret_buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_file_has_key_and_certificates)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
