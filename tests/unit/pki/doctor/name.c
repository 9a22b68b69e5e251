/* A host is for a certificate as RFC 6125 has it, and if it is not, the likeliest reason is told.
 */
#include "pki/doctor/name.h"

#include "lab.h"

static void assert_verdict(const char *names, const char *host, enum name_verdict wanted)
{
    EVP_PKEY *pkey;
    X509 *x = lab_certificate("common.example", names, &pkey);
    if (name_check(x, host) != wanted)
        fail_msg("%s at %s: %d", names ? names : "(none)", host ? host : "(any)", (int)wanted);
    X509_free(x);
    EVP_PKEY_free(pkey);
}

static void names_are_compared(void **state)
{
    (void)state;
    const struct {
        const char *names;
        const char *host;
        enum name_verdict verdict;
    } cases[] = {
        {"DNS:a.example", "A.example.", NAME_MATCHES},
        {"DNS:a.example,IP:10.0.0.1", "10.0.0.1", NAME_MATCHES},
        {"IP:fd00::1", "fd00:0::1", NAME_MATCHES},
        {"DNS:localhost", "", NAME_MATCHES},
        {"DNS:*.a.example", "b.a.example", NAME_MATCHES},
        {"DNS:*.a.example", "c.b.a.example", NAME_WILDCARD},
        {"DNS:*.a.example", "a.example", NAME_WILDCARD},
        {"DNS:b,DNS:*.local", "a.local", NAME_WILDCARD},
        {"DNS:etcd-*.a.example", "etcd-1.a.example", NAME_WILDCARD},
        {"DNS:*.a.example", "b.example", NAME_OTHER},
        {"DNS:a.example,DNS:10.0.0.1", "10.0.0.1", NAME_AS_TEXT},
        {"DNS:a.example,DNS:10.0.0.1", "10.0.0.2", NAME_OTHER},
        {"IP:10.0.0.1", "a.example", NAME_OTHER},
        {NULL, "common.example", NAME_ABSENT},
        {"URI:spiffe://a", "common.example", NAME_ABSENT},
        {"URI:spiffe://a,DNS:b", "a", NAME_OTHER},
        {"DNS:a.example", NULL, NAME_MATCHES},
        {"DNS:a.example,DNS:10.0.0.1", NULL, NAME_AS_TEXT},
        {NULL, NULL, NAME_ABSENT},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        assert_verdict(cases[i].names, cases[i].host, cases[i].verdict);
}

static void names_are_listed(void **state)
{
    (void)state;
    char text[64];
    EVP_PKEY *pkey;
    X509 *x = lab_certificate("a", "DNS:b,URI:c,IP:10.0.0.1,IP:fd00::1", &pkey);
    name_list(x, text, sizeof(text));
    assert_string_equal(text, "DNS:b, IP:10.0.0.1, IP:fd00::1");
    name_list(x, text, 8);
    assert_string_equal(text, "DNS:b, ");
    X509_free(x);
    EVP_PKEY_free(pkey);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_compared),
        cmocka_unit_test(names_are_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
