/* A probe notes what a server does, and ends by itself when that is clear. */
#include "pki/doctor/probe.h"

#include "lab.h"

#include <openssl/err.h>

struct end {
    struct layer_below below;
    bool finished;
};

static void on_wake(struct layer_below *b)
{
    (void)b;
}

static void on_finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct end, below)->finished = true;
}

static struct layer *begin(struct end *e, enum probe_mode mode, struct probe *out)
{
    struct layer *l =
        probe_layer_new(&(struct probe_options){.mode = mode, .host = "a", .out = out});
    *e = (struct end){.below = {.wake = on_wake, .finish = on_finish}};
    l->below = &e->below;
    return l;
}

static void hear(struct layer *l, const char *text)
{
    assert_int_equal(l->ops->feed(l, slice_str(text)), RC_OK);
}

static void plaintext_is_told_by_its_first_words(void **state)
{
    (void)state;
    struct end e;
    struct probe p;
    struct buf out = {0};
    struct layer *l = begin(&e, PROBE_PLAIN, &p);
    assert_true(l->ops->pending(l));
    assert_int_equal(l->ops->emit(l, &out, 1000), RC_OK);
    assert_true(slice_has_prefix(buf_slice(&out), SLICE_LIT("GET /health HTTP/1.1\r\n")));
    assert_false(l->ops->pending(l));
    hear(l, "HTTP/1.");
    assert_false(e.finished);
    hear(l, "1 400 Bad");
    assert_true(e.finished && p.reply == PROBE_REPLY_BAD_REQUEST && p.state == PROBE_CONNECTED);
    l->ops->close(l, RC_OK);
    assert_int_equal(p.state, PROBE_CLOSED);
    l = begin(&e, PROBE_PLAIN, &p);
    hear(l, "SSH-2.0-moat\r\n");
    assert_true(e.finished && p.reply == PROBE_REPLY_OTHER_PROTOCOL);
    l->ops->close(l, RC_OK);
    buf_fini(&out);
}

static void what_is_not_tls_is_foreign(void **state)
{
    (void)state;
    struct end e;
    struct probe p;
    struct buf out = {0};
    struct layer *l = begin(&e, PROBE_TLS, &p);
    assert_int_equal(l->ops->emit(l, &out, 1000), RC_OK);
    assert_int_equal(out.p[0], 22); /* a handshake record: ClientHello */
    hear(l, "HTTP/1.1 400 Bad Request\r\n");
    assert_true(e.finished && p.reply == PROBE_REPLY_OTHER_PROTOCOL && !p.handshake_done);
    assert_true(p.why[0]);
    l->ops->close(l, RC_CLOSED);
    buf_fini(&out);
}

/* Move what one has to say to the other. */
static void carry(struct layer *l, SSL *server)
{
    struct buf out = {0};
    char *bytes;
    while (l->ops->pending(l)) {
        buf_clear(&out);
        assert_int_equal(l->ops->emit(l, &out, 1000), RC_OK);
        BIO_write(SSL_get_rbio(server), out.p, (int)out.n);
        (void)SSL_do_handshake(server);
        ERR_clear_error();
        long n = BIO_get_mem_data(SSL_get_wbio(server), &bytes);
        if (n > 0)
            assert_int_equal(l->ops->feed(l, slice_of(bytes, (size_t)n)), RC_OK);
        (void)BIO_reset(SSL_get_wbio(server));
    }
    buf_fini(&out);
}

static void a_handshake_is_noted(void **state)
{
    (void)state;
    struct end e;
    struct probe p;
    EVP_PKEY *pkey;
    X509 *x = lab_certificate("a", NULL, &pkey);
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    assert_int_equal(SSL_CTX_use_certificate(ctx, x), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey(ctx, pkey), 1);
    for (int strict = 0; strict < 2; strict++) {
        SSL_CTX_set_verify(ctx, strict ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0,
                           NULL);
        SSL *server = SSL_new(ctx);
        SSL_set_bio(server, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
        BIO_set_mem_eof_return(SSL_get_rbio(server), -1);
        SSL_set_accept_state(server);
        struct layer *l = begin(&e, PROBE_TLS, &p);
        carry(l, server);
        assert_true(e.finished && p.handshake_done);
        assert_string_equal(p.protocol, "TLSv1.3");
        assert_int_equal(X509_cmp(sk_X509_value(p.chain, 0), x), 0);
        assert_int_equal(p.cert_requested, strict);
        assert_int_equal(p.accepted, !strict);
        assert_int_equal(p.alert, strict ? SSL_AD_CERTIFICATE_REQUIRED : 0);
        l->ops->close(l, RC_OK);
        probe_fini(&p);
        SSL_free(server);
    }
    SSL_CTX_free(ctx);
    X509_free(x);
    EVP_PKEY_free(pkey);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plaintext_is_told_by_its_first_words),
        cmocka_unit_test(what_is_not_tls_is_foreign),
        cmocka_unit_test(a_handshake_is_noted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
