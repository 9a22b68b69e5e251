/* The end of a certificate, of a CA and of a revocation list is known; what is missing has none. */
#include "lab.h"

#include <time.h>

static void ends_are_read(void **state)
{
    (void)state;
    struct lab lab;
    struct err err = {0};
    struct tls_expiry ends[TLS_EXPIRIES_MAX];
    lab_open(&lab);
    int64_t hour = (int64_t)time(NULL) + 3600; /* as the lab's certificate has it */
    struct tls_options opt = {.cert = lab.cert, .key = lab.key, .server = true};
    struct tls *tls = tls_new(&opt, &err);
    assert_int_equal(tls_expiries(tls, ends), 1);
    assert_in_range(ends[0].at_s, hour - 60, hour + 60);
    assert_int_equal(ends[0].life_s, 7200);
    assert_string_equal(ends[0].file, lab.cert);
    assert_true(ends[0].own);
    tls_destroy(tls);
    char *list = lab_revoke(&lab, 7, false);
    opt.cacert = lab.cert; /* one file is told of once */
    opt.clients.crl = list;
    tls = tls_new(&opt, &err);
    assert_int_equal(tls_expiries(tls, ends), 2);
    assert_string_equal(ends[0].file, lab.cert);
    assert_string_equal(ends[1].file, list);
    assert_false(ends[1].own);
    assert_in_range(ends[1].at_s, hour - 3600 - 86400 - 60, hour - 3600 - 86400 + 60);
    tls_destroy(tls);
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(ends_are_read)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
