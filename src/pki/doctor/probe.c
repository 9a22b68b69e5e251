#include "pki/doctor/probe.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>

#define HTTP_ASK    "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
#define HTTP_STATUS 12 /* length of "HTTP/1.1 200" */
/* The HTTP/2 client preface, followed by an empty SETTINGS frame (RFC 9113 3.4). */
#define HTTP2_HELLO "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"

struct probe_layer {
    struct layer layer;
    struct probe_options opt;
    struct probe *out;
    struct probe discarded; /* after probe_layer_abandon, `out` points here */
    SSL_CTX *ctx;
    SSL *ssl; /* uses memory BIOs; NULL for a plaintext probe */
    struct buf heard;
    bool spoken; /* the probe has generated its first message */
};

static struct probe_layer *probe_layer_of(struct layer *l)
{
    return CONTAINER_OF(l, struct probe_layer, layer);
}

static void finish(struct probe_layer *p)
{
    p->layer.below->finish(p->layer.below);
}

/* ---- OpenSSL callbacks ---- */

static int note_chain(X509_STORE_CTX *ctx, void *arg)
{
    struct probe_layer *p = arg;
    p->out->chain = X509_chain_up_ref(X509_STORE_CTX_get0_untrusted(ctx));
    return 1;
}

static int send_client_cert(SSL *ssl, void *arg)
{
    struct probe_layer *p = arg;
    const STACK_OF(X509_NAME) *names = SSL_get0_peer_CA_list(ssl);
    p->out->cert_requested = true;
    if (sk_X509_NAME_num(names) > 0)
        p->out->authorities = SSL_dup_CA_list(names);
    if (!p->opt.chain || !p->opt.key)
        return 1;
    SSL_set_security_level(ssl, 0); /* let the server decide whether our key is too weak */
    if (SSL_use_certificate(ssl, sk_X509_value(p->opt.chain, 0)) != 1 ||
        SSL_use_PrivateKey(ssl, p->opt.key) != 1)
        return 0;
    for (int i = 1; i < sk_X509_num(p->opt.chain); i++)
        SSL_add1_chain_cert(ssl, sk_X509_value(p->opt.chain, i));
    return 1;
}

static void note_alert(const SSL *ssl, int where, int code)
{
    struct probe_layer *p = SSL_get_app_data(ssl);
    if ((where & SSL_CB_READ_ALERT) == SSL_CB_READ_ALERT && (code & 0xff) != SSL_AD_CLOSE_NOTIFY)
        p->out->alert = code & 0xff;
}

/* TLS 1.3 has no message that confirms a client certificate. A session ticket serves as
 * confirmation, because the server sends it only after checking the client. */
static int note_ticket(SSL *ssl, SSL_SESSION *session)
{
    struct probe_layer *p = SSL_get_app_data(ssl);
    (void)session;
    p->out->accepted = true;
    return 0;
}

/* ---- Handshake and first request ---- */

static void note_failure(struct probe_layer *p)
{
    const char *text = ERR_reason_error_string(ERR_peek_error());
    if (!p->out->why[0])
        snprintf(p->out->why, sizeof(p->out->why), "%s", text ? text : "");
    finish(p);
}

static void record_handshake(struct probe_layer *p)
{
    static const struct slice http2 = SLICE_INIT(HTTP2_HELLO);
    static const struct slice http = SLICE_INIT(HTTP_ASK);
    const unsigned char *alpn;
    unsigned n;
    struct probe *out = p->out;
    out->handshake_done = true;
    out->protocol = SSL_get_version(p->ssl);
    out->cipher = SSL_get_cipher_name(p->ssl);
    SSL_get0_alpn_selected(p->ssl, &alpn, &n);
    snprintf(out->alpn, sizeof(out->alpn), "%.*s", (int)n, n ? (const char *)alpn : "");
    /* Before TLS 1.3, a completed handshake means that the server has accepted the client
     * certificate. With TLS 1.3, send a request to find out. */
    out->accepted = !out->cert_requested || SSL_version(p->ssl) != TLS1_3_VERSION;
    struct slice ask = strcmp(out->alpn, "h2") == 0 ? http2 : http;
    if (!out->accepted)
        SSL_write(p->ssl, ask.p, (int)ask.n);
}

static void read_response(struct probe_layer *p)
{
    char plain[1024];
    int n = SSL_read(p->ssl, plain, sizeof(plain));
    if (n > 0)
        p->out->accepted = true;
    else if (SSL_get_error(p->ssl, n) != SSL_ERROR_WANT_READ)
        note_failure(p);
}

static void advance_tls(struct probe_layer *p)
{
    ERR_clear_error();
    if (!p->out->handshake_done) {
        int rv = SSL_do_handshake(p->ssl);
        if (rv == 1)
            record_handshake(p);
        else if (SSL_get_error(p->ssl, rv) != SSL_ERROR_WANT_READ)
            note_failure(p);
    }
    if (p->out->handshake_done && !p->out->accepted)
        read_response(p);
    if (p->out->accepted)
        finish(p);
    ERR_clear_error();
}

/* ---- Layer callbacks ---- */

static void feed_plain(struct probe_layer *p, struct slice in)
{
    buf_append_slice(&p->heard, in);
    struct slice heard = buf_slice(&p->heard);
    if (!slice_has_prefix(heard, SLICE_LIT("HTTP/1.")))
        p->out->reply = PROBE_REPLY_OTHER_PROTOCOL;
    else if (heard.n >= HTTP_STATUS && memcmp(heard.p + 8, " 400", 4) == 0)
        p->out->reply = PROBE_REPLY_BAD_REQUEST;
    else
        p->out->reply = PROBE_REPLY_EXPECTED;
    p->out->accepted = heard.n >= HTTP_STATUS;
    if (p->out->accepted)
        finish(p);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct probe_layer *p = probe_layer_of(l);
    if (!p->ssl) {
        feed_plain(p, in);
        return RC_OK;
    }
    /* RFC 8446 5.1: a server begins with an alert or a handshake record. */
    if (p->out->reply == PROBE_REPLY_NONE)
        p->out->reply =
            in.p[0] == 21 || in.p[0] == 22 ? PROBE_REPLY_EXPECTED : PROBE_REPLY_OTHER_PROTOCOL;
    must(BIO_write(SSL_get_rbio(p->ssl), in.p, (int)in.n) == (int)in.n);
    advance_tls(p);
    l->below->wake(l->below);
    return RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct probe_layer *p = probe_layer_of(l);
    char *bytes;
    (void)max; /* the output is small: a handshake and one request */
    if (!p->spoken && p->ssl)
        advance_tls(p);
    else if (!p->spoken)
        buf_append_str(out, HTTP_ASK);
    p->spoken = true;
    if (!p->ssl)
        return RC_OK;
    long n = BIO_get_mem_data(SSL_get_wbio(p->ssl), &bytes);
    buf_append(out, bytes, (size_t)n);
    (void)BIO_reset(SSL_get_wbio(p->ssl));
    return RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    const struct probe_layer *p =
        (const void *)((const char *)l - offsetof(struct probe_layer, layer));
    return !p->spoken || (p->ssl && BIO_ctrl_pending(SSL_get_wbio(p->ssl)) > 0);
}

static void layer_close(struct layer *l, enum rc why)
{
    struct probe_layer *p = probe_layer_of(l);
    (void)why;
    if (p->out->state == PROBE_CONNECTED)
        p->out->state = PROBE_CLOSED;
    SSL_free(p->ssl);
    SSL_CTX_free(p->ctx);
    probe_fini(&p->discarded);
    buf_fini(&p->heard);
    free(p);
}

/* ---- Creating and freeing a probe ---- */

static void set_up(struct probe_layer *p)
{
    static const unsigned char protocols[] = "\2h2\10http/1.1";
    char host[256]; /* a DNS name has at most 253 bytes */
    bool loose = p->opt.mode == PROBE_LOOSE;
    snprintf(host, sizeof(host), "%s", p->opt.host ? p->opt.host : "");
    p->ctx = SSL_CTX_new(TLS_client_method());
    must(p->ctx);
    SSL_CTX_set_min_proto_version(p->ctx, loose ? TLS1_VERSION : TLS1_2_VERSION);
    if (loose) {
        must(SSL_CTX_set_cipher_list(p->ctx, "ALL:eNULL:@SECLEVEL=0") == 1);
        SSL_CTX_set_options(p->ctx, SSL_OP_LEGACY_SERVER_CONNECT);
    }
    SSL_CTX_set_alpn_protos(p->ctx, protocols, sizeof(protocols) - 1);
    SSL_CTX_set_cert_verify_callback(p->ctx, note_chain, p);
    SSL_CTX_set_cert_cb(p->ctx, send_client_cert, p);
    SSL_CTX_set_session_cache_mode(p->ctx, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(p->ctx, note_ticket);
    p->ssl = SSL_new(p->ctx);
    BIO *in = BIO_new(BIO_s_mem());
    BIO *out = BIO_new(BIO_s_mem());
    must(p->ssl && in && out);
    BIO_set_mem_eof_return(in, -1); /* an empty buffer means "retry", not EOF */
    SSL_set_bio(p->ssl, in, out);   /* the SSL object now owns both BIOs */
    SSL_set_app_data(p->ssl, p);
    SSL_set_info_callback(p->ssl, note_alert);
    SSL_set_connect_state(p->ssl);
    char address[IP_TEXT_MAX];
    if (*host && !ip_is_address(ip_without_zone(host, address)))
        SSL_set_tlsext_host_name(p->ssl, host);
}

struct layer *probe_layer_new(const struct probe_options *opt)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close, NULL};
    struct probe_layer *p = mem_zalloc(sizeof(*p));
    p->layer.ops = &ops;
    p->opt = *opt;
    p->out = opt->out;
    *p->out = (struct probe){.state = PROBE_CONNECTED};
    if (opt->mode != PROBE_PLAIN)
        set_up(p);
    return &p->layer;
}

void probe_layer_abandon(struct layer *l)
{
    struct probe_layer *p = probe_layer_of(l);
    p->out->state = PROBE_TIMED_OUT;
    p->opt = (struct probe_options){0};
    p->out = &p->discarded;
    finish(p);
}

void probe_fini(struct probe *p)
{
    sk_X509_pop_free(p->chain, X509_free);
    sk_X509_NAME_pop_free(p->authorities, X509_NAME_free);
    *p = (struct probe){0};
}
