/* Two ends agree on who they are, carry bytes both ways, and say why when they do not. */
#include "lab.h"

#include "core/base/mem.h"
#include "net/tls/inner.h"

#include <stdlib.h>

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

static void trusted(const struct tls_options *client, const char *host)
{
    lab_connect(&lab, NULL, client, host);
    assert_string_equal(lab.ends[LAB_CLIENT].failed, "");
    assert_true(lab.ends[LAB_CLIENT].ready && lab.ends[LAB_SERVER].ready);
    assert_string_equal(lab.ends[LAB_CLIENT].protocol, "h2");
    assert_string_equal(lab.ends[LAB_SERVER].protocol, "h2");
}

static void refused(const struct tls_options *server, const struct tls_options *client,
                    const char *host, const char *why)
{
    lab_connect(&lab, server, client, host);
    if (!strstr(lab.ends[LAB_CLIENT].failed, why))
        fail_msg("\"%s\" is not in \"%s\"", why, lab.ends[LAB_CLIENT].failed);
    assert_false(lab.ends[LAB_CLIENT].ready || lab.ends[LAB_SERVER].ready);
    assert_true(lab.ends[LAB_SERVER].failed[0]);
    assert_null(lab.ends[LAB_CLIENT].layer); /* it ends by itself */
    assert_null(lab.ends[LAB_SERVER].layer);
}

static void only_the_right_host_is_trusted(void **state)
{
    (void)state;
    const struct tls_options opt = {.cacert = lab.cert, .protocols = "h2"};
    trusted(&opt, "server.example");
    assert_string_equal(lab.ends[LAB_CLIENT].name, "common.example");
    trusted(&opt, "server.example.");
    trusted(&opt, "127.0.0.1");
    trusted(&opt, NULL);                         /* a path has no name */
    refused(NULL, &opt, "", "ostname mismatch"); /* this machine: localhost */
    refused(NULL, &opt, "other.example", "ostname mismatch");
    refused(NULL, &opt, "common.example", "ostname mismatch"); /* CN counts for nothing */
    refused(NULL, &opt, "127.0.0.2", "IP address mismatch");
}

static void who_is_not_known_is_not_trusted(void **state)
{
    (void)state;
    refused(NULL, &(struct tls_options){.protocols = "h2"}, "server.example", "is not trusted");
    trusted(&(struct tls_options){.protocols = "h2", .skip_verify = true}, "other.example");
    assert_string_equal(lab.ends[LAB_CLIENT].name, ""); /* whoever it says it is */
}

static void what_both_speak_is_agreed_on(void **state)
{
    (void)state;
    const struct tls_options old = {
        .cert = lab.cert, .key = lab.key, .server = true, .protocols = "http/1.1"};
    const struct tls_options none = {.cert = lab.cert, .key = lab.key, .server = true};
    const struct tls_options client = {.cacert = lab.cert, .protocols = "h2,http/1.1"};
    lab_connect(&lab, &old, &client, "127.0.0.1");
    assert_string_equal(lab.ends[LAB_CLIENT].protocol, "http/1.1");
    lab_connect(&lab, &none, &client, "127.0.0.1");
    assert_true(lab.ends[LAB_CLIENT].ready);
    assert_string_equal(lab.ends[LAB_CLIENT].protocol, "");
    refused(&old, &(struct tls_options){.cacert = lab.cert, .protocols = "h2"}, "127.0.0.1",
            "the TLS handshake failed");
}

static void a_client_is_known_by_its_certificate(void **state)
{
    (void)state;
    const struct tls_options strict = {
        .cacert = lab.cert, .cert = lab.cert, .key = lab.key, .server = true, .protocols = "h2"};
    const struct tls_options own = {
        .cacert = lab.cert, .cert = lab.cert, .key = lab.key, .protocols = "h2"};
    lab_connect(&lab, &strict, &own, "127.0.0.1");
    assert_true(lab.ends[LAB_SERVER].ready);
    assert_string_equal(lab.ends[LAB_SERVER].name, "common.example");
    /* With TLS 1.3 the client is through before the server has seen that it has none. */
    const struct tls_options nothing = {.cacert = lab.cert, .protocols = "h2"};
    lab_connect(&lab, &strict, &nothing, "127.0.0.1");
    assert_true(lab.ends[LAB_CLIENT].ready);
    assert_false(lab.ends[LAB_SERVER].ready);
    assert_non_null(strstr(lab.ends[LAB_CLIENT].lost_why, "certificate required"));
    trusted(&nothing, "127.0.0.1");
    assert_string_equal(lab.ends[LAB_SERVER].name, "");
}

/* What answers a client's hello, or speaks to a server, without TLS. */
static void what_is_no_tls_is_told_apart(void **state)
{
    static const char *const said[] = {"HTTP/1.1 400 Bad Request\r\n\r\n", ""};
    static const char *const why[] = {"if the server does not use TLS, use http://",
                                      "the server closed the connection during the TLS handshake"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(said); i++) {
        struct end *e = &lab.ends[LAB_CLIENT];
        lab_hang_up(&lab);
        lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.cacert = lab.cert}, "127.0.0.1");
        if (said[i][0])
            assert_int_equal(e->layer->ops->feed(e->layer, slice_str(said[i])), RC_CLOSED);
        else
            lab_end(e, RC_END);
        if (!strstr(e->failed, why[i]))
            fail_msg("\"%s\" is not in \"%s\"", why[i], e->failed);
    }
}

/* Where openssl.cnf allows nothing that we do, say. */
static void who_cannot_begin_says_why(void **state)
{
    (void)state;
    struct end *e = &lab.ends[LAB_CLIENT];
    AUTO(buf_fini) struct buf out = {0};
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.cacert = lab.cert}, "127.0.0.1");
    lab_end(e, RC_CLOSED);
    e->failed[0] = 0;
    assert_int_equal(
        SSL_CTX_set_max_proto_version(lab.tls[LAB_CLIENT]->credentials->ctx, TLS1_1_VERSION), 1);
    lab_join(&lab, LAB_CLIENT, "127.0.0.1");
    assert_true(e->layer->ops->pending(e->layer));
    assert_int_equal(e->layer->ops->emit(e->layer, &out, 1000), RC_CLOSED);
    assert_string_equal(e->failed, "the TLS handshake failed: no protocols available");
}

/* More than a record, and in pieces as the socket takes them. */
static void bytes_are_carried_both_ways(void **state)
{
    enum { BYTES = 1 << 20 };
    uint8_t *sent = mem_alloc(BYTES);
    (void)state;
    for (size_t i = 0; i < BYTES; i++)
        sent[i] = (uint8_t)(i * 31 >> 3);
    trusted(&(struct tls_options){.cacert = lab.cert, .protocols = "h2"}, "127.0.0.1");
    buf_append(&lab.ends[LAB_CLIENT].say, sent, BYTES);
    buf_append(&lab.ends[LAB_SERVER].say, sent, BYTES / 2);
    lab_talk(&lab);
    assert_int_equal(lab.ends[LAB_SERVER].heard.n, BYTES);
    assert_memory_equal(lab.ends[LAB_SERVER].heard.p, sent, BYTES);
    assert_int_equal(lab.ends[LAB_CLIENT].heard.n, BYTES / 2);
    assert_memory_equal(lab.ends[LAB_CLIENT].heard.p, sent, BYTES / 2);
    const uint8_t *left = lab.tls[LAB_CLIENT]->plain.p; /* nothing: passwords may go this way */
    for (size_t i = 0; i < 1000; i++)
        assert_int_equal(left[i], 0);
    free(sent);
}

/* A server that asks for new handshakes, and reads none of the refusals. */
static void unread_refusals_have_a_limit(void **state)
{
    (void)state;
    struct end *e = &lab.ends[LAB_CLIENT];
    AUTO(buf_fini) struct buf out = {0};
    uint8_t in[32768];
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    SSL_CTX_use_certificate_file(ctx, lab.cert, SSL_FILETYPE_PEM);
    SSL_CTX_use_PrivateKey_file(ctx, lab.key, SSL_FILETYPE_PEM);
    SSL_CTX_set_max_proto_version(ctx, TLS1_2_VERSION);
    SSL *server = SSL_new(ctx);
    SSL_set_bio(server, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_accept_state(server);
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.cacert = lab.cert}, "127.0.0.1");
    enum rc rc = RC_OK;
    size_t fed = 0;
    while (rc == RC_OK && fed < 2 * TLS_UNREAD_MAX) {
        if (!e->ready) {
            assert_int_equal(e->layer->ops->emit(e->layer, &out, 1000), RC_OK);
            BIO_write(SSL_get_rbio(server), out.p, (int)out.n);
            buf_clear(&out);
        } else {
            assert_int_equal(SSL_renegotiate(server), 1);
        }
        SSL_do_handshake(server);
        int n = BIO_read(SSL_get_wbio(server), in, sizeof(in));
        assert_true(n > 0);
        fed += (size_t)n;
        rc = e->layer->ops->feed(e->layer, slice_of(in, (size_t)n));
    }
    assert_int_equal(rc, RC_LIMIT);
    lab_end(e, rc);
    assert_non_null(strstr(e->lost_why, "TLS messages that need a reply"));
    SSL_free(server);
    SSL_CTX_free(ctx);
}

/* Carry what there is between a bare client and our server. */
static enum rc exchange(SSL *client, struct end *e)
{
    AUTO(buf_fini) struct buf out = {0};
    uint8_t in[32768];
    int n = BIO_read(SSL_get_wbio(client), in, sizeof(in));
    enum rc rc = e->layer->ops->feed(e->layer, slice_of(in, (size_t)n));
    assert_int_equal(e->layer->ops->emit(e->layer, &out, 1000), RC_OK);
    BIO_write(SSL_get_rbio(client), out.p, (int)out.n);
    return rc;
}

static enum rc update_keys(SSL *client, struct end *e, unsigned times)
{
    while (times-- > 0) {
        assert_int_equal(SSL_key_update(client, SSL_KEY_UPDATE_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(client), 1);
    }
    assert_int_equal(SSL_write(client, "x", 1), 1);
    return exchange(client, e);
}

static void keys_may_change_and_a_flood_of_changes_ends_the_connection(void **state)
{
    (void)state;
    struct end *e = &lab.ends[LAB_SERVER];
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(ctx);
    SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_SERVER,
              &(struct tls_options){.cert = lab.cert, .key = lab.key, .server = true}, NULL);
    while (!e->ready) {
        (void)SSL_connect(client);
        assert_int_equal(exchange(client, e), RC_OK);
    }
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(update_keys(client, e, TLS_KEY_UPDATES_MAX), RC_OK);
    assert_int_equal(update_keys(client, e, TLS_KEY_UPDATES_MAX + 1), RC_LIMIT);
    assert_int_equal(e->heard.n, 3);
    lab_end(e, RC_LIMIT);
    assert_non_null(strstr(e->lost_why, "too many TLS key updates"));
    SSL_free(client);
    SSL_CTX_free(ctx);
}

/* The last words come first, then close_notify, which is an end and no accident. */
static void an_end_is_said_and_heard(void **state)
{
    (void)state;
    trusted(&(struct tls_options){.cacert = lab.cert, .protocols = "h2"}, "127.0.0.1");
    struct end *server = &lab.ends[LAB_SERVER];
    buf_append_str(&server->say, "bye");
    server->above.below->finish(server->above.below);
    lab_talk(&lab);
    assert_int_equal(lab.ends[LAB_CLIENT].heard.n, 3);
    assert_int_equal(lab.ends[LAB_CLIENT].closed, RC_END);
    assert_null(lab.ends[LAB_CLIENT].lost_why);
    assert_int_equal(server->closed, RC_OK);
}

/* However much TLS has to say itself, such as tickets, that is not the end. */
static void the_last_words_are_said_after_tls_has_spoken(void **state)
{
    (void)state;
    struct end *client = &lab.ends[LAB_CLIENT];
    struct end *server = &lab.ends[LAB_SERVER];
    lab_hang_up(&lab);
    lab_begin(&lab, LAB_SERVER,
              &(struct tls_options){.cert = lab.cert, .key = lab.key, .server = true}, NULL);
    lab_begin(&lab, LAB_CLIENT, &(struct tls_options){.skip_verify = true}, NULL);
    while (!server->ready) {
        lab_carry(server, client, 0);
        lab_carry(client, server, 0);
    }
    buf_append_str(&server->say, "bye");
    server->above.below->finish(server->above.below);
    assert_int_equal(server->layer->ops->emit(server->layer, &server->kept, 10), RC_OK);
    assert_true(server->kept.n > 10);
    lab_talk(&lab);
    assert_int_equal(client->heard.n, 3);
    assert_int_equal(client->closed, RC_END);
}

/* RFC 8446 6.1: each way ends by itself. */
static void each_half_ends_by_itself(void **state)
{
    (void)state;
    const struct tls_options opt = {.cacert = lab.cert, .protocols = "h2"};
    struct end *client = &lab.ends[LAB_CLIENT];
    struct end *server = &lab.ends[LAB_SERVER];
    trusted(&opt, "127.0.0.1");
    server->above.ops = client->above.ops = &lab_half;
    client->above.below->end(client->above.below);
    lab_talk(&lab);
    assert_true(server->ended);
    buf_append_str(&server->say, "the rest");
    lab_talk(&lab);
    assert_true(slice_eq(buf_slice(&client->heard), SLICE_LIT("the rest")));
    assert_false(client->ended);
    server->above.below->end(server->above.below);
    lab_talk(&lab);
    assert_true(client->ended);
}

/* An answer that ends with its connection is whole only if the server has said so. */
static void an_end_without_a_word_is_an_accident(void **state)
{
    (void)state;
    trusted(&(struct tls_options){.cacert = lab.cert, .protocols = "h2"}, "127.0.0.1");
    lab_end(&lab.ends[LAB_CLIENT], RC_END);
    assert_int_equal(lab.ends[LAB_CLIENT].closed, RC_CLOSED);
    struct end *server = &lab.ends[LAB_SERVER];
    server->layer->ops->ended(server->layer);
    assert_true(server->finished);
    lab_end(server, RC_OK);
    assert_int_equal(server->closed, RC_CLOSED);
}

/* ---- handshakes on a worker ---- */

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

/* A server with a worker, and a client whose hello has just been given to that. */
static void hand_over(struct world *w, const char *host, const struct tls_options *server)
{
    const struct tls_options client = {.cacert = lab.cert, .cert = lab.cert, .key = lab.key};
    struct tls_options opt = *server;
    *w = (struct world){.clock.mono_ns = now_ns};
    w->env = (struct env){.clock = &w->clock, .timers = &w->timers, .workers = &lab.worker.workers};
    opt.cert = lab.cert;
    opt.key = lab.key;
    opt.server = true;
    lab_hang_up(&lab);
    lab.env = &w->env;
    lab_begin(&lab, LAB_SERVER, &opt, NULL);
    lab.env = NULL;
    lab_begin(&lab, LAB_CLIENT, &client, host);
    lab_carry(&lab.ends[LAB_CLIENT], &lab.ends[LAB_SERVER], 0);
    assert_non_null(lab.worker.job);
}

static void leave(struct world *w)
{
    lab_hang_up(&lab);
    assert_int_equal(timers_next(&w->timers), TIMERS_NEVER);
    timers_fini(&w->timers);
}

/* With what comes in one piece with the client's last word of the handshake. */
static void a_worker_shakes_hands(void **state)
{
    static const enum tls_version versions[] = {TLS_VERSION_12, TLS_VERSION_13};
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_LEN(versions); i++) {
        struct world w;
        /* With a CA it asks for the client's certificate. */
        hand_over(&w, "127.0.0.1",
                  &(struct tls_options){.cacert = i % 2 ? lab.cert : NULL, .max = versions[i / 2]});
        struct end *server = &lab.ends[LAB_SERVER];
        assert_false(server->layer->ops->pending(server->layer));
        assert_int_equal(server->layer->ops->emit(server->layer, &server->kept, 1000), RC_OK);
        assert_int_equal(server->kept.n, 0);
        buf_append_str(&lab.ends[LAB_CLIENT].say, "hello");
        lab_talk(&lab);
        assert_true(server->ready && !server->paused);
        assert_true(slice_eq(buf_slice(&server->heard), SLICE_LIT("hello")));
        leave(&w);
    }
}

static void what_a_worker_found_wrong_is_told(void **state)
{
    static const char *const suites[] = {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"}; /* no such key */
    struct world w;
    (void)state;
    hand_over(&w, "127.0.0.1",
              &(struct tls_options){.max = TLS_VERSION_12, .ciphers = suites, .cipher_count = 1});
    lab_join_worker(&lab);
    assert_int_equal(lab.ends[LAB_SERVER].fault, TLS_FAULT_CIPHER);
    assert_true(lab.ends[LAB_SERVER].finished);
    leave(&w);
}

/* Large hellos come in several pieces; in the end the whole is there. */
static void what_comes_while_a_worker_is_busy_is_kept(void **state)
{
    struct world w;
    struct end *server = &lab.ends[LAB_SERVER];
    struct end *client = &lab.ends[LAB_CLIENT];
    (void)state;
    hand_over(&w, "127.0.0.1", &(struct tls_options){0});
    lab_join_worker(&lab);
    lab_end(server, RC_CLOSED);
    lab_end(client, RC_CLOSED);
    buf_fini(&client->kept);
    *server = *client = (struct end){0};
    lab.env = &w.env;
    lab_join(&lab, LAB_SERVER, NULL);
    lab.env = NULL;
    lab_join(&lab, LAB_CLIENT, "127.0.0.1");
    lab_carry(client, server, 100);
    lab_carry(client, server, 50);
    lab_carry(client, server, 0);
    lab_talk(&lab);
    assert_true(server->ready && client->ready);
    leave(&w);
}

/* Whoever says what is wrong may be gone at once. */
static void an_alert_waits_for_no_worker(void **state)
{
    static const enum tls_version versions[] = {TLS_VERSION_12, TLS_VERSION_13};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        struct world w;
        struct end *client = &lab.ends[LAB_CLIENT];
        struct end *server = &lab.ends[LAB_SERVER];
        hand_over(&w, "other.example", &(struct tls_options){.max = versions[i]});
        lab_join_worker(&lab);
        assert_int_equal(server->layer->ops->emit(server->layer, &server->kept, 10000), RC_OK);
        assert_int_equal(client->layer->ops->feed(client->layer, buf_slice(&server->kept)),
                         RC_CLOSED);
        assert_int_equal(client->layer->ops->emit(client->layer, &client->kept, 1000), RC_OK);
        assert_int_equal(server->layer->ops->feed(server->layer, buf_slice(&client->kept)),
                         RC_CLOSED);
        assert_int_equal(server->fault, TLS_FAULT_DISTRUST);
        leave(&w);
    }
}

/* The connection, then the settings; the worker is through with neither. */
static void all_may_end_while_a_worker_is_busy(void **state)
{
    struct world w;
    (void)state;
    hand_over(&w, "127.0.0.1", &(struct tls_options){0});
    struct end *server = &lab.ends[LAB_SERVER];
    server->layer->ops->ended(server->layer); /* the client gives up */
    assert_true(server->finished);
    lab_end(server, RC_CLOSED);
    assert_string_equal(server->failed, "EOF");
    leave(&w);
    lab_join_worker(&lab);
}

/* It began with the old files and keeps to them; who is revoked in the new ones is out. */
static void files_may_change_while_a_worker_is_busy(void **state)
{
    struct world w;
    struct err err = {0};
    struct tls_expiry ends[TLS_EXPIRIES_MAX];
    (void)state;
    for (long revoked = 1; revoked <= 2; revoked++) { /* ours is the first */
        const char *crl = lab_revoke(&lab, 3, false);
        hand_over(&w, "127.0.0.1", &(struct tls_options){.cacert = lab.cert, .clients.crl = crl});
        struct tls *tls = lab.tls[LAB_SERVER];
        lab_revoke(&lab, revoked, false);
        assert_int_equal(tls_reload(tls, &err), RC_OK);
        assert_int_equal(tls_expiries(tls, ends), 2);
        lab_talk(&lab);
        assert_int_equal(lab.ends[LAB_SERVER].ready, revoked == 2);
        assert_int_equal(lab.ends[LAB_SERVER].fault, revoked == 1 ? TLS_FAULT_REVOKED : 0);
        leave(&w);
    }
}

/* Only the client's own time counts, and all of it. */
static void a_workers_time_is_not_the_clients(void **state)
{
    const uint64_t all_ns = (uint64_t)TLS_HANDSHAKE_MS * NS_PER_MS;
    struct world w;
    struct end *server = &lab.ends[LAB_SERVER];
    (void)state;
    hand_over(&w, "127.0.0.1", &(struct tls_options){.max = TLS_VERSION_12});
    w.now_ns += 2 * all_ns;
    timers_run(&w.timers, w.now_ns);
    lab_join_worker(&lab);
    w.now_ns += all_ns / 2;
    timers_run(&w.timers, w.now_ns);
    assert_false(server->finished);
    lab_carry(server, &lab.ends[LAB_CLIENT], 0);
    lab_carry(&lab.ends[LAB_CLIENT], server, 1); /* but for one byte */
    w.now_ns += all_ns / 2 - 1;
    timers_run(&w.timers, w.now_ns);
    assert_false(server->finished);
    timers_run(&w.timers, ++w.now_ns);
    assert_true(server->finished);
    assert_int_equal(server->fault, TLS_FAULT_SLOW);
    leave(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_right_host_is_trusted, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_not_known_is_not_trusted, setup, teardown),
        cmocka_unit_test_setup_teardown(what_both_speak_is_agreed_on, setup, teardown),
        cmocka_unit_test_setup_teardown(a_client_is_known_by_its_certificate, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_no_tls_is_told_apart, setup, teardown),
        cmocka_unit_test_setup_teardown(who_cannot_begin_says_why, setup, teardown),
        cmocka_unit_test_setup_teardown(bytes_are_carried_both_ways, setup, teardown),
        cmocka_unit_test_setup_teardown(unread_refusals_have_a_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_may_change_and_a_flood_of_changes_ends_the_connection,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(an_end_is_said_and_heard, setup, teardown),
        cmocka_unit_test_setup_teardown(the_last_words_are_said_after_tls_has_spoken, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(each_half_ends_by_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(an_end_without_a_word_is_an_accident, setup, teardown),
        cmocka_unit_test_setup_teardown(a_worker_shakes_hands, setup, teardown),
        cmocka_unit_test_setup_teardown(what_a_worker_found_wrong_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(what_comes_while_a_worker_is_busy_is_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(an_alert_waits_for_no_worker, setup, teardown),
        cmocka_unit_test_setup_teardown(all_may_end_while_a_worker_is_busy, setup, teardown),
        cmocka_unit_test_setup_teardown(files_may_change_while_a_worker_is_busy, setup, teardown),
        cmocka_unit_test_setup_teardown(a_workers_time_is_not_the_clients, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
