/* Keys come back from their PEM as they were, also from what other tools write, and what cannot be
 * read says why. */
#include "core/x509/key.h"

#include "core/base/secret.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

static const struct {
    enum pki_key_type type;
    unsigned bits;
    const char *begins;
} kinds[] = {
    {PKI_RSA, 2048, "-----BEGIN RSA PRIVATE KEY-----\n"},
    {PKI_ECDSA, 256, "-----BEGIN EC PRIVATE KEY-----\n"},
    {PKI_ECDSA, 384, "-----BEGIN EC PRIVATE KEY-----\n"},
    {PKI_ECDSA, 521, "-----BEGIN EC PRIVATE KEY-----\n"},
    {PKI_ED25519, 0, "-----BEGIN PRIVATE KEY-----\n"},
};

static void a_key_is_read_as_it_was_written(void **state)
{
    struct pki_key *before = NULL;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct pki_key *key = NULL;
        struct pki_key *again = NULL;
        struct buf pem = {0};
        assert_int_equal(pki_key_new(kinds[i].type, kinds[i].bits, &key, NULL), RC_OK);
        assert_int_equal(pki_key_type(key), kinds[i].type);
        if (kinds[i].bits)
            assert_int_equal(pki_key_bits(key), kinds[i].bits);
        pki_key_write(key, &pem);
        assert_true(slice_has_prefix(buf_slice(&pem), slice_str(kinds[i].begins)));
        assert_int_equal(pki_key_read(buf_slice(&pem), NULL, &again, NULL), RC_OK);
        assert_true(pki_key_same(key, again));
        if (before)
            assert_false(pki_key_same(before, key));
        secret_buf_fini(&pem);
        pki_key_free(again);
        pki_key_free(before);
        before = key;
    }
    pki_key_free(before);
}

static void weak_and_unknown_keys_are_refused(void **state)
{
    struct pki_key *key = NULL;
    struct err err = {0};
    (void)state;
    assert_int_equal(pki_key_new(PKI_RSA, 1024, &key, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "too weak"));
    assert_int_equal(pki_key_new(PKI_RSA, 16384, &key, NULL), RC_LIMIT);
    assert_int_equal(pki_key_new(PKI_ECDSA, 255, &key, NULL), RC_INVALID);
    assert_null(key);
}

static void an_encrypted_key_wants_its_passphrase(void **state)
{
    EVP_PKEY *made = EVP_EC_gen("P-256");
    BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    struct pki_key *key = NULL;
    struct err err = {0};
    (void)state;
    PEM_write_bio_PKCS8PrivateKey(bio, made, EVP_aes_128_cbc(), "secret", 6, NULL, NULL);
    long n = BIO_get_mem_data(bio, &text);
    struct slice pem = slice_of(text, (size_t)n);
    assert_int_equal(pki_key_read(pem, NULL, &key, &err), RC_PERMISSION);
    assert_non_null(strstr(err.text, "no passphrase was given"));
    assert_int_equal(pki_key_read(pem, "Secret", &key, NULL), RC_PERMISSION);
    assert_int_equal(pki_key_read(pem, "secret", &key, NULL), RC_OK);
    assert_int_equal(pki_key_bits(key), 256);
    pki_key_free(key);
    BIO_free(bio);
    EVP_PKEY_free(made);
}

static void a_key_cut_anywhere_is_none(void **state)
{
    struct pki_key *key = NULL;
    struct pki_key *cut = NULL;
    struct buf pem = {0};
    (void)state;
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    pki_key_write(key, &pem);
    assert_int_equal(pki_key_read((struct slice){0}, NULL, &cut, NULL), RC_NOT_FOUND);
    assert_int_equal(pki_key_read(SLICE_LIT("garbage"), NULL, &cut, NULL), RC_NOT_FOUND);
    for (size_t n = 1; n + 2 < pem.n; n++) /* the last dash and line end may be missing */
        assert_int_not_equal(pki_key_read(slice_of(pem.p, n), NULL, &cut, NULL), RC_OK);
    assert_null(cut);
    secret_buf_fini(&pem);
    pki_key_free(key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_read_as_it_was_written),
        cmocka_unit_test(weak_and_unknown_keys_are_refused),
        cmocka_unit_test(an_encrypted_key_wants_its_passphrase),
        cmocka_unit_test(a_key_cut_anywhere_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
