/* Whom a server trusts is told by what it asks for; who has issued its certificate, by the key. */
#include "pki/doctor/trust.h"

#include "lab.h"

#include <stdlib.h>

static void what_a_server_says_is_understood(void **state)
{
    (void)state;
    EVP_PKEY *keys[2];
    X509 *ca = lab_certificate("ca", NULL, &keys[0]);
    X509 *other = lab_certificate("other", NULL, &keys[1]);
    char *pem = lab_pem(ca, keys[0]);
    struct slice text = slice_str(pem);
    struct probe p = {0};
    assert_int_equal(trust_in(&p, text), TRUST_NO_TLS);
    p.handshake_done = true;
    assert_int_equal(trust_in(&p, text), TRUST_NO_CLIENT_AUTH);
    p.cert_requested = true;
    assert_int_equal(trust_in(&p, text), TRUST_UNKNOWN);
    p.authorities = sk_X509_NAME_new_null();
    sk_X509_NAME_push(p.authorities, X509_NAME_dup(X509_get_subject_name(other)));
    assert_int_equal(trust_in(&p, text), TRUST_NO);
    sk_X509_NAME_push(p.authorities, X509_NAME_dup(X509_get_subject_name(ca)));
    assert_int_equal(trust_in(&p, text), TRUST_YES);
    assert_int_equal(trust_in(&p, SLICE_LIT("no certificate")), TRUST_NO);

    assert_false(trust_is_issuer(&p, text));
    p.chain = sk_X509_new_null();
    sk_X509_push(p.chain, other);
    assert_false(trust_is_issuer(&p, text));
    sk_X509_set(p.chain, 0, ca);
    assert_true(trust_is_issuer(&p, text));
    assert_true(trust_is_named(&p, "ca") && !trust_is_named(&p, "c"));
    sk_X509_set(p.chain, 0, other);
    sk_X509_push(p.chain, ca); /* of a member's issuer, say */
    assert_true(trust_is_issuer(&p, text));
    sk_X509_pop(p.chain);
    X509_free(ca);
    probe_fini(&p);
    for (size_t i = 0; i < 2; i++)
        EVP_PKEY_free(keys[i]);
    free(pem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_a_server_says_is_understood)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
