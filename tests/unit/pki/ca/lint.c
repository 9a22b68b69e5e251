/* Each rule finds the certificate that breaks it, and a good one breaks none. */
#include "pki/ca/lint.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define DAY 86400

static void each_rule_finds_what_breaks_it(void **state)
{
    static const struct {
        uint32_t usages;
        bool host;
        bool ca;
        int64_t days;
        const char *id;
        const char *cause;
    } cases[] = {
        {TO(PKI_SERVER_AUTH), true, false, 825},
        {TO(PKI_CLIENT_AUTH), false, false, 365},
        {TO(PKI_SERVER_AUTH), false, false, 365, "lint-host", "lists no host in subjectAltName"},
        {TO(PKI_CLIENT_AUTH), true, true, 365, "lint-ca", "of ann is a CA certificate"},
        {TO(PKI_DIGITAL_SIGNATURE), true, false, 365, "lint-usage", "is valid for every purpose"},
        {TO(PKI_ANY_USAGE) | TO(PKI_CLIENT_AUTH), true, false, 365, "lint-usage", "every purpose"},
        {TO(PKI_CLIENT_AUTH), true, false, 826, "lint-life", "is valid for 826 days"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pki_template t = {
            .usages = cases[i].usages, .ca = cases[i].ca, .life.to_s = cases[i].days * DAY};
        struct rule_report r = {0};
        pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("ann"));
        if (cases[i].host)
            pki_list_add_host(&t.names, SLICE_LIT("10.0.0.1"));
        lint_certificate(&t, "a.pem", &r);
        assert_int_equal(r.n, cases[i].id != NULL);
        if (r.n > 0) {
            assert_string_equal(r.v[0].rule->id, cases[i].id);
            assert_string_equal(r.v[0].where, "a.pem");
            if (!strstr(r.v[0].cause, cases[i].cause))
                fail_msg("%s", r.v[0].cause);
        }
        rule_report_fini(&r);
        pki_template_fini(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_rule_finds_what_breaks_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
