/* What somebody has shown outlives the connection, and tells for whom it is. */
#include "net/tls/certificate.h"

#include "lab.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <string.h>

static X509 *shown_by(const struct lab *l)
{
    FILE *f = fopen(l->cert, "re");
    assert_non_null(f);
    X509 *x = PEM_read_X509(f, NULL, NULL, NULL);
    fclose(f);
    assert_non_null(x);
    return x;
}

static void it_is_kept_and_asked(void **state)
{
    (void)state;
    struct lab lab;
    lab_open(&lab);
    X509 *shown = shown_by(&lab);
    struct x509_st *kept = tls_certificate_keep(shown);
    X509_free(shown); /* as its connection ends */
    assert_true(tls_certificate_is_for(kept, "server.example"));
    assert_true(tls_certificate_is_for(kept, "127.0.0.1"));
    assert_false(tls_certificate_is_for(kept, "127.0.0.2"));
    assert_false(tls_certificate_is_for(kept, "other.example"));
    tls_certificate_drop(kept);
    lab_close(&lab);
}

static void one_key_has_one_hash(void **state)
{
    (void)state;
    struct lab labs[2];
    X509 *x[3];
    uint8_t key[3][TLS_KEY_HASH_BYTES];
    lab_open(&labs[0]);
    lab_open(&labs[1]);
    x[0] = shown_by(&labs[0]);
    x[1] = shown_by(&labs[0]);
    x[2] = shown_by(&labs[1]);
    for (size_t i = 0; i < 3; i++) {
        assert_true(tls_certificate_key(x[i], key[i]));
        X509_free(x[i]);
    }
    assert_memory_equal(key[0], key[1], TLS_KEY_HASH_BYTES);
    assert_memory_not_equal(key[0], key[2], TLS_KEY_HASH_BYTES);
    lab_close(&labs[0]);
    lab_close(&labs[1]);
}

static void who_shows_nothing_has_none(void **state)
{
    (void)state;
    assert_null(tls_certificate_keep(NULL));
    tls_certificate_drop(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_kept_and_asked),
        cmocka_unit_test(one_key_has_one_hash),
        cmocka_unit_test(who_shows_nothing_has_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
