/* What a server says of clients that it does not understand, in etcd's words. */
#include "net/tls/failure.h"

#include "lab.h"

#include "net/tls/inner.h"

#include <openssl/x509v3.h>
#include <string.h>

static struct lab lab;

static int setup(void **state)
{
    (void)state;
    lab_open(&lab);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    lab_close(&lab);
    return 0;
}

static void is_told(enum tls_fault fault, const char *why)
{
    const struct end *server = &lab.ends[LAB_SERVER];
    assert_false(server->ready);
    assert_string_equal(server->failed, why);
    assert_int_equal(server->fault, fault);
}

static void begin(const struct tls_options *server)
{
    struct tls_options opt = *server;
    opt.cert = lab.cert;
    opt.key = lab.key;
    opt.server = true;
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_SERVER, &opt, NULL);
}

static void plaintext_is_told_apart(void **state)
{
    (void)state;
    struct end *e = &lab.ends[LAB_SERVER];
    static const struct {
        const char *said;
        const char *answer;
    } cases[] = {{"GET /health HTTP/1.1\r\nHost: a\r\n\r\n",
                  "Client sent an HTTP request to an HTTPS server.\n"},
                 {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", ""}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_fini) struct buf out = {0};
        begin(&(struct tls_options){0});
        assert_int_equal(e->layer->ops->feed(e->layer, slice_str(cases[i].said)), RC_CLOSED);
        is_told(TLS_FAULT_PLAINTEXT, "tls: first record does not look like a TLS handshake");
        assert_int_equal(e->layer->ops->emit(e->layer, &out, 1000), RC_OK);
        buf_append_u8(&out, '\0');
        assert_non_null(strstr((const char *)out.p, cases[i].answer));
    }
}

static void who_hangs_up_is_gone(void **state)
{
    (void)state;
    begin(&(struct tls_options){0});
    lab_end(&lab.ends[LAB_SERVER], RC_END);
    is_told(TLS_FAULT_GONE, "EOF");
}

/* Connect a client that speaks these versions, and has this list for TLS 1.2. */
static void meet(const struct tls_options *server, int min, int max, const char *ciphers)
{
    begin(server);
    lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.cacert = lab.cert}, "127.0.0.1");
    lab_end(&lab.ends[LAB_CLIENT], RC_CLOSED);
    lab.ends[LAB_CLIENT] = (struct end){0};
    SSL_CTX *ctx = lab.tls[LAB_CLIENT]->credentials->ctx;
    SSL_CTX_set_security_level(ctx, 0);
    SSL_CTX_set_min_proto_version(ctx, min);
    SSL_CTX_set_max_proto_version(ctx, max);
    assert_int_equal(SSL_CTX_set_cipher_list(ctx, ciphers), 1);
    lab_join(&lab, LAB_CLIENT, "127.0.0.1");
    lab_talk(&lab);
}

static void versions_and_ciphers_are_named(void **state)
{
    (void)state;
    static const char *const ciphers[] = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
    static const char *const others[] = {"TLS_AES_256_GCM_SHA384"};
    const struct tls_options few = {.ciphers = ciphers, .cipher_count = 1};
    meet(&(struct tls_options){0}, TLS1_VERSION, TLS1_1_VERSION, "ALL");
    is_told(TLS_FAULT_VERSION, "tls: client offered only unsupported versions: [302 301]");
    meet(&(struct tls_options){.min = TLS_VERSION_13}, TLS1_2_VERSION, TLS1_2_VERSION, "ALL");
    is_told(TLS_FAULT_VERSION, "tls: client offered only unsupported versions: [303 302 301]");
    meet(&(struct tls_options){.max = TLS_VERSION_12}, TLS1_3_VERSION, TLS1_3_VERSION, "ALL");
    is_told(TLS_FAULT_VERSION, "tls: client offered only unsupported versions: [304]");
    /* Newer versions of OpenSSL offer the signalling suite ff only if they allow TLS 1.0. */
    meet(&few, TLS1_VERSION, TLS1_2_VERSION, "ECDHE-ECDSA-AES256-GCM-SHA384");
    is_told(TLS_FAULT_CIPHER, "tls: no cipher suite supported by both client and server; client "
                              "offered: [c02c ff]");
    meet(&few, TLS1_2_VERSION, TLS1_2_VERSION, "ALL");
    assert_true(lab.ends[LAB_SERVER].ready);
    /* Without one for TLS 1.2, only 1.3 is left. */
    meet(&(struct tls_options){.ciphers = others, .cipher_count = 1}, TLS1_2_VERSION,
         TLS1_3_VERSION, "ALL");
    assert_true(lab.ends[LAB_SERVER].ready);
}

/* Anybody can show any certificate: here one for an address of five bytes. */
static void odd_certificates_are_shown(void **state)
{
    (void)state;
    struct tls_cert_info shown;
    X509 *x = X509_new();
    GENERAL_NAMES *names = GENERAL_NAMES_new();
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_OCTET_STRING *address = ASN1_OCTET_STRING_new();
    ASN1_OCTET_STRING_set(address, (const unsigned char *)"\177\0\0\1\1", 5);
    GENERAL_NAME_set0_value(name, GEN_IPADD, address);
    sk_GENERAL_NAME_push(names, name);
    assert_int_equal(X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0, 0), 1);
    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 0);
    failure_show(x, &shown);
    assert_string_equal(shown.hosts, "?");
    GENERAL_NAMES_free(names);
    X509_free(x);
}

/* These values are not strings, and must not be read as strings. */
static void other_kinds_of_name_are_skipped(void **state)
{
    (void)state;
    struct tls_cert_info shown;
    X509 *x = X509_new();
    X509_EXTENSION *names = X509V3_EXT_nconf(
        NULL, NULL, "subjectAltName", "RID:1.2.3,DNS:a.example,otherName:1.2.4;UTF8:b,IP:10.0.0.1");
    assert_int_equal(X509_add_ext(x, names, -1), 1);
    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 0);
    failure_show(x, &shown);
    assert_string_equal(shown.hosts, "a.example 10.0.0.1");
    X509_EXTENSION_free(names);
    X509_free(x);
}

static void a_missing_certificate_is_told(void **state)
{
    (void)state;
    begin(&(struct tls_options){.clients.ask = true});
    lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.cacert = lab.cert}, "127.0.0.1");
    lab_talk(&lab);
    is_told(TLS_FAULT_NO_CERTIFICATE, "tls: client didn't provide a certificate");
}

struct world {
    struct env env;
    struct clock clock;
    struct timers timers;
    uint64_t now_ns;
};

static uint64_t now_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct world, clock)->now_ns;
}

/* It holds up nobody but itself, and not for ever. */
static void who_stalls_is_cut_off(void **state)
{
    (void)state;
    struct world w = {.clock.mono_ns = now_ns};
    struct end *e = &lab.ends[LAB_SERVER];
    w.env = (struct env){.clock = &w.clock, .timers = &w.timers};
    begin(&(struct tls_options){0});
    lab_end(e, RC_CLOSED);
    *e = (struct end){0};
    lab.env = &w.env;
    lab_join(&lab, LAB_SERVER, NULL);
    w.now_ns = (uint64_t)(TLS_HANDSHAKE_MS - 1) * NS_PER_MS;
    timers_run(&w.timers, w.now_ns);
    assert_false(e->finished);
    w.now_ns = (uint64_t)TLS_HANDSHAKE_MS * NS_PER_MS;
    timers_run(&w.timers, w.now_ns);
    assert_true(e->finished);
    is_told(TLS_FAULT_SLOW, "i/o timeout");
    lab_end(e, RC_OK);
    lab.env = NULL;
    timers_fini(&w.timers);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {T(plaintext_is_told_apart),
                                       T(who_hangs_up_is_gone),
                                       T(versions_and_ciphers_are_named),
                                       T(odd_certificates_are_shown),
                                       T(other_kinds_of_name_are_skipped),
                                       T(a_missing_certificate_is_told),
                                       T(who_stalls_is_cut_off)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
