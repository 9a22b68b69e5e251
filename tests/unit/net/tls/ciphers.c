/* Go's names of cipher suites are OpenSSL's in another spelling, or nothing. */
#include "net/tls/inner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void names_become_a_list_in_their_order(void **state)
{
    (void)state;
    static const char *const names[] = {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
                                        "TLS_AES_128_GCM_SHA256", "TLS_RSA_WITH_RC4_128_SHA",
                                        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
                                        "TLS_RSA_WITH_AES_128_GCM_SHA256"};
    AUTO(buf_fini) struct buf list = {0};
    assert_int_equal(ciphers_list(names, ARRAY_LEN(names), &list, NULL), RC_OK);
    assert_string_equal((const char *)list.p, "ECDHE-RSA-AES256-GCM-SHA384:"
                                              "ECDHE-ECDSA-CHACHA20-POLY1305:AES128-GCM-SHA256");
}

static void names_that_go_has_not_are_refused(void **state)
{
    (void)state;
    static const char *const names[] = {"NOPE", "ECDHE-RSA-AES256-GCM-SHA384",
                                        "TLS_ECDHE_RSA_WITH_NOTHING",
                                        "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256", ""};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        AUTO(buf_fini) struct buf list = {0};
        struct err err = {0};
        assert_int_equal(ciphers_list(&names[i], 1, &list, &err), RC_INVALID);
        assert_non_null(strstr(err.text, "unexpected TLS cipher suite \""));
        assert_non_null(strstr(err.text, names[i]));
    }
}

/* What the machine's settings leave out stays out. */
static void the_cheapest_comes_first(void **state)
{
    static const char *const lists[][2] = {
        {"TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256",
         "TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256 "},
        {"TLS_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384 "}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        AUTO(buf_fini) struct buf order = {0};
        SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
        assert_int_equal(SSL_CTX_set_ciphersuites(ctx, lists[i][0]), 1);
        ciphers_order(ctx);
        STACK_OF(SSL_CIPHER) *all = SSL_CTX_get_ciphers(ctx);
        for (int k = 0; k < sk_SSL_CIPHER_num(all); k++)
            buf_printf(&order, "%s ", SSL_CIPHER_get_name(sk_SSL_CIPHER_value(all, k)));
        assert_int_equal(strncmp((const char *)order.p, lists[i][1], strlen(lists[i][1])), 0);
        SSL_CTX_free(ctx);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_become_a_list_in_their_order),
        cmocka_unit_test(names_that_go_has_not_are_refused),
        cmocka_unit_test(the_cheapest_comes_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
