/* A client whose certificate is revoked, or not among those that are allowed, is refused; and the
 * server says which certificate that was. */
#include "lab.h"

#include "net/tls/inner.h"

#include <stdio.h>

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

static void connect_to(const struct tls_clients *clients)
{
    const struct tls_options server = {.cacert = lab.cert,
                                       .cert = lab.cert,
                                       .key = lab.key,
                                       .server = true,
                                       .protocols = "h2",
                                       .clients = *clients};
    const struct tls_options own = {
        .cacert = lab.cert, .cert = lab.cert, .key = lab.key, .protocols = "h2"};
    lab_connect(&lab, &server, &own, "127.0.0.1");
}

static void is_refused(enum tls_fault fault, const char *why)
{
    const struct end *server = &lab.ends[LAB_SERVER];
    assert_false(server->ready);
    assert_string_equal(server->failed, why);
    assert_int_equal(server->fault, fault);
    assert_string_equal(server->shown, "CN=common.example,CN=first.example");
}

static void the_revoked_are_refused(void **state)
{
    (void)state;
    for (int der = 0; der < 2; der++) {
        char *path = lab_revoke(&lab, 1, der);
        connect_to(&(struct tls_clients){.crl = path});
        is_refused(TLS_FAULT_REVOKED, "transport: certificate serial 01 revoked");
        path = lab_revoke(&lab, 2, der);
        connect_to(&(struct tls_clients){.crl = path});
        assert_true(lab.ends[LAB_SERVER].ready);
    }
}

/* Also those that were there before. */
static void who_is_revoked_meanwhile_is_put_out(void **state)
{
    (void)state;
    struct err err = {0};
    struct tls *server;
    connect_to(&(struct tls_clients){.crl = lab_revoke(&lab, 2, false)});
    server = lab.tls[LAB_SERVER];
    assert_int_equal(tls_close_untrusted(server), 0);
    assert_false(tls_is_stale(server));
    lab_revoke(&lab, 1, true);
    assert_true(tls_is_stale(server));
    assert_int_equal(tls_reload(server, &err), RC_OK);
    assert_int_equal(tls_close_untrusted(server), 1);
    assert_int_equal(tls_close_untrusted(server), 0);
    assert_true(lab.ends[LAB_SERVER].finished);
    lab_talk(&lab);
    assert_null(lab.ends[LAB_SERVER].layer);
    assert_string_equal(lab.ends[LAB_SERVER].lost_why, "the client's certificate is revoked");
}

/* Members read each other's lists, whoever of them has connected. */
static void a_client_leaves_a_revoked_server(void **state)
{
    (void)state;
    struct err err = {0};
    const struct end *client = &lab.ends[LAB_CLIENT];
    struct tls_options own = {.cacert = lab.cert, .clients.crl = lab_revoke(&lab, 1, false)};
    lab_connect(&lab, NULL, &own, "127.0.0.1");
    assert_false(client->ready);
    assert_string_equal(client->failed,
                        "the server's certificate is not trusted: certificate revoked");
    own.clients.crl = lab_revoke(&lab, 2, false);
    lab_connect(&lab, NULL, &own, "127.0.0.1");
    assert_true(client->ready);
    lab_revoke(&lab, 1, false);
    assert_int_equal(tls_reload(lab.tls[LAB_CLIENT], &err), RC_OK);
    assert_int_equal(tls_close_untrusted(lab.tls[LAB_CLIENT]), 1);
    assert_true(client->finished);
    lab_talk(&lab);
    assert_string_equal(client->lost_why, "the server's certificate is revoked");
}

/* Also who has shown the certificate already, and not yet that the key is his. */
static void who_is_revoked_in_a_handshake_is_refused(void **state)
{
    (void)state;
    struct err err = {0};
    struct end *client = &lab.ends[LAB_CLIENT];
    struct end *server = &lab.ends[LAB_SERVER];
    const struct tls_options strict = {.cacert = lab.cert,
                                       .cert = lab.cert,
                                       .key = lab.key,
                                       .server = true,
                                       .clients.crl = lab_revoke(&lab, 2, false)};
    const struct tls_options own = {.cacert = lab.cert, .cert = lab.cert, .key = lab.key};
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_SERVER, &strict, NULL);
    lab_begin(&lab, LAB_CLIENT, &own, "127.0.0.1");
    while (!client->ready) {
        lab_carry(client, server, 0);
        lab_carry(server, client, 0);
    }
    lab_carry(client, server, 1);
    assert_false(server->ready);
    lab_revoke(&lab, 1, false);
    assert_int_equal(tls_reload(lab.tls[LAB_SERVER], &err), RC_OK);
    assert_int_equal(tls_close_untrusted(lab.tls[LAB_SERVER]), 0);
    lab_talk(&lab);
    is_refused(TLS_FAULT_REVOKED, "transport: certificate serial 01 revoked");
}

/* A scanner that comes after somebody's refusal is not taken for him. */
static void nobody_is_told_by_anothers_certificate(void **state)
{
    (void)state;
    struct end *server = &lab.ends[LAB_SERVER];
    connect_to(&(struct tls_clients){.crl = lab_revoke(&lab, 1, false)});
    is_refused(TLS_FAULT_REVOKED, "transport: certificate serial 01 revoked");
    *server = (struct end){0};
    lab_join(&lab, LAB_SERVER, NULL);
    assert_int_equal(server->layer->ops->feed(server->layer, SLICE_LIT("GET / HTTP/1.1\r\n\r\n")),
                     RC_CLOSED);
    assert_int_equal(server->fault, TLS_FAULT_PLAINTEXT);
    assert_string_equal(server->shown, "");
}

static void a_list_that_is_none_is_told(void **state)
{
    (void)state;
    const char *const paths[] = {lab.cert, "/nowhere/crl"};
    const char *const why[] = {"a certificate, not a revocation list", "open /nowhere/crl: "};
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct err err = {0};
        assert_null(tls_new(
            &(struct tls_options){
                .cert = lab.cert, .key = lab.key, .server = true, .clients.crl = paths[i]},
            &err));
        assert_non_null(strstr(err.text, why[i]));
    }
}

/* Of several none is left out because it is damaged. */
static void half_a_list_is_told(void **state)
{
    (void)state;
    struct err err = {0};
    FILE *f = fopen(lab_revoke(&lab, 2, false), "ae");
    fputs("-----BEGIN X509 CRL-----\nMIIB", f);
    fclose(f);
    assert_null(tls_new(
        &(struct tls_options){
            .cert = lab.cert, .key = lab.key, .server = true, .clients.crl = lab.crl},
        &err));
    assert_non_null(strstr(err.text, "has no END line"));
}

static void names_and_hosts_are_compared(void **state)
{
    (void)state;
    static const char *const good[] = {"nobody", "common.example"};
    static const char *const bad[] = {"first.example", "common.example.org", "server.example"};
    static const char *const hosts[] = {"elsewhere.example", "127.0.0.1"};
    connect_to(&(struct tls_clients){.names = good, .name_count = 2});
    assert_true(lab.ends[LAB_SERVER].ready);
    connect_to(
        &(struct tls_clients){.names = bad, .name_count = 3}); /* of two CNs the last counts */
    is_refused(TLS_FAULT_NOT_ALLOWED, "client certificate authentication failed");
    connect_to(&(struct tls_clients){.hosts = hosts, .host_count = 2});
    assert_true(lab.ends[LAB_SERVER].ready);
    connect_to(&(struct tls_clients){.hosts = good, .host_count = 2}); /* a CN is no host */
    is_refused(TLS_FAULT_NOT_ALLOWED, "client certificate authentication failed");
}

static void clients_hear_whose_certificates_are_taken(void **state)
{
    (void)state;
    connect_to(&(struct tls_clients){.ask = true});
    const STACK_OF(X509_NAME) *names =
        SSL_CTX_get_client_CA_list(lab.tls[LAB_SERVER]->credentials->ctx);
    assert_int_equal(sk_X509_NAME_num(names), 1);
    assert_true(lab.ends[LAB_SERVER].ready);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(the_revoked_are_refused),
        T(who_is_revoked_meanwhile_is_put_out),
        T(a_client_leaves_a_revoked_server),
        T(who_is_revoked_in_a_handshake_is_refused),
        T(nobody_is_told_by_anothers_certificate),
        T(a_list_that_is_none_is_told),
        T(half_a_list_is_told),
        T(names_and_hosts_are_compared),
        T(clients_hear_whose_certificates_are_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
