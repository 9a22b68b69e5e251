/* A sealed key is encrypted as the header says, and its passphrase alone opens it. */
#include "core/x509/seal.h"

#include "core/base/secret.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

static void a_sealed_key_opens_by_its_passphrase_alone(void **state)
{
    static const enum pki_key_type types[] = {PKI_ECDSA, PKI_RSA, PKI_ED25519};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        struct pki_key *key = NULL;
        struct pki_key *again = NULL;
        struct buf pem = {0};
        assert_int_equal(pki_key_new(types[i], types[i] == PKI_RSA ? 2048 : 256, &key, NULL),
                         RC_OK);
        pki_key_write_encrypted(key, "open sesame", &pem);
        assert_int_equal(pki_key_read(buf_slice(&pem), NULL, &again, NULL), RC_PERMISSION);
        assert_int_equal(pki_key_read(buf_slice(&pem), "open", &again, NULL), RC_PERMISSION);
        assert_int_equal(pki_key_read(buf_slice(&pem), "open sesame", &again, NULL), RC_OK);
        assert_true(pki_key_same(key, again));
        secret_buf_fini(&pem);
        pki_key_free(key);
        pki_key_free(again);
    }
}

static void guessing_is_made_slow_by_scrypt(void **state)
{
    struct pki_key *key = NULL;
    struct buf pem = {0};
    const X509_ALGOR *how = NULL;
    (void)state;
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    pki_key_write_encrypted(key, "x", &pem);
    BIO *bio = BIO_new_mem_buf(pem.p, (int)pem.n);
    X509_SIG *sealed = PEM_read_bio_PKCS8(bio, NULL, NULL, NULL);
    assert_non_null(sealed);
    X509_SIG_get0(sealed, &how, NULL);
    PBE2PARAM *pbe = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBE2PARAM), how->parameter);
    assert_non_null(pbe);
    assert_int_equal(OBJ_obj2nid(pbe->keyfunc->algorithm), NID_id_scrypt);
    assert_int_equal(OBJ_obj2nid(pbe->encryption->algorithm), NID_aes_256_cbc);
    PBE2PARAM_free(pbe);
    X509_SIG_free(sealed);
    BIO_free(bio);
    secret_buf_fini(&pem);
    pki_key_free(key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sealed_key_opens_by_its_passphrase_alone),
        cmocka_unit_test(guessing_is_made_slow_by_scrypt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
