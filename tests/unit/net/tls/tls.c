/* Files that will not do are named; what was in force before stays. */
#include "lab.h"

#include "net/tls/inner.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void bad_file(const struct tls_options *opt, const char *why)
{
    struct err err = {0};
    assert_null(tls_new(opt, &err));
    if (!strstr(err.text, why))
        fail_msg("\"%s\" is not in \"%s\"", why, err.text);
}

static void files_that_will_not_do_are_named(void **state)
{
    struct lab l;
    (void)state;
    lab_open(&l);
    bad_file(&(struct tls_options){.cacert = "/nowhere/ca"},
             "open /nowhere/ca: no such file or directory");
    bad_file(&(struct tls_options){.cacert = l.key}, "a private key, not a certificate");
    bad_file(&(struct tls_options){.cert = l.cert}, "KeyFile and CertFile must both be present");
    bad_file(&(struct tls_options){.key = l.key}, "KeyFile and CertFile must both be present");
    bad_file(&(struct tls_options){.server = true}, "KeyFile and CertFile must both be present");
    bad_file(&(struct tls_options){.cert = l.cert, .key = "/nowhere/key"},
             "open /nowhere/key: no such file");
    bad_file(&(struct tls_options){.cert = l.cert, .key = l.cert},
             "a certificate, not a private key");
    static const char *const suites[] = {"TLS_AES_128_GCM_SHA256"}; /* none is for TLS 1.2 */
    bad_file(&(struct tls_options){.cacert = l.key,
                                   .cert = l.cert,
                                   .key = l.key,
                                   .server = true,
                                   .ciphers = suites,
                                   .cipher_count = 1},
             "a private key, not a certificate");
    lab_close(&l);
}

/* Certificates are renewed while a watch or a lock lives. */
static void what_is_read_again_and_broken_changes_nothing(void **state)
{
    struct lab l;
    struct err err = {0};
    const struct tls_options client = {.protocols = "h2", .skip_verify = true};
    (void)state;
    lab_open(&l);
    lab_connect(&l, NULL, &client, "127.0.0.1");
    FILE *f = fopen(l.cert, "we");
    fputs("half a file", f);
    fclose(f);
    assert_int_equal(tls_reload(l.tls[LAB_SERVER], &err), RC_INVALID);
    assert_non_null(strstr(err.text, l.cert));
    for (unsigned i = 0; i < ARRAY_LEN(l.ends); i++) {
        lab_end(&l.ends[i], RC_CLOSED);
        l.ends[i] = (struct end){0};
        lab_join(&l, i, "127.0.0.1");
    }
    lab_talk(&l);
    assert_true(l.ends[LAB_CLIENT].ready);
    lab_close(&l);
}

/* A client that says nothing of how it would use one gets none. */
static void a_ticket_is_for_who_can_use_it(void **state)
{
    static const uint8_t modes[] = {0, 45, 0, 2, 1, 1}; /* the extension */
    struct lab l;
    (void)state;
    lab_open(&l);
    lab_connect(&l, NULL, &(struct tls_options){.skip_verify = true, .protocols = "h2"}, NULL);
    for (size_t n = 0; n < 2; n++) {
        uint8_t hello[4096];
        struct handshake handshake = {.credentials = l.tls[LAB_SERVER]->credentials};
        SSL *client = SSL_new(l.tls[LAB_CLIENT]->credentials->ctx);
        SSL *server = SSL_new(handshake.credentials->ctx);
        SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
        SSL_set_bio(server, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
        SSL_set_app_data(server, &handshake);
        assert_int_equal(SSL_connect(client), -1);
        int length = BIO_read(SSL_get_wbio(client), hello, sizeof(hello));
        uint8_t *found = memmem(hello, (size_t)length, modes, sizeof(modes));
        assert_non_null(found);
        found[0] = n == 0 ? 250 : 0; /* another one, that nobody knows */
        BIO_write(SSL_get_rbio(server), hello, length);
        assert_int_equal(SSL_accept(server), -1);
        assert_int_equal(SSL_get_num_tickets(server), n);
        SSL_free(client);
        SSL_free(server);
    }
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_that_will_not_do_are_named),
        cmocka_unit_test(what_is_read_again_and_broken_changes_nothing),
        cmocka_unit_test(a_ticket_is_for_who_can_use_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
