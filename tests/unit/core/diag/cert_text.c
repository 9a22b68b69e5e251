/* Names are readable in any script, and dates say how far away they are. */
#include "core/diag/cert_text.h"

#include "../../pki/doctor/lab.h"

static void names_and_dates_are_readable(void **state)
{
    (void)state;
    char text[128];
    char small[6];
    EVP_PKEY *pkey;
    X509 *x = lab_certificate("K\xc3\xb6ln, am\nRhein", NULL, &pkey);
    cert_text_name(X509_get_subject_name(x), text, sizeof(text));
    assert_string_equal(text, "CN=K\xc3\xb6ln\\, am\\0ARhein");
    cert_text_name(X509_get_subject_name(x), small, sizeof(small));
    assert_string_equal(small, "CN=K\xc3");
    X509_free(x);
    EVP_PKEY_free(pkey);
    X509_NAME *none = X509_NAME_new();
    cert_text_name(none, text, sizeof(text));
    assert_string_equal(text, "a certificate without a subject");
    X509_NAME_free(none);
}

static void a_date_says_how_far_away_it_is(void **state)
{
    (void)state;
    char text[64];
    ASN1_TIME *t = ASN1_TIME_set(NULL, 1000000000);
    cert_text_date(t, 1000000000 - 86400, text, sizeof(text));
    assert_string_equal(text, "2001-09-09 01:46:40 UTC (in 1 day)");
    cert_text_date(t, 1000000000 + 3 * 86400 - 1, text, sizeof(text));
    assert_string_equal(text, "2001-09-09 01:46:40 UTC (2 days ago)");
    assert_int_equal(cert_text_seconds_until(t, 999999999), 1);
    assert_int_equal(cert_text_seconds_until(t, 1000100000), -100000);
    ASN1_STRING_set(t, "nonsense", -1);
    cert_text_date(t, 0, text, sizeof(text));
    assert_string_equal(text, "an invalid time");
    assert_true(cert_text_seconds_until(t, 0) < 0);
    ASN1_TIME_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_dates_are_readable),
        cmocka_unit_test(a_date_says_how_far_away_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
